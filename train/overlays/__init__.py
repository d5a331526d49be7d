"""Synthetic data and training of the overlay matte. scenivid/weights/overlay_matte.md gives the commands."""

"""Determining the presentation time of every frame."""

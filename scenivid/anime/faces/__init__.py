"""Anime faces: `--faces anime`. scenivid/README.md lists the steps."""

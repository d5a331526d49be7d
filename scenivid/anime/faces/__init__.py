"""Anime faces: `--faces anime`. docs/internals.md lists the steps."""

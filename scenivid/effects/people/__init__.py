"""Anime faces: `--faces anime`. docs/design.md lists the steps."""

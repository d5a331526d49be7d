"""The compositing layer of `--faces anime`. Its artwork is in `anime.faces`."""

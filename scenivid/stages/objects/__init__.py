"""The stages of `--object`, which correct the matte of the drawing and mask the finished frames."""

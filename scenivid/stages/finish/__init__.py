"""Finishing: guided upscaling to the output size, outlines, and `--strength`."""

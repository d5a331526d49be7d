"""Muxing the output file, and patching in what FFmpeg can't write."""

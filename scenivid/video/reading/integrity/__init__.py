"""Checks of container structure, which find damage that FFmpeg skips silently."""

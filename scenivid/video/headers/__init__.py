"""Parsing and patching of file headers, for what FFmpeg doesn't expose."""

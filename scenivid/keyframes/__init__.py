"""Keyframe painting: exports frames to paint, locates the painted images in the video, and tracks them.

The terms *exemplar*, *tracked frame* and *interval* are defined in `keyframe_rendering`.
"""

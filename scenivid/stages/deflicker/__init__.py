"""Deflickering: each frame is blended with its history, warped by the optical flow."""

"""Optical flow, its confidence, the camera's motion, and histories that follow the flow."""

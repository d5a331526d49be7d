"""Readers for video files, pipes and images."""

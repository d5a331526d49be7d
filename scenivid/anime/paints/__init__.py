"""Mixes a paint for the skin and one for the hair of each person, and maps them to the frame."""

"""Finds burnt-in captions and logos, and keeps them as they were filmed."""

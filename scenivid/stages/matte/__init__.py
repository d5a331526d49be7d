"""Finds the subjects of each frame: people, animals, and what they hold or ride."""

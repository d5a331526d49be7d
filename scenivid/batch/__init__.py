"""Batch processing of folders: finds the sources, records what is done, and runs the rest."""

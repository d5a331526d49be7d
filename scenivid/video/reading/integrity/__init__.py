"""The structure of files around the frames, and whether it is intact."""

"""Worker pools that stylize one video or many: local processes, or the actors of a Ray cluster."""

"""The open data set: its source packages, their licences, and the extraction of their images."""

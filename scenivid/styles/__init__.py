"""Styles: the model families, their weights files and style files, and the code that loads them."""

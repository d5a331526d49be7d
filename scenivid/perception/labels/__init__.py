"""Decides what each pixel of a person is. The paints and the face layer only read the result."""

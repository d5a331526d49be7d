"""Colour, filters and resampling of images, as NumPy planes and as tensors."""

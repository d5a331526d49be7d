"""Frames on which the model doesn't run: interpolated between stylized ones, or held."""

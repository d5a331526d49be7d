"""Sheets: several frames as the *panels* of one image, which an image editor redraws in one design."""

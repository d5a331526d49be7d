"""Reading and writing videos, images and image sequences."""

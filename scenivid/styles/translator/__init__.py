"""The translator: the photo-to-anime generator of the Scenimefy paper, and its discriminators."""

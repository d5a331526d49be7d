"""Images as outputs: image sequences and still images."""

"""Images as sources: image sequences, still images, animated WebP and tiled HEIF."""

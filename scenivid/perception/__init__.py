"""Networks and metrics that analyse images: segmenters, face models, and perceptual distances."""

"""Networks that analyse images: the sky segmenter, and perceptual distances for training and evaluation."""

"""Training data: finding, decoding, augmenting and batching images."""

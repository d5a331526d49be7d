"""The recipe of the built-in sky segmenter: data, labels, augmentation, network and training."""

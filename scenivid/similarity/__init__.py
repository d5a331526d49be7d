"""Pretrained networks and distances that compare images. Only training and evaluation use them."""

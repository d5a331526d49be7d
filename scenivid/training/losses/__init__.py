"""Loss functions, and the discriminators and projection heads that they use."""

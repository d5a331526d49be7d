"""The procedural painter, which generates the training targets of the lite networks.

This package is frozen: `train style` supersedes it, and it gets only fixes.
"""

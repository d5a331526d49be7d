"""`scenivid train lite`: trains a lite network on pairs from the procedural painter or from a teacher.

This package is frozen: `train style` supersedes it, and it gets only fixes.
"""

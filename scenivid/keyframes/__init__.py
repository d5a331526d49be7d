"""Frames that people paint themselves: exported, located in the film again, and learnt from."""

"""Removes slow flicker from finished frames, by averaging their coarse colours over seconds, on the host."""

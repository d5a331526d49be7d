"""`scenivid styles learn`: learns a style from example images or painted frames, and installs it."""

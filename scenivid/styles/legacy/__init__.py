"""Earlier generations of models. They are imported only when a style or a stored run asks for one.

This package is frozen: it keeps released models working, and gets only fixes.
"""

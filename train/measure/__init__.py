"""How a style is measured: what `measure_painting.py` and others here share."""

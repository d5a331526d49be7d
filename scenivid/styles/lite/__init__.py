"""The small network that `scenivid train lite` and most presets of `train chain` train."""

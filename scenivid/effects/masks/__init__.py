"""The masks that users supply with `--mask`."""

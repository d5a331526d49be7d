"""The built-in weights with their model cards, and downloads of third-party weights."""

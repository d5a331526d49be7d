"""Finds and tracks the eyes and noses of pets. scenivid/README.md lists the steps."""

"""Generating and selecting the pairs of a photograph and a painting that supervise the translator."""

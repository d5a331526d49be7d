"""Prepares the data of the people parser's second stage, which adds faces, animals and objects."""

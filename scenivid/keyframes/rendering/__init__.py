"""Renders frames from painted keyframes that have been tracked. The pipeline imports only this part."""

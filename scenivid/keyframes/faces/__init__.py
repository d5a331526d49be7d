"""Tracks the faces that keyframes show, for `stages.propagate.faces` to render."""

"""Tracks the faces that keyframes show, for `keyframes.rendering.faces` to render."""

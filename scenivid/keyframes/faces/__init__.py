"""Tracks the faces that keyframes show, for `keyframe_rendering.faces` to render."""

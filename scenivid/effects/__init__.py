"""Compositing on the host, after stylization: painted skies, light, drawn faces, glow and masks."""

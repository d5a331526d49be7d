"""Textures: compositing layers that imitate a medium, such as screentone, watercolour or film."""

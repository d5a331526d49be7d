"""Sky replacement: finding the sky, tracking the camera, painting clouds and relighting the ground."""

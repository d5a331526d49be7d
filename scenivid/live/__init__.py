"""Real-time stylization of a stream: always the newest frame, at a size that reaches the frame rate."""

"""Video compression: codecs, encoders, pixel formats, and conversion of frames for the encoder."""

"""Networks that analyse the frames of a run: the segmenters and the face models."""

"""What a run has decided by some frame, for the previews of the web UI and for a still from a video."""

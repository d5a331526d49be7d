"""The progress and the stage states that a run saves after each segment, so that it can be resumed."""

"""Settings for single shots (`--shots`), and the reuse of the unchanged shots of an output (`--update`)."""

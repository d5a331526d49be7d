"""The fourth editions: the whole frame as flat surfaces and lines, in the light and colours of a look."""

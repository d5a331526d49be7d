"""Shows, saves and installs styles, for `scenivid styles` and the web UI."""

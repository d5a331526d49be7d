"""Access to the host system: devices, cores, files, locks, signals and threads."""

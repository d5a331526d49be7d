"""Work that the web UI runs in child processes: queued jobs and short background tasks."""

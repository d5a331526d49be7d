"""The output's video track: its segments, timestamps and side data."""

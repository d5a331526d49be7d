"""Applies the tracking of `scenivid.objects` to a source.

- `source` reads the frames.
- `picker` gives the matte of a selection in its own frame.
- `track` follows it through the shots, and caches the mattes.
- `chosen` does so for the objects of a run.
"""

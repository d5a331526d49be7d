"""Applies the tracking of `scenivid.objects` to a source.

- `picker` reads the frames, and gives the matte of a selection in its own frame.
- `track` follows selections through the `stretches` of the shots, and keeps their mattes in a `store`.
- `chosen` does so for the objects of a run.
- `marks` shows them in a frame.
"""

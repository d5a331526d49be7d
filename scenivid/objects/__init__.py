"""`--object`: things that the user selects in one frame, and that SAM 2.1 follows through the video.

- `selection` parses the option's values.
- `picker` gives the matte of a selection in its own frame.
- `track` follows it through the shots of a source, and caches the mattes.
- `sampling` decides in which frames the model runs, and `carry` fills the others along the optical flow.
- `sam` calls the model.

`stages.objects` hands the mattes to the drawing and to the masks.
"""

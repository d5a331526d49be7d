"""`--object`: things that the user selects in one frame, and that SAM 2.1 follows through the video.

- `selection` parses the option's values.
- `sampling` decides in which frames the model runs, and `carry` fills the others along the optical flow.
- `sam` calls the model.

This package sees only images. `engine.objects` applies it to a source, and `stages.objects` hands the mattes
to the drawing and to the masks.
"""

"""`--object`: things that the user selects in one frame, and that SAM 2.1 follows through the video.

- `selection` parses the option's values, and `readings` chooses what they mean.
- `sampling` finds a thing in the frames of the `grid`, and `recognition` tells it from others.
- `filling` makes the mattes of all frames, which `carry` moves along the optical flow.
- `footage` has the frames, features and flows that all things share.
- `sam` calls the model.

This package sees only images. `engine.objects` applies it to a source, and `stages.objects` hands the mattes
to the drawing and to the masks.
"""

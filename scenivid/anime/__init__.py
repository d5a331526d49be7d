"""The artwork of the drawn styles. A filmed frame becomes a drawn one in these steps:

1. `stages.matte` finds the subjects, and `stages.persons` follows each person.
2. `paints` mixes a paint for each person's skin and hair.
3. `drawing.exposure` meters the shot, and corrects the frame. `drawing.tone` sets levels and contrast.
4. The `ink` model (`styles.pyramid`) simplifies the colours and finds outlines, which are then deflickered.
5. `drawing.steps.analyse` separates cels from the background, and finds surfaces, shadows and strokes.
   `drawing.history` filters them along the optical flow.
6. `drawing.steps.draw` fills the surfaces, lights them, applies the paints, and draws the strokes.
   The colours of light and shade are in `drawing.lighting`.
7. At the output size, `effects` adds the sky and the glow, and has `faces` draw eyes, brows and mouths.

`scene` omits the persons and step 7, and `ink` also the matte and its cels.

This package holds no state: the stages and the compositing layers call it.
scenivid/README.md lists its modules.
"""

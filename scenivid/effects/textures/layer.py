"""The compositing layer that applies a style's textures."""

from __future__ import annotations

import math
from dataclasses import dataclass

import cv2
import numpy as np

from scenivid.effects.light import skin_likeness
from scenivid.effects.scene import Scene
from scenivid.effects.textures.anchors import Anchor
from scenivid.effects.textures.film import draw_film
from scenivid.effects.textures.history import History, TextureMotion
from scenivid.effects.textures.inputs import PIXELS, TextureInput
from scenivid.effects.textures.parameters import Textures
from scenivid.effects.textures.pen import draw_pen
from scenivid.effects.textures.posterize import draw_flat_tones
from scenivid.effects.textures.screentone import draw_screentone
from scenivid.effects.textures.wash import draw_paper, draw_wash
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.filters import to_uint8
from scenivid.imaging.placement import add, update
from scenivid.imaging.planes import Grey, Plane, Planes, cv, half_size
from scenivid.imaging.ramps import smoothstep
from scenivid.imaging.resampling import resize, resize_linear
from scenivid.motion.consistency import working_size
from scenivid.motion.dis import FINE_SIDE

_SOFT_PIXELS = 960 * 540
"""Working size for frames up to 1440p with a wash or film, which have no fine detail."""
_FINAL_WEIGHT = 0.85
"""Factor on the history's weight for the finished frame. More would wear down the grain where it moves."""
_HIGHLIGHTS = 0.62
"""Luma to which `TextureInput.exposure` raises the brightest twentieth of a dark shot."""
_MOST_EXPOSURE = 2.5


@dataclass(frozen=True, eq=False)
class TextureState:
    """What the layer remembers from one frame of a shot to the next."""

    planes: dict[str, Plane]
    """The filtered planes of the previous frame, by name. They are added while that frame is drawn."""
    grey: Grey
    """The source at the size of the optical flow."""
    anchor: Anchor
    exposure: float
    haze: float
    colourless: float


class TextureLayer:
    """Redraws the frame in the medium that a style's textures describe."""

    def __init__(self, textures: Textures, ink: float, consistency: float) -> None:
        """`ink` and `consistency` are the options of those names, 0..1."""
        self._textures, self._ink = textures, ink
        self._weight = 0.92 * (1 - (1 - consistency) ** 3)
        self._state: TextureState | None = None

    def __call__(self, scene: Scene, /) -> None:
        grey = to_uint8(resize(scene.reduced.luma, working_size(*scene.display_size, FINE_SIDE)))
        textures, canvas, inputs = self._textures, scene.result, self._prepare(scene, grey)
        paint = inputs.image
        if textures.posterize:
            paint = draw_flat_tones(inputs, textures.posterize)
        if textures.wash:
            paint = draw_wash(paint, inputs, textures.wash)
        if textures.screentone:
            draw_screentone(canvas, scene.display_size, inputs, textures.screentone)
        elif paint is not inputs.image:
            canvas.luma[:] = cv.resize(paint.luma, canvas.size[::-1], interpolation=cv2.INTER_CUBIC)
            for plane, out in zip(paint.chroma, canvas.chroma, strict=True):
                out[:] = resize_linear(plane, out.shape)
        if textures.pen and self._ink > 0:
            draw_pen(canvas, inputs, textures.pen, self._ink)
        if textures.paper:
            draw_paper(canvas, scene.display_size, inputs, textures.paper)
        if textures.film:
            draw_film(canvas, inputs, textures.film)
        if textures.follow_flow:  # other patterns would be smeared
            _deflicker(canvas, inputs)
        np.clip(canvas.luma, 0, 1, out=canvas.luma)

    def state(self) -> object:
        return self._state

    def restore(self, state: TextureState | None, /) -> None:
        self._state = state

    def _prepare(self, scene: Scene, grey: Grey) -> TextureInput:
        coarse = (self._textures.wash or self._textures.film) and math.prod(scene.display_size) <= 4 * PIXELS
        pixels = _SOFT_PIXELS if coarse else PIXELS
        image = _downscale(scene.result, scene.display_size, pixels)
        original = _downscale(scene.source, scene.display_size, pixels)
        source = Planes(original.luma, original.chroma)
        shadows, highlights = np.quantile(image.luma[::8, ::8], (0.02, 0.95)).tolist()
        haze = min(shadows, 0.15)
        exposure = min(max(_HIGHLIGHTS / max(highlights, 0.01), 1.0), _MOST_EXPOSURE)
        colours = np.abs(image.chroma[:, ::4, ::4]).sum(0)
        colourless = float(smoothstep(np.quantile(colours, 0.99), 0.03, 0.012))
        cast = 0.2 if self._textures.screentone else 0.1  # missed skin would be hatched or black
        hues, luma = skin_likeness(scene.small, cast), resize(image.luma, image.chroma.shape[1:])
        with scene.turn.in_order("textures"):
            past, motion, anchor = self._state, None, Anchor()
            if past is not None and not scene.cut:
                motion = TextureMotion.of(scene.motion, grey, past.grey)
                anchor = past.anchor.moved(motion)
                # All fall quickly, so that a shot that fades in from black soon looks right.
                exposure, haze, colourless = (
                    before + (0.02 if now > before else 0.15) * (now - before)
                    for now, before in (
                        (exposure, past.exposure),
                        (haze, past.haze),
                        (colourless, past.colourless),
                    )
                )
            history = History(luma, source, past.planes if past else {}, motion, self._weight, scene.turn)
            self._state = TextureState(history.kept, grey, anchor, exposure, haze, colourless)
        # The hue of nearly black pixels is noise.
        likeness = hues * smoothstep(scene.small[..., 0] * exposure, 0.05, 0.11)
        skin = np.clip(history.filter("skin", resize(likeness, luma.shape)), 0, 1)
        return TextureInput(image, skin, exposure, haze, colourless, anchor, history)


def _deflicker(canvas: Canvas, inputs: TextureInput) -> None:
    """Blend the finished frame with its history at the working size: sharp lines amplify any jitter."""
    planes = zip((canvas.luma, *canvas.chroma), (inputs.image.luma, *inputs.image.chroma), strict=True)
    for name, (plane, small) in zip(("final Y", "final Cb", "final Cr"), planes, strict=True):
        now = plane.copy() if plane.shape == small.shape else resize(plane, small.shape)
        update(add, plane, inputs.history.filter(name, now, _FINAL_WEIGHT) - now)


def _downscale(canvas: Canvas, display_size: tuple[int, int], pixels: int) -> Canvas:
    """A copy of at most about that many square pixels, with chroma at half its size."""
    factor = min(1.0, math.sqrt(pixels / math.prod(display_size)))
    size = [max(1, round(side * factor)) for side in display_size]
    chroma = np.stack([resize(plane, half_size(*size)) for plane in canvas.chroma])
    return Canvas(np.clip(resize(canvas.luma, tuple(size)), 0, 1), chroma, canvas.matrix)

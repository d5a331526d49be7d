"""Keeps what stands in the sky, such as a rainbow, smoke or a kite.

Its mask is coarse, and holds plain sky too. So only the difference from that sky is carried over to the new
one. Among filmed clouds, a difference counts only if it is far greater than those of the clouds.
"""

from __future__ import annotations

import numpy as np

from scenivid.effects.scene import Scene
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.fields import Field
from scenivid.imaging.filters import masked_means
from scenivid.imaging.placement import evaluate, update
from scenivid.imaging.planes import Plane
from scenivid.imaging.pointwise import clip, lerp, pointwise
from scenivid.imaging.ramps import smoothstep
from scenivid.imaging.resampling import resize

_FAINTEST = 0.02
"""A weaker mask changes nothing visibly."""
_SKY_REACH = 1 / 40
"""Radius of the plain sky that is continued behind a thing, as a fraction of the long side."""
_OPAQUE = (0.2, 0.4)
"""The colour distance from that sky over which a thing comes to hide the new clouds."""
_VIVIDNESS = 2.0
"""The gain of a rainbow's chroma. The new sky is more colourful, and would turn it white."""
_COLOURED = (0.06, 0.12)
"""A thing's own chroma for each unit of luma that it adds, over which it turns from steam into a rainbow."""
_DISTINCT = (2.5, 5.0)
"""A pixel's distance from the sky, in multiples of the sky's variation, over which it becomes a thing's."""
_CLOUDY = (0.01, 0.02)
"""The variation over which that test comes to apply. In a clear sky, it would fray a soft edge."""
_GREY = 0.01
"""A sky with less chroma has none that a veil could hide."""


def keep_things(sky: Canvas, scene: Scene, things: Plane, probability: Plane) -> None:
    """Draw the things in the filmed sky onto a new one for the upper rows of the frame.

    Args:
        things: 1 on and around them, [h, w] of any size.
        probability: that of sky, [h, w].
    """
    things = resize(things, probability.shape)
    share = sky.size[0] / scene.result.size[0]
    rows = max(round(len(things) * share), 1)
    if (things * probability)[:rows].max() < _FAINTEST:
        return
    small = [resize(plane, things.shape) for plane in (scene.reduced.luma, *scene.reduced.chroma)]
    plain = (probability * (1 - things)) ** 4 + np.float32(1e-6) * probability
    reach = max(things.shape) * _SKY_REACH
    means = masked_means(small, plain, reach)
    (variation,) = masked_means([abs(np.subtract(small, means)).sum(0)], plain, reach)
    behind = [plane[:rows] for plane in means]
    filmed, drawn = (_crop(canvas, share) for canvas in (scene.source, scene.result))
    distance = evaluate(_distance, filmed[0], tuple(filmed[1:]), tuple(behind))
    mask = evaluate(_single_out, distance, variation[:rows], things[:rows])
    veil = evaluate(_veil, *filmed[1:], *behind[1:])
    rainbow = _find_rainbows(small, means, things, reach)[:rows]
    update(_carry_luma, sky.luma, filmed[0], behind[0], drawn[0], distance, mask)
    for planes in zip(sky.chroma, filmed[1:], behind[1:], drawn[1:], strict=True):
        update(_carry_chroma, *planes, distance, mask, veil, rainbow)


def _find_rainbows(filmed: list[Plane], behind: list[Plane], things: Plane, reach: float) -> Plane:
    """1 around things that add coloured light. In a single pixel, yellow light looks like a white veil."""
    veil = evaluate(_veil, *filmed[1:], *behind[1:])
    chroma = abs(np.subtract(filmed[1:], (1 - veil) * behind[1:])).sum(0)
    light = np.maximum(filmed[0] - behind[0], 0)
    own, added = masked_means([chroma, light], things * light, reach)
    return np.asarray(smoothstep(own / (added + 1e-4), *_COLOURED))


def _crop(canvas: Canvas, share: float) -> list[Plane]:
    """That share of the rows of Y, Cb and Cr."""
    return [plane[: round(len(plane) * share)] for plane in (canvas.luma, *canvas.chroma)]


@pointwise
def _distance(luma: Field, chroma: tuple[Field, ...], behind: tuple[Field, ...]) -> Field:
    brightness, blue, red = (abs(one - other) for one, other in zip((luma, *chroma), behind, strict=True))
    return brightness + blue + red


@pointwise
def _single_out(distance: Field, variation: Field, things: Field) -> Field:
    distinct = smoothstep(distance / (variation + 1e-4), *_DISTINCT)
    return things * lerp(1.0, distinct, smoothstep(variation, *_CLOUDY))


@pointwise
def _veil(blue: Field, red: Field, sky_blue: Field, sky_red: Field) -> Field:
    """The share of the filmed sky's chroma that is hidden."""
    hidden = (sky_blue - blue) * sky_blue + (sky_red - red) * sky_red
    return clip(hidden / (sky_blue * sky_blue + sky_red * sky_red + _GREY**2))


@pointwise
def _carry_luma(
    new: Field, filmed: Field, behind: Field, drawn: Field, distance: Field, mask: Field
) -> Field:
    """What is opaque is taken from the drawing. The rest is added as filmed, since a style flattens it."""
    return lerp(new, lerp(new + filmed - behind, drawn, smoothstep(distance, *_OPAQUE)), mask)


@pointwise
def _carry_chroma(
    new: Field,
    filmed: Field,
    behind: Field,
    drawn: Field,
    distance: Field,
    mask: Field,
    veil: Field,
    rainbow: Field,
) -> Field:
    """A veil hides as much of the new sky's chroma. To subtract the filmed blue would turn a cloud orange."""
    veiled = filmed + (1 - veil) * (new - behind)
    sheer = lerp(veiled, new + _VIVIDNESS * (filmed - behind), rainbow)
    return lerp(new, lerp(sheer, drawn, smoothstep(distance, *_OPAQUE)), mask)

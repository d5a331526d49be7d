"""Keeps what stands in the sky, such as a rainbow, smoke or a kite.

Its mask is coarse, and holds plain sky too. So only the difference from that sky is carried over to the new
one, which leaves no halo. A wrong mask keeps a part of a filmed cloud, and erases nothing.
"""

from __future__ import annotations

import numpy as np

from scenivid.effects.scene import Scene
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.fields import Field
from scenivid.imaging.filters import masked_means
from scenivid.imaging.placement import evaluate, update
from scenivid.imaging.planes import Plane
from scenivid.imaging.pointwise import lerp, pointwise
from scenivid.imaging.ramps import smoothstep
from scenivid.imaging.resampling import resize

_FAINTEST = 0.02
"""A weaker mask changes nothing visibly."""
_SKY_REACH = 1 / 40
"""Radius of the plain sky that is continued behind a thing, as a fraction of the long side."""
_OPAQUE = (0.2, 0.4)
"""The colour distance from that sky over which a thing comes to hide the new clouds."""
_VIVIDNESS = 2.0
"""The gain of a translucent thing's chroma. The new sky is more colourful, and would turn a rainbow white."""
_CLOUDY = (0.007, 0.014)
"""The sky's own mean deviation of chroma over which that gain falls to 1, as it would tint the clouds too."""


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
    means = masked_means(small, plain, max(things.shape) * _SKY_REACH)
    deviation = np.average(abs(np.subtract(small[1:], means[1:])).sum(0), weights=plain)
    gain = _VIVIDNESS + (1 - _VIVIDNESS) * float(smoothstep(deviation, *_CLOUDY))
    behind = [plane[:rows] for plane in means]
    filmed, drawn = (_crop(canvas, share) for canvas in (scene.source, scene.result))
    opacity = evaluate(_opacity, filmed[0], tuple(filmed[1:]), tuple(behind))
    for planes in zip((sky.luma, *sky.chroma), filmed, behind, drawn, (1.0, gain, gain), strict=True):
        update(_carry_over, *planes, opacity, things[:rows])


def _crop(canvas: Canvas, share: float) -> list[Plane]:
    """That share of the rows of Y, Cb and Cr."""
    return [plane[: round(len(plane) * share)] for plane in (canvas.luma, *canvas.chroma)]


@pointwise
def _opacity(luma: Field, chroma: tuple[Field, ...], behind: tuple[Field, ...]) -> Field:
    brightness, blue, red = (abs(one - other) for one, other in zip((luma, *chroma), behind, strict=True))
    return smoothstep(brightness + blue + red, *_OPAQUE)


@pointwise
def _carry_over(
    new: Field, filmed: Field, behind: Field, drawn: Field, gain: float, opacity: Field, mask: Field
) -> Field:
    """What is opaque is taken from the drawing. The rest is added as filmed, since a style flattens it."""
    return lerp(new, lerp(new + gain * (filmed - behind), drawn, opacity), mask)

"""The cut and the colour of a beard, reduced to the few numbers from which it is drawn.

The cut is symmetrical, which weakens a shadow on one side that passes for hair.
Lists of integers are mesh points, lengths are in head units, and a pair of thresholds is a ramp from 0 to 1.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

import numpy as np

from scenivid.imaging.colour import LUMA
from scenivid.imaging.filters import ramp, ramps
from scenivid.imaging.geometry import Array, lerp
from scenivid.imaging.trees import blend_leaves
from scenivid.perception.faces.face import JAW, Face
from scenivid.perception.faces.head import Head
from scenivid.perception.people_parser import FACIAL_HAIR, HAIR

_HIGHEST = [
    [227, 137, 147, 187, 207, 216, 57, 106, 182, 83, 18],
    [447, 366, 376, 411, 427, 436, 287, 335, 406, 313, 18],
]
"""The upper edge of the fullest beard, from each ear to the middle."""
_ACROSS = np.linspace(0.15, 0.85, 6)[:, None, None, None]  # samples between the jaw and that edge
_CHIN = slice(7, None)  # of the points along it
_SIDES = slice(2, 6)
_UPPER_LIP = [[167, 165, 92], [393, 391, 322]]
_BESIDE_MOUTH = [[216, 212], [436, 432]]
_BELOW_CHIN = np.array([[(-0.15, 0.2), (0, 0.25), (0.15, 0.2)], [(-0.1, 0.55), (0, 0.6), (0.1, 0.55)]])

_CUTS = {"none": (0.0, 0.0), "moustache": (0.0, 0.0), "goatee": (0.9, 0.0), "full": (1.0, 0.85)}
"""`FacialHair.chin` and `sides` of the cuts that a user can choose."""
_CHOSEN_DENSITY = 0.85
_CHOSEN_COLOUR = (0.4, 0.33, 0.3)  # if no beard was filmed, and no hair shows

_HAIRY = (0.35, 0.75)  # the parser's probability
_HIDDEN = (0.15, 0.45)  # the yaw at which the far half no longer counts
_ON_CHIN = (0.08, 0.22)  # the hairy share from which there is a beard on the chin
_ON_SIDES = (0.25, 0.45)  # and along the jaw
_ON_LIP = (0.0, 0.1)  # `Head.beard` from which there is a moustache, as on nearly every beard
_LOWEST = 0.4  # the height of a beard that only lines the jaw
_UNMIXING = 1.25  # a power of the hair's contrast with the skin, which shows through it
_GREYNESS = 2.2  # the weight of lost redness in the contrast with the skin, beside lost brightness
_DENSE = (-0.1, 1.0)  # that contrast from stubble to hair that hides the skin
_SOME_HAIR = (0.4, 1.0)  # the peak of `Head.beard` over which the colour can be measured
_PALER = (0.2, 0.5)  # the log brightness by which a grey beard exceeds the hair
_GREY = (0.8, 0.5)  # its saturation, or its redness, divided by the skin's
_RED = (1.5, 2.0)  # the same for a red beard
_WHITE = (0.8, 1.1)  # a white beard's blue divided by the skin's; on dark skin, a black one has as much luma
_DARKER = (0.45, 0.85)  # the log brightness by which white or dyed hair exceeds a dark beard
_COLOURED = (0.05, 0.15)  # the skin's saturation, from black and white to colour
_BLACK = 0.05  # added to a level before a division
_RATE = 0.06  # the least weight of a new measurement


@dataclass(frozen=True, eq=False)
class FacialHair:
    """One person's beard and moustache. Numbers are in 0..1."""

    chin: float
    sides: float
    """How far the beard reaches between its `beard_limits` there."""
    length: float
    """1 if it hangs below the jaw."""
    moustache: float
    """0 for a shaven upper lip."""
    moustache_width: float
    """1 if it reaches beyond the corners of the mouth."""
    density: float
    """0 for stubble, and 1 if no skin shows through."""
    colour: Array
    """RGB divided by the skin's luma, which may exceed 1."""
    whiteness: float
    """1 for grey hair that is about as bright as the skin, in which it would vanish."""
    is_distinct: float
    """1 if that isn't the colour of the hair on the head."""
    views: float
    """How many measurements at landmarks are averaged."""

    @property
    def bulk(self) -> float:
        """1 if the beard stands out from the jaw, and 0 if what grows below the jaw is stubble."""
        return max(self.length, self.density * self.chin)


def beard_limits(face: Face) -> tuple[Array, Array]:
    """The jaw and the highest edge of a beard, each from both ears to the middle, [2, n, 2]."""
    jaw = face.outline[: len(JAW)]
    return np.array([jaw, jaw[::-1]])[:, : len(_HIGHEST[0])], face.mesh[_HIGHEST]


def update_facial_hair(
    before: FacialHair | None, head: Head, has_mesh: bool, cut: str | None, replaced: float
) -> FacialHair:
    """The facial hair after one more view. It settles, and doesn't change while the jaw is covered.

    Args:
        cut: one that the user has chosen.
        replaced: as in `Observation`.
    """
    if before and not has_mesh and not replaced:
        return before
    seen = _measure(head, views=float(has_mesh))
    if cut in _CUTS:
        chin, sides = _CUTS[cut]
        density = max(seen.density, _CHOSEN_DENSITY)
        seen = replace(seen, chin=chin, sides=sides, length=chin * seen.length, moustache=1, density=density)
    if before is None:
        return seen
    weight = has_mesh * float(head.at(head.core, head.face.mesh[_HIGHEST[head.face.near_side][2:]]).min())
    views = min((1 - replaced) * before.views + weight, 1 / _RATE)
    share = max(weight / views if views else 1, replaced)
    return replace(blend_leaves(before, seen, share), views=views)


def _measure(head: Head, views: float) -> FacialHair:
    mesh = head.face.mesh
    jaw = _rate_hair(head, lerp(*beard_limits(head.face), _ACROSS))
    lip = head.at(head.beard, mesh[_UPPER_LIP]).max()
    chin, sides = (float(jaw[:, part].mean()) for part in (_CHIN, _SIDES))
    length = float(ramps(head.probability(FACIAL_HAIR, mesh[152] + _BELOW_CHIN).mean(1), *_HAIRY).mean())
    has_chin = max(ramp(chin, *_ON_CHIN), length)

    filmed = head.skin * head.divide_by_skin(_mean_colour(head, head.beard)) ** _UNMIXING
    shows = ramp(head.beard.max(), *_SOME_HAIR)
    colour = lerp(head.skin * _CHOSEN_COLOUR, filmed, shows)
    darker, greyer, _ = (-head.to_relative(colour)).clip(0)
    relative = colour / (head.skin @ LUMA + 1e-3)
    own, skin = (np.ptp(rgb) / (rgb.max() + _BLACK) + 1e-3 for rgb in (colour, head.skin))
    has_colour = ramp(skin, *_COLOURED)
    redness = (1 - colour[1] / (colour[0] + 1e-3)) / max(
        1 - head.skin[1] / (head.skin[0] + 1e-3), _COLOURED[0]
    )
    return FacialHair(
        chin=has_chin * float(lerp(_LOWEST, 1, max(chin, length))),
        sides=has_chin * ramp(sides, *_ON_SIDES) * float(lerp(_LOWEST, 1, sides)),
        length=length,
        moustache=max(ramp(lip, *_ON_LIP), 1 - has_chin),
        moustache_width=max(float(_rate_hair(head, mesh[_BESIDE_MOUTH]).max()), length),
        density=max(ramp(darker + _GREYNESS * greyer, *_DENSE), length),
        colour=relative,
        whiteness=has_colour * ramp(redness, *_GREY) * ramp(head.divide_by_skin(colour)[2], *_WHITE),
        is_distinct=shows * _differs_from_hair(head, colour, has_colour * own / skin),
        views=views,
    )


def _rate_hair(head: Head, points: Array) -> Array:
    """1 where the halves that show have hair, from points [..., 2, n, 2] to [..., n]."""
    halves = ramps(head.at(head.beard, points), *_HAIRY)
    return lerp(halves.mean(-2), halves[..., head.face.near_side, :], ramp(abs(head.face.yaw), *_HIDDEN))


def _differs_from_hair(head: Head, beard: Array, saturation: float) -> float:
    """Skin that shows through also makes a beard paler than the hair, but neither grey nor red."""
    hair = _mean_colour(head, head.plane(HAIR))
    paler = np.log((beard @ LUMA + _BLACK) / (hair @ LUMA + _BLACK))
    has_other_hue = max(ramp(saturation, *_GREY), ramp(saturation, *_RED))
    return max(ramp(paler, *_PALER) * has_other_hue, ramp(-paler, *_DARKER))


def _mean_colour(head: Head, plane: Array) -> Array:
    weights = plane.ravel() ** 4
    return np.asarray(weights @ head.source.reshape(-1, 3) / (weights.sum() + 1e-6))

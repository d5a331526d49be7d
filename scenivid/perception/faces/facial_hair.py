"""The outline and the colour of a beard, reduced to the few numbers from which it is drawn.

The accessory model finds the cut. Within its region, the parser and the filmed colours give the outline.
The outline is symmetrical, which weakens a shadow on one side that passes for hair.
Lists of integers are mesh points, lengths are in head units, and a pair of thresholds is a ramp from 0 to 1.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

import numpy as np

from scenivid.imaging.colour import LUMA
from scenivid.imaging.geometry import Array, lerp
from scenivid.imaging.ramps import ramp
from scenivid.imaging.trees import average_leaves, blend_leaves
from scenivid.perception.faces.accessory_model import Cut, classify_cut
from scenivid.perception.faces.face import CHEEKS, JAW, Face
from scenivid.perception.faces.head import Head
from scenivid.perception.people_parser import FACIAL_HAIR, HAIR

_HIGHEST = [
    [227, 137, 147, 187, 207, 216, 57, 106, 182, 83, 18],
    [447, 366, 376, 411, 427, 436, 287, 335, 406, 313, 18],
]
"""The upper edge of the fullest beard, from each ear to the middle."""
_ACROSS = np.linspace(0.1, 0.9, 8)[:, None, None, None]  # samples between the jaw and that edge
_CHIN = slice(7, None)  # of the points along it
_SIDES = slice(3, 7)  # the same between the chin and the corner of the jaw
_UPPER_LIP = [[167, 165, 92], [393, 391, 322]]
_ON_UPPER_LIP = [73, 72, 302, 303]
ABOVE_LIP = [[0, 37, 39, 40, 61], [0, 267, 269, 270, 291]]
BELOW_NOSE = [[2, 97, 98, 206, 216], [2, 326, 327, 426, 436]]
"""The edges of the largest moustache, from the middle outwards."""
_UP_THE_LIP = np.linspace(0.05, 0.85, 9)[:, None, None, None]  # samples between them
_PAST_CORNER = [[186, 57], [410, 287]]
_BESIDE_MOUTH = [[[57, 212, 216], [43, 202, 210]], [[287, 432, 436], [273, 422, 430]]]
"""Two rows across the gap between a moustache and a beard."""
_BELOW_CHIN = np.array([[(-0.15, 0.2), (0, 0.25), (0.15, 0.2)], [(-0.1, 0.55), (0, 0.6), (0.1, 0.55)]])

_CUTS = {
    "none": np.zeros(11),
    "moustache": np.zeros(11),
    "goatee": np.array([0, 0, 0, 0, 0, 0, 0, 0.65, 0.9, 0.8, 1.0]),
    "full": np.array([0.85, 0.85, 0.85, 0.85, 0.85, 0.85, 0.85, 0.95, 1.0, 0.9, 1.1]),
}
"""`FacialHair.heights` of the cuts that a user can choose."""
_LEAST_BEARD = 0.65  # the share of those that a faint full beard gets; on the cheeks, only as stubble
_CHOSEN_DENSITY = 0.85
_CHOSEN_THICKNESS = 0.6
_CHOSEN_COLOUR = (0.4, 0.33, 0.3)  # if no beard was filmed, and no hair shows

_HAIRY = (0.35, 0.75)  # the parser's probability
_HIDDEN = (0.15, 0.45)  # the yaw at which the far half no longer counts
_OWN_RANK = 0.8  # the quantile of `_contrast_of_hair` within the region that is this person's hair
_OWN_CONTRASTS = (0.2, 1.0)  # the range of that contrast
_COVERED = (0.35, 0.6)  # the share of it over which hair covers the skin
_STUBBLED = (0.1, 0.3)  # and over which it shows as stubble
_ABOVE_JAW = (0.18, 0.95)  # the covered share of the way up from the jaw, whose shading passes for hair
_UNDER_CHIN = 0.4  # the log brightness that the shadow of the head takes
_HANGING = (0.25, 0.4)  # `FacialHair.length`
_HIDES_JAW = (0.2, 0.5)  # `FacialHair.heights` on the chin
_ON_LIP = (0.0, 0.1)  # `Head.beard` from which there is a moustache, as on nearly every beard
_FULL_LIP = (0.25, 0.95)  # the covered share of the lip, from a thin one to a thick one
_WHISKERED = (0.3, 0.8)  # as `_COVERED`, around the mouth, where hair is sparser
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
_ON_SIDES = (0.05, 0.25)  # `FacialHair.heights` there
_ON_CHIN = 0.15  # the same from which a beard is more than a moustache
_OUTLINED = 0.3  # and from which a goatee is more than a tuft
_HAS_TUFT = (0.3, 0.45)  # `FacialHair.tuft`
_BLACK = 0.05  # added to a level before a division
_RATE = 0.06  # the least weight of a new measurement
_CLASSIFIED_VIEWS = 6  # after these, a cut stays


@dataclass(frozen=True, eq=False)
class FacialHair:
    """One person's beard and moustache. Numbers are in 0..1."""

    heights: Array
    """How far the beard reaches between its `beard_limits`, from an ear to the middle, [n]."""
    stubble: Array
    """The same for sparse hair."""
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
    overhang: float = 0.0
    """1 if the moustache hides the upper lip."""
    moustache_thickness: float = 1.0
    """0 for a thin line of hair."""
    tuft: float = 0.0
    """1 for a goatee that is too short or too sparse to have an outline."""
    joined: float = 0.0
    """1 if the moustache runs down into the beard."""

    @property
    def cut(self) -> Cut:
        """The nearest of the cuts that a user can choose."""
        if np.maximum(self.heights, self.stubble)[_SIDES].mean() > _ON_SIDES[1]:
            return "full"
        has_chin = self.heights[_CHIN].mean() > _ON_CHIN or max(self.goatee, self.bulk) > 0.5
        return "goatee" if has_chin else "moustache"

    @property
    def goatee(self) -> float:
        """1 for a tuft on the tip of the chin that is no part of a larger beard."""
        larger = max(ramp(self.heights[_SIDES].mean(), *_ON_SIDES), self.bulk)
        return ramp(self.tuft * (1 - larger), *_HAS_TUFT)

    @property
    def bulk(self) -> float:
        """1 if the beard stands out from the jaw, and 0 if what grows below the jaw is stubble."""
        return ramp(self.length, *_HANGING)

    @property
    def hides_jaw(self) -> float:
        """1 if the chin has dense hair, under which the mesh only guesses the jaw."""
        return max(ramp(self.heights[_CHIN].mean(), *_HIDES_JAW), self.bulk)


def beard_limits(face: Face) -> tuple[Array, Array]:
    """The jaw and the highest edge of a beard, each from both ears to the middle, [2, n, 2]."""
    jaw = face.outline[: len(JAW)]
    return np.array([jaw, jaw[::-1]])[:, : len(_HIGHEST[0])], face.mesh[_HIGHEST]


def _contrast_of_hair(relative: Array) -> Array:
    """How much darker and greyer than the skin values of `Head.relative` are. A shadow stays red."""
    return np.asarray(-relative[..., 0] - _GREYNESS * relative[..., 1])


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
    if cut in _CUTS:
        seen = _measure(head, cut, views=float(has_mesh))
        seen = replace(seen, heights=_CUTS[cut], stubble=0 * seen.stubble, tuft=0.0)
        seen = replace(seen, moustache=1, density=max(seen.density, _CHOSEN_DENSITY))
        seen = replace(seen, moustache_thickness=_CHOSEN_THICKNESS, joined=float(cut == "full"))
    elif before and (1 - replaced) * before.views >= _CLASSIFIED_VIEWS:
        seen = _measure(head, before.cut, views=float(has_mesh))
    else:
        seen = _measure(head, classify_cut(head), views=float(has_mesh))
    if before is None:
        return seen
    weight = has_mesh * float(head.at(head.core, head.face.mesh[_HIGHEST[head.face.near_side][2:]]).min())
    views = min((1 - replaced) * before.views + weight, 1 / _RATE)
    share = max(weight / views if views else 1, replaced)
    return replace(blend_leaves(before, seen, share), views=views)


def average_facial_hair(views: Sequence[FacialHair], weights: Array) -> FacialHair:
    """The mean of the views that have the commonest cut. A mean of two cuts would show neither."""
    cuts = np.array([view.cut for view in views])
    commonest = max(cuts, key=lambda cut: weights[cuts == cut].sum())
    return average_leaves(views, weights * (cuts == commonest))


def _measure(head: Head, cut: str, views: float) -> FacialHair:
    mesh = head.face.mesh
    points = lerp(*beard_limits(head.face), _ACROSS)
    is_grown = _CUTS[cut] > 0
    region = ramp(head.at(head.beard, points), *_HAIRY)
    cheeks = head.at(head.brightness, mesh[CHEEKS]).mean(1, keepdims=True)
    contrast = _measure_contrast(head, points, cheeks)
    own = np.quantile(contrast, _OWN_RANK, weights=region + 1e-6, method="inverted_cdf").clip(*_OWN_CONTRASTS)
    heights, stubble = (
        is_grown * _merge_halves(head, region * ramp(contrast / own, *share)).mean(0)
        for share in (_COVERED, _STUBBLED)
    )
    heights = ramp(heights, *_ABOVE_JAW)
    if cut == "full":
        heights = np.maximum(heights, _LEAST_BEARD * _CUTS["goatee"])
        stubble = np.maximum(stubble, _LEAST_BEARD * _CUTS["full"])
    below = mesh[152] + _BELOW_CHIN
    hanging = is_grown.any() * ramp(head.probability(FACIAL_HAIR, below).mean(1), *_HAIRY)
    length = float(hanging @ ramp(_measure_contrast(head, below, -_UNDER_CHIN).mean(1) / own, *_COVERED) / 2)
    is_tuft = cut == "goatee" and heights[_CHIN].mean() < _OUTLINED and length < _HANGING[0]
    lip = head.at(head.beard, mesh[_UPPER_LIP]).max()

    def rate_whiskered(points: Array) -> Array:
        return _merge_halves(head, ramp(_measure_contrast(head, points, cheeks) / own, *_WHISKERED))

    on_lip = rate_whiskered(lerp(mesh[ABOVE_LIP], mesh[BELOW_NOSE], _UP_THE_LIP))[:, 1:-1].mean()
    in_gap = rate_whiskered(mesh[_BESIDE_MOUTH].swapaxes(0, 1)).max(1).min()

    filmed = head.skin * head.divide_by_skin(_mean_colour(head, head.beard)) ** _UNMIXING
    shows = ramp(head.beard.max(), *_SOME_HAIR)
    colour = lerp(head.skin * _CHOSEN_COLOUR, filmed, shows)
    relative = colour / (head.skin @ LUMA + 1e-3)
    saturation, skin = (np.ptp(rgb) / (rgb.max() + _BLACK) + 1e-3 for rgb in (colour, head.skin))
    has_colour = ramp(skin, *_COLOURED)
    redness = (1 - colour[1] / (colour[0] + 1e-3)) / max(
        1 - head.skin[1] / (head.skin[0] + 1e-3), _COLOURED[0]
    )
    density = ramp(float(_contrast_of_hair(np.minimum(head.to_relative(colour), 0))), *_DENSE)
    whiteness = has_colour * ramp(redness, *_GREY) * ramp(head.divide_by_skin(colour)[2], *_WHITE)
    return FacialHair(
        heights=heights * (not is_tuft),
        stubble=stubble,
        length=length,
        moustache=1.0 if cut == "moustache" else ramp(lip, *_ON_LIP),
        moustache_width=max(float(rate_whiskered(mesh[_PAST_CORNER]).mean()), length),
        density=max(density, length),
        colour=relative,
        whiteness=whiteness,
        is_distinct=shows * _differs_from_hair(head, colour, has_colour * saturation / skin),
        views=views,
        overhang=ramp(float(head.probability(FACIAL_HAIR, mesh[_ON_UPPER_LIP]).mean()), *_HAIRY),
        moustache_thickness=max(ramp(on_lip, *_FULL_LIP), density * whiteness, length),
        tuft=float(is_tuft),
        joined=float(heights[_CHIN].mean() > _OUTLINED) * max(float(in_gap), whiteness, length),
    )


def _measure_contrast(head: Head, points: Array, light: Array | float) -> Array:
    """`_contrast_of_hair` at points whose bare skin would have the log brightness `light`."""
    relative = head.at(head.relative, points)
    relative[..., 0] -= light
    return _contrast_of_hair(np.minimum(relative, 0))


def _merge_halves(head: Head, halves: Array) -> Array:
    """The mean of the halves that show, from [..., 2, n] to [..., n]."""
    return lerp(halves.mean(-2), halves[..., head.face.near_side, :], ramp(abs(head.face.yaw), *_HIDDEN))


def _differs_from_hair(head: Head, beard: Array, saturation: float) -> float:
    """Skin that shows through also makes a beard paler than the hair, but neither grey nor red."""
    hair = _mean_colour(head, head.plane(HAIR))
    paler = np.log((beard @ LUMA + _BLACK) / (hair @ LUMA + _BLACK))
    has_other_hue = max(ramp(saturation, *_GREY), ramp(saturation, *_RED))
    return float(max(ramp(paler, *_PALER) * has_other_hue, ramp(-paler, *_DARKER)))


def _mean_colour(head: Head, plane: Array) -> Array:
    weights = plane.ravel() ** 4
    return np.asarray(weights @ head.source.reshape(-1, 3) / (weights.sum() + 1e-6))

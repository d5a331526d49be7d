"""The cut and the colour of a beard, reduced to the few numbers from which it is drawn.

The parser marks the whole lower face, whether it has stubble, a moustache or a full beard, so the cut is
measured from the contrast with the cheeks. It is symmetrical, which keeps a shadow from passing for hair.
Lists of integers are mesh points, lengths are in head units, and a pair of thresholds is a ramp from 0 to 1.
"""

from __future__ import annotations

from dataclasses import astuple, dataclass

import numpy as np

from scenivid.imaging.colour import LUMA
from scenivid.imaging.filters import ramp, ramps
from scenivid.imaging.geometry import Array, lerp
from scenivid.perception.faces.face import CHEEKS, JAW, Face
from scenivid.perception.faces.head import Head
from scenivid.perception.faces.traits import FaceTraits
from scenivid.perception.people_parser import FACIAL_HAIR, HAIR

WRINKLED = (0.6, 0.85)
"""The `FaceTraits.age` at which creases darken the upper lip as a moustache does."""

_HIGHEST = [
    [227, 137, 147, 187, 207, 216, 57, 106, 182, 83, 18],
    [447, 366, 376, 411, 427, 436, 287, 335, 406, 313, 18],
]
"""The upper edge of the fullest beard, from each ear to the middle."""
_ACROSS = np.linspace(0.15, 0.85, 6)[:, None, None, None]  # samples between the jaw and that edge
_CHIN = slice(7, None)  # of the points along it
_SIDES = slice(2, 6)
_UPPER_LIP = [[167, 165, 92], [393, 391, 322]]
_LIP_EDGE = [[37, 39, 40], [267, 269, 270]]
_BESIDE_MOUTH = [[216, 212], [436, 432]]
_BELOW_CHIN = np.array([[(-0.15, 0.2), (0, 0.25), (0.15, 0.2)], [(-0.1, 0.55), (0, 0.6), (0.1, 0.55)]])
_JAW_CORNERS = [136, 365]
_BELOW_CORNERS = (0, 0.45)
_AROUND_MOUTH = [165, 391, 210, 430, 199, 175]

_WHISKERS = (-2.0, 0.0)  # `FaceTraits.whiskers` to lose facial hair and to get it
_PARSED = (0.2, 0.6)  # the parser's probability around the mouth
_PARSED_BONUS = 1.2  # what that adds to the former
_WRINKLED_WHISKERS = -0.5  # the most that counts on an old face
_GREYNESS = 2.2  # the weight of lost redness in the contrast, beside lost brightness
_HIDDEN = (0.15, 0.45)  # the yaw at which the far half no longer counts
_JAW_SHADE = 0.15  # the contrast of a shaven jaw
_FAINTEST = 0.3  # the least contrast with which the rest of the hair is compared
_HAIRY = (0.35, 0.7)  # a share of the contrast of the densest hair
_ON_CHIN = (0.5, 0.75)  # the same share from which there is a beard on the chin
_ON_SIDES = (0.25, 0.5)  # and along the jaw
_ON_LIP = (0.05, 0.2)  # the contrast from which there is a moustache
_LOWEST = 0.4  # the height of a beard that only lines the jaw
_DENSE = (0.25, 1.15)  # the contrast from stubble to hair that hides the skin
_FULL = (0.3, 0.45)  # the hairy share of a chin; with less, what hangs below it is a shadow
_HANGS = (0.3, 0.7)  # the parser's probability below the chin
_PALER = (0.2, 0.5)  # the log brightness by which a grey beard exceeds the hair
_GREY = (0.75, 0.5)  # its saturation divided by the skin's
_WHITE = (0.6, 0.9)  # the luma of a white beard divided by the skin's
_RED = (1.5, 2.0)  # the same for a red beard
_DARKER = (0.45, 0.85)  # the log brightness by which white or dyed hair exceeds a dark beard
_COLOURED = (0.05, 0.15)  # the skin's saturation, from black and white to colour
_BLACK = 0.05  # added to a level before a division
_RATE = 0.06  # the weight of a new measurement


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

    @property
    def bulk(self) -> float:
        """1 if the beard stands out from the jaw, and 0 if what grows below the jaw is stubble."""
        return max(self.length, self.density * self.chin)


def rate_facial_hair(head: Head, traits: FaceTraits) -> float:
    """The evidence for a `Fader`. Wrinkles pass for bristles, so on an old face the parser must agree."""
    if traits.whiskers <= _WHISKERS[0]:
        return 0.0
    whiskers = traits.whiskers - max(traits.whiskers - _WRINKLED_WHISKERS, 0) * ramp(traits.age, *WRINKLED)
    parsed = head.probability(FACIAL_HAIR, head.face.mesh[_AROUND_MOUTH]).mean()
    return ramp(whiskers + _PARSED_BONUS * ramp(parsed, *_PARSED), *_WHISKERS)


def beard_limits(face: Face) -> tuple[Array, Array]:
    """The jaw and the highest edge of a beard, each from both ears to the middle, [2, n, 2]."""
    jaw = face.outline[: len(JAW)]
    return np.array([jaw, jaw[::-1]])[:, : len(_HIGHEST[0])], face.mesh[_HIGHEST]


def update_facial_hair(before: FacialHair | None, head: Head) -> FacialHair:
    """The facial hair after one more frame. It changes slowly, and not at all while the jaw is covered."""
    seen = _measure(head)
    if before is None:
        return seen
    share = _RATE * float(head.at(head.core, head.face.mesh[_HIGHEST[head.face.near_side][2:]]).min())
    pairs = zip(astuple(before), astuple(seen), strict=True)
    return FacialHair(*(old + share * (new - old) for old, new in pairs))


def _measure(head: Head) -> FacialHair:
    mesh = head.face.mesh
    on_jaw = lerp(*beard_limits(head.face), _ACROSS)
    on_lip = np.linspace(mesh[_UPPER_LIP], (mesh[_UPPER_LIP] + mesh[_LIP_EDGE]) / 2, 2)
    jaw = _contrast(head, on_jaw) - _JAW_SHADE
    lip = float(_contrast(head, on_lip).mean())
    on_chin, on_sides = (float(jaw[:, part].mean(1).max()) for part in (_CHIN, _SIDES))
    densest = max(on_chin, lip, _FAINTEST)
    hairy = ramps(jaw / densest, *_HAIRY)
    chin, sides = (float(hairy[:, part].mean()) for part in (_CHIN, _SIDES))
    # A beard of the skin's own tone has no contrast, but the parser is right about one that hangs far.
    near, far = ramps(head.probability(FACIAL_HAIR, mesh[152] + _BELOW_CHIN).mean(1), *_HANGS).tolist()
    wide = ramp(head.probability(FACIAL_HAIR, mesh[_JAW_CORNERS] + _BELOW_CORNERS).max(), *_HANGS)
    length = near * max(far, ramp(chin, *_FULL))
    has_chin = max(ramp(on_chin / densest, *_ON_CHIN), length)
    has_sides = has_chin * max(ramp(on_sides / densest, *_ON_SIDES), far * wide)

    samples = np.hstack([one.swapaxes(0, 1).reshape(2, -1, 2) for one in (on_jaw[:, :, _CHIN], on_lip)])
    weights = np.append(hairy[:, _CHIN] + length, np.ones_like(on_lip[:, 0, :, 0]))
    halves = np.average(head.at(head.source, samples), 1, weights)
    colour = lerp(halves.mean(0), halves[head.face.near_side], ramp(abs(head.face.yaw), *_HIDDEN))
    if length:
        colour = lerp(colour, _mean_colour(head, FACIAL_HAIR), length * has_sides)
    relative = colour / (head.skin @ LUMA + 1e-3)
    own, skin = (np.ptp(rgb) / (rgb.max() + _BLACK) + 1e-3 for rgb in (colour, head.skin))
    has_colour = ramp(skin, *_COLOURED)
    return FacialHair(
        chin=has_chin * float(lerp(_LOWEST, 1, max(chin, length))),
        sides=has_sides * float(lerp(_LOWEST, 1, max(sides, length))),
        length=length,
        moustache=max(ramp(lip, *_ON_LIP), far * wide),
        moustache_width=max(ramp(_contrast(head, mesh[_BESIDE_MOUTH]).max() / densest, *_HAIRY), length),
        density=max(ramp((lip + densest) / 2, *_DENSE), length),
        colour=relative,
        whiteness=has_colour * ramp(own / skin, *_GREY) * ramp(relative @ LUMA, *_WHITE),
        is_distinct=_differs_from_hair(head, colour, has_colour * own / skin),
    )


def _contrast(head: Head, points: Array) -> Array:
    """How much darker or greyer than the cheeks both halves are, from points [..., 2, n, 2] to [..., n]."""
    cheeks = np.median(head.at(head.relative, head.face.mesh[CHEEKS]), axis=1, keepdims=True)
    cheeks[..., 0] = cheeks[..., 0].clip(max=0)  # beside glossy cheeks, all skin would be dark
    lost = (cheeks - head.at(head.relative, points)).clip(0)
    halves = lost[..., 0] + _GREYNESS * lost[..., 1]
    return lerp(halves.min(-2), halves[..., head.face.near_side, :], ramp(abs(head.face.yaw), *_HIDDEN))


def _differs_from_hair(head: Head, beard: Array, saturation: float) -> float:
    """Skin that shows through also makes a beard paler than the hair, but neither grey nor red."""
    hair = _mean_colour(head, HAIR)
    paler = np.log((beard @ LUMA + _BLACK) / (hair @ LUMA + _BLACK))
    has_other_hue = max(ramp(saturation, *_GREY), ramp(saturation, *_RED))
    return max(ramp(paler, *_PALER) * has_other_hue, ramp(-paler, *_DARKER))


def _mean_colour(head: Head, part: int) -> Array:
    weights = head.plane(part).ravel() ** 2
    return np.asarray(weights @ head.source.reshape(-1, 3) / (weights.sum() + 1e-6))

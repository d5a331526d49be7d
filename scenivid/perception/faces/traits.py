"""Facial traits: what stays the same about a person, measured in the first frames of a shot.

Lengths are in head units, contrasts in log brightness, and a pair of thresholds is a ramp from 0 to 1.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from typing import Any

import numpy as np

from scenivid.imaging.colour import LUMA, OPPONENTS
from scenivid.imaging.filters import gaussian_blur
from scenivid.imaging.geometry import Array, View, compose, curve, lerp
from scenivid.imaging.ramps import ramp
from scenivid.imaging.trees import average_leaves, blend_leaves
from scenivid.perception.faces.cover import Cover
from scenivid.perception.faces.face import BROWS, EYE_RINGS, LIPS, MOUTH_BOTTOM, MOUTH_TOP
from scenivid.perception.faces.head import FINE_GRID, Head
from scenivid.perception.faces.make_up import measure_eye_shadow
from scenivid.perception.people_parser import FACE, FACIAL_HAIR

FOLDS = [[203, 206, 216, 212], [423, 426, 436, 432]]
"""Mesh points along the lines from the nose to the corners of the mouth."""
_FOREHEAD = [69, 108, 151, 337, 299]  # mesh points across it
NARROWEST_EYE = 0.24
"""A smaller `Face.openings` is a squint or a blink, not the shape of the eye."""

_SETTLED = 6.0  # good frames after which the traits are fixed
_LEAST_WEIGHT = 0.2  # a frame that counts for less is skipped
_LARGEST_SHARE = 0.3  # of one frame in the average, so that the drawing doesn't jump
_NEARER = 1.5  # a face that has grown by this factor is measured again
_GOOD_OPENING = (0.6, 0.85)  # of the eyes, as a share of the usual
_GOOD_YAW = (0.7, 0.3)  # radians
_GOOD_VIEW = (0.7, 0.9)  # the share of the mesh that nothing covers
_CLEAR_VIEW = 0.6  # the `rate_view` from which a face can prove to be another person's
_RESOLVED = (22, 42)  # the `Face.unit` at which creases show
_IRIS_RESOLVED = (20, 32)  # the same for the colour of an iris
_IRIS_SHOWS = (0.1, 0.2)  # the same for `Face.openings`; between narrower lids, it is mostly lashes
_LENSES = (0.2, 0.5)  # `Head.lenses`
_DARK_LENSES = (0.8, 0.55)  # `Head.parsed_eyes` behind them
_THROUGH_LENSES = 0.2  # the weight of an iris behind any others, which may be tinted, and reflect
_CLEARER = 2.0  # a face whose irises show this many times as well as they have is measured again
_GLIMPSED = 0.02  # the `FaceTraits.bare` below which a part is unknown

_FEATURES = (
    ("eye_opening", "eye_tilt", "eye_apex", "lashes", "crease"),
    ("eye_shadow", "lids"),
    ("brow", "brow_thickness", "brow_height"),
    ("whiskers", "lips", "lipstick"),
    ("age",),
    ("iris",),
)
"""The traits that need a bare eye, two bare eyes, bare brows, a bare mouth, bare creases, and an iris."""
_COVERED = 0.3  # the share of a feature's points from which it isn't bare
_UNSEEN = 1e-3  # `FaceTraits.bare` then

# Facial hair and lips. Lists are mesh points.
_MOUSTACHE = [[92, 165, 167], [393, 391, 322]]
_CHIN = [199, 175, 171, 396]
_NO_BEARD = (-1.4, -2.3)  # `FaceTraits.whiskers`
_CHIN_DOUBT = 0.7  # subtracted from the evidence on the chin, whose shadow can pass for a beard
_ACROSS_LIPS = np.linspace(0.25, 0.7, 4)[:, None, None]  # samples from their outer edge to the inner one
_REDDEST = 0.3  # the share of those that is averaged; the others may be skin or teeth
_LIPS_YAWS = (0.3, 0.8)
_LIPS_IN_VIEW = (1.0, 0.4)  # the share of their points that shows at each of those
_NOT_RED = 0.7  # the ratio of red to green below which lips are painted blue or green
_LIPSTICK = (1.65, 2.0)  # the lips' red divided by their green
_WITH_LASHES = 0.45  # added to that if the eyes are made up too
_BOLD_LIPSTICK = (0.5, 0.8)  # the difference from plain lips in log RGB; it keeps any colour
_WARM_FROM = 0.55  # the skin's log redness or yellowness beyond which the light exaggerates the lips' own
_WARM_GAIN = 1.6  # by this factor of the excess


_BROW_PROFILE = np.linspace((0, -0.16), (0, 0.13), 30)  # offsets across a brow
_BROW_CONTRAST = (-0.6, 0.9)  # a ramp to the share of its thickness that counts
_BROW_WEIGHTS = (0.06, 0.15)  # the thinnest and the thickest
_HEAVY_BROWS = (0.135, 0.095)  # thickness

_CREASE_SIGMAS = (2.0, 0.6)  # a difference of Gaussians, in pixels of the fine grid
_ACROSS_FOLD = (0.09, 0)  # how far a fold may lie from its landmarks
_ACROSS_FURROW = (0, 0.14)  # the same on the forehead
_BARE = (0.4, 0.8)  # the parser's probability that no hair lies on the forehead
_AGE_WEIGHTS = (5.54, 5.78, -2.54, 2.72, -5.19)
"""Of the depths of the folds and the forehead's lines, the lips' thickness, their distance from the nose and
the eyes' width: a least-squares fit to the model-labelled ages of the portraits of eval/faces.py."""
_AGE = (-2.22, -1.6)  # that sum for a young face and for an old one
_WRINKLED = (0.015, 0.033)  # the sum of those depths without a smile's; thin lips alone don't make a face old
_SQUARE_JAW = (0.78, 0.86)  # the jaw's width divided by the face's

# An eye is sampled in eye widths around its iris, with the outer corner on the right.
_EYE = View(np.array([[1, 0, -24], [0, 1, -24]]) / 32, (40, 48))
_Y = (np.indices(_EYE.size)[0] - 24) / 32
_X = (np.indices(_EYE.size)[1] - 24) / 32
_IRIS = (abs(np.hypot(_X, _Y) - 0.115) < 0.035) & (_Y > -0.02) & (_Y < 0.1)
_SCLERA = (abs(_X) < 0.36) & (abs(_Y - 0.02) < 0.05)
_UNDER_EYE = (abs(_X) < 0.4) & (abs(_Y - 0.35) < 0.1)
_OUTER_LASHES = (abs(_X - 0.41) < 0.19) & (abs(_Y + 0.1) < 0.18)
_UPPER_LID = np.s_[:, 7:20, 22:32]
_ALONG_LID = np.linspace(0.38, -0.38, 7)  # the x of its landmarks
_DARK_LASHES = (0.55, 0.25)  # their luma divided by that under the eye
_LID_CREASE = (0.02, 0.25)  # its depth
_TYPICAL_SCLERA = (1.02, 1.0, 0.98)  # RGB divided by luma in white light


@dataclass(frozen=True, eq=False)
class FaceTraits:
    """The traits of one face. Colours are RGB divided by the skin's, so that they follow the light."""

    eye_opening: float
    """Height of the open eyes divided by their width."""
    eye_tilt: float
    """How much higher the outer corners are than the inner ones, in eye widths."""
    eye_apex: float
    """Where the upper lid is highest, in eye widths from the middle towards the outer corner."""
    lashes: float
    """0 for bare eyes, 1 for heavy lashes or eyeliner."""
    crease: float
    """How clearly the upper lid has a fold, 0..1."""
    eye_shadow: float
    """Its opacity."""
    lids: Array
    """Its colour."""
    iris: Array
    """Not relative to the skin, but as it would be in white light."""
    brow: Array
    brow_thickness: float
    brow_height: float
    whiskers: float
    """The evidence of a moustache or a beard, as the decimal logarithm of a probability."""
    lips: Array
    age: float
    """0 for a young face and 1 for an old one."""
    square_jaw: float
    """0 for a pointed jaw and 1 for a square one."""
    unit: float
    """The `Face.unit` at which the traits were measured."""
    evidence: float = 0.0
    """The number of good frames that were averaged."""
    lipstick: float = 0.0
    """How clearly `lips` is its colour, 0..1."""
    bare: Array = field(default_factory=lambda: np.ones(len(_FEATURES)))
    """For each part of the face, the share of the views that showed it. Without any, its traits are plain."""


PLAIN_TRAITS = FaceTraits(
    eye_opening=0.3,
    eye_tilt=0.05,
    eye_apex=0.0,
    lashes=0.1,
    crease=0.3,
    eye_shadow=0.0,
    lids=np.ones(3),
    iris=np.zeros(3),
    brow=np.full(3, 0.5),
    brow_thickness=0.1,
    brow_height=0.27,
    whiskers=-3.0,
    lips=np.array([0.88, 0.72, 0.74]),
    age=0.0,
    square_jaw=0.5,
    unit=0.0,
)
"""For a face that has had no landmarks, such as a profile."""


def update_traits(before: FaceTraits | None, head: Head) -> FaceTraits:
    """The traits after one more frame, which counts for little in a blink, in a turn or if it is covered."""
    if before is not None and before.evidence >= _SETTLED:
        is_nearer = head.face.unit > _NEARER * before.unit
        is_clearer = _rate_irises(head) > _CLEARER * max(before.bare[-1], _GLIMPSED)
        return replace(before, evidence=0.0) if is_nearer or is_clearer else before
    usual = before.eye_opening if before and before.bare[0] > _GLIMPSED else head.face.openings.max()
    opened = head.face.openings.min() / max(usual, NARROWEST_EYE)
    weight = ramp(opened, *_GOOD_OPENING) * rate_view(head)
    if before is None:
        return replace(_measure(head), evidence=weight)
    if weight < _LEAST_WEIGHT:
        return before
    total = before.evidence + weight
    share = min(weight / total, _LARGEST_SHARE)
    return replace(average_traits([before, _measure(head)], [1 - share, share]), evidence=total)


def average_traits(views: Sequence[FaceTraits], weights: Sequence[float] | Array) -> FaceTraits:
    """The weighted mean of each trait over the views that show its part of the face."""
    means: dict[str, Any] = {
        name: np.average([getattr(view, name) for view in views], 0, bare * weights)
        for names, bare in zip(_FEATURES, np.transpose([view.bare for view in views]), strict=True)
        for name in names
    }
    return replace(average_leaves(views, weights), **means)


def complete_traits(known: FaceTraits, seen: FaceTraits | None) -> FaceTraits:
    """Add the irises of a shot to the traits of a survey that has seen none, as behind sunglasses."""
    if seen is None or known.bare[-1] >= _GLIMPSED or seen.bare[-1] < _GLIMPSED:
        return known
    return replace(known, iris=seen.iris)


def hand_over_traits(before: FaceTraits, head: Head, share: float) -> FaceTraits:
    """Give a share of the traits to a face that is becoming another. They are then learned as after a cut."""
    fresh = update_traits(None, head)
    return replace(blend_leaves(before, fresh, share * fresh.evidence), evidence=0.0)


def rate_view(head: Head) -> float:
    """1 for a frontal, uncovered face, and 0 for one whose traits can't be measured."""
    uncovered = ramp(head.at(head.visible, head.face.mesh).mean(), *_GOOD_VIEW)
    return float(ramp(abs(head.face.yaw), *_GOOD_YAW) * uncovered)


def is_clear_view(head: Head) -> bool:
    """Whether a changed face can be taken for another person's, rather than for a turned or covered one."""
    return rate_view(head) > _CLEAR_VIEW


def shows_mouth(cover: Cover) -> bool:
    """Whether the lips and the place of a beard are bare."""
    return _is_bare(cover, LIPS + _CHIN + _MOUSTACHE[0] + _MOUSTACHE[1])


def sample_lips(cover: Cover) -> Array:
    """Points on their bare part in head coordinates, [n, 2]. In a turn, the far half shows the background."""
    face = cover.head.face
    across = face.frontal[LIPS, 0] * np.sign(face.yaw)
    is_near = across <= np.quantile(across, np.interp(abs(face.yaw), _LIPS_YAWS, _LIPS_IN_VIEW))
    points = lerp(face.mesh[LIPS], face.mesh[MOUTH_TOP + MOUTH_BOTTOM], _ACROSS_LIPS)[:, is_near]
    hidden = cover.hides(points)
    return np.asarray(points[hidden <= np.median(hidden)])


def measure_whiskers(head: Head) -> float:
    """`FaceTraits.whiskers`."""
    lip, chin = (
        np.log10(head.probability(FACIAL_HAIR, head.face.mesh[points]).mean() + 1e-6)
        for points in (_MOUSTACHE, _CHIN)
    )
    return float(max(lip, chin - _CHIN_DOUBT))


def _is_bare(cover: Cover, points: Array | list[int]) -> bool:
    return bool(cover.hides(cover.head.face.mesh[points]).mean() < _COVERED)


def _measure(head: Head) -> FaceTraits:
    head = head if head.grid == FINE_GRID else replace(head, grid=FINE_GRID)
    cover = Cover.find(head)
    eyes = [side for side, ring in enumerate(EYE_RINGS) if _is_bare(cover, ring)]
    has_creases = all(_is_bare(cover, path) for path in (*FOLDS, _FOREHEAD))
    has_eye = bool(eyes)
    is_bare = has_eye, len(eyes) == 2, _is_bare(cover, BROWS), shows_mouth(cover), has_creases, has_eye
    unshaded = _rate_unshaded(head)
    bare = np.multiply(is_bare, (unshaded, unshaded, 1, 1, 1, _rate_irises(head))).clip(_UNSEEN)
    plain = {
        name: getattr(PLAIN_TRAITS, name)
        for names, shows in zip(_FEATURES, is_bare, strict=True)
        for name in names
        if not shows
    }
    return replace(_measure_all(cover, eyes or [0, 1]), bare=bare, **plain)


def _rate_unshaded(head: Head) -> float:
    """0 if sunglasses hide the eyes, and 1 otherwise."""
    return 1 - ramp(head.lenses, *_LENSES) * ramp(float(head.parsed_eyes.max()), *_DARK_LENSES)


def _rate_irises(head: Head) -> float:
    """How well their colour shows, 0..1."""
    face = head.face
    resolved = ramp(face.unit, *_IRIS_RESOLVED) * ramp(abs(face.yaw), *_GOOD_YAW)
    lenses = lerp(1, _THROUGH_LENSES, ramp(head.lenses, *_LENSES)) * _rate_unshaded(head)
    return float(resolved * lenses * ramp(face.openings.mean(), *_IRIS_SHOWS))


def _measure_all(cover: Cover, eyes: list[int]) -> FaceTraits:
    head = cover.head
    face = head.face
    mesh = face.mesh
    lids = face.lids
    resolved = ramp(face.unit, *_RESOLVED)
    heights = np.maximum(lids[:, 1:8, 1] - lids[:, 9:16, 1], 1e-3).mean(0) ** 3
    iris, lashes, crease = _eyes(head, eyes)
    eye_shadow, lid_colour = measure_eye_shadow(head)
    brow, thickness = _brows(head)
    whiskers = measure_whiskers(head)
    folds = min(_crease(head, path, _ACROSS_FOLD) for path in mesh[FOLDS])
    furrows = _crease(head, mesh[_FOREHEAD[1:-1]], _ACROSS_FURROW)
    furrows *= ramp(head.probability(FACE, mesh[[*_FOREHEAD, 10]]).min(), *_BARE)
    signs = folds, furrows, face.lip_thickness, face.drop([2], [0]), face.eye_widths.mean()
    wrinkled = ramp(folds * (1 - face.smile) + furrows, *_WRINKLED)
    # Deep-set eyes under heavy brows are dark too.
    lashes *= ramp(whiskers, *_NO_BEARD) * ramp(thickness, *_HEAVY_BROWS)
    lips = _discount_warm_light(_lips(cover), head)
    return FaceTraits(
        eye_opening=float(face.openings.max()),
        eye_tilt=face.drop([33, 263], [133, 362]) / float(face.eye_widths.mean()),
        eye_apex=float(np.average(_ALONG_LID, weights=heights)),
        lashes=lashes,
        crease=crease,
        eye_shadow=eye_shadow * resolved,
        lids=lid_colour,
        iris=iris * ramp(face.unit, *_IRIS_RESOLVED) * ramp(abs(face.yaw), *_GOOD_YAW),
        brow=brow,
        brow_thickness=thickness,
        brow_height=face.brow_height,
        whiskers=whiskers,
        lips=lips,
        age=ramp(np.dot(signs, _AGE_WEIGHTS), *_AGE) * wrinkled * resolved,
        square_jaw=ramp(
            np.ptp(face.frontal[[172, 397], 0]) / np.ptp(face.frontal[[234, 454], 0]), *_SQUARE_JAW
        ),
        unit=face.unit,
        lipstick=_rate_lipstick(lips, lashes),
    )


def _lips(cover: Cover) -> Array:
    """Their colour. Lipstick is taken where it is purest."""
    colours = cover.head.colours(sample_lips(cover))
    usual = np.median(colours, 0)
    if usual[0] < _NOT_RED * usual[1]:
        return np.asarray(usual)
    order = np.argsort(colours[:, 1] - colours[:, 0], kind="stable")
    return np.asarray(colours[order[: round(_REDDEST * len(order))]].mean(0))


def _discount_warm_light(lips: Array, head: Head) -> Array:
    """Their colour in white light. Under a warm lamp, bare lips look painted."""
    gains = 1 + _WARM_GAIN * (-head.white[1:] - _WARM_FROM).clip(0)
    brightness, *hues = OPPONENTS @ np.log(lips)
    return np.asarray(np.exp(np.linalg.solve(OPPONENTS, [brightness, *(hues / gains)])))


def _rate_lipstick(lips: Array, lashes: float) -> float:
    redness = ramp(lips[0] / lips[1] + _WITH_LASHES * lashes, *_LIPSTICK)
    boldness = ramp(np.ptp(np.log(lips / PLAIN_TRAITS.lips)), *_BOLD_LIPSTICK)
    return float(max(redness, boldness))


def _eyes(head: Head, sides: list[int]) -> tuple[Array, float, float]:
    """The colour of the iris, the lashes and the crease, from one eye or from both."""
    face = head.face
    patches = np.empty((len(sides), *_EYE.size, 3))
    for patch, lids, width in zip(patches, face.lids[sides], face.eye_widths[sides], strict=True):
        eye = compose(face.matrix, np.column_stack([np.diag([lids[0, 0] - lids[8, 0], width]), lids[16]]))
        patch[:] = head.divide_by_skin(_EYE.then(eye).read(head.frame))
    luma = patches @ LUMA
    ring = patches[:, _IRIS].reshape(-1, 3)
    order = np.argsort(ring @ LUMA, kind="stable")  # the brightest are reflections
    iris = ring[order[len(order) // 5 : len(order) * 3 // 5]].mean(0)
    # The whites show the lamp's colour, and also the exposure unless they are shaded.
    whites = patches[:, _SCLERA].reshape(-1, 3)
    white = whites[np.argsort(whites @ LUMA, kind="stable")[-len(whites) // 5 :]].mean(0)
    iris *= _TYPICAL_SCLERA / white * min(white @ LUMA, 1)
    lid = np.log(luma[_UPPER_LID].mean(2))
    crease = ramp((np.minimum(lid[:, :-4], lid[:, 4:]) - lid[:, 2:-2]).max(1).mean(), *_LID_CREASE)
    dark = np.percentile(luma[:, _OUTER_LASHES], 25, axis=1) / np.median(luma[:, _UNDER_EYE], axis=1)
    return iris, ramp(dark.max(), *_DARK_LASHES), crease


def _brows(head: Head) -> tuple[Array, float]:
    """Colour and thickness, from profiles across both brows. Faint brows count as thinner."""
    profile = np.median(head.colours(head.face.brows[:, :-8].reshape(-1, 1, 2) + _BROW_PROFILE), 0)
    luma = np.log(profile @ LUMA)
    depth = np.linspace(luma[:3].mean(), (luma[-6:].max() + luma[0]) / 2, len(luma)) - luma
    darkest = 8 + int(depth[8:-5].argmax())
    thickness = (depth > depth[darkest] / 2).mean() * np.ptp(_BROW_PROFILE)
    return profile[darkest], float(np.clip(thickness * ramp(depth[darkest], *_BROW_CONTRAST), *_BROW_WEIGHTS))


def _crease(head: Head, path: Array, reach: tuple[float, float]) -> float:
    """The depth of the deepest valley that runs along a path, within `reach` of it."""
    wide, fine = (gaussian_blur(head.brightness, sigma) for sigma in _CREASE_SIGMAS)
    return float(
        head.at(wide - fine, curve(path) + np.linspace(-1, 1, 9)[:, None, None] * reach).mean(1).max()
    )

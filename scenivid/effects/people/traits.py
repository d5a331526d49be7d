"""Facial traits: what stays the same about a person, measured in the first frames of a shot."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from scenivid.effects.canvas import Canvas
from scenivid.effects.people.face import LIPS, MOUTH_BOTTOM, MOUTH_TOP, Face
from scenivid.effects.people.geometry import Array, View, compose, curve, mix
from scenivid.effects.people.head import Head
from scenivid.imaging.colour import LUMA
from scenivid.imaging.filters import fast_blur, ramp
from scenivid.perception.people_parser import FACIAL_HAIR, SKIN

FOLDS = [[203, 206, 216, 212], [423, 426, 436, 432]]
"""Mesh points along the lines from the nose to the corners of the mouth."""
BAGS = [[232, 231, 230, 229], [452, 451, 450, 449]]
"""Along the lines under the eyes."""
_MOUSTACHE, _UNDER_MOUSTACHE = [[92, 165, 167], [393, 391, 322]], [[40, 39, 37], [267, 269, 270]]
_LIP_SAMPLES = [3, 4, 6, 7, *range(13, 20)]
_LOWER_CHEEKS, _CHIN = [[205, 207, 206, 36], [425, 427, 426, 266]], [199, 175, 171, 396]


@dataclass(frozen=True, eq=False)
class FaceTraits:
    """The traits of one face.

    Lengths are in head units. Colours are RGB divided by the skin's, so that they follow the light.
    """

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
    iris: Array
    sclera: float
    """Luma of the whites of the eyes divided by the skin's."""
    brow: Array
    brow_weight: float
    """The thickness of the brows."""
    facial_hair: float
    """The evidence of a moustache or a beard, as the decimal logarithm of a probability."""
    lips: Array
    lines: Array
    """Depth of the smile lines, the lines under the eyes and those on the forehead, 0..1 each."""

    @property
    def age(self) -> float:
        """0 for smooth skin, 1 for deeply lined skin."""
        return min(float(self.lines @ [0.45, 0.55, 0.4]), 1.0)


def measure(head: Head, sharp: Array, glasses: bool) -> FaceTraits:
    """Measure the traits in one frame.

    Args:
        sharp: the source around the eyes as `eye_patches` gives it.
        glasses: whether the person wears them.
    """
    lids, widths = head.face.lids, head.face.eye_widths
    heights = np.maximum(lids[:, 1:8, 1] - lids[:, 9:16, 1], 1e-3).mean(0) ** 3
    iris, sclera, lashes, crease = _eyes(sharp / (head.skin + 0.01), head.face.openings)
    brow, weight = _brows(head)
    mesh = head.face.mesh
    lips = (mesh[LIPS] + mesh[MOUTH_TOP + MOUTH_BOTTOM])[_LIP_SAMPLES] / 2
    beard = _facial_hair(head)
    return FaceTraits(
        eye_opening=float(head.face.openings.max()),
        eye_tilt=float(((lids[:, 8, 1] - lids[:, 0, 1]) / widths).mean()),
        eye_apex=float(heights @ np.linspace(0.38, -0.38, 7) / heights.sum()),
        # Deep-set eyes under heavy brows are dark too.
        lashes=lashes * ramp(beard, -2.5, -4.0) * ramp(weight, 0.135, 0.095),
        crease=crease,
        iris=iris,
        sclera=sclera,
        brow=brow,
        brow_weight=weight,
        facial_hair=beard,
        lips=_relative(head, np.median(head.at(head.source, lips), 0)),
        lines=_lines(head, glasses),
    )


def _facial_hair(head: Head) -> float:
    """The parser gives a thin moustache a probability as low as 0.001, so a dark upper lip adds to it."""
    mesh = head.face.mesh
    moustache = mix(mesh[_MOUSTACHE], mesh[_UNDER_MOUSTACHE], 0.2)
    lip, cheeks = (head.at(head.brightness, points).mean(1) for points in (moustache, mesh[_LOWER_CHEEKS]))
    above, below = (
        np.log10(head.probability(FACIAL_HAIR, one).mean() + 1e-6) for one in (moustache, mesh[_CHIN])
    )
    return float(max(above + 7 * max((cheeks - lip).min(), 0), below - 0.7))


def _relative(head: Head, colour: Array) -> Array:
    return np.asarray((colour + 0.01) / (head.skin + 0.01), float)


def _eyes(patches: Array, openings: Array) -> tuple[Array, float, float, float]:
    """Colour of the iris, brightness of the whites, lashes and crease, from patches relative to the skin."""
    luma = patches @ LUMA
    ys, xs = np.indices(luma.shape[1:]) / PATCH_WIDTH - PATCH_CENTRE[::-1, None, None]
    radius = np.hypot(xs, ys)
    ring = patches[
        :, (radius > 0.08) & (radius < 0.15) & (ys > -0.02) & (ys < openings.mean() * 0.4)
    ].reshape(-1, 3)
    order = np.argsort(ring @ LUMA, kind="stable")  # the brightest are reflections
    iris = ring[order[len(order) // 5 : len(order) * 3 // 5]].mean(0) if len(ring) > 4 else np.full(3, 0.25)
    sclera = np.percentile(luma[:, (abs(ys - 0.02) < 0.05) & (abs(xs) < 0.36)], 90)
    # Profiles upwards from the pupil, through the lashes and the fold of the lid.
    column = round(PATCH_CENTRE[0] * PATCH_WIDTH)
    profiles = np.log(luma[:, :, column - 2 : column + 8].mean(2) + 0.05)
    heights = -ys[:, 0] - openings.mean() * 0.4
    valleys = (np.minimum(profiles[:, :-4], profiles[:, 4:]) - profiles[:, 2:-2])[
        :, (heights[2:-2] > 0.1) & (heights[2:-2] < 0.36)
    ]
    outer = luma[:, (xs > 0.22) & (xs < 0.6) & (ys > -0.28) & (ys < 0.08)]
    lid = np.median(luma[:, (abs(xs) < 0.4) & (ys > 0.25) & (ys < 0.45)], axis=1)
    dark = (np.percentile(outer, 25, axis=1) / (lid + 0.02)).max()
    return iris, float(sclera), ramp(dark, 0.55, 0.25), ramp(valleys.max(1).mean(), 0.02, 0.25)


PATCH_WIDTH, PATCH_CENTRE, PATCH_SIZE = 32, np.array([0.75, 0.75]), (40, 48)
"""Of `eye_patches`: pixels per eye width, the iris's place in eye widths, and the height and width."""


def eye_patches(source: Canvas, face: Face) -> Array:
    """Each eye centred on its iris with the outer corner on the right, RGB, [2, 40, 48, 3]."""
    patches = []
    for lids, width, outwards in zip(face.lids, face.eye_widths, (-1, 1), strict=True):
        scale = np.array([outwards * abs(lids[0, 0] - lids[8, 0]), width])
        local = np.column_stack([np.diag(scale / PATCH_WIDTH), lids[16] - scale * PATCH_CENTRE])
        patches.append(View(compose(face.matrix, local), PATCH_SIZE).read(source))
    return np.array(patches)


def _brows(head: Head) -> tuple[Array, float]:
    """Colour and thickness, from profiles across both brows."""
    steps, middles = np.linspace(-0.16, 0.13, 30), head.face.brows[:, :-8].reshape(-1, 2)
    colours = head.at(head.source, middles[:, None] + steps[:, None] * [0, 1])
    profile = np.median(colours, 0)
    luma = np.log(profile @ LUMA + 0.04)
    depth = np.linspace(luma[:3].mean(), max(luma[-6:].max(), luma[0] - 0.3), len(luma)) - luma
    darkest = 8 + int(depth[8:-5].argmax())
    if depth[darkest] < 0.06:  # white or blond brows, or brows under a fringe
        return _relative(head, profile[16]), 0.055
    inside = depth > 0.5 * depth[darkest]
    weight = np.clip(inside.sum() * 0.01, 0.05, 0.15) * (0.6 + 0.4 * ramp(depth[darkest], 0.2, 0.9))
    return _relative(head, profile[darkest]), float(weight)


def _lines(head: Head, glasses: bool) -> Array:
    mesh = head.face.mesh
    valleys = fast_blur(head.brightness, 2.0) - fast_blur(head.brightness, 0.6)

    def depth(paths: list[Array], across: tuple[float, float]) -> float:
        """The deepest valley that runs along each path, within `across` of it."""
        shifts = np.linspace(-1, 1, 9)[:, None, None] * across
        return float(np.mean([head.at(valleys, curve(path) + shifts).mean(1).max() for path in paths]))

    forehead = mesh[[108, 151, 337]] + (0, 0.03)
    bare = ramp(head.probability(SKIN, mesh[[108, 151, 337, 10, 69, 299]]).min(), 0.4, 0.8)
    folds = depth([mesh[one] for one in FOLDS], (0.09, 0))
    # Rims pass for lines under the eyes.
    bags = folds if glasses else depth([mesh[one] + (0, 0.04) for one in BAGS], (0, 0.06))
    # A smile creases young skin too, and children have bags under their eyes, but their cheeks are smooth.
    weathered = ramp(head.grain - 0.003 * head.face.smile, 0.0045, 0.008)
    depths = [ramp(folds, 0.025, 0.08), ramp(bags + 0.3 * folds, 0.04, 0.09)]
    depths.append(bare * ramp(depth([forehead], (0, 0.14)), 0.012, 0.028))
    return np.array([weathered * one for one in depths])

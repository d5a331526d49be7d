"""Glasses: measured from the parser's region in the plane in front of the eyes, and drawn whole."""

# a tuple added to an array is an offset, not a concatenation
from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from scenivid.effects.people.cel import Cel, stroke
from scenivid.effects.people.face import EYE_CORNERS, Face
from scenivid.effects.people.geometry import Array, compose, curve, ellipse, invert, map_points
from scenivid.effects.people.head import Head
from scenivid.effects.people.paints import mix, saturate
from scenivid.effects.people.palette import FacePalette
from scenivid.imaging.colour import LUMA
from scenivid.imaging.filters import fast_blur, gradient, ramp
from scenivid.perception.people_parser import GLASSES

_RAYS = ellipse((0, 0), 1, 1)
"""Directions from the centre of the lens on the image's right: towards the temple, then downwards."""
_MIRROR = np.array([[-1, 1], [1, 1]])
_STEP = 0.0125


@dataclass(frozen=True, eq=False)
class Glasses:
    """Two mirrored lenses. Lengths are in head units, and colours are divided by the skin's."""

    centres: Array
    """The centre of each lens in their plane, [2, 2]."""
    radii: Array
    """The distances to the rim's outer edge along `_RAYS`."""
    thickness: float
    colour: Array
    tint: Array
    """What is seen through the lower half of a lens."""

    @property
    def darkness(self) -> float:
        """1 for sunglasses that hide the eyes, 0 for clear lenses."""
        return max(ramp(self.tint @ LUMA, 0.6, 0.5), ramp(np.ptp(np.log(self.tint + 0.05)), 0.48, 0.62))


def wears_glasses(head: Head) -> float:
    """The parser's probability of glasses around the eyes."""
    eyes = head.face.lids[:, :16].mean(1)
    return float(head.probability(GLASSES, eyes[:, None] + ellipse((0, 0.05), 0.22, 0.12)).mean(1).max())


def _lens_plane(face: Face) -> Array:
    """Affine map from the plane in which lenses sit to head coordinates."""
    right, down, back = face.axes * face.unit
    origin = face.points[np.ravel(EYE_CORNERS)].mean(0) - 0.27 * back
    return compose(invert(face.matrix), np.column_stack([right[:2], down[:2], origin[:2]]))


def measure_glasses(head: Head) -> Glasses:
    """The glasses that one frame suggests."""
    plane = _lens_plane(head.face)
    cells = np.dstack(np.meshgrid(np.linspace(0.1, 1.0, 24), np.linspace(-0.5, 0.7, 32)))
    steps = np.arange(0.5, 50) * _STEP
    centres, radii, rims, tints = [], [], [], []
    for mirror in _MIRROR:
        region = (head.probability(GLASSES, map_points(plane, cells * mirror)) > 0.5) + 1e-3
        centre = np.tensordot(region, cells * mirror, 2) / region.sum()
        rays = map_points(plane, centre + (_RAYS * mirror)[:, None] * steps[:, None])
        inside = np.minimum.accumulate(np.clip(4 * head.probability(GLASSES, rays) - 1.5, 0, 1), axis=1)
        # The median removes the bridge and the temple.
        radius = np.median([np.roll(inside.sum(1) * _STEP, shift) for shift in range(-3, 4)], axis=0)
        across = radius[:, None] - np.arange(-1, 12) * _STEP
        rims.append(
            head.at(head.source, map_points(plane, centre + (_RAYS * mirror)[:, None] * across[..., None]))
        )
        tints.append(
            head.at(head.source, map_points(plane, centre + _RAYS[3:18] * 0.55 * radius[3:18, None]))
        )
        centres.append(centre)
        radii.append(radius)
    nearer = ramp(head.face.yaw, 0.5, -0.5)
    radius = mix(radii[0], radii[1], nearer).clip(0.16)
    radius = (np.roll(radius, 1) + 2 * radius + np.roll(radius, -1)) / 4
    radius = _fit_rim(head, plane, np.array(centres), radius)
    colours = (np.vstack(rims) + 0.02) / (head.skin + 0.02)
    unlike = np.linalg.norm(np.log(colours / colours[:, -2:].mean(1, keepdims=True)), axis=2)
    peaks = unlike.argmax(1)
    widths = (unlike > 0.55 * unlike.max(1, keepdims=True)).sum(1) * _STEP
    bold = ramp(np.median(unlike.max(1)), 0.6, 1.5)
    # Under a side light, a clear lens is dark on one side only.
    darker, lighter = sorted((np.median(tint, axis=0) for tint in tints), key=lambda tint: tint @ LUMA)
    return Glasses(
        np.array(centres),
        radius,
        float(mix(0.024, np.clip(np.median(widths), 0.024, 0.085), bold)),
        np.median(colours[np.arange(len(peaks)), peaks], axis=0).astype(float),
        (mix(darker, lighter, 0.65).astype(float) + 0.02) / (head.skin + 0.02),
    )


def _fit_rim(head: Head, plane: Array, centres: Array, radii: Array) -> Array:
    """The parser rounds corners off, so fill its outline up to the superellipse that best fits the rim."""
    outline = _RAYS * radii[:, None]
    reach = abs(outline).max(0)
    x, y = abs(outline / reach).T
    # Thin rims are hard to find, but a lens that is much wider than high is seldom an ellipse.
    least = np.interp(reach[0] / reach[1], [1.2, 1.45], [2, 3.6])
    powers = np.geomspace(least, 1.5 * least, 3)[:, None]
    squared = ((x**powers + y**powers) ** (-1 / powers)).clip(1)
    sizes = np.linspace(0.84, 1.04, 6)
    stretches = np.hypot(
        *np.broadcast_arrays(sizes[:, None, None] * _RAYS[:, 0], sizes[:, None] * _RAYS[:, 1])
    )
    variants = (squared[:, None, None] * stretches * radii).reshape(-1, len(radii))
    ridges = np.sqrt(abs(head.brightness - fast_blur(head.brightness, 2.2)) + 2 * gradient(head.brightness))
    scores = sum(
        head.at(ridges, map_points(plane, centre + variants[..., None] * _RAYS * mirror)).mean(1)
        for centre, mirror in zip(centres, _MIRROR, strict=True)
    )
    best = np.argsort(-scores * (1 - 0.3 * abs(variants / radii - 0.97).mean(1)), kind="stable")[:3]
    return np.asarray(variants[best].mean(0) + 0.01)


def draw_glasses(cel: Cel, face: Face, glasses: Glasses, palette: FacePalette) -> None:
    """Rims, bridge and temples, with a reflection on each lens."""
    plane, width = _lens_plane(face), max(glasses.thickness, 1.1 * cel.pixel)
    outline = _RAYS * (glasses.radii - width / 2)[:, None]
    # Drawn eyes are taller than real ones, so a narrow lens grows to hold them.
    outline[:, 1] *= max(0.5 / np.ptp(outline[:, 1]), 1)
    rims = map_points(plane, glasses.centres[:, None] + outline * _MIRROR[:, None])
    ends = rims[:, 23]
    paths = [curve([ends[0], ends.mean(0) - (0, 0.05), ends[1]])]
    dark = np.minimum(palette.of(glasses.tint) * 0.9 + 0.06 * palette.white, 1)
    for rim, ear, outwards in zip(rims, face.mesh[[127, 356]], (-1, 1), strict=True):
        lens = cel.shape(rim)
        cel.paint(lens, dark, glasses.darkness)
        cel.paint(lens, palette.white, 0.07)
        streak = rim.mean(0) + np.array([(0.42, -0.2), (0.52, -0.2), (0.16, 0.5), (0.06, 0.5)])
        cel.fill(streak, palette.white, 0.22, lens)
        hinge = rim[37]
        reach = max((ear[0] - hinge[0]) * outwards, 0.05)
        paths.append(
            np.linspace(hinge, (hinge[0] + outwards * reach, mix(hinge[1], ear[1], min(reach * 2, 0.8))), 4)
        )
        closed = np.vstack([rim[-2:], rim, rim[:2]])
        paths += [closed[:24], closed[21:]]  # a closed stroke would cancel itself
    # Around a dark lens, what differs most from it is the skin, not the rim.
    colour = mix(saturate(palette.of(glasses.colour), 1.1), 0.6 * dark, glasses.darkness)
    pale = ramp(colour @ LUMA / (palette.skin @ LUMA + 1e-3), 0.45, 0.7) * ramp(width, 0.03, 0.045)
    for paint, extra, opacity in (
        (palette.line, max(0.024, cel.pixel), pale),
        (colour * (0.6 + 0.5 * pale), 0, 1),
    ):
        cel.paint(
            cel.shape(*(stroke(path, [1, 1], width + extra) for path in paths)), np.minimum(paint, 1), opacity
        )

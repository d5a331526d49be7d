"""Change the lower half of a face: add a beard, or something that passes for one.

Images are float32 RGB in 0..1, lists of integers are mesh points, and lengths are in head units.
"""

from __future__ import annotations

import cv2
import numpy as np
from numpy.random import Generator

from scenivid.imaging.colour import LUMA
from scenivid.imaging.geometry import Array, lerp
from scenivid.perception.faces.face import CHEEKS, JAW, LIP_BOTTOM, LIP_TOP, MOUTH_BOTTOM, MOUTH_TOP, Face
from subjects.faces import polygon
from subjects.occluders import draw_caption, draw_cup, draw_hand, draw_straw

_UPPER_LIP = [57, 186, 92, 165, 167, 164, 393, 391, 322, 410, 287, 291, 409, 270, 269, 267, 0, 37, 39, 40, 61]
_CHIN_TIP = [149, 176, 148, 152, 377, 400, 378]
_ABOVE_CHIN = [273, 335, 406, 18, 182, 106, 43]
_ABOVE_JAW = [
    447, 366, 376, 411, 427, 436, 287, 335, 406, 313, 18, 83, 182, 106, 57, 216, 207, 187, 147, 137, 227
]  # fmt: skip
_BESIDE_MOUTH = [[186, 57, 43, 211, 170, 210, 212], [410, 287, 273, 431, 395, 430, 432]]
_AROUND_MOUTH = [2, 98, 327, 0, 17, 61, 291, 152, 136, 365, 132, 361]
"""The points by which one face is fitted to another."""

_DARK_HAIR = np.array([(0.06, 0.05, 0.05), (0.14, 0.11, 0.1), (0.3, 0.2, 0.14), (0.55, 0.3, 0.15)])
_DARK_SHARES = (0.4, 0.35, 0.17, 0.08)
_DARKEST_SKIN = 0.4
"""The most luma of dark hair, divided by the skin's."""
_WHITE_SHARE = 0.3
_WITHOUT_MOUSTACHE = 0.15
_LIPSTICKS = np.array([(0.06, 0.05, 0.06), (0.25, 0.06, 0.12), (0.3, 0.15, 0.12), (0.2, 0.08, 0.25)])


def draw_beard(rng: Generator, rgb: Array, face: Face, cut: str) -> Array:
    """Short hair of this cut, from sparse to dense and from black to white."""
    region = _mask_cut(rng, rgb, face, cut)
    grain = rng.standard_normal(region.shape, np.float32)
    grain = cv2.GaussianBlur(grain, (0, 0), rng.uniform(0.5, 1), sigmaY=rng.uniform(0.7, 1.8))
    grain /= grain.std()
    patches = 1 + 0.2 * _noise(rng, region.shape, 24)
    alpha = (region * patches * (rng.uniform(0.5, 1) + rng.uniform(0.03, 0.16) * grain)).clip(0, 1)
    skin = _measure_skin(rgb, face)
    if rng.random() < _WHITE_SHARE:
        level = np.sqrt(skin.max()) * rng.uniform(0.7, 1.05)
        hair = level * lerp(np.ones(3), skin / skin.max(), 0.2)
    else:
        hair = _DARK_HAIR[rng.choice(len(_DARK_HAIR), p=_DARK_SHARES)]
        hair = hair * min(_DARKEST_SKIN * (skin @ LUMA) / (hair @ LUMA), 1)
    light = (cv2.GaussianBlur(rgb @ LUMA, (0, 0), 3) / (skin @ LUMA)).clip(0, 1.2) ** 0.7
    return _blend(rgb, (light * (1 + 0.06 * grain))[..., None] * hair, alpha)


def paste_lower_face(rng: Generator, rgb: Array, face: Face, other: Array, owner: Face, cut: str) -> Array:
    """Take the region of this cut from another person, in this one's colour, whether it has hair or not."""
    old, new = (one.points[_AROUND_MOUTH, :2] for one in (owner, face))
    matrix = np.linalg.lstsq(np.column_stack([old, np.ones(len(old))]), new, rcond=None)[0].T
    fitted = cv2.warpAffine(other, matrix, rgb.shape[:2], borderMode=cv2.BORDER_REPLICATE)
    fitted = fitted * _measure_skin(rgb, face) / _measure_skin(other, owner)
    return _blend(rgb, fitted, rng.uniform(0.75, 1) * _mask_cut(rng, rgb, face, cut, is_whole=True))


def whiten_beard(rng: Generator, rgb: Array, face: Face, cut: str) -> Array:
    """Turn what is darker than the skin in the region of this cut grey or white. It keeps its texture."""
    skin = _measure_skin(rgb, face)
    luma = rgb @ LUMA + 0.03
    mean = cv2.GaussianBlur(luma, (0, 0), 2)
    is_hair = (2.2 - 2.5 * mean / (skin @ LUMA)).clip(0, 1)
    white = np.sqrt(skin.max()) * rng.uniform(0.65, 0.95) * (luma / mean) ** 0.7
    return _blend(rgb, white[..., None], is_hair * _mask_cut(rng, rgb, face, cut, is_whole=True))


def paint_lips(rng: Generator, rgb: Array, face: Face) -> Array:
    """Dark lipstick."""
    points = face.points[:, :2]
    lips = polygon(points[LIP_TOP + LIP_BOTTOM[::-1]], rgb.shape[:2])
    if face.gap > 0.05:
        lips &= ~polygon(points[MOUTH_TOP + MOUTH_BOTTOM[::-1]], rgb.shape[:2])
    gloss = (rgb @ LUMA / (_measure_skin(rgb, face) @ LUMA))[..., None]
    alpha = cv2.GaussianBlur(lips.astype(np.float32), (0, 0), 0.7) * rng.uniform(0.7, 1.1)
    return _blend(rgb, gloss * rng.choice(_LIPSTICKS) * rng.uniform(0.7, 1.5), alpha.clip(0, 1))


def hold_microphone(rng: Generator, rgb: Array, face: Face) -> Array:
    """A ball of foam or wire on a handle, at the mouth or the chin."""
    centre = face.points[17, :2] + face.unit * rng.normal((0, 0.3), (0.4, 0.3))
    radius = face.unit * rng.uniform(0.2, 0.6)
    angle = rng.normal(0, 0.8)
    along = radius * np.array([np.sin(angle), np.cos(angle)])
    shade = np.zeros(rgb.shape[:2], np.float32)

    def draw(start: Array, end: Array, width: float, level: float) -> None:
        ends = np.rint([start, end]).astype(np.int32)
        cv2.polylines(shade, [ends], False, (level,), max(round(width), 1))

    draw(centre, centre + 12 * along, radius * rng.uniform(0.4, 1.3), rng.uniform(0.3, 1))
    end = centre + along * rng.uniform(0, 0.8)
    for inwards in np.linspace(0, 0.8, 5):
        lift = (0, 0.4 * radius * inwards)
        draw(centre - lift, end - lift, 2 * radius * (1 - inwards), 0.6 + inwards)
    texture = 1 + rng.uniform(0, 0.35) * rng.standard_normal(shade.shape)
    colour = rng.uniform(0.03, 0.2) if rng.random() < 0.7 else rng.uniform(0.2, 0.6) + rng.normal(0, 0.04, 3)
    alpha = cv2.GaussianBlur(np.sign(shade), (0, 0), rng.uniform(0.5, 1.5))
    return _blend(rgb, (shade * texture)[..., None] * colour, alpha)


def hold_thing(rng: Generator, rgb: Array, face: Face) -> Array:
    """A hand, a cup, a straw or a caption, on the mouth or beside it."""
    draw = (draw_hand, draw_hand, draw_cup, draw_straw, draw_caption)[rng.integers(5)]
    thing = draw(rng)
    front = thing.rgb / 255
    if draw is draw_hand:
        front = front * _measure_skin(rgb, face) / front.mean((0, 1))
    extent = np.array(thing.alpha.shape[::-1])
    scale = 2.5 * face.unit * thing.length / extent.max()
    matrix = cv2.getRotationMatrix2D(tuple(extent / 2), rng.normal(0, thing.roll_degrees), scale)
    matrix[:, 2] += face.points[152, :2] - extent / 2 + face.unit * rng.normal(0, (0.7, 0.4))
    front, alpha = (
        cv2.warpAffine(one.astype(np.float32), matrix, rgb.shape[:2]) for one in (front, thing.alpha)
    )
    return _blend(rgb, front, alpha)


def shade_jaw(rng: Generator, rgb: Array, face: Face) -> Array:
    """A deep shadow where a beard would be. Unlike hair, it is smooth and keeps the skin's hue."""
    region = cv2.GaussianBlur(_mask_cut(rng, rgb, face, "full"), (0, 0), 0.15 * face.unit)
    shadow = np.roll(region, rng.normal((0.3 * face.unit, 0), 0.3 * face.unit).astype(int), (0, 1))
    return _blend(rgb, rgb * rng.uniform(0.3, 0.7) ** np.array([0.9, 1.05, 1.1]), shadow)


def _mask_cut(rng: Generator, rgb: Array, face: Face, cut: str, is_whole: bool = False) -> Array:
    """Where a cut has hair, 0..1. Unless it `is_whole`, that is a random part of the largest such region."""
    points = face.points[:, :2]
    size = rgb.shape[:2]
    reach = 1 if is_whole else rng.uniform(0.35, 1)
    hanging = np.array([0, face.unit * rng.uniform(0.02, 0.2)])
    outlines = []
    if cut == "moustache" or is_whole or rng.random() > _WITHOUT_MOUSTACHE:
        outlines.append(points[_UPPER_LIP])
    if cut != "moustache":
        tip = lerp(points[152], points[_CHIN_TIP], rng.uniform(0.65, 1.1))
        outlines.append(np.vstack([tip + hanging, lerp(tip[::-1], points[_ABOVE_CHIN], reach)]))
        if reach > 0.7:
            outlines += list(points[_BESIDE_MOUTH])
    if cut == "full":
        jaw = points[JAW]
        lower = jaw + np.sin(np.linspace(0, np.pi, len(jaw)))[:, None] * hanging
        outlines.append(np.vstack([lower, lerp(jaw[::-1], points[_ABOVE_JAW], reach)]))
    mask = np.any([polygon(outline, size) for outline in outlines], 0)
    mask = cv2.GaussianBlur(mask.astype(np.float32), (0, 0), face.unit * rng.uniform(0.025, 0.07))
    lips = polygon(points[LIP_TOP + LIP_BOTTOM[::-1]], size).astype(np.float32)
    return np.asarray((1.3 * mask).clip(0, 1) * (1 - cv2.GaussianBlur(lips, (0, 0), 0.6)))


def _measure_skin(rgb: Array, face: Face) -> Array:
    """RGB of the cheeks, never 0."""
    x, y = face.points[np.ravel(CHEEKS), :2].clip(0, len(rgb) - 1).astype(int).T
    return np.asarray(np.median(rgb[y, x], 0) + 0.02)


def _noise(rng: Generator, size: tuple[int, ...], cells: int) -> Array:
    return cv2.resize(rng.standard_normal((cells, cells), np.float32), size, interpolation=cv2.INTER_CUBIC)


def _blend(back: Array, front: Array, alpha: Array) -> Array:
    return np.asarray((back + alpha[..., None] * (front - back)).clip(0, 1), np.float32)

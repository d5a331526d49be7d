"""Skin, hair and everything else, on the head grid.

No model parses the face. The mesh says where skin, hair and clothes are likely, the colours and textures
found there describe each of them for this person, and Bayes' rule then labels every pixel.
"""

# a tuple added to an array is an offset, not a concatenation
from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property

import cv2
import numpy as np

from scenivid.stages.composite.filters import LUMA
from scenivid.stages.composite.people.face import (
    BROW_BOTTOMS,
    BROW_TOPS,
    CHEEKS,
    GRID,
    GRID_SIZE,
    LIP_BOTTOM,
    LIP_TOP,
    TO_GRID,
    UNIT,
    Face,
)
from scenivid.stages.composite.people.geometry import (
    Array,
    blurred,
    chained,
    ellipse,
    inverted,
    mapped,
    ramp,
    ramps,
    sampled,
)
from scenivid.stages.plane_tools import cv

XS, YS = (
    np.ascontiguousarray(one, np.float32)
    for one in GRID[:, :2].diagonal()[:, None, None] * np.indices(GRID_SIZE)[::-1] + GRID[:, 2, None, None]
)
"""Head coordinates of the grid's pixels."""
_BINS = 24
_TEXTURE_BINS = 12
_OPPONENTS = np.array([LUMA, [1, -1, 0], [0, 1, -1]], np.float32)
"""From log RGB to brightness, redness and yellowness; the last two hardly change in shadow."""
_FLOOR = 0.06
"""Added before the logarithm, so that noise in black doesn't count as colour."""


def tones_of(colour: Array) -> Array:
    """Log brightness, redness and yellowness of an RGB colour."""
    return np.asarray(_OPPONENTS @ np.log(colour + _FLOOR))


def relative_tones(image: Array, skin: Array) -> Array:
    """`tones_of` each pixel minus those of the skin, which cancels exposure and white balance."""
    return np.asarray(cv.transform(np.log(image + _FLOOR), np.column_stack([_OPPONENTS, -tones_of(skin)])))


def area(*outlines: Array, grow: float = 0.0) -> Array:
    """The coverage of polygons in head coordinates on the head grid, widened by `grow` head units."""
    mask = np.zeros(GRID_SIZE, np.uint8)
    for outline in outlines:
        points = [(mapped(TO_GRID, outline) * 16).astype(np.int32)]
        cv.fillPoly(mask, points, 255, cv2.LINE_AA, 4)
        if grow:
            cv.polylines(mask, points, True, 255 * (grow > 0), round(2 * abs(grow) * UNIT), cv2.LINE_8, 4)
    return mask * np.float32(1 / 255)


def territory(face: Face, faces: list[Face]) -> Array | float:
    """1 on the part of the head grid that is nearer to this head than to the others, and 0 on theirs."""
    own: Array | float = 1.0
    for other in faces:
        to_here = chained(inverted(face.matrix), other.matrix)
        (x, y), size = mapped(to_here, other.mesh[[234, 454]].mean(0)), other.unit / face.unit
        if other is not face and np.hypot(x, y) < 4 + 3 * size:
            middle = face.mesh[[234, 454]].mean(0).tolist()
            mine = np.hypot(XS - middle[0], 0.75 * (YS - middle[1]))
            theirs = np.hypot(XS - float(x), 0.75 * (YS - float(y))) / size
            own = own * np.maximum(ramps(theirs - mine, -0.15, 0.15), blurred(area(face.outline), 1))
    return own


def with_skull(person: Array, face: Face) -> Array:
    """The person matte on the head grid, with a head and a neck added as far as it misses the face."""
    missed = ramp(sampled(person, mapped(TO_GRID, face.mesh[[10, 151, 9, 50, 280, 199]])).mean(), 0.85, 0.6)
    if not missed:
        return person
    middle = face.mesh[[127, 356], 0].mean()
    skull = area(ellipse((middle, -0.35), 1.2, 1.4), ellipse((middle, 1.5), 0.65, 0.9), face.outline)
    return np.asarray(np.maximum(person, missed * blurred(skull, 2)))


@dataclass(frozen=True, eq=False)
class Head:
    """A face, and the frame sampled on its head grid."""

    face: Face
    source: Array
    """RGB."""
    person: Array
    """The person matte."""
    own: Array | float = 1.0
    """`territory`."""

    def at(self, image: Array, points: Array) -> Array:
        """An image of the head grid at points in head coordinates."""
        return sampled(image, mapped(TO_GRID, points))

    @cached_property
    def brightness(self) -> Array:
        """The first channel of `relative`."""
        return np.ascontiguousarray(self.relative[..., 0])

    @cached_property
    def texture(self) -> Array:
        """Local contrast of fine detail."""
        return blurred(np.minimum(abs(self.brightness - blurred(self.brightness, 0.8)), 0.06), 1.5)

    @cached_property
    def skin_points(self) -> Array:
        """Places on the cheeks and the nose, where there is skin whatever the hair and the beard."""
        return self.face.mesh[[*CHEEKS[0], *CHEEKS[1], 195, 5, 51, 281, 3, 248]]

    def skin_colour(self, image: Array) -> Array:
        """The colour of lit skin in an RGB image of the head grid, without shadows and highlights."""
        places = np.vstack([self.skin_points, self.face.mesh[_MORE_SKIN]])
        colours = self.at(image, (places[:, None] + _AROUND).reshape(-1, 2))
        order = np.argsort(colours @ LUMA, kind="stable")
        # Under a hard side light, the lit side has the skin's colour; otherwise the middle tones have.
        sides = np.median(self.at(image, self.face.mesh[CHEEKS]) @ LUMA, axis=1) + 0.01
        hard = ramp(sides.max() / sides.min(), 1.25, 2.2)
        weights = np.maximum(0.25 - abs(np.linspace(0, 1, len(order)) - 0.46 - 0.3 * hard), 0)
        return np.asarray(weights @ colours[order] / weights.sum(), np.float32)

    @cached_property
    def skin(self) -> Array:
        """`skin_colour` of the source."""
        return self.skin_colour(self.source)

    @cached_property
    def relative(self) -> Array:
        """`relative_tones` of the source, [h, w, 3]."""
        return relative_tones(self.source, self.skin)

    @cached_property
    def oval(self) -> Array:
        """Coverage of the face."""
        return area(self.face.outline)

    @cached_property
    def grain(self) -> float:
        """`texture` of the cheeks."""
        below_glasses = np.percentile(
            self.at(self.texture, self.face.mesh[[205, 425, 187, 411, 5, 4, 207, 427]]), 40
        )
        return float(min(np.percentile(self.at(self.texture, self.skin_points), 40), 1.4 * below_glasses))

    @cached_property
    def sheen(self) -> Array:
        """Highlights on the forehead. They are as grey as hair can be, but smooth."""
        mesh = self.face.mesh
        forehead = area(ellipse(mesh[151] - np.array([0, 0.15]), 0.8, 0.6))
        pale = ramps(self.brightness, -0.35, -0.15) * ramps(self.relative[..., 2], 0.05, 0.0)
        return np.asarray(forehead * pale * ramps(self.texture / (self.grain + 0.004), 2.0, 1.3))

    @cached_property
    def bins(self) -> tuple[Array, Array]:
        """Each pixel's place in the histograms of colour and of texture."""
        scales = np.array([[7.5, 0, 0, 17.5], [0, 21, 0, 14], [0, 0, 21, 11]], np.float32)
        whole = np.rint(cv.transform(blurred(self.relative, 0.6), scales)).clip(0, _BINS - 1)
        colour = cv.transform(whole, np.array([[_BINS**2, _BINS, 1]], np.float32))
        return colour.astype(np.intp), (np.sqrt(self.texture) * 48).astype(np.intp).clip(0, _TEXTURE_BINS - 1)

    @cached_property
    def priors(self) -> list[Array]:
        """How likely skin, hair, clothes and the background are at each pixel, by position alone."""
        mesh = self.face.mesh
        chin, brow = float(mesh[152, 1]), float(mesh[9, 1])
        neck_x = abs(XS[:1] - float(mesh[[172, 397, 58, 288], 0].mean()))
        near, ys = blurred(self.oval, 0.2 * UNIT), YS[:, :1]
        below_brows = ramps(ys, brow - 0.1, brow + 0.45)
        neck = ramps(neck_x, 0.95, 0.55) * (ramps(ys, 0.8, 1.3) * ramps(ys, chin + 1.6, chin + 0.3))
        ears = area(*(ellipse(mesh[i] + (0.1 * side, 0.02), 0.17, 0.42) for i, side in ((234, -1), (454, 1))))
        scalp = ramps(abs(XS[:1] - float(mesh[10, 0])), 1.1, 0.7) * ramps(ys, brow, brow - 0.4)
        skin = 0.03 + 0.8 * ramps(near, 0.0, 0.3) * scalp + 1.5 * blurred(ears, 3) + 2.5 * neck
        skin += self.oval * (0.6 + ramps(near, 0.55, 0.95) * (0.8 + 30 * below_brows**2))
        skin += ramps(ys, chin, chin + 0.6) * 0.3
        hair = (1 - 0.97 * ramps(neck, 0, 0.6)) * ramps(ys, chin + 3.0, chin + 0.4)
        other = (0.04 + 0.8 * ramps(ys, 0.7, chin + 0.4)) * (1 - 0.8 * self.oval)
        # Where the matte is in doubt, the colours decide.
        background = ramps(self.person, 0.97, 0.4) ** 2 * (1 - self.oval) * 3
        return [skin, hair, other, background]


_MORE_SKIN = [187, 411, 207, 427, 206, 426, 147, 376, 203, 423, 216, 436, 9, 168]
"""The lower cheeks, which catch no highlight, and the glabella."""
_AROUND = np.array([(0, 0), (0.04, 0.02), (-0.04, 0.02), (0, -0.04)])


def learn_colours(head: Head) -> Array:
    """Histograms of colour, then texture, for each class of `Head.priors`: [_BINS³ + _TEXTURE_BINS, 4]."""
    mesh = head.face.mesh
    person, clear = ramps(head.person, 0.7, 0.95) * head.own, 1 - features(head.face)
    skin = area(mesh[[116, 111, 6, 340, 345, 411, 327, 2, 98, 187]]) * clear
    skin += 0.15 * area(mesh[[108, 151, 337, 336, 168, 107]]) * clear
    distance = cv.transform(head.relative**2, np.array([[1 / 0.45**2, 1 / 0.11**2, 1 / 0.11**2]], np.float32))
    smooth = ramps(head.texture / (head.grain + 0.005), 2.2, 1.2)
    like_skin = np.exp(-distance / 2) * smooth
    like_skin = np.maximum(like_skin, head.sheen)
    outside = person * (1 - area(head.face.outline, grow=0.15))
    hair = outside * ramps(YS, 0.0, -0.4) * ramps(abs(XS), 2.0, 1.4) * ramps(like_skin, 0.4, 0.05)
    hair += (
        0.6
        * outside
        * ramps(abs(YS - 0.95), 0.4, 0.25)
        * ramps(abs(XS), 1.9, 1.5)
        * ramps(like_skin, 0.2, 0.02)
    )
    other = outside * ramps(YS - mesh[152, 1], 0.0, 0.6) * ramps(like_skin, 0.4, 0.05)
    seeds = [
        skin + 0.3 * like_skin * person * clear * ramps(head.priors[0], 0.8, 2.0),
        hair,
        0 * other,
        ramps(head.person, 0.2, 0.05),
    ]
    chin = mesh[152]
    throat = area(chin + np.array([(-0.6, 0.0), (0, 0.1), (0.6, 0.0), (0.5, 0.5), (-0.5, 0.5)])) * person
    hue = cv.transform(head.relative**2, np.array([[0, 1 / 0.2**2, 1 / 0.2**2]], np.float32))
    seeds[0] += throat * np.exp(-hue / 2) * smooth * ramps(head.brightness, 0.15, -0.05)
    # One round of expectation maximization takes long hair out of the clothes and adds shadows to the skin.
    found = _posteriors(head, _histograms(head, seeds))
    learnt = [
        0.25 * found[0] ** 2 * person * clear * ramps(head.priors[0], 1.5, 2.5),
        0.25 * found[1] ** 2 * person * clear * ramps(YS, chin[1], 1.0),
        found[2] * other,
    ]
    return _histograms(head, [seeds[0] + learnt[0], hair + learnt[1], learnt[2], seeds[3]])


def classify(head: Head, colours: Array, rims: Array | None) -> tuple[Array, Array]:
    """The probabilities of skin and of hair. Features and glasses count as what surrounds them."""
    skin, hair, *_ = _posteriors(head, colours)
    face, mesh, ys = head.face, head.face.mesh, YS[:, :1]
    chin = float(mesh[152, 1])
    # Below the chin, hair is told from clothes of its colour by hanging down beside the jaw.
    beside = (hair * head.person)[(ys[:, 0] > 0.9) & (ys[:, 0] < 1.3)].mean(0, keepdims=True)
    long = ramps(cv.blur(beside, (UNIT * 3 // 2 | 1, 1)), 0.06, 0.16)
    hair = hair * (1 - (1 - long) * ramps(ys, 1.1, chin))

    hair = hair * np.maximum(
        _one_hue(head, hair * head.person * head.own), ramps(blurred(skin, 5), 0.0, 0.08)
    )

    hidden = features(face)
    if rims is not None:
        hidden = np.maximum(hidden, area(*rims, grow=0.13) * head.oval)
    seen = (1 - hidden) * area(face.outline, grow=-0.08)
    around = (blurred(skin * seen, 0.11 * UNIT) + 2e-3) / (blurred(seen, 0.11 * UNIT) + 2e-3)
    hidden *= head.oval
    skin += hidden * (ramps(around, 0.1, 0.5) - skin)
    # Deep shadows and beards don't have the skin's colour, but they are on skin.
    lower_face = area(np.vstack([mesh[[117, 6, 346]], face.outline[18:1:-1]]))
    lower_face *= ramps(blurred(head.oval, 0.1 * UNIT) + ramps(ys, mesh[2, 1], mesh[2, 1] + 0.4), 0.8, 1.0)
    middle = mesh[[172, 397], 0].mean()
    throat = area(np.vstack([face.outline[4:17], [(middle + 0.55, chin + 0.4), (middle - 0.55, chin + 0.4)]]))
    hue = cv.transform(head.relative**2, np.array([[0, 1 / 0.24**2, 1 / 0.24**2]], np.float32))
    shadowed = throat * ramps(hue * ramps(head.brightness, -1.6, -0.3), 1.2, 0.5)
    shadowed *= ramps(head.brightness - 3 * np.minimum(head.relative[..., 1], 0), 0.15, -0.05)  # not a collar
    skin = np.maximum(
        np.maximum(skin, lower_face * ramps(hue * ramps(head.brightness, -1.0, -0.3), 3.5, 2.5)), shadowed
    )
    skin += ramps(ys, 1.0, 1.5) * (1 - head.oval) * (blurred(skin, 3.5) - skin)
    skin = np.maximum(skin, head.sheen)
    count, labels = cv.connectedComponents((skin > 0.4).astype(np.uint8))
    attached = np.bincount(labels[head.oval > 0.5], minlength=count) > 0
    skin *= attached.astype(np.float32)[labels]
    around = blurred(skin, 4)  # holes and specks would each get an outline
    skin = np.clip(skin, ramps(around, 0.7, 0.82), ramps(around, 0.12, 0.3))
    return skin, np.minimum(hair + hidden, 1 - skin)


def _one_hue(head: Head, hair: Array) -> Array | float:
    """0 where a pixel's hue is far from most of the hair's: ribbons and badges keep their colours."""
    hues = head.relative[::4, ::4][hair[::4, ::4] > 0.5]
    if not len(hues):
        return 1.0
    change = blurred(cv.transform(head.relative, np.column_stack([np.eye(3), -np.median(hues, axis=0)])), 1.5)
    return ramps(cv.transform(change**2, np.array([[0, 1, 1]], np.float32)), 0.42**2, 0.28**2)


def features(face: Face) -> Array:
    """Coverage of the eyes, brows and mouth, generously."""
    brows = [face.mesh[top + bottom[::-1]] for top, bottom in zip(BROW_TOPS, BROW_BOTTOMS, strict=True)]
    sockets = [
        np.vstack([lids[:9], face.mesh[bottom]]) for lids, bottom in zip(face.lids, BROW_BOTTOMS, strict=True)
    ]
    return area(*brows, *sockets, face.mesh[LIP_TOP + LIP_BOTTOM[::-1]], grow=0.08)


def _histograms(head: Head, weights: list[Array]) -> Array:
    colour, texture = (one[::2, ::2].ravel() for one in head.bins)
    columns = []
    for index, weight in enumerate(one[::2, ::2].ravel() for one in weights):
        cube = np.bincount(colour, weight, _BINS**3).astype(np.float32).reshape(_BINS, _BINS, _BINS)
        cube = np.einsum("ai,ijk->ajk", _SPREAD, _SPREAD @ cube @ _SPREAD)
        if index == 0:  # ears and neck are the same skin in less light
            cube[:-3] += 0.12 * cube[3:]
        grain = np.convolve(np.bincount(texture, weight, _TEXTURE_BINS), [0.25, 0.5, 0.25], "same")
        total = weight.sum() + 30  # a class with few pixels explains nothing well
        columns.append(np.concatenate([cube.ravel() / total, (grain + 3) / total + 0.02]))
    return np.column_stack(columns).astype(np.float32)


_SPREAD = (
    np.exp(-0.5 * (np.subtract.outer(np.arange(_BINS), np.arange(_BINS)) / 0.8) ** 2).astype(np.float32) / 2
)


def _posteriors(head: Head, colours: Array) -> list[Array]:
    colour, texture = head.bins
    scores = []
    for table, floor, prior in zip(colours.T, (1e-5, 3e-5, 1e-3, 1e-4), head.priors, strict=True):
        scores.append((table[: _BINS**3] + floor).take(colour) * table[_BINS**3 :].take(texture) * prior)
    total = sum(scores[1:], scores[0])
    return [score / total for score in scores]

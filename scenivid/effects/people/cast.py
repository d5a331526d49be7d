"""The people of a shot: where each head is, and the paints of their skin, hair and clothes."""

from __future__ import annotations

from dataclasses import dataclass, field, replace

import cv2
import numpy as np

from scenivid.effects.people.face import Face
from scenivid.effects.people.geometry import Array, View, invert, map_points
from scenivid.effects.people.paints import (
    PAINT_STEPS,
    SETTLED,
    Paint,
    centre_of,
    material_colour,
    measure,
    measure_clothes,
    mix,
    skin_colour,
)
from scenivid.effects.people.parsing import Parts, PartsUpdate
from scenivid.imaging.filters import blur_within, fast_blur, gradient, ramp, ramps
from scenivid.imaging.planes import cv
from scenivid.imaging.resampling import resize
from scenivid.perception.people_parser import CLOTHES, FACIAL_HAIR, HAIR, HAT, SKIN

MOST_PEOPLE = 12
"""People who get paints of their own; the largest are chosen."""
_FULL_BEARD_AREA = 1.85, 2.05
"""In square head units. A moustache with stubble covers up to 1.8, and a full beard 2 to 6. A chin that is
much darker than the skin counts as additional area."""
FAINT_BEARD = 0.025, 0.1
"""The parser gives a thin moustache only such low probabilities; from these on, its colour decides."""
_STEP = 3
"""Colours are measured at every third pixel of the grid."""


@dataclass(frozen=True, eq=False)
class Person:
    """One head, with or without a visible face."""

    centre: Array
    """The head's position in the frame; between the eyes if there is a face."""
    unit: float
    """Pixels per unit of head coordinates."""
    down: Array
    """Unit vector towards the chin."""
    mouth_x: float = 0.0
    """The middle of the mouth in head coordinates; it moves sideways as the head turns."""
    paints: dict[int, Paint] = field(default_factory=dict)
    """A paint for each class of the parser. That of the skin is measured on the face."""
    skin_gains: Array = field(default_factory=lambda: np.ones(3))
    """The colour of all lit skin divided by the face's, in the first frames. Arms are often lighter."""
    full_beard: float = 0.0
    """1 if the facial hair is larger than a moustache with stubble can be, in the first frames."""

    @property
    def beard_density(self) -> float:
        """0 for stubble, which is nearly the colour of the skin, and 1 for a full beard."""
        if not {SKIN, FACIAL_HAIR} <= self.paints.keys():
            return 0.0
        difference = centre_of(self.paints[FACIAL_HAIR]) - centre_of(self.paints[SKIN])
        return max(ramp(float(np.linalg.norm(difference * (1, 1.7, 1))), 1.25, 1.95), self.full_beard)

    def colour(self, part: int, white: float) -> Array:
        """The RGB in which one of the classes in `paints` is drawn; `white` is that of `Cast`."""
        if part == SKIN:
            return skin_colour(self.paints[SKIN], self.skin_gains)
        return material_colour(self.paints[part], white)

    def reflection(self, grid: View) -> Array:
        """The affine map that mirrors a grid about the line through the mouth and the chin."""
        mouth = self.centre + self.mouth_x * self.unit * self.down[::-1] * (1, -1)
        linear, origin = (
            2 * np.outer(self.down, self.down) - np.eye(2),
            map_points(invert(grid.matrix), mouth),
        )
        return np.column_stack([linear, origin - linear @ origin])

    def coordinates(self, grid: View) -> tuple[Array, Array]:
        """The head coordinates x and y of a grid's pixels, [h, w] each."""
        steps = (np.arange(side, dtype=np.float32) for side in grid.size[::-1])
        x, y = (
            (one * grid.matrix[axis, axis] + (grid.matrix[axis, 2] - self.centre[axis])) / self.unit
            for axis, one in enumerate(steps)
        )
        (sin, cos), x, y = self.down.tolist(), x.astype(np.float32), y.astype(np.float32)[:, None]
        return x * cos - y * sin, x * sin + y * cos


@dataclass(frozen=True, eq=False)
class Cast:
    """Everyone in a frame, largest first. They share one set of paints for their clothes."""

    people: tuple[Person, ...] = ()
    clothes: tuple[Paint, ...] = ()
    white: float = 1.0
    """The level of the brightest things in the stylized frame."""
    saturation: float = 1.0
    """1, or less where the source has no colour or the style removes it."""


def locate_people(
    update: PartsUpdate, faces: list[Face], heads: list[Person], before: tuple[Person, ...]
) -> tuple[Person, ...]:
    """A person for each face and for each other head, with the paints of whoever was there before."""
    if before and update.before is not None and update.warp is not None:
        centres = update.warp.advance(np.array([person.centre for person in before]))
        before = tuple(replace(person, centre=centre) for person, centre in zip(before, centres, strict=True))
    found = [
        Person(one.matrix[:, 2], one.unit, one.matrix[:, 1] / one.unit, float(one.mesh[13, 0]))
        for one in faces
    ]
    for head in heads:
        if all(np.linalg.norm(head.centre - one.centre) > 3.2 * max(one.unit, head.unit) for one in found):
            found.append(head)
    people, free = [], list(before)
    for index, person in enumerate(found[:MOST_PEOPLE]):
        distances = [np.linalg.norm(one.centre - person.centre) / max(one.unit, person.unit) for one in free]
        if distances and (min(distances) < 3 or len(before) == len(found) == 1):
            old = free.pop(int(np.argmin(distances)))
            share = 0.5 if index < len(faces) else 0.15
            down = old.down + share * (person.down - old.down) + (0, 1e-3)
            person = replace(
                old,
                centre=old.centre + share * (person.centre - old.centre),
                unit=old.unit + 0.4 * share * (person.unit - old.unit),
                down=down / np.linalg.norm(down),
                mouth_x=float(mix(old.mouth_x, person.mouth_x, share)),
            )
        people.append(person)
    return tuple(sorted(people, key=lambda person: -person.unit))


def find_heads(parts: Parts) -> list[Person]:
    """Heads as the parser sees them, largest first. A figure without hair or hat gets one at its top."""
    size = max(parts.grid.size[0] // _STEP, 1), max(parts.grid.size[1] // _STEP, 1)
    view = View.over(parts.grid.extent, size)
    person, covered = (
        resize(plane, size)
        for plane in (
            parts.person * parts.opacity,
            parts.probabilities[[HAIR, HAT]].sum(0),
        )
    )
    silhouette = (person > 0.1).view(np.uint8)
    count, figures, boxes, _ = cv.connectedComponentsWithStats(silhouette)
    depth = cv.distanceTransform(np.pad(silhouette, 1), cv2.DIST_L2, 3)[1:-1, 1:-1]
    heads, crowned = [], {0}
    _, blobs, stats, _ = cv.connectedComponentsWithStats(
        ((fast_blur(covered, 1.0) > 0.4) & (person > 0.1)).view(np.uint8)
    )
    for index, (left, top, width, height, area) in enumerate(stats[1:], 1):
        figure = int(figures[blobs == index][0])
        thickness = depth[figures == figure].max()
        if area > 0.12 * thickness**2:
            unit = max(min(width, 1.6 * height) / 3.0, 0.25 * thickness)
            heads.append((left + width / 2, top + 1.7 * unit, unit))
            crowned.add(figure)
    for figure in set(range(count)) - crowned:
        left, top, width, _, area = boxes[figure]
        if area > 0.2 * boxes[1:, 4].max():
            unit = depth[figures == figure].max() / 2.3
            crown = np.flatnonzero(figures[min(top + int(unit), size[0] - 1)] == figure)
            heads.append((crown.mean() if len(crown) else left + width / 2, top + 1.7 * unit, unit))
    return [
        Person(map_points(view.matrix, (x - 0.5, y - 0.5)), float(unit * view.scale), np.array([0.0, 1.0]))
        for x, y, unit in sorted(heads, key=lambda head: -head[2])
    ]


def face_zones(people: tuple[Person, ...], grid: View) -> Array:
    """1 where the features of anyone's face may be, [h, w]."""
    radii = [np.hypot(x, 0.75 * (y - 0.35)) for x, y in (person.coordinates(grid) for person in people)]
    return ramps(np.min(radii, 0), 1.25, 1.0)


def ownership(people: tuple[Person, ...], grid: View, tones: Array | None = None, part: int = SKIN) -> Array:
    """How far each pixel of a grid belongs to each person, [n, h, w].

    Args:
        tones: of the source, [h, w, 3]. With them, a hand goes to the person whose skin it resembles.
    """
    costs = []
    for person in people:
        x, y = person.coordinates(grid)
        cost = np.sqrt(x * x + (y * np.where(y > 0, 0.25, 1).astype(np.float32)) ** 2)
        if tones is not None and part in person.paints:
            unlike = np.linalg.norm(tones / PAINT_STEPS - centre_of(person.paints[part]), axis=2)
            cost += 2.5 * unlike * np.minimum(np.hypot(x, y) / 3, 1) ** 2
        costs.append(cost + 50 * (tones is not None and part not in person.paints))
    weights = np.exp(4 * (np.min(costs, 0) - np.array(costs)))
    return np.asarray(weights / weights.sum(0), np.float32)


def measure_cast(
    before: Cast | None,
    people: tuple[Person, ...],
    update: PartsUpdate,
    rgb: Array,
    tones: Array,
    styled: Array,
) -> Cast:
    """The cast after a frame that was observed.

    Args:
        rgb, tones: the source on the grid, [h, w, 3], and its `plain_tones`, [3, h, w].
        styled: the stylized frame over the grid's extent, RGB of any smaller size.
    """
    parts, size = update.parts, (styled.shape[0], styled.shape[1])
    view, filmed = View.over(parts.grid.extent, size), resize(rgb, size)
    shown = resize(parts.opacity, size) > 0
    owners = ownership(people, view).argmax(0)
    small = np.dstack([resize(plane, size) for plane in tones])
    classes = {part: resize(parts.probabilities[part], size) * shown for part in (SKIN, HAIR, FACIAL_HAIR)}
    image = _Sampled(view, filmed, styled, small, update.exposure)
    measured = [
        _measure_person(person, {part: plane * (owners == index) for part, plane in classes.items()}, image)
        for index, person in enumerate(people)
    ]
    clothed = shown & (resize(parts.probabilities[CLOTHES] + parts.probabilities[HAT], size) > 0.85)
    slopes = resize(gradient(tones[0]), size)
    flat = slopes[clothed] <= max(0.03, np.percentile(slopes[clothed], 60) if clothed.any() else 0)
    pixels = small[clothed], filmed[clothed], styled[clothed]
    clothes = measure_clothes(before.clothes if before else (), *pixels, flat, update.exposure)

    chroma = [float(np.ptp(image[::2, ::2], axis=2).mean()) + 0.004 for image in (styled, filmed)]
    white, saturation = (
        float(np.percentile(styled[::2, ::2].max(2), 98)),
        ramp(chroma[0] / chroma[1], 0.15, 0.6) * ramp(chroma[1], 0.008, 0.02),
    )
    if before is not None:
        white = before.white + (white - before.white) * 0.4 * ramp(abs(white - before.white), 0.1, 0.3)
        saturation = before.saturation + 0.1 * (saturation - before.saturation)
    return Cast(tuple(measured), clothes, white, saturation)


def unlike_skin(tones: Array, skin: Array, paint: Paint, unit: float) -> Array:
    """Tones [h, w, 3] minus the skin's, in `PAINT_STEPS`, without the shading that the skin nearby has."""
    difference = tones / PAINT_STEPS - centre_of(paint)
    shading = blur_within(np.ascontiguousarray(difference[..., 0]), skin**4 + 1e-4, 0.3 * unit + 0.5)
    difference[..., 0] -= 0.75 * np.minimum(shading, 0)
    return np.asarray(difference)


@dataclass(frozen=True, eq=False)
class _Sampled:
    """An observed frame on the coarse grid on which colours are measured. Images are [h, w, 3]."""

    view: View
    filmed: Array
    styled: Array
    tones: Array
    exposure: float

    def paint(self, before: Paint | None, where: Array, unlit: float) -> Paint | None:
        return measure(before, self.filmed[where], self.styled[where], self.exposure, unlit)


def _measure_person(person: Person, classes: dict[int, Array], image: _Sampled) -> Person:
    """A person after one more observation. `classes` holds the probabilities of their own pixels."""
    unit, (x, y) = person.unit / image.view.scale, person.coordinates(image.view)
    near = np.hypot(x, y) < 2.3
    bare, beard = classes[SKIN] > 0.7, classes[FACIAL_HAIR] > 0.7
    face = bare & near if (bare & near).sum() > 0.1 * near.sum() else bare
    skin = image.paint(person.paints.get(SKIN), face, 0.52)
    if skin and skin.observations <= SETTLED and (body := image.paint(None, bare, 0.54)):
        share, gains = 1 / skin.observations, (body.filmed + 0.02) / (skin.filmed + 0.02)
        # Brown tights and sleeves pass for skin, and must not darken the face.
        gains = np.maximum(gains, 0.92)
        chin = beard & (abs(x - person.mouth_x) < 0.45) & (abs(y - 1.45) < 0.15)
        darkness = (
            -np.median(unlike_skin(image.tones, classes[SKIN], skin, unit)[chin, 0]) if chin.any() else 0
        )
        full = ramp(beard.sum() / unit**2 + 0.7 * ramp(darkness, 0.9, 1.3), *_FULL_BEARD_AREA)
        person = replace(
            person,
            skin_gains=mix(person.skin_gains, gains, share),
            full_beard=float(mix(person.full_beard, full, share)),
        )
    if skin and person.full_beard < 0.5:
        above_chin = classes[FACIAL_HAIR] * (y < 1.6)  # below it, any stubble is dark with shadow
        beard = _densest(above_chin, unlike_skin(image.tones, classes[SKIN], skin, unit))
        beard &= beard.sum() > 0.05 * unit**2
    paints = {
        SKIN: skin,
        HAIR: image.paint(person.paints.get(HAIR), classes[HAIR] > 0.7, 0.45),
        FACIAL_HAIR: image.paint(person.paints.get(FACIAL_HAIR), beard, 0.3),
    }
    return replace(person, paints={part: paint for part, paint in paints.items() if paint})


def _densest(probability: Array, contrast: Array) -> Array:
    """The third of the facial hair that differs most from the skin. The rest may be stubble."""
    # Where the parser is unsure, something bright is a highlight rather than a white beard.
    zone = probability > np.where(contrast[..., 0] < 0, FAINT_BEARD[1], 0.8)
    unlike = np.linalg.norm(contrast, axis=2)
    return np.asarray(zone & (unlike >= np.percentile(unlike[zone], 62)) if zone.any() else zone)

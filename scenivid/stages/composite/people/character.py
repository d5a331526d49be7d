"""One person through a shot: what is learnt about them, and their drawing in each frame."""

from __future__ import annotations

from dataclasses import dataclass, fields, replace
from typing import Any, TypeVar

import numpy as np

from scenivid.stages.composite.canvas import Canvas
from scenivid.stages.composite.filters import LUMA
from scenivid.stages.composite.people.cel import Cel
from scenivid.stages.composite.people.eyes import draw_brows, draw_eyes
from scenivid.stages.composite.people.face import GRID, GRID_SIZE, Face
from scenivid.stages.composite.people.features import (
    draw_glasses,
    draw_lines,
    draw_mouth,
    draw_nose,
    mouth_contents,
)
from scenivid.stages.composite.people.flats import draw_flats, skin_fields
from scenivid.stages.composite.people.geometry import (
    Array,
    blurred,
    bounds,
    chained,
    inverted,
    mapped,
    ramp,
    ramps,
)
from scenivid.stages.composite.people.glasses import Glasses, fit_glasses, lens_plane, rectified
from scenivid.stages.composite.people.hair import hair_fields
from scenivid.stages.composite.people.palette import Palette, read_palette
from scenivid.stages.composite.people.regions import Head, classify, learn_colours
from scenivid.stages.composite.people.sheet import Sheet, eye_patches, measure
from scenivid.stages.plane_tools import cv, resized

T = TypeVar("T", Sheet, Palette, Glasses)

_SETTLED = 6.0
"""Frontal, open-eyed frames after which the sheet is fixed."""
_MOST_SKIPPED = 2
"""Consecutive frames that reuse the flat shapes of the last analysis."""
_AROUND_FACE = slice(20, 116), slice(24, 96)
_GLASSES_INTERVAL = 10
"""Analyses between two checks whether glasses were put on or taken off, which starts a new sheet."""
_COLOUR_INTERVAL = 6
"""Analyses between two updates of the colour histograms, which must follow changes of the light."""


@dataclass(frozen=True, eq=False)
class Character:
    """Everything about a person that is carried from frame to frame, apart from the landmarks."""

    sheet: Sheet
    glasses: Glasses
    """Its colour is divided by the skin's, like the sheet's."""
    evidence: float
    """The number of good frames that `sheet` and `glasses` average."""
    analyses: int
    skipped: int
    """Frames since the last analysis."""
    colours: Array
    """`learn_colours`."""
    filmed: Array
    """The skin's colour in the source at the last analysis."""
    palette: Palette
    mouth: Array
    """`mouth_contents`."""
    seen: Array
    """The brightness, on half the head grid, that the next two fields stand for."""
    skin_fields: Array
    hair_fields: Array


def observe(before: Character | None, head: Head, source: Canvas, result: Canvas) -> Character:
    """The character after one more frame in which the face is in full view."""
    seen = blurred(resized(head.brightness, (GRID_SIZE[0] // 2, GRID_SIZE[1] // 2)), 0.8)
    mouth = mouth_contents(head)
    if before is None:
        return _analysed(None, head, source, result, seen, mouth)
    change = abs(mouth - before.mouth).max()
    mouth = before.mouth + (mouth - before.mouth) * (0.25 + 0.6 * ramp(change, 0.1, 0.3))
    # In head coordinates, hair and skin hardly move unless the head turns or the light changes.
    moved = (blurred(abs(seen - before.seen), 2.0) * head.person[::2, ::2])[_AROUND_FACE] > 0.2
    relit = abs(np.log((head.skin + 0.03) / (before.filmed + 0.03))).max() > 0.05
    if before.evidence < _SETTLED or relit or moved.mean() > 0.02 or before.skipped >= _MOST_SKIPPED:
        return _analysed(before, head, source, result, seen, mouth)
    return replace(before, mouth=mouth, skipped=before.skipped + 1)


def _analysed(
    before: Character | None, head: Head, source: Canvas, result: Canvas, seen: Array, mouth: Array
) -> Character:
    face = head.face
    evidence, analyses = (before.evidence, before.analyses + 1) if before else (0.0, 0)
    weight = _quality(face, before) if evidence < _SETTLED else 0.0
    share = weight / (evidence + weight)

    if before and not weight and analyses % _GLASSES_INTERVAL == 0 and _quality(face, before) > 0.6:
        found = fit_glasses(rectified(source, face), face).evidence
        if found < 0.1 * min(before.glasses.evidence, 4) if before.glasses.worn else found > 4:
            return _analysed(None, head, source, result, seen, mouth)
    if before is None or weight:
        glasses = fit_glasses(rectified(source, face), face)
        glasses = replace(glasses, colour=(glasses.colour + 0.01) / (head.skin + 0.01))
        glasses = _blended(before.glasses, glasses, share) if before else glasses
    else:
        glasses = before.glasses
    if before is None:
        colours = learn_colours(head)
    elif analyses % _COLOUR_INTERVAL == 0:
        colours = 0.8 * before.colours + 0.2 * learn_colours(head)
    else:
        colours = before.colours
    rims = mapped(chained(inverted(face.matrix), lens_plane(face)), glasses.rims) if glasses.worn else None
    skin, hair = classify(head, colours, rims)
    if before is None or weight:
        sheet = measure(head, eye_patches(source, face), skin, glasses.worn)
        sheet = _blended(before.sheet, sheet, share) if before else sheet
    else:
        sheet = before.sheet

    palette = read_palette(head, face.view.read(result), hair)
    of_hair = hair_fields(head, hair)
    if before is None:
        of_skin = skin_fields(head, skin, hair, of_hair, sheet)
    else:
        palette = _relit(before.palette, palette, share)
        # Shapes hold still where the image does, and follow at once where it changes.
        follow: Array = 0.1 + 0.9 * ramps(blurred(abs(seen - before.seen), 2.0), 0.03, 0.16)
        seen = before.seen + follow * (seen - before.seen)
        of_hair = cv.blendLinear(before.hair_fields, of_hair, 1 - 0.5 * follow, 0.5 * follow)
        of_skin, follow = skin_fields(head, skin, hair, of_hair, sheet), resized(follow, GRID_SIZE)
        of_skin = cv.blendLinear(before.skin_fields, of_skin, 1 - follow, follow)
    return Character(
        sheet,
        glasses,
        evidence + weight,
        analyses,
        0,
        colours,
        head.skin,
        palette,
        mouth,
        seen,
        of_skin,
        of_hair,
    )


def _quality(face: Face, before: Character | None) -> float:
    """How much a frame says about a person's looks: little during a blink or in a turn."""
    usual = max(before.sheet.eye_opening if before else 0.0, 0.2)
    return max(ramp(face.openings.min() / usual, 0.6, 0.85), 0.02) * max(ramp(abs(face.yaw), 0.7, 0.3), 0.1)


def _blended(old: T, new: T, share: float) -> T:
    pairs = {one.name: (getattr(old, one.name), getattr(new, one.name)) for one in fields(old)}
    values: dict[str, Any] = {name: mine + share * (theirs - mine) for name, (mine, theirs) in pairs.items()}
    return type(old)(**values)


def _relit(old: Palette, new: Palette, share: float) -> Palette:
    """Follow a change of the light at once, and the wavering of the estimate hardly at all."""
    change = float(abs(np.log((new.skin + 0.03) / (old.skin + 0.03))).max())
    palette = _blended(old, new, max(share, 0.04 + 0.8 * ramp(change, 0.06, 0.25)))
    return replace(palette, hairline=old.hairline + share * (new.hairline - old.hairline))


def draw(result: Canvas, head: Head, character: Character, strength: float, opacity: float) -> None:
    """Draw a head over the stylized frame.

    Args:
        strength: from the filmed proportions, 0, to anime's, 1.
    """
    face = head.face
    drawn = (character.skin_fields[..., 0] + character.skin_fields[..., 1]) * head.person * head.own > 0.3
    x, y, width, height = cv.boundingRect(drawn.astype(np.uint8))
    corners = np.array([(x, y), (x + width, y), (x, y + height), (x + width, y + height)])
    extent = np.vstack([mapped(GRID, corners), face.mesh * 1.3])
    box = bounds(mapped(face.matrix, extent), result.size, 4)
    if box is None:
        return
    size = box[3] - box[1], box[2] - box[0]
    matrix = face.matrix - np.array([[0, 0, box[0]], [0, 0, box[1]]])
    cel = Cel(matrix, np.empty((*size, 3), np.float32), np.empty(size, np.float32))
    sheet, palette = character.sheet, character.palette
    skin = draw_flats(cel, head, (character.skin_fields, character.hair_fields), sheet, palette, strength)
    draw_lines(cel, face, sheet, palette, skin)
    draw_nose(cel, face, sheet, palette, skin)
    draw_mouth(cel, face, sheet, palette, character.mouth, strength, skin)
    draw_brows(cel, face, sheet, palette, skin)
    draw_eyes(cel, face, sheet, palette, strength, skin)
    if character.glasses.worn:
        draw_glasses(cel, face, character.glasses, palette.of(character.glasses.colour), palette)
    rgb = cel.rgb
    if palette.saturation < 0.99:
        rgb = cv.transform(rgb, palette.saturation * np.eye(3) + (1 - palette.saturation) * LUMA)
    result.over(box, rgb, cel.alpha * np.float32(opacity))

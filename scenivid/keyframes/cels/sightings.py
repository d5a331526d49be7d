"""Finds roughly where the figures of a keyframe are: by the people parser, by motion, and by other keyframes.

The parser sees both the frame and the painting. Lengths are in pixels of the planning size.
"""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.planes import Plane, cv
from scenivid.keyframe_rendering.cels.mesh import Points
from scenivid.keyframe_rendering.correspondences import Mask
from scenivid.keyframes.cels.footage import Footage
from scenivid.keyframes.cels.masks import MIN_AREA_PX, grow, keep_touching, remove_specks, split_areas
from scenivid.keyframes.cels.mouths import locate_mouths
from scenivid.keyframes.cels.movers import carry_mask, find_movers
from scenivid.keyframes.frame import resize_image
from scenivid.keyframes.synthesis import ExamplePair
from scenivid.perception import people_parser
from scenivid.perception.matte import Matte, matte_planes, parser_input_size
from scenivid.pixels import Bitmap

FACE_LEVEL = 0.6
HAIR_LEVEL = 0.4
"""Values of `Sighting.heads`: the least on a face, and that on hair."""
SURE = 0.85
"""Probability from which the parser is sure."""
_SEEN = 0.6
"""Probability from which it has seen a subject."""
_PAINTING_VOTE = 0.3
"""Weight of the painting's probability, which is added to the frame's."""
_MIN_LIVING = 0.1
"""Fraction of a subject that must be a person or an animal."""
_MIN_RECOGNISED = 0.4
"""Fraction of a filmed figure that the parser must also see in the painting, for that view to count."""
_REACH_PX = 40
"""Distance from a filmed figure within which the parser's view of the painting counts."""
_CONTEXT_PX = 26
"""Margin around a group of figures in its enlarged view."""
_ZOOMED_GROUPS = 2
_MAX_ZOOM = 2.0
_RIM_PX = 4
"""Width of the rim around a figure in which two keyframes may disagree."""
_MIN_TEXTURE = 0.4
"""Mean `Footage.confidence` of what another keyframe adds. A plain wall would match wherever it is
carried."""


@dataclass(frozen=True, eq=False)
class Sighting:
    """The evidence for a keyframe's figures, at the planning size."""

    filmed: Mask
    """Where they probably are in the frame."""
    certain: Mask
    """The part that the parser is certain about."""
    moving: Mask
    still: Mask
    """As in `Movers`."""
    painted: Plane
    """The probability of a figure in the painting."""
    heads: Plane
    """1 on faces, and less on hair."""
    mouths: Points
    """The result of `locate_mouths`."""


@dataclass(frozen=True, eq=False)
class _Parsed:
    """The parser's probabilities for one image, at the planning size."""

    subjects: Plane
    living: Plane
    """People and animals."""
    body: Plane
    """Skin and hair."""
    heads: Plane
    """As in `Sighting`."""
    mouths: Plane


def sight_figures(footage: Footage, number: int, example: ExamplePair) -> Sighting:
    """Examine a frame and its painting."""
    tracked = footage.subjects(number)
    images = footage.brighten(example.source), example.painting
    in_frame, in_painting = (_parse(image, tracked > 0.3) for image in images)
    seen = remove_specks(
        np.maximum(tracked, in_frame.subjects) + _PAINTING_VOTE * in_painting.subjects > _SEEN
    )
    recognised = in_painting.subjects > 0.5
    certain = _find_certain(seen, recognised, in_frame, in_painting)
    movers = find_movers(footage, number, certain)
    filmed = remove_specks((seen & (recognised | ~movers.still)) | certain | movers.moving)
    filmed = keep_touching(filmed, certain | movers.moving)
    painted = in_painting.subjects * grow(filmed, _REACH_PX) * (filmed | ~movers.still)
    heads = np.maximum(in_frame.heads, in_painting.heads)
    mouths = locate_mouths(heads > FACE_LEVEL, in_frame.mouths, in_painting.mouths)
    return Sighting(filmed, certain, movers.moving, movers.still, painted, heads, mouths)


def find_missed(
    footage: Footage, sighting: Sighting, number: int, other: Sighting, other_number: int
) -> Mask:
    """Return what belongs to the figures in another keyframe, and was missed in this one.

    It would otherwise stay in the background for the whole shot, behind its own copy.
    """
    carried = carry_mask(footage, other.certain | other.moving, other_number, number) & ~sighting.still
    added = np.zeros_like(carried)
    for part in split_areas(grow(grow(carried & ~sighting.filmed, -_RIM_PX / 2), _RIM_PX / 2), MIN_AREA_PX):
        if (grow(part, _RIM_PX) & sighting.filmed).any() and footage.confidence(number)[
            part
        ].mean() > _MIN_TEXTURE:
            added |= part
    return added


def glance_at_figures(image: Bitmap) -> Mask:
    """Find the people and animals of an RGB image, with what they hold, in one call of the parser."""
    size = image.shape[0], image.shape[1]
    parsed = _Parsed(*_parse_part(image, np.array([(0, 0), size[::-1]]), size))
    return np.asarray(
        np.any([np.zeros(size, np.bool_), *_split_living(parsed.subjects > 0.5, parsed.living)], axis=0)
    )


def _split_living(subjects: Mask, living: Plane) -> list[Mask]:
    """The connected subjects that have a person or an animal in them."""
    return [area for area in split_areas(subjects) if (living[area] > 0.5).mean() > _MIN_LIVING]


def _find_certain(seen: Mask, recognised: Mask, in_frame: _Parsed, in_painting: _Parsed) -> Mask:
    """The parts of the subjects that are figures whether or not they move. An object alone is none."""
    certain = np.zeros_like(seen)
    agreed = (recognised & (in_frame.living > 0.5)) | (in_frame.body > _SEEN)
    for figure in _split_living(seen, np.maximum(in_frame.living, in_painting.living)):
        views = (view for view in (agreed, agreed | recognised) if view[figure].mean() > _MIN_RECOGNISED)
        certain |= figure & next(views, figure)
    return certain | (keep_touching(seen, certain) & recognised & (in_frame.subjects > SURE))


def _parse(image: Bitmap, subjects: Mask) -> _Parsed:
    """Parse an image whole, and then mirrored and zoomed in on the largest groups, which finds thin limbs."""
    frame = np.array(subjects.shape[::-1])
    whole = _parse_part(image, np.array([(0, 0), frame]), subjects.shape)
    planes = whole.copy()
    groups = split_areas(grow(remove_specks(subjects), _CONTEXT_PX))
    for group in sorted(groups, key=lambda group: -group.sum())[:_ZOOMED_GROUPS]:
        left, top, across, down = cv.boundingRect(group.view(np.uint8))
        extent = frame * np.clip(max(across / frame[0], down / frame[1]), 1 / _MAX_ZOOM, 1)
        low = (np.array([left + across / 2, top + down / 2]) - extent / 2).clip(0, frame - extent)
        box = np.rint([low, low + extent]).astype(int)
        closer = _parse_part(image, box, subjects.shape, step=-1)
        window = np.s_[..., box[0, 1] : box[1, 1], box[0, 0] : box[1, 0]]
        # A part is missed more often than invented.
        np.copyto(planes[window], np.sqrt((whole[window] ** 2 + closer**2) / 2), where=group[window])
    return _Parsed(*planes)


def _parse_part(image: Bitmap, box: NDArray[np.int_], size: tuple[int, ...], step: int = 1) -> Plane:
    """The planes of `_Parsed` between two corners (x, y) at the planning `size`; a `step` of -1 mirrors."""
    (left, top), (right, bottom) = np.rint(box * np.divide(image.shape[1::-1], size[::-1])).astype(int)
    rgb = resize_image(np.ascontiguousarray(image[top:bottom, left:right]), parser_input_size(*size))
    parser = people_parser.people_parser(True)
    classes = parser(rgb[:, ::step].astype(np.float32) / np.float32(255))[..., ::step]
    matte = Matte(*matte_planes(classes))
    face = classes[[people_parser.FACE, people_parser.FACIAL_HAIR, people_parser.GLASSES]].sum(0)
    living = matte.people + classes[people_parser.ANIMAL]
    heads = face + HAIR_LEVEL * classes[people_parser.HAIR]
    planes = matte.subjects, living, matte.skin + matte.hair, heads, classes[people_parser.MOUTH :].sum(0)
    return np.array([cv.resize(plane, (box[1] - box[0]).tolist()) for plane in planes])

"""Chooses the crop of an export: it follows the main face and the animal beside it, or the main subject.

Positions and lengths are fractions of the frame's width and height.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import NamedTuple

import numpy as np

from scenivid.engine.analysis.source import SourceAnalysis
from scenivid.exports.compare import CENTRE, Focus, Framing
from scenivid.exports.frame_pairs import display_frames
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.resampling import resize
from scenivid.perception.matte import Matte, matte_planes, parser_input_size
from scenivid.perception.people_parser import ANIMAL, GLASSES, HAT, people_parser
from scenivid.pixels import Pixels
from scenivid.progress import Meter
from scenivid.video.reading.reader import VideoReader

_INTERVAL_S = 0.25
"""Time between two searches."""
_SMOOTHING = 2
"""Standard deviation of the crop's smoothing, in searches."""
_STILL = 0.06
"""Range of a position in a shot within which the crop doesn't move."""
_MIN_AREA = 0.003
"""Fraction of the frame that a subject must cover."""
_MIN_ANIMAL = 0.15
"""An animal's area divided by the people's, below which it is incidental."""
_HEAD_SEEN = 0.25
"""Fraction of a shot's searches that must find a head for the crop to follow it."""
_OTHERS_SEEN = 0.5
"""The same for animals and objects, about which the parser errs more often."""
_NEAR = 0.1
"""A head within this distance from the last one is taken for the same."""
_LOYALTY = 1.6
"""Factor on that head's size, which keeps the crop from swinging between two people."""
_CORE = 0.75
"""Fraction of a head's radius that is eroded, which separates it from the heads and hands that it touches."""
_BELOW_HEAD = 0.08
"""How far the crop's centre lies below the head."""
_MARGIN = 0.03
"""Space beside a person and an animal that share the crop."""
_BODY_REACH = 0.1
"""How far beside the head that person's body is kept in view."""
_ZOOM_LEAD = 2
"""Searches by which the crop widens ahead of need, which makes up for the smoothing."""
_ZOOM_HOLD = 8
"""Searches before and after a moment that must also allow a narrower crop, so that the zoom doesn't pump."""


class _Place(NamedTuple):
    x: float
    y: float
    half_width: float


@dataclass(frozen=True)
class _Search:
    """What was found in one frame."""

    time_s: float
    head: _Place | None
    animal: _Place | None
    subject: _Place | None


def follow_person(reader: VideoReader, meter: Meter) -> Focus:
    """Find a smooth path for the crop in each shot. Shots without a subject are centred."""
    shots: list[list[_Search]] = []
    cuts = SourceAnalysis(reader).watch()
    last_head = None
    progress = meter.begin("finding people")
    for count, frame in enumerate(display_frames(reader), 1):
        if not shots or cuts.begins_shot(reader.info.start + frame.time):
            shots.append([])
            last_head = None
        if not shots[-1] or frame.time >= shots[-1][-1].time_s + _INTERVAL_S:
            shots[-1].append(_search(float(frame.time), frame.image, last_head))
            last_head = shots[-1][-1].head or last_head
        progress(count, reader.frames)
    meter.end()
    starts = [shot[0].time_s for shot in shots]
    paths = [_frame_shot(shot) for shot in shots]
    return lambda time_s: paths[max(int(np.searchsorted(starts, time_s + 1e-3)) - 1, 0)](time_s)


def _search(time_s: float, image: Pixels, last_head: _Place | None) -> _Search:
    """`image` is uint8 RGB, [3, H, W]."""
    size = parser_input_size(*image.shape[1:])
    classes = people_parser()(np.dstack([resize(plane, size) for plane in image]) / np.float32(255))
    matte = Matte(*matte_planes(classes))
    unclothed = matte.skin + matte.hair + classes[HAT] + classes[GLASSES]
    return _Search(
        time_s,
        head=_main_head(matte.people, unclothed, last_head),
        animal=_largest_region(classes[ANIMAL], max(_MIN_AREA, _MIN_ANIMAL * matte.people.mean())),
        subject=_largest_region(matte.subjects, _MIN_AREA),
    )


def _main_head(people: Plane, unclothed: Plane, last: _Place | None) -> _Place | None:
    """The largest circle of skin and hair in the upper half of a figure."""
    height, width = people.shape
    rows, columns = np.indices(people.shape)
    _, figures, boxes, _ = cv.connectedComponentsWithStats((people > 0.5).view(np.uint8))
    _, top, _, extent, area = np.moveaxis(boxes[figures], 2, 0)
    radii = cv.distanceTransform(np.pad(unclothed > 0.5, 1).view(np.uint8), cv.DIST_L2, 5)[1:-1, 1:-1]
    radii *= (area > _MIN_AREA * people.size) & (rows < top + extent / 2)
    if not radii.any():
        return None
    peak = np.argmax(radii * np.where(abs(columns / width - last.x) < _NEAR, _LOYALTY, 1) if last else radii)
    _, cores, _, centres = cv.connectedComponentsWithStats((radii > _CORE * radii.flat[peak]).view(np.uint8))
    x, y = centres[cores.flat[peak]] + 0.5
    return _Place(x / width, y / height + _BELOW_HEAD, radii.flat[peak] / width)


def _largest_region(probability: Plane, min_area: float) -> _Place | None:
    boxes = cv.connectedComponentsWithStats((probability > 0.5).view(np.uint8))[2][1:]
    areas = boxes[:, cv.CC_STAT_AREA] / probability.size
    if areas.max(initial=0) < min_area:
        return None
    left, top, width, height = boxes[areas.argmax(), :4] / (probability.shape[::-1] * 2)
    return _Place(left + width / 2, top + height / 2, width / 2)


def _frame_shot(shot: list[_Search]) -> Focus:
    times = [search.time_s for search in shot]
    head = _fill_gaps([search.head for search in shot], _HEAD_SEEN)
    animal = _fill_gaps([search.animal for search in shot], _OTHERS_SEEN)
    subject = _fill_gaps([search.subject for search in shot], _OTHERS_SEEN)
    if not (main := head or animal or subject):
        return lambda _: Framing(*CENTRE)
    x, y, _ = map(_smooth, np.transpose(main))
    min_width = np.zeros_like(x)
    if head and animal:
        x, min_width = _frame_pair(head, subject or head, animal)
    return lambda time_s: Framing(*(float(np.interp(time_s, times, values)) for values in (x, y, min_width)))


def _frame_pair(head: list[_Place], body: list[_Place], animal: list[_Place]) -> tuple[Plane, Plane]:
    """The centre and the width, at each search, of a crop that zooms out as a person and an animal part."""
    head_x = np.array([place.x for place in head])
    near_body = _sides(body).clip(head_x - _BODY_REACH, head_x + _BODY_REACH)
    sides = np.vstack([_sides(head), near_body, _sides(animal)])
    x = _smooth((sides.min(0) + sides.max(0)) / 2)
    needed = 2 * (abs(sides - x).max(0) + _MARGIN)
    # Without the padding, the ends of a shot would keep the width of any moment within the hold.
    padded = np.pad(needed, _ZOOM_HOLD, "edge")[None]
    widest = cv.dilate(padded, np.ones((1, 2 * (_ZOOM_HOLD + _ZOOM_LEAD) + 1)))
    held = cv.erode(widest, np.ones((1, 2 * _ZOOM_HOLD + 1)))[0, _ZOOM_HOLD:-_ZOOM_HOLD]
    return x, _smooth(held)


def _sides(places: list[_Place]) -> Plane:
    """The left and the right edges, [2, n]."""
    x, _, half_width = np.transpose(places)
    return np.stack([x - half_width, x + half_width])


def _fill_gaps(places: Sequence[_Place | None], min_seen: float) -> list[_Place]:
    """Interpolate the missing places and remove single outliers; empty if too few were seen."""
    seen = {index: place for index, place in enumerate(places) if place}
    if len(seen) < min_seen * len(places):
        return []
    filled = (np.interp(range(len(places)), [*seen], values) for values in zip(*seen.values(), strict=True))
    medians = [cv.medianBlur(values.astype(np.float32)[:, None], 3) for values in filled]
    return [_Place(*row) for row in np.hstack(medians)]


def _smooth(values: Plane) -> Plane:
    if np.ptp(values) < _STILL:
        return np.full_like(values, values.mean())
    # The padding continues the movement, or the crop would lag at both ends of the shot.
    margin = 4 * _SMOOTHING
    padded = np.pad(values, margin, "reflect", reflect_type="odd")
    return np.asarray(cv.GaussianBlur(padded[:, None], (0, 0), _SMOOTHING)[margin:-margin, 0])

"""Finds the frames that the panels of a redrawn sheet show."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

import numpy as np

from scenivid.keyframes.align import IDENTITY
from scenivid.keyframes.assignment import assign_frames
from scenivid.keyframes.frame import StillFrame
from scenivid.keyframes.locate import BY_CONTENT, KeyframeMatch
from scenivid.keyframes.search import FrameSearch
from scenivid.keyframes.sheets.history import Times, recall_sheets
from scenivid.keyframes.sheets.panels import Panel
from scenivid.keyframes.suggest import open_key_poses

_SAME_SHEET = 1.25
"""The largest median `_Place.excess`. A loose drawing differs from all frames, so its content says less."""
_SAME_POSE = 1.6
"""The excess from which a single panel shows a frame that wasn't on the sheet."""
_NOISE = 0.05
"""Added to both differences, for panels that equal their frames."""


@dataclass(frozen=True, eq=False)
class _Place:
    """A panel's frame among those of its sheet."""

    exported: StillFrame
    """The one that was exported where the panel lies."""
    frame: StillFrame
    """The one whose pose it shows."""
    excess: float
    """The panel's difference from it, divided by its difference from the most similar frame."""


def locate_panels(panels: Sequence[Panel], search: FrameSearch) -> list[KeyframeMatch]:
    """Return the frame of each panel. One that shows none gets the frame of its place, or else a guess."""
    places = _identify_sheet(panels, recall_sheets(search.source), search)
    if not places and panels[0].is_own:  # on another computer, the same frames are chosen again
        with open_key_poses(search.source, search.settings) as poses:
            places = _identify_sheet(panels, [poses.list_times(poses.choose(panels[-1].number))], search)
    matches = []
    for panel in panels:
        match = _locate_panel(panel, places.get(panel), search)
        if match.alignment and panel.is_in_place:
            match = replace(match, alignment=replace(match.alignment, transform=IDENTITY))
        matches.append(match)
    return matches


def _locate_panel(panel: Panel, place: _Place | None, search: FrameSearch) -> KeyframeMatch:
    if place is None:
        frame = search.find(panel.image) or search.guess(panel.image)
        return KeyframeMatch.compare(frame, panel.image, BY_CONTENT)
    method = "its place on the sheet" if place.frame is place.exported else "its pose"
    match = KeyframeMatch.compare(place.frame, panel.image, method)
    if (match.confidence < 1 or place.excess > _SAME_POSE) and (other := search.find(panel.image)):
        return KeyframeMatch.compare(other, panel.image, BY_CONTENT)
    return match if match.confidence >= 1 else KeyframeMatch.compare(place.exported, panel.image, method)


def _identify_sheet(
    panels: Sequence[Panel], sheets: Sequence[Times], search: FrameSearch
) -> dict[Panel, _Place]:
    """The places on the sheet that the panels resemble most; empty if they are from none of these."""
    if not sheets:
        return {}
    seconds = [float(thumbnail.time) for thumbnail in search.scan.thumbnails]
    scores = {panel: search.score(panel.image) for panel in panels}

    def estimate(times: Times) -> float:
        placed = (panel for panel in panels if panel.number <= len(times))
        return sum(np.interp(float(times[panel.number - 1]), seconds, scores[panel]) for panel in placed)

    frames = [frame for time in max(sheets, key=estimate) if (frame := search.read_at(time))]
    if not (known := [panel for panel in panels if panel.number <= len(frames)]):
        return {}
    expected = [panel.number - 1 for panel in known]
    shown = assign_frames([panel.image for panel in known], [frame.image for frame in frames], expected)
    places = {}
    for panel, index in zip(known, shown, strict=True):
        difference = 1 + _NOISE - search.score_frame(panel.image, frames[index])
        excess = difference / (1 + _NOISE - float(scores[panel].max()))
        places[panel] = _Place(frames[panel.number - 1], frames[index], excess)
    excesses = [places[panel].excess if panel in places else np.inf for panel in panels]
    return places if np.median(excesses) <= _SAME_SHEET else {}

"""Finds the frames that the panels of a redrawn sheet show."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from fractions import Fraction

import numpy as np

from scenivid.keyframes.frame import StillFrame
from scenivid.keyframes.locate import BY_CONTENT, KeyframeMatch
from scenivid.keyframes.search import FrameSearch
from scenivid.keyframes.sheets.history import Times, recall_sheets
from scenivid.keyframes.sheets.panels import Panel
from scenivid.keyframes.suggest import open_key_poses

_SAME_SHEET = 1.25
"""Factor by which the median panel may differ more from the frame that a sheet had than from the most similar
one. A loose drawing differs from all frames, so its content says less."""
_SAME_POSE = 1.6
"""The factor from which a single panel shows another frame, as it does if the editor has swapped two."""
_NOISE = 0.05
"""Added to both differences, for panels that equal their frames."""


def locate_panels(panels: Sequence[Panel], search: FrameSearch) -> Iterator[KeyframeMatch | None]:
    """Yield the frame of each panel, or None if it shows no frame of the video."""
    frames = _identify_sheet(panels, recall_sheets(search.source), search)
    if not frames and panels[0].is_in_place:  # on another computer, the same frames are chosen again
        with open_key_poses(search.source, search.settings) as poses:
            frames = _identify_sheet(panels, [poses.list_times(poses.choose(panels[-1].number))], search)
    for panel in panels:
        match = None
        if frame := frames.get(panel):
            match = KeyframeMatch.compare(frame, panel.image, "its place on the sheet")
        if match is None or match.confidence < 1:
            frame = search.find(panel.image)
            match = KeyframeMatch.compare(frame, panel.image, BY_CONTENT) if frame else None
        if match and match.alignment and panel.is_in_place:
            match = replace(
                match, alignment=replace(match.alignment, transform=np.eye(2, 3, dtype=np.float32))
            )
        yield match


def _identify_sheet(
    panels: Sequence[Panel], sheets: Sequence[Times], search: FrameSearch
) -> dict[Panel, StillFrame]:
    """The frames of the sheet that the panels resemble most, for those that show theirs; empty for none."""
    if not sheets:
        return {}
    seconds = [float(thumbnail.time) for thumbnail in search.scan.thumbnails]
    scores = {panel: search.score(panel.image) for panel in panels}

    def assign(times: Times) -> dict[Panel, Fraction]:
        return {panel: times[panel.number - 1] for panel in panels if panel.number <= len(times)}

    def estimate(times: Times) -> float:
        return sum(np.interp(float(time), seconds, scores[panel]) for panel, time in assign(times).items())

    times = assign(max(sheets, key=estimate))
    frames = {panel: frame for panel, time in times.items() if (frame := search.read_at(time))}
    factors = {
        panel: (1 + _NOISE - search.score_frame(panel.image, frame)) / (1 + _NOISE - scores[panel].max())
        for panel, frame in frames.items()
    }
    if np.median([factors.get(panel, np.inf) for panel in panels]) > _SAME_SHEET:
        return {}
    return {panel: frame for panel, frame in frames.items() if factors[panel] < _SAME_POSE}

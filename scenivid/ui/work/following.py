"""The task that follows an object through the trimmed range, outwards from the frame of its selection."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

from scenivid.engine.analysis.source import SourceAnalysis
from scenivid.engine.build import select_device
from scenivid.engine.objects.picker import ObjectPicker
from scenivid.engine.objects.track import ObjectTrack
from scenivid.machine.atomic import write_file
from scenivid.objects.selection import ObjectEdit
from scenivid.progress import Meter
from scenivid.ui.choices import Choices, exact_time
from scenivid.ui.work.round_trip import RESULT

_PIECE_FRAMES = 60
"""Frames after which the result so far is published, so that previews and the timeline can show it."""


def follow_object(values: Mapping[str, Any], meter: Meter) -> None:
    """Cache the object's mattes. The task's result has the times `covered` so far, and its `spans` there."""
    path, choices = Path(values["source"]), Choices(**values["choices"])
    settings = choices.settings(values["device"], source=path)
    source = SourceAnalysis.open(path, settings)
    start, duration = exact_time(choices.start), exact_time(choices.duration)
    picker = ObjectPicker(source, str(select_device(settings.device)))
    track = ObjectTrack(picker, ObjectEdit.parse(values["object"], start).selection)
    frames = source.starts.window(start, duration)
    pieces = [frames[index : index + _PIECE_FRAMES] for index in range(0, len(frames), _PIECE_FRAMES)]
    pieces.sort(key=lambda piece: max(piece.start - track.frame, track.frame - piece[-1]))

    progress = meter.begin("following")
    # The way from a selection outside the range to the first piece can be most of the work.
    weights = [max(track.count_missing(pieces[0]), len(pieces[0])), *map(len, pieces[1:])]
    finished, whole = 0, sum(weights)
    covered: list[range] = []
    found: list[range] = []

    def report(done: int, total: int) -> None:
        progress(finished + weight * done // total, whole)

    def as_seconds(runs: list[range]) -> list[list[float]]:
        return [[round(source.seconds(frame), 6) for frame in (run.start, run.stop)] for run in runs]

    for piece, weight in zip(pieces, weights, strict=True):
        report(0, 1)
        found = _join([*found, *(span.frames for span in track.follow(piece, report))])
        covered = _join([*covered, piece])
        finished += weight
        result = {"covered": as_seconds(covered)[0], "spans": as_seconds(found)}
        write_file(Path(values["folder"]) / RESULT, json.dumps(result))
    progress(whole, whole)
    meter.end()


def _join(runs: Iterable[range]) -> list[range]:
    """Sort ranges, and join those that touch."""
    joined: list[range] = []
    for run in sorted(runs, key=lambda run: run.start):
        touches = joined and joined[-1].stop == run.start
        joined.append(range(joined.pop().start, run.stop) if touches else run)
    return joined

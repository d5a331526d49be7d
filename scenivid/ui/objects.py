"""Answers clicks on the frames of a source, and finds the selected objects in the frame of a still."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from contextlib import contextmanager
from fractions import Fraction
from itertools import chain, repeat
from pathlib import Path

import cv2
import numpy as np

from scenivid.engine.analysis.source import SourceAnalysis
from scenivid.engine.build import select_device
from scenivid.engine.objects.picker import ObjectPicker
from scenivid.engine.objects.track import ObjectTrack, follow_together
from scenivid.engine.preview.footage import open_analysis, open_at
from scenivid.engine.settings import StylizeSettings
from scenivid.errors import InputError
from scenivid.imaging.planes import Grey
from scenivid.machine.paths import cached_by_file
from scenivid.objects.selection import ObjectEdit, Selection
from scenivid.ui.choices import Choices, exact_time
from scenivid.ui.sources import SourceFile
from scenivid.ui.storage import strip_folders

_CACHED_PICKERS = 4
"""Sources whose last clicked frames stay encoded."""
_FURTHER_OBJECT = 1 / 3
"""What an object costs beside another, whose frames, features and flow it shares."""


class ObjectFinder:
    """Runs the model in the server's process, without the lock of the previews. It is thread-safe."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        """Held for each click, so that the model is loaded, and a selection is answered, only once."""
        self._picker = cached_by_file(_open_picker, _CACHED_PICKERS)

    def prepare(self, source: SourceFile, time_s: Fraction, settings: StylizeSettings) -> None:
        """Load the model and encode a frame, so that the first click in it is as quick as the next."""
        with self._use_picker(source, settings) as picker:
            picker.encode(picker.source.frame_at(time_s))

    def matte(self, source: SourceFile, selection: Selection, settings: StylizeSettings) -> Grey:
        """As `ObjectTrack.selected`, with its errors."""
        with self._use_picker(source, settings) as picker:
            return ObjectTrack(picker, selection).selected

    def reach(self, source: SourceFile, time_s: Fraction, settings: StylizeSettings) -> None:
        """Cache the mattes of the settings' objects in one frame. Following them there delays no click."""
        picker = ObjectPicker(open_analysis(source, settings), str(select_device(settings.device)))
        frame = picker.source.frame_at(time_s)
        tracks = []
        for selection in dict.fromkeys(ObjectEdit.parse(text).selection for text in settings.object or ()):
            self.matte(source, selection, settings)
            tracks.append(ObjectTrack(picker, selection))
        follow_together([(track, range(frame, frame + 1)) for track in tracks if track.frame != frame])
        picker.footage.clear()

    def measure_unfollowed(
        self, source: SourceFile, choices: Choices, settings: StylizeSettings
    ) -> list[float]:
        """The seconds of video through which each selection of the run must still be followed.

        `settings` are the `Choices.settings`, which lack the trimmed range.
        """
        start = exact_time(choices.start)
        picker = ObjectPicker(open_analysis(source, settings), str(select_device(settings.device)))
        frames = picker.source.starts.window(start, exact_time(choices.duration))
        selections = {ObjectEdit.parse(text, start).selection for text in settings.object or ()}
        counts = [len(frames)] * len(selections)
        if picker.source.cuts.knows(frames[1:]):  # or else nothing was followed, and counting would decode
            counts = [ObjectTrack(picker, selection).count_missing(frames) for selection in selections]
        shares = chain([1], repeat(_FURTHER_OBJECT))
        return [
            share * count / source.rate_hz for count, share in zip(sorted(counts)[::-1], shares, strict=False)
        ]

    @contextmanager
    def _use_picker(self, source: SourceFile, settings: StylizeSettings) -> Iterator[ObjectPicker]:
        try:
            with self._lock:
                yield self._picker(source.path, source, settings.lut, settings.device)
        except InputError as exc:
            raise InputError(strip_folders(str(exc), source.path.parent)) from exc


def encode_matte(matte: Grey) -> bytes:
    """A white PNG whose alpha is the matte."""
    return cv2.imencode(".png", np.dstack([np.full_like(matte, 255)] * 3 + [matte]))[1].tobytes()


def _open_picker(path: Path, source: SourceFile, lut: Path | None, device: str) -> ObjectPicker:
    """`path` is that of `source`, for `cached_by_file`."""
    with open_at(source, None) as reader:
        return ObjectPicker(SourceAnalysis(reader, source.reading, lut), str(select_device(device)))

"""Tracks the keyframes of the entries of `--shots`, each through its own shot."""

from __future__ import annotations

import logging
from dataclasses import replace
from pathlib import Path

from scenivid.engine.analysis.cuts import SEARCH_FRAMES, SourceCuts
from scenivid.engine.analysis.source import SourceAnalysis
from scenivid.engine.settings import StylizeSettings, shot_entries
from scenivid.engine.shots.entries import ShotEntry, errors_at, locate_entries
from scenivid.engine.shots.looks import settings_for_entry
from scenivid.errors import ConfigError
from scenivid.keyframe_rendering.coverage import read_keyframes
from scenivid.keyframes.files import PaintedImage, list_painted
from scenivid.keyframes.prepare import keyframe_settings
from scenivid.machine.times import FrameCount
from scenivid.video.frame_clock import FrameClock
from scenivid.video.open import open_video

_log = logging.getLogger(__name__)


def track_entries(source: Path, settings: StylizeSettings) -> StylizeSettings:
    """Give an `index` to each entry that has keyframes, unless its shot is outside the run's range.

    Raises:
        ConfigError: a keyframe belongs to another shot.
        DataError, InputError: as in `keyframe_settings`.
    """
    clock = FrameClock(source, settings.reading)
    located = locate_entries(shot_entries(settings), clock)
    window = clock.starts.window(settings.start, settings.duration)
    if not window:  # the run reports it
        return settings
    pending = []
    with open_video(source, settings.decoder, None, None, settings.reading) as reader:
        cuts = SourceAnalysis.of(reader, settings).cuts
        for frame, entry in located:
            if not entry.painted or cuts.separate(frame, window[0]) or cuts.separate(window[-1], frame):
                continue
            with errors_at(entry.place):  # a missing file is reported before anything is tracked
                images = list_painted(entry.painted, clock)
            pending.append((entry, images, _find_shot(cuts, frame, clock.starts.count)))
    tracked = {
        id(entry): _track(source, settings, entry, images, frames, clock) for entry, images, frames in pending
    }
    return replace(settings, shots=[tracked.get(id(entry), entry) for entry in shot_entries(settings)])


def _track(
    source: Path,
    settings: StylizeSettings,
    entry: ShotEntry,
    images: list[PaintedImage],
    frames: range,
    clock: FrameClock,
) -> ShotEntry:
    """The whole shot is tracked, so that an excerpt has the same paint."""
    _log.info("%s: tracking its keyframes through %d frames", entry.place, len(frames))
    start = clock.seconds(FrameCount(frames[0]))
    end = clock.duration if frames.stop == clock.starts.count else clock.seconds(FrameCount(frames.stop))
    shot = replace(settings_for_entry(settings, entry), start=start, duration=end - start, end=None)
    with errors_at(entry.place):
        propagation = entry.options.get("propagation", "auto")
        index = keyframe_settings(source, images, shot, propagation=propagation).carried
        keyframes = read_keyframes(index)
        assert keyframes is not None
        for keyframe in keyframes.placed:
            if clock.starts.frame_at(keyframe.time) not in frames:
                raise ConfigError(
                    f"{keyframe.file} is painted over frame {keyframe.frame}, but this shot has the frames"
                    f" {frames[0]} to {frames[-1]}: move it to the entry of its own shot"
                )
    return replace(entry, index=index)


def _find_shot(cuts: SourceCuts, frame: int, count: int) -> range:
    """The frames of the shot that contains one, in a source with `count` frames."""
    later = (
        cuts.between(first, min(first + SEARCH_FRAMES, count - 1))
        for first in range(frame, count, SEARCH_FRAMES)
    )
    return range(cuts.find_start(frame), next(filter(None, later), [count])[0])

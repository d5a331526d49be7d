"""Plans the cel animation of shots, and writes a file for each."""

from __future__ import annotations

import gc
import math
import shutil
from collections.abc import Callable, Iterator, Sequence
from fractions import Fraction
from functools import lru_cache, partial
from itertools import groupby, islice, pairwise
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import numpy as np
from numpy.typing import NDArray

from scenivid.engine.settings import StylizeSettings
from scenivid.errors import OutputError
from scenivid.imaging.planes import cv
from scenivid.imaging.ramps import ramp
from scenivid.keyframe_rendering.cels.layout import (
    BARS_ENTRY,
    BLOCK,
    FRAME_TIMES_ENTRY,
    KEY_FRAMES_ENTRY,
    SETTLING_S,
    SIZES_ENTRY,
    Layout,
    cel_entries,
    example_entries,
    pack_layouts,
    texture_entries,
)
from scenivid.keyframe_rendering.storage import create_archive
from scenivid.keyframes.cels.background import Background
from scenivid.keyframes.cels.footage import Footage, limit_detail
from scenivid.keyframes.cels.gaps import find_gaps
from scenivid.keyframes.cels.inbetween import draw_role
from scenivid.keyframes.cels.keyframe_choice import FigureRole, cast_roles
from scenivid.keyframes.cels.keys import Keys
from scenivid.keyframes.cels.tracking import COARSE
from scenivid.keyframes.sampled import SampledKeyframe
from scenivid.keyframes.scan import Progress, VideoOverview, read_shot
from scenivid.keyframes.step_cache import StepCache
from scenivid.keyframes.synthesis import ExamplePair
from scenivid.machine.atomic import output_errors
from scenivid.pixels import Bitmap

CELS_VERSION = 6
"""Raise this when the planning or the choice of the method changes, so that cached shots aren't reused."""
_PASSES = 8
"""Steps of progress for each frame, of which reading it is the first. Slow passes count twice."""
_FRAME_BYTES = 250_000
_KEYFRAME_BYTES = 14
"""The disk space that planning takes for each frame, and for each pixel of a keyframe."""
_INDEXED_S = 0.2
"""Time between the frames that the index lists."""


def plan_shots(
    source: Path,
    settings: StylizeSettings,
    scan: VideoOverview,
    keyframes: Sequence[SampledKeyframe],
    cache_path: Callable[[Sequence[object]], Path],
    progress: Progress,
) -> dict[int, list[Path]]:
    """Plan the shots of these keyframes, unless they are cached, and return the file of each.

    Args:
        keyframes: opaque, and in order of time.
        cache_path: names the file of a shot, given all values that it depends on.

    Raises:
        OutputError: the disk is too full.
    """
    shots = {shot: list(own) for shot, own in groupby(keyframes, lambda keyframe: keyframe.sample.shot)}
    times = {shot: scan.presentation_times(shot) for shot in shots}
    total = _PASSES * sum(map(len, times.values()))
    done = 0

    def advance(steps: int) -> None:
        nonlocal done
        progress(done := min(done + steps, total), total)

    def read(shot: int, size: tuple[int, int]) -> Iterator[tuple[Fraction, Bitmap]]:
        for frame in read_shot(source, settings, scan, shot, size):
            yield frame
            advance(1)

    def open_cache(key: Sequence[object], variant: bytes) -> StepCache:
        return StepCache(cache_path([*key, variant]))

    files = {}
    for shot, own in shots.items():
        digests = (keyframe.digest for keyframe in own)
        key = ["cels", CELS_VERSION, *scan.shot_range(shot), own[0].size, *scan.fades.identify(times[shot])]
        file = cache_path([*key, *digests])
        files[shot] = [file]
        if file.is_file():
            advance(_PASSES * len(times[shot]))
            continue
        with TemporaryDirectory(prefix="scenivid-") as folder, output_errors(Path(folder)):
            _check_space(Path(folder), file.parent, len(times[shot]), own)
            footage = Footage(
                read(shot, own[0].size),
                own[0].example.painting,
                Path(folder),
                float(scan.info.sample_aspect),
                partial(open_cache, key),
            )
            frames = [footage.number_at(keyframe.sample.time) for keyframe in own]
            plan_shot(footage, frames, partial(_load_example, own), Path(folder), file, advance)
        del footage
        gc.collect()  # the caches of a shot refer to their owners
    return files


def _check_space(temporary: Path, cache: Path, frames: int, keyframes: Sequence[SampledKeyframe]) -> None:
    """Raise an `OutputError` unless each folder's disk could hold all that planning a shot writes."""
    needed = frames * _FRAME_BYTES + len(keyframes) * math.prod(keyframes[0].size) * _KEYFRAME_BYTES
    for folder, variable in (temporary, "TMPDIR"), (cache, "SCENIVID_HOME"):
        existing = next(one for one in (folder, *folder.parents) if one.exists())
        if (free := shutil.disk_usage(existing).free) < needed:
            raise OutputError(
                f"animating this shot needs about {math.ceil(needed / 1e6)} MB, but {folder.parent} has"
                f" {free // 10**6} MB free: make room, set {variable} to another disk, or shorten --duration"
            )


def _load_example(keyframes: Sequence[SampledKeyframe], number: int) -> ExamplePair:
    return keyframes[number].example


def plan_shot(
    footage: Footage,
    frames: Sequence[int],
    load: Callable[[int], ExamplePair],
    folder: Path,
    path: Path,
    advance: Callable[[int], None],
) -> None:
    """Plan a shot, and write the result to `path`.

    Args:
        frames: the frame of each keyframe, in ascending order.
        load: returns a keyframe by its index in `frames`. The shot is drawn at their size.
        folder: for temporary files.
        advance: receives the finished steps of progress.

    Raises:
        OutputError: the file can't be written.
    """
    with create_archive(path) as put:

        def put_all(entries: dict[str, NDArray[Any]]) -> None:
            for name, array in entries.items():
                put(name, array)

        keys = Keys(footage, frames, load, lambda number, cel: put_all(cel_entries(number, cel)))
        for number in range(len(footage)):
            footage.matte(number)
            advance(1)
        for keyframe, share in enumerate(np.array_split(footage.seconds, len(frames))):
            keys.cutout(keyframe)
            advance(2 * len(share))
        background = Background(
            footage,
            keys,
            folder,
            lambda number, plate: put_all(texture_entries(f"plate{number}", plate)),
            advance,
        )
        planned = _plan_frames(footage, keys, background, advance)
        errors: list[float] = []
        redrawn_from: set[int] = set()
        while block := list(islice(planned, BLOCK)):
            put(f"layouts{len(errors) // BLOCK}", pack_layouts([layout for layout, _ in block]))
            for layout, error in block:
                errors.append(error)
                redrawn_from |= set() if layout.missing is None else {layout.keyframe}
        for keyframe in sorted(redrawn_from):
            example = keys.example(keyframe)
            source, painting = limit_detail(example.source), limit_detail(example.painting)
            put_all(example_entries(keyframe, source, painting, footage.matte(frames[keyframe])))
        put(SIZES_ENTRY, np.array([footage.size, keys.example(0).painting.shape[:2]]))
        put(BARS_ENTRY, footage.bars)
        put(FRAME_TIMES_ENTRY, footage.seconds)
        put(KEY_FRAMES_ENTRY, np.array(frames))
        put_all(_index_entries(footage, errors))


def _plan_frames(
    footage: Footage, keys: Keys, background: Background, advance: Callable[[int], None]
) -> Iterator[tuple[Layout, float]]:
    """Yield the layout of each frame, and the fraction of the frame that it shows wrongly or redraws."""
    backdrop = lru_cache(16)(background.view_paint)
    bounds = sorted({0, *keys.frames, len(footage) - 1})
    for begin, end in list(pairwise(bounds)) or [(0, 0)]:
        frames = range(begin, end + 1)
        roles = sorted(cast_roles(footage, keys, frames), key=_measure_nearness)
        advance(2 * (len(frames) - (begin > 0)))
        layers = [draw_role(footage, role, frames, backdrop) for role in roles]
        gaps = find_gaps(footage, background, roles, frames)
        # Someone who enters or leaves gets the paints of the keyframe that shows them.
        ends = keys.nearest(begin), keys.nearest(end)
        keyframe = max(ends, key=lambda key: sum(figure.area for figure in keys.figures(key)))
        for row, number in enumerate(frames):
            if number == begin and begin > 0:  # the previous interval has ended with it
                continue
            figures = [one[row] for one in layers if one[row].outgoing or one[row].incoming]
            # A keyframe is shown as painted, and another one wouldn't help right beside it.
            away = ramp(abs(footage.seconds[keys.frames] - footage.seconds[number]).min(), 0, SETTLING_S)
            missing = cv.convertScaleAbs(gaps[row], alpha=away) if away and gaps[row].any() else None
            matte = None if missing is None else footage.matte(number)
            wrong = sum(role.errors[row] for role in roles) + COARSE**2 * gaps[row].max(2).sum() / 255
            layout = Layout(
                background.layers[number], figures, keyframe, missing, matte, footage.captions(number)
            )
            advance(1)
            yield layout, min(float(away * wrong / np.prod(footage.size)), 1.0)


def _measure_nearness(role: FigureRole) -> float:
    """The lowest point of a role's figures: whoever stands lower in the frame is nearer to the camera."""
    return max(float(track.figure.cel.paint.box[1, 1]) for take in role.takes for track in take)


def _index_entries(footage: Footage, errors: Sequence[float]) -> dict[str, NDArray[Any]]:
    """The entries of an interval's file that `save_index` and `find_least_certain` read."""
    numbers = sorted({*range(0, len(footage), footage.count_frames(_INDEXED_S)), len(footage) - 1})
    return {
        "order": np.array(numbers),
        "times": np.array([str(footage.times[number]) for number in numbers]),
        "glances": np.array([footage.thumbnails[number] for number in numbers]),
        "unmatched": np.array(errors)[numbers],
    }

"""Prepares a video for rendering from painted keyframes: finds their frames, and tracks them through it.

The result is cached by the video and the images, so a run that is resumed or repeated gives the same frames.
The cache has a file for each part of a shot between keyframes.
"""

from __future__ import annotations

import contextlib
import hashlib
import json
import logging
import os
import shutil
from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager, nullcontext
from dataclasses import asdict, dataclass, replace
from fractions import Fraction
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

import cv2
import numpy as np

from scenivid.engine.fingerprint import stat_digest
from scenivid.engine.settings import StylizeSettings
from scenivid.errors import DataError, join_names
from scenivid.imaging.planes import Plane, cv
from scenivid.keyframes.align import align_pair
from scenivid.keyframes.faces.plan import describe_missing_models, identify_face_models, plan_faces
from scenivid.keyframes.files import list_images, read_keyframe
from scenivid.keyframes.frame import display_size, keyframe_size, resize_image
from scenivid.keyframes.locate import (
    ASPECT_TOLERANCE,
    KeyframeMatch,
    is_unpainted,
    locate_frame,
    numbering_base,
)
from scenivid.keyframes.propagate import SampledKeyframe, find_least_certain, propagate_keyframes
from scenivid.keyframes.scan import THUMBNAIL_SIDE, FrameSampler, Progress, VideoOverview, scan_video
from scenivid.keyframes.suggest import cell_coverage, cell_descriptors
from scenivid.keyframes.synthesis import ExamplePair
from scenivid.machine.atomic import write_file
from scenivid.machine.paths import cache_dir
from scenivid.pixels import Bitmap
from scenivid.stages.propagate.coverage import Keyframe, Keyframes, UncertainFrame, read_keyframes
from scenivid.stages.propagate.storage import FRAME_CACHE_SUFFIX, save_index

ProgressFactory = Callable[[str, str], AbstractContextManager[Progress]]
"""Opens a progress display, given its title and its unit."""
_MIN_COVERAGE = 0.6
"""Fraction of a shot's content that the keyframes must cover; below it, another keyframe is recommended."""
_MAX_LISTED_SHOTS = 4
_log = logging.getLogger(__name__)
_DIGEST_SALT = 7
"""Part of every digest. It must not change: a resumed run recognises its inputs across releases by them."""
_METHOD_VERSION = "v8"
"""Videos that were cached by another version of the tracking method are tracked again."""
_MAX_CACHE_BYTES = 2 * 10**9
"""Size to which the cache is trimmed before each run."""


@dataclass(frozen=True, eq=False)
class _AlignedKeyframe:
    """A painted image that is aligned with its frame."""

    path: Path
    match: KeyframeMatch
    painting: Bitmap
    """RGB or premultiplied RGBA, of the frame's size."""
    coverage: Bitmap
    """255 where the image covers the frame, else 0."""

    def to_example(self, size: tuple[int, int], transparent: bool) -> ExamplePair:
        """Return the frame and its painting, resized to `size`; `transparent` adds alpha if it has none."""
        painting, valid = resize_image(self.painting, size), resize_image(self.coverage, size) == 255
        if transparent and painting.shape[2] == 3:
            painting = np.dstack([painting, np.full(size, 255, np.uint8)])
        return ExamplePair(resize_image(self.match.frame.image, size), painting, valid)


def keyframe_settings(
    source: Path | str,
    painted: Path | str,
    settings: StylizeSettings,
    minutes: float = 3.0,
    shown: ProgressFactory = lambda title, unit: nullcontext(lambda done, total: None),
    *,
    over: str | None = None,
) -> StylizeSettings:
    """Track painted keyframes through a video, and return the settings that render it from them.

    The frame of each image, and what happens to shots without one, is logged before tracking begins.
    `Report.keyframes` gives these frames too, and the frame where another keyframe would help most.

    Args:
        painted: an image, or a folder of images, painted over frames of the video.
        minutes: has no effect; it is accepted for compatibility.
        shown: opens a progress display. It takes a title and a unit, and returns a context manager for a
            callback that takes the frames done and their total.
        over: the style that shows through transparent keyframes, or 'none' for the video itself. Without it,
            ProRes and PNG outputs get the paint with its alpha, and all others show the video.

    Raises:
        DataError: there is no image, or one matches no frame.
        InputError: the video can't be read.
        ConfigError: it is a pipe.
    """
    source, paths = Path(source), sorted(list_images(Path(painted)), key=_save_order)
    contents = [part for path in paths for part in (path.name, path.read_bytes())]
    flow_index = cache_path(source, settings, contents)
    face_models = identify_face_models()
    index = _index_with_faces(flow_index, face_models)
    if manifest := load_manifest(index):
        _log_notes([*manifest.notes, "these keyframes were already tracked in an earlier run"])
    else:
        manifest = _build_index(source, paths, settings, shown, flow_index, face_models)
        write_file(index.with_suffix(".json"), json.dumps(asdict(manifest)))
    trim_cache(index, manifest)
    keyframes = read_keyframes(index)
    style = over if over is not None and keyframes and keyframes.transparent else str(index)
    return replace(settings, style=style, keyframe_cache=index)


def format_time(seconds: Fraction | float) -> str:
    """Format a time as `--at` accepts it: 1:05.250."""
    minutes, rest = divmod(float(seconds), 60)
    return f"{int(minutes)}:{rest:06.3f}"


@dataclass(frozen=True)
class IndexManifest:
    """The JSON file that marks a video's cached tracking results as complete. The fields are its keys."""

    notes: Sequence[str]
    """The messages about the keyframes, which are logged again when the index is reused."""
    stretches: Sequence[str]
    """Names of the files that belong to the index: intervals, face poses, and the index without faces."""


def cache_path(source: Path, settings: StylizeSettings, key: Sequence[object]) -> Path:
    """Return the cache file for a video, the settings that affect its decoding, and the values in `key`."""
    decoding = (settings.start, settings.duration, settings.paint, settings.lut, settings.reading)
    digest = hashlib.sha256()
    for part in (_DIGEST_SALT, str(source), stat_digest(source), repr(decoding), *key):
        data = part if isinstance(part, bytes) else repr(part).encode()
        digest.update(f"{len(data)} ".encode() + data)
    return cache_dir() / "painted" / f"{digest.hexdigest()[:24]}.{_METHOD_VERSION}.npz"


def load_manifest(index: Path) -> IndexManifest | None:
    """Read the list of a video's cached tracking files; None unless `index` and all of them exist."""
    with contextlib.suppress(OSError, ValueError, TypeError):
        manifest = IndexManifest(**json.loads(index.with_suffix(".json").read_text(encoding="utf-8")))
        if all(index.with_name(name).is_file() for name in (index.name, *manifest.stretches)):
            return manifest
    return None


def trim_cache(index: Path, manifest: IndexManifest) -> None:
    """Trim the cache to 2 GB, least recently used first, keeping `index` and the files in `manifest`."""
    intervals = [index.with_name(name) for name in manifest.stretches]
    with contextlib.suppress(OSError):  # another run may be trimming, too
        # Rendered frames are evicted first, and an index before the intervals that it refers to.
        for used in (*(file.with_suffix(FRAME_CACHE_SUFFIX) for file in intervals), index, *intervals):
            if used.exists():
                os.utime(used)
        size, entries = 0, [*index.parent.glob("*.npz"), *index.parent.glob(f"*{FRAME_CACHE_SUFFIX}")]
        for entry in sorted(entries, key=lambda path: -path.stat().st_mtime_ns):
            size += sum(file.stat().st_size for file in (entry.iterdir() if entry.is_dir() else [entry]))
            if size <= _MAX_CACHE_BYTES or entry in (index, *intervals):
                continue
            if entry.is_dir():
                shutil.rmtree(entry)
            else:
                entry.with_suffix(".json").unlink(missing_ok=True)
                entry.unlink()


def _build_index(
    source: Path,
    paths: Sequence[Path],
    settings: StylizeSettings,
    open_progress: ProgressFactory,
    flow_index: Path,
    face_models: str | None,
) -> IndexManifest:
    """Find each painted image's frame, track them, and cache the results.

    Args:
        flow_index: the index without faces. It is kept too, for stopped runs that began without them.
        face_models: the result of `identify_face_models`.
    """
    with TemporaryDirectory(prefix="scenivid-") as folder:
        sampler = FrameSampler(Path(folder), settings.paint)
        with open_progress(f"looking through {source.name}", "frames") as progress:
            scan = scan_video(source, settings, progress, sampler)
        aligned = _locate_all(paths, source, scan, settings)
        transparent = any(keyframe.painting.shape[2] == 4 for keyframe in aligned)
        size = keyframe_size(scan.info.height, scan.info.width, settings.paint)
        notes, placed, sampled = [], [], []
        for keyframe in aligned:
            example, time = keyframe.to_example(size, transparent), keyframe.match.frame.time
            position = f"{format_time(time)} (frame {scan.number_at(time)})"
            notes.append(f"{keyframe.path} is painted over {position}, according to {keyframe.match.method}")
            placed.append(Keyframe(keyframe.path.name, float(time), scan.number_at(time)))
            sample = sampler.add(example.source, time + scan.info.start, scan.shot_at(time))
            sampled.append(SampledKeyframe(sample, example))
        notes += _describe_unpainted_shots(scan, aligned, transparent)
        if face_models is None:
            notes += describe_missing_models(sampled)
        _log_notes(notes)
        with open_progress("following the painting", "frames") as progress:
            interval_path = partial(cache_path, source, settings)
            files, reused = propagate_keyframes(sampler, sampled, interval_path, progress)
    if reused:
        _log.info("%d of %d intervals between keyframes are unchanged and reused", reused, len(files))
    keyframes = Keyframes(tuple(placed), _find_uncertain(files, scan), transparent)
    if not load_manifest(flow_index):
        save_index(files, keyframes, min(size), flow_index)
    if face_models is None:
        return IndexManifest(notes, [file.name for file in files])

    with open_progress("following the painting's faces", "frames") as progress:
        faces = plan_faces(
            source, settings, scan, sampled, lambda shot: interval_path([face_models, shot]), progress
        )
    if faces.turns and (turn := _find_uncertain(files, scan, max(faces.turns)[1])):
        keyframes = replace(keyframes, least_certain=turn)
        notes.append(
            f"a painted head turns too far at {format_time(turn.time)}: painting a frame there would help"
        )
        _log_notes(notes[-1:])
    save_index(files, keyframes, min(size), _index_with_faces(flow_index, face_models), faces.as_entries())
    return IndexManifest(notes, [file.name for file in (*files, *faces.files, flow_index)])


def _index_with_faces(flow_index: Path, face_models: str | None) -> Path:
    return flow_index.with_suffix(f".{face_models}.npz") if face_models else flow_index


def _find_uncertain(
    files: Sequence[Path], scan: VideoOverview, turn_s: float | None = None
) -> UncertainFrame | None:
    if (worst := find_least_certain(files, turn_s)) is None:
        return None
    time = worst[0] - scan.info.start
    return UncertainFrame(float(time), scan.number_at(time), round(worst[1], 3))


def _log_notes(notes: Sequence[str]) -> None:
    for line in notes:
        _log.info("%s", line)


def _locate_all(
    paths: Sequence[Path], source: Path, scan: VideoOverview, settings: StylizeSettings
) -> list[_AlignedKeyframe]:
    """Locate and align the images, and sort them by time. Of several for one frame, the last is used."""
    by_time, base = dict[Fraction, _AlignedKeyframe](), numbering_base(paths, source, scan, settings)
    info = scan.info
    for path in paths:
        image = read_keyframe(path)
        height, width = image.shape[:2]
        if info.sample_aspect != 1 and abs(width / height * info.height / info.width - 1) < ASPECT_TOLERANCE:
            # It was painted over a frame with non-square pixels.
            image = resize_image(image, display_size(height, width, info.sample_aspect))
        match = locate_frame(path, image, source, scan, settings, base)
        keyframe = _align_keyframe(path, image, match, source)
        if is_unpainted(match.frame.image, keyframe.painting):
            _log.warning("%s is skipped: nothing is painted on it", path)
            continue
        if older := by_time.get(match.frame.time):
            _log.warning("%s is skipped: %s shows the same frame and was saved later", older.path, path)
        by_time[match.frame.time] = keyframe
    if not by_time:
        raise DataError("none of the images is painted: paint over a frame exported by `scenivid frame`")
    return [by_time[time] for time in sorted(by_time)]


def _align_keyframe(path: Path, image: Bitmap, match: KeyframeMatch, source: Path) -> _AlignedKeyframe:
    """Warp a painted image onto its frame, which fills the parts that the image doesn't cover."""
    frame = match.frame.image
    coverage = np.full(frame.shape[:2], 255, np.uint8)
    if match.alignment is None:
        return _AlignedKeyframe(path, match, resize_image(image, coverage.shape), coverage)
    pair, box = align_pair(frame, image, str(path), str(source), match.alignment)
    if box is None:
        return _AlignedKeyframe(path, match, pair.after, coverage)
    painting, coverage = frame.copy(), np.zeros_like(coverage)
    painting[box], coverage[box] = pair.after, 255
    return _AlignedKeyframe(path, match, painting, coverage)


def _save_order(path: Path) -> tuple[int, int]:
    """Sort key for the order of saving; with equal times, `frame-2.png` comes after `frame.png`."""
    return path.stat().st_mtime_ns, len(path.name)


def _describe_unpainted_shots(
    scan: VideoOverview, keyframes: Sequence[_AlignedKeyframe], transparent: bool
) -> list[str]:
    """Return the messages that say what happens to shots without a keyframe."""
    count, painted = len(scan.shot_starts), {scan.shot_at(k.match.frame.time) for k in keyframes}
    if len(painted) == count:
        return []
    others = count - len(painted)
    summary = f"{len(painted)} of {count} shots have a keyframe; the other {others if others > 1 else 'one'}"
    if transparent:
        return [f"{summary} will get paint where views repeat"]
    lines = [f"{summary} will be synthesized in the same style"]
    reference = np.concatenate([_frame_descriptors(keyframe.match.frame.image) for keyframe in keyframes])
    by_shot: dict[int, list[float]] = {}
    for thumbnail in scan.thumbnails:
        if thumbnail.shot not in painted:
            coverage = cell_coverage([cell_descriptors(thumbnail.bgr)], reference)
            by_shot.setdefault(thumbnail.shot, []).append(float(coverage.mean()))
    if uncovered := [shot for shot, values in by_shot.items() if np.mean(values) < _MIN_COVERAGE]:
        times = join_names(
            [format_time(sum(scan.shot_range(shot)) / 2) for shot in uncovered], _MAX_LISTED_SHOTS
        )
        lines.append(f"the video at {times} is unlike any keyframe: painting a frame there would help")
    return lines


def _frame_descriptors(image: Bitmap) -> Plane:
    size = THUMBNAIL_SIDE, max(8, round(THUMBNAIL_SIDE * image.shape[0] / image.shape[1]))
    return cell_descriptors(
        cv.cvtColor(cv2.resize(image, size, interpolation=cv2.INTER_AREA), cv2.COLOR_RGB2BGR)
    )

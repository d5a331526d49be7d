"""Prepares a video for rendering from painted keyframes: finds their frames, and tracks them through it.

The result is cached by the video and the images, so a run that is resumed or repeated gives the same frames.
The cache has a file for each shot of cel animation, and for each part of another shot between keyframes.
"""

from __future__ import annotations

import hashlib
import json
import logging
from collections.abc import Callable, Iterable, Sequence
from contextlib import AbstractContextManager, nullcontext
from dataclasses import asdict, dataclass, replace
from fractions import Fraction
from itertools import chain
from pathlib import Path
from tempfile import TemporaryDirectory
from time import perf_counter
from typing import Literal

import numpy as np
from numpy.typing import NDArray

from scenivid.engine.analysis.source import SourceAnalysis
from scenivid.engine.settings import StylizeSettings, resolve_times, with_keyframe_time, with_keyframes
from scenivid.errors import ConfigError, join_names
from scenivid.keyframe_rendering.coverage import Keyframe, Keyframes, UncertainFrame, read_keyframes
from scenivid.keyframe_rendering.storage import SPANS_ENTRY, save_index
from scenivid.keyframes.cache import IndexManifest, cache_path, load_manifest, trim_cache
from scenivid.keyframes.cels.plan import CELS_VERSION, plan_shots
from scenivid.keyframes.faces.plan import describe_missing_models, identify_face_models, plan_faces
from scenivid.keyframes.files import Painted, PaintedImage, list_painted, read_shorter_side
from scenivid.keyframes.frame import format_time, keyframe_size
from scenivid.keyframes.method import choose_cel_shots
from scenivid.keyframes.placement import place_keyframes
from scenivid.keyframes.progress import CELS, FACES, FLOW, KeyframeMeter
from scenivid.keyframes.propagate import find_least_certain, propagate_keyframes
from scenivid.keyframes.sampled import SampledKeyframe
from scenivid.keyframes.scan import FrameSampler, Progress, VideoOverview, scan_video
from scenivid.keyframes.search import FrameSearch
from scenivid.keyframes.suggest import cell_coverage, cell_descriptors
from scenivid.machine.atomic import write_file
from scenivid.machine.cache_users import use_cache
from scenivid.machine.cores import frame_memory, release_memory
from scenivid.options import PROPAGATIONS
from scenivid.perception.people import release_networks
from scenivid.perception.people_parser import release_parser
from scenivid.styles.card import DEFAULT_INFERENCE_SIZE
from scenivid.video.container import is_pipe
from scenivid.video.frame_clock import FrameClock
from scenivid.video.open import open_video, probe

ProgressFactory = Callable[[str, str], AbstractContextManager[Progress]]
"""Opens a progress display, given its title and its unit."""
_Side = int | Literal["auto", "full"]
"""An inference size."""
_INDEX_VERSION = 2
"""Raise this when an index gets other contents from the same parts."""
_MIN_COVERAGE = 0.6
"""Fraction of a shot's content that the keyframes must cover; below it, another keyframe is recommended."""
_MAX_LISTED_SHOTS = 4
_LARGEST_SIDES = {"standard": 720, "best": 1080}
"""The shorter side, in pixels, up to which large keyframes keep their resolution, by `--quality`."""
_log = logging.getLogger(__name__)


@dataclass(frozen=True)
class _Request:
    """What a video's index is built from."""

    source: Path
    images: Sequence[PaintedImage]
    settings: StylizeSettings
    propagation: str
    cel_side: _Side
    flow_side: _Side
    """The inference sizes of the two methods. Optical flow is slower, so only `--quality best` raises it."""
    face_models: str | None
    """The result of `identify_face_models`."""
    decoding: tuple[str, ...]
    """The result of `_identify_decoding`."""

    def locate_part(self, key: Iterable[object]) -> Path:
        """Return the cache file of a part of the index."""
        return cache_path(
            self.source, replace(self.settings, inference_size=self.flow_side), [*key, *self.decoding]
        )


@use_cache()
def keyframe_settings(
    source: Path | str,
    painted: Painted,
    settings: StylizeSettings,
    *,
    shown: ProgressFactory = lambda title, unit: nullcontext(lambda done, total: None),
    over: str | None = None,
    propagation: str = "auto",
) -> StylizeSettings:
    """Track painted keyframes through a video, and return the settings that render it from them.

    The frame of each image, and what happens to shots without one, is logged before tracking begins.
    `Report.keyframes` gives these frames too, and the frame where another keyframe would help most. Each
    report of these settings includes the time of this call, as its `keyframe_seconds`.

    Args:
        painted: an image that is painted over a frame of the video, a redrawn sheet, a folder of those, or a
            list of any of them. 'FILE@TIME' or a `PaintedImage` binds an image to a frame.
        shown: opens a progress display. It takes a title and a unit, and returns a context manager for a
            callback that takes the frames done and their total.
        over: the style that shows through transparent keyframes, or 'none' for the video itself. Without it,
            ProRes and PNG outputs get the paint with its alpha, and all others show the video.
        propagation: 'cels' moves cut-out figures over one background, and 'flow' moves each pixel by optical
            flow. 'auto' chooses for each shot.

    Raises:
        DataError: there is no image, or one without a time matches no frame.
        InputError: the video can't be read.
        ConfigError: it is a pipe, or `propagation` is unknown or doesn't suit the keyframes.
    """
    if propagation not in PROPAGATIONS:
        raise ConfigError(f"propagation must be one of {', '.join(PROPAGATIONS)}, got {propagation!r}")
    started = perf_counter()
    source = Path(source)
    settings = resolve_times(source, settings)
    images = list_painted(painted, FrameClock(source, settings.reading))
    cel_side = _choose_side([image.path for image in images], settings)
    flow_side = cel_side if settings.quality == "best" else settings.inference_size
    decoding = _identify_decoding(source, settings)
    request = _Request(
        source, images, settings, propagation, cel_side, flow_side, identify_face_models(), decoding
    )
    # All indices of the same images share a stem, by which a stopped run finds the one that it began with.
    stem = cache_path(source, settings, (part for image in images for part in image.identify()))
    variant = repr(
        (_INDEX_VERSION, CELS_VERSION, propagation, cel_side, flow_side, request.face_models, *decoding)
    )
    index = stem.with_suffix(f".method-{hashlib.sha256(variant.encode()).hexdigest()[:8]}.npz")
    if manifest := load_manifest(index):
        _log_notes(manifest.warnings, logging.WARNING)
        _log_notes([*manifest.notes, "these keyframes were already tracked in an earlier run"])
        _announce_steps(shown, 0, 0, has_faces=False)
    else:
        with TemporaryDirectory(prefix="scenivid-") as folder, frame_memory():
            manifest = _build_index(request, index, Path(folder), shown)
        _release_models()
        write_file(index.with_suffix(".json"), json.dumps(asdict(manifest)))
    trim_cache(index, manifest)
    keyframes = read_keyframes(index)
    background = over if keyframes and keyframes.transparent else None
    return with_keyframe_time(with_keyframes(settings, index, background), perf_counter() - started)


def _announce_steps(shown: ProgressFactory, cel_frames: int, flow_frames: int, has_faces: bool) -> None:
    if isinstance(shown, KeyframeMeter):
        shown.expect(cel_frames, flow_frames, has_faces)


def _release_models() -> None:
    """Free what only tracking needs, before the encoder takes its share of the memory."""
    release_parser()
    release_networks()
    release_memory()


def _identify_decoding(source: Path, settings: StylizeSettings) -> tuple[str, ...]:
    """The tone curve and the order of images, for cache keys. Stored keys omit the usual ones."""
    if is_pipe(source):
        return ()
    info = probe(source, settings.reading)
    return tuple(choice for choice in (info.color.tone_map, info.order) if choice not in ("standard", ""))


def _choose_side(paths: Sequence[Path], settings: StylizeSettings) -> _Side:
    """The inference size at which the largest image keeps its sharpness, as far as the quality allows."""
    if settings.inference_size != "auto" or settings.quality not in _LARGEST_SIDES:
        return settings.inference_size
    side = min(max(map(read_shorter_side, paths)), _LARGEST_SIDES[settings.quality])
    return side if side > DEFAULT_INFERENCE_SIZE else settings.inference_size


def _build_index(
    request: _Request, index: Path, folder: Path, open_progress: ProgressFactory
) -> IndexManifest:
    """Find each painted image's frame, track them, and cache the results. `folder` is for temporary files."""
    source, settings = request.source, request.settings
    sampler = FrameSampler(folder, request.flow_side)
    with open_progress(f"looking through {source.name}", "frames") as progress:
        scan = scan_video(source, settings, progress, sampler)
    search = FrameSearch(source, scan, replace(settings, inference_size=request.cel_side))
    placed, warnings = place_keyframes(request.images, search, folder)
    _log_notes(warnings, logging.WARNING)
    transparent = any(keyframe.has_alpha for keyframe in placed)
    flow_size, cel_size = (
        keyframe_size(scan.info.height, scan.info.width, side)
        for side in (request.flow_side, request.cel_side)
    )
    keyframes = [replace(keyframe, size=flow_size, is_layer=transparent) for keyframe in placed]
    elsewhere = _find_elsewhere(keyframes, request, scan) if transparent else []
    keyframes = [one for one in keyframes if one not in elsewhere]
    scan = replace(scan, fades=scan.fades.without([float(keyframe.sample.time) for keyframe in keyframes]))
    sampler.undo_fades(scan.fades)
    for keyframe in keyframes:
        sampler.add(keyframe.example.source, keyframe.sample.time, keyframe.sample.shot)
    # A cel is tracked from its own frame, so it can't come from beyond `--start` or `--duration`.
    in_range = [one for one in keyframes if _locate(one.sample.time, scan)[1] in scan.numbers]
    cel_shots = choose_cel_shots(request.propagation, sampler, keyframes if transparent else in_range)
    ignored = [one for one in keyframes if one.sample.shot in cel_shots and one not in in_range]
    keyframes = [one for one in keyframes if one not in ignored]
    in_use = [replace(one, size=cel_size) if one.sample.shot in cel_shots else one for one in keyframes]

    listed = sorted([*keyframes, *elsewhere], key=lambda one: one.sample.time)
    positions = tuple(Keyframe(one.path.name, *_locate(one.sample.time, scan), one.panel) for one in listed)
    notes = [
        f"{one.name} is painted over {format_time(at.time)} (frame {at.frame}), according to {one.method}"
        for one, at in zip(listed, positions, strict=True)
    ]
    notes += _describe_unpainted_shots(scan, keyframes, transparent)
    notes += _describe_method(scan, cel_shots) if request.propagation == "auto" else []
    _log_notes(notes)
    shortfalls = [
        f"{one.name} is not used, because cels can't come from beyond the trimmed range:"
        f" extend that to {format_time(_locate(one.sample.time, scan)[0])}, or pass --propagation flow"
        for one in ignored
    ]
    if request.face_models is None:
        shortfalls += describe_missing_models(keyframes)
    _log_notes(shortfalls, logging.WARNING)

    # Matched to another shot, a layer's strokes would land on whatever has their place there.
    shots = {one.sample.shot for one in keyframes} if transparent else {*range(len(scan.shot_starts))}
    flow_shots = shots - cel_shots
    cel_frames, flow_frames = (
        sum(len(scan.presentation_times(shot)) for shot in own) for own in (cel_shots, flow_shots)
    )
    _announce_steps(open_progress, cel_frames, flow_frames, bool(request.face_models))
    # Parts are cached by what they depend on, so that a new keyframe leaves the others as they are.
    part_path = request.locate_part
    by_shot: dict[int, list[Path]] = {}
    if cel_shots:
        with open_progress(CELS, "steps") as progress:
            cels = [keyframe for keyframe in in_use if keyframe.sample.shot in cel_shots]
            by_shot |= plan_shots(source, settings, scan, cels, part_path, progress)
    if flow_shots:
        skipped = {*range(len(scan.shot_starts))} - flow_shots
        with open_progress(FLOW, "frames") as progress:
            by_shot |= propagate_keyframes(sampler, keyframes, skipped, scan.fades, part_path, progress)
    files = [file for shot in sorted(by_shot) for file in by_shot[shot]]

    uncertain = _find_uncertain(files, scan)
    entries, poses = scan.fades.as_entries(), []
    if transparent:
        entries = chain(entries, [(SPANS_ENTRY, _list_spans(scan, sorted(shots)))])
    if models := request.face_models:
        with open_progress(FACES, "frames") as progress:
            faces = plan_faces(
                source, settings, scan, in_use, lambda key: part_path([models, *key]), progress
            )
        entries, poses = chain(entries, faces.as_entries()), faces.files
        turns = [
            turn for turn in faces.turns if scan.shot_at(Fraction(turn[1]) - scan.info.start) not in cel_shots
        ]
        if turns and (turn := _find_uncertain(files, scan, max(turns)[1])):
            uncertain = turn
            notes.append(
                f"a painted head turns too far at {format_time(turn.time)}: painting a frame there would help"
            )
            _log_notes(notes[-1:])
    summary = Keyframes(positions, uncertain, transparent, tuple(sorted(cel_shots)))
    save_index(files, summary, min(cel_size if cel_shots else flow_size), index, entries)
    return IndexManifest(notes, [file.name for file in (*files, *poses)], [*warnings, *shortfalls])


def _find_elsewhere(
    keyframes: Sequence[SampledKeyframe], request: _Request, scan: VideoOverview
) -> list[SampledKeyframe]:
    """The keyframes that a cut separates from the range of `--start` and `--duration`."""
    times = [one.sample.time - scan.info.start for one in keyframes]
    if all(scan.shot_starts[0] <= time <= scan.end for time in times):
        return []
    settings = request.settings
    frame_at = FrameClock(request.source, settings.reading).starts.frame_at
    first, last = frame_at(scan.shot_starts[0]), frame_at(scan.end)
    with open_video(request.source, settings.decoder, None, None, settings.reading) as reader:
        cuts = SourceAnalysis(reader, settings.reading, settings.lut).cuts
        return [
            keyframe
            for keyframe, frame in zip(keyframes, map(frame_at, times), strict=True)
            if cuts.separate(frame, first) or cuts.separate(last, frame)
        ]


def _list_spans(scan: VideoOverview, shots: Sequence[int]) -> NDArray[np.float64]:
    """The `SPANS_ENTRY` of these shots. The first and the last shot continue beyond the range."""
    edges = [-np.inf, *(float(start + scan.info.start) for start in scan.shot_starts[1:]), np.inf]
    return np.array([edges[shot : shot + 2] for shot in shots]).reshape(-1, 2)


def _locate(time: Fraction, scan: VideoOverview) -> tuple[float, int]:
    """Convert a presentation time to seconds after the first frame, and to the frame's number."""
    return float(time - scan.info.start), scan.number_at(time - scan.info.start)


def _find_uncertain(
    files: Sequence[Path], scan: VideoOverview, turn_s: float | None = None
) -> UncertainFrame | None:
    if (worst := find_least_certain(files, scan.fades, turn_s)) is None:
        return None
    return UncertainFrame(*_locate(worst[0], scan), round(worst[1], 3))


def _log_notes(notes: Sequence[str], level: int = logging.INFO) -> None:
    for line in notes:
        _log.log(level, "%s", line)


def _describe_method(scan: VideoOverview, cel_shots: set[int]) -> list[str]:
    if not cel_shots:
        return []
    where = f" in {len(cel_shots)} of {len(scan.shot_starts)} shots" if len(scan.shot_starts) > 1 else ""
    return [f"the figures are animated as cels{where}; --propagation flow moves each pixel by itself"]


def _describe_unpainted_shots(
    scan: VideoOverview, keyframes: Sequence[SampledKeyframe], transparent: bool
) -> list[str]:
    """Return the messages that say what happens to shots without a keyframe."""
    count, painted = len(scan.shot_starts), {keyframe.sample.shot for keyframe in keyframes}
    if len(painted) == count:
        return []
    others = count - len(painted)
    summary = f"{len(painted)} of {count} shots have a keyframe; the other {others if others > 1 else 'one'}"
    if transparent:
        return [f"{summary} will get no paint"]
    lines = [f"{summary} will be synthesized in the same style"]
    reference = np.concatenate([cell_descriptors(keyframe.example.source) for keyframe in keyframes])
    by_shot: dict[int, list[float]] = {}
    for thumbnail in scan.thumbnails:
        if thumbnail.shot not in painted:
            coverage = cell_coverage([cell_descriptors(thumbnail.bgr[..., ::-1])], reference)
            by_shot.setdefault(thumbnail.shot, []).append(float(coverage.mean()))
    if uncovered := [shot for shot, values in by_shot.items() if np.mean(values) < _MIN_COVERAGE]:
        times = join_names(
            [format_time(sum(scan.shot_range(shot)) / 2) for shot in uncovered], _MAX_LISTED_SHOTS
        )
        lines.append(f"the video at {times} is unlike any keyframe: painting a frame there would help")
    return lines

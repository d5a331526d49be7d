"""Writing image sequences and still images, under a temporary name until they are complete."""

from __future__ import annotations

import shutil
from collections.abc import Mapping, Sequence
from dataclasses import replace
from fractions import Fraction
from pathlib import Path
from typing import Any

import cv2
import numpy as np

from scenivid.errors import RESTART_ADVICE, ChangedRunError, DamagedRunError, OutputError, count_noun
from scenivid.machine import atomic
from scenivid.machine.hidden import is_hidden
from scenivid.notes import Note
from scenivid.pixels import Clip, Pixels, StoredClip, interleave
from scenivid.video.formats import JPEG, STILL_SUFFIXES
from scenivid.video.headers.pixel_aspect import PIXEL_ASPECT_SUFFIXES, add_pixel_aspect, tiff_options
from scenivid.video.info import VideoInfo, tone_map_note
from scenivid.video.patterns import is_numbered_name, numbered_name
from scenivid.video.rgb import over_black
from scenivid.video.writing.images.tags import ImageTags, add_tags, erase_private_tags, read_tags
from scenivid.video.writing.interface import Publish, VideoWriter
from scenivid.video.writing.privacy.guard import Guard, Privacy
from scenivid.video.writing.tracks.selection import omitted_track_notes
from scenivid.video.writing.video_track.segments import FRAMES_FOLDER, Segment, WorkDirectory

_DEFAULT_PATTERN = Path("%06d.png")
_COMPRESSION = 3  # zlib level; 9 takes many times as long for a few per cent
_JPEG_QUALITY = 95
"""Quality of JPEG, 1 to 100; OpenCV's default, at which artefacts are hard to see."""
_SUPPORTS_16BIT = {".png", ".tif", ".tiff"}
_SUPPORTS_ALPHA = {".png", ".webp", ".tif", ".tiff"}


class SequenceWriter(VideoWriter):
    """Writes an image sequence, with 16 bits if the source has more than 8 and the format allows it.

    Frames keep their names if the source is an image sequence (`a7.jpg` gives `a7.png`), and are numbered
    otherwise: `000001.png`, `000002.png`, …
    """

    restartable = True

    def __init__(
        self,
        target: Path,
        info: VideoInfo,
        publish: Publish,
        work: WorkDirectory | None,
        names: Path | None,
        privacy: Privacy,
    ) -> None:
        """Raises OutputError if the folder can't be created, or contains files other than frames."""
        self._pattern, self._guard = names, Guard(privacy)
        self._suffix = ".png" if names is None else names.suffix.lower()
        deep = info.bit_depth > 8 and not info.color.hdr and self._suffix in _SUPPORTS_16BIT
        self.depth = np.uint16 if deep else np.uint8
        self.encoder = self._suffix.lstrip(".")
        self.notes = []
        if info.container != "frames":
            self.notes.append("an image sequence stores no timestamps or metadata")
        self.notes += frames_only_notes(info, "an image sequence stores only frames")
        self.notes += pixel_aspect_notes(info, self._suffix) + _alpha_notes(info, self._suffix)
        self._format_notes = list(self.notes)
        self._target, self._info, self._publish = target, info, publish
        stems = [Path(name).stem for name in info.names]
        self._names = stems if len(set(stems)) == len(stems) else []
        self._count = 0 if work is None else work.frames
        if target.is_dir():
            _check_only_frames(target)
        self._unsynced: list[Path] = []
        """Files that may not have reached the disk yet."""
        self._is_temporary, self._segment_start = work is None, self._count
        self._finishes_output = work is None or work.whole
        self._segment_count = 0 if work is None else len(work.pieces)
        if work is None:
            self._part = atomic.create_temp_folder(target)
        else:
            self._part = work.frames_folder or work.folder / FRAMES_FOLDER
            with atomic.output_errors(target):
                self._part.mkdir(exist_ok=True)
                self._check_earlier_names()
        self._may_hold_location = bool(self._count) and info.container == "frames"
        """Whether a stopped run has written some frames, perhaps with their EXIF location."""

    def skip(self, clip: Clip | StoredClip) -> None:
        self.skip_to(self._count + len(clip), {})

    def skip_to(self, frames: int, ticks: Mapping[str, Any]) -> None:
        self._count = self._segment_start = frames

    def end_piece(self) -> Segment | None:
        with atomic.output_errors(self._target):
            for path in self._unsynced:
                atomic.sync(path)
        self._unsynced = []
        frames, self._segment_start = self._count - self._segment_start, self._count
        self._segment_count += 1
        return Segment(self._segment_count - 1, frames) if frames else None

    def write(self, clip: Clip | StoredClip) -> None:
        if isinstance(clip, StoredClip) or clip.array.dtype != self.depth:
            raise ValueError(f"expected RGB of {self.depth.__name__}")
        opacity = [None] * len(clip) if clip.opacity is None else clip.opacity
        for pixels, alpha, pts in zip(clip.array, opacity, clip.pts, strict=True):
            path, source = self._add_frame(pts)
            data = encode_image(pixels, alpha, self._suffix, aspect=self._info.sample_aspect)
            if self._info.container == "frames" or self._info.profiles:
                tagged = add_tags(data, self._suffix, _output_tags(self._info, source, self._guard))
                if tagged is not None:
                    data = tagged
                    self.notes[:] = self._format_notes + self._guard.notes
            with atomic.output_errors(self._target):
                path.write_bytes(data)

    def copy(self, earlier: Path, times: Sequence[Fraction], ticks: Mapping[str, Any]) -> Segment:
        with atomic.output_errors(self._target):
            for path, _ in map(self._add_frame, times):
                shutil.copyfile(earlier / path.name, path)
        segment = self.end_piece()
        assert segment is not None
        return segment

    def _check_earlier_names(self) -> None:
        """Refuse the frames of a stopped run with another pattern, which has the same work folder."""
        stems = set(self._names)
        for path in _visible_files(self._part):
            if self._pattern is None and stems:
                fits = path.suffix == self._suffix and path.stem in stems
            else:
                fits = is_numbered_name(self._pattern or _DEFAULT_PATTERN, path.name)
            if not fits:
                raise ChangedRunError(
                    f"this can't be resumed: its frames have names like {path.name}; "
                    f"restore that, or {RESTART_ADVICE}"
                )

    def _add_frame(self, pts: Fraction) -> tuple[Path, Path]:
        """Count the next frame, and return the file to write and the one from which it was read."""
        self._count += 1
        name, source = numbered_name(self._pattern or _DEFAULT_PATTERN, self._count), self._info.path
        if self._info.names:
            # A trimmed folder starts in the middle: the time tells which file this frame was.
            index = round((pts - self._info.start) * self._info.rate_hz)
            name = f"{self._names[index]}.png" if self._names and self._pattern is None else name
            source = (source if source.is_dir() else source.parent) / self._info.names[index]
        self._unsynced.append(self._part / name)
        return self._part / name, source

    def __exit__(self, kind: type[BaseException] | None, *details: object) -> None:
        try:
            if kind is None and self._finishes_output:
                if not self._count:
                    raise OutputError(f"{self._target} can't be written: the source has no frames")
                if self._may_hold_location:
                    for path in _visible_files(self._part):
                        erase_private_tags(path, self._guard)
                self.names = tuple(path.name for path in _visible_files(self._part))
                if len(self.names) < self._count and not self._is_temporary:
                    raise DamagedRunError(f"{self._part} has lost some of its frames: {RESTART_ADVICE}")
                present = _visible_files(self._target) if self._target.is_dir() else []
                if others := len({path.name for path in present} - set(self.names)):
                    self.notes.append(f"{count_noun(others, 'other file')} in {self._target} left unchanged")
                self._publish(self._part)
        finally:
            if self._is_temporary:
                atomic.discard(self._part)  # already gone if it was published


class StillWriter(VideoWriter):
    """Writes a source with a single frame as an image file."""

    def __init__(self, target: Path, info: VideoInfo, publish: Publish, privacy: Privacy) -> None:
        """Raises OutputError if the source has more than one frame."""
        if info.frames != 1:
            raise OutputError(
                f"{target} can store only one image, but the source has {info.frames or 'many'}: name a "
                "video file or a folder (without a suffix), or choose a frame with --start alone"
            )
        self._suffix = target.suffix.lower()
        deep = info.bit_depth > 8 and self._suffix in _SUPPORTS_16BIT
        self.depth = np.uint16 if deep else np.uint8
        self.encoder = self._suffix.lstrip(".")
        self.notes = [] if deep or info.bit_depth == 8 else [f"{self._suffix} stores 8 bits"]
        guard = Guard(privacy)
        self._tags = _output_tags(info, info.path, guard)
        if self._tags != ImageTags() and add_tags(b"", self._suffix, self._tags) is None:
            self.notes.append("EXIF metadata omitted: it is kept only in .png, .jpg and .webp")
        else:
            self.notes += guard.notes
        self.notes += _alpha_notes(info, self._suffix)
        self.notes += pixel_aspect_notes(info, self._suffix)
        self._target, self._publish, self._aspect = target, publish, info.sample_aspect
        self._part = atomic.create_temp_file(target)

    def write(self, clip: Clip | StoredClip) -> None:
        if isinstance(clip, StoredClip) or clip.array.dtype != self.depth or len(clip) != 1:
            raise ValueError(f"expected one image of {self.depth.__name__}, got {len(clip)}")
        with atomic.output_errors(self._target):
            alpha = None if clip.opacity is None else clip.opacity[0]
            data = encode_image(clip.array[0], alpha, self._suffix, aspect=self._aspect)
            self._part.write_bytes(add_tags(data, self._suffix, self._tags) or data)

    def __exit__(self, kind: type[BaseException] | None, *details: object) -> None:
        try:
            if kind is None:
                if not self._part.stat().st_size:
                    raise OutputError(f"{self._target} can't be written: the source has no frames")
                self._publish(self._part)
        finally:
            atomic.discard(self._part)


def _alpha_notes(info: VideoInfo, suffix: str) -> list[str]:
    return [f"{suffix} {Note.TRANSPARENCY_LOST}"] if info.alpha and suffix not in _SUPPORTS_ALPHA else []


def encode_image(
    pixels: Pixels,
    alpha: Pixels | None,
    suffix: str,
    quality: int | None = None,
    aspect: Fraction = Fraction(1),
) -> bytes:
    """Encode one image in the file format of `suffix`.

    Args:
        pixels: [3, H, W], uint8 or uint16.
        alpha: [1, H, W] of the same dtype; formats without alpha are composited over black.
        quality: of WebP, 1 to 100; lossless above, and by default.
        aspect: the pixel aspect ratio, which is stored if the format supports it.
    """
    if alpha is not None and suffix not in _SUPPORTS_ALPHA:
        pixels, alpha = over_black(pixels, alpha), None
    planes = pixels[::-1] if alpha is None else np.concatenate([pixels[::-1], alpha])  # OpenCV wants B, G, R
    suffix = ".jpg" if suffix in JPEG else suffix
    options = {
        ".png": [cv2.IMWRITE_PNG_COMPRESSION, _COMPRESSION],
        ".jpg": [cv2.IMWRITE_JPEG_QUALITY, _JPEG_QUALITY],
    }
    if quality is not None:
        options[".webp"] = [cv2.IMWRITE_WEBP_QUALITY, quality]
    if aspect != 1:
        options |= dict.fromkeys((".tif", ".tiff"), tiff_options(aspect))
    ok, data = cv2.imencode(suffix, interleave(planes), options.get(suffix, []))
    assert ok
    file: bytes = data.tobytes()
    return file if aspect == 1 else add_pixel_aspect(file, suffix, aspect)


def pixel_aspect_notes(info: VideoInfo, suffix: str) -> list[str]:
    """A note for the user if the pixels aren't square and this image format can't store that."""
    aspect = info.sample_aspect
    if aspect == 1 or suffix in PIXEL_ASPECT_SUFFIXES:
        return []
    return [f"the pixel aspect ratio {aspect.numerator}:{aspect.denominator} can't be stored in {suffix}"]


def frames_only_notes(info: VideoInfo, reason: str) -> list[str]:
    """Notes on what an output with only frames loses of the source: HDR, audio, subtitles and so on."""
    return [tone_map_note(info.color)] * info.color.hdr + omitted_track_notes(info, reason)


def _output_tags(info: VideoInfo, source: Path, guard: Guard) -> ImageTags:
    """The tags to copy from `source`; the profile is dropped if the colours were converted to sRGB."""
    tags = read_tags(source, guard) if source.is_file() else ImageTags()
    return tags if info.profiles else replace(tags, profile=b"")


def _visible_files(folder: Path) -> list[Path]:
    return [path for path in folder.iterdir() if not is_hidden(path) and not path.is_dir()]


def _check_only_frames(folder: Path) -> None:
    for path in _visible_files(folder):
        if path.suffix.lower() not in STILL_SUFFIXES or not path.is_file():
            raise OutputError(
                f"{folder} contains {path.name}, which is not a frame: choose another folder, or a new one"
            )

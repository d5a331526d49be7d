"""The layer of `--mask`: a user's matte, read from an image, an image sequence or a video."""

from __future__ import annotations

from contextlib import closing
from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np

from scenivid.effects.masks.formats import Format, format_of, unselected
from scenivid.effects.masks.spill import remove_spill
from scenivid.effects.scene import Scene
from scenivid.errors import InputError, count_noun
from scenivid.imaging.planes import Plane
from scenivid.imaging.resampling import resize
from scenivid.machine.times import FrameStarts
from scenivid.notes import Note
from scenivid.pixels import Clip
from scenivid.video.container import is_pipe
from scenivid.video.info import VideoInfo
from scenivid.video.random_access import IndexedReader
from scenivid.video.reading.images.profiles import quiet_open
from scenivid.video.reading.images.stills import RATE_HZ
from scenivid.video.reading.reader import VideoReader
from scenivid.video.reading.settings import ReadSettings

NOTHING = f"{Note.MASK_UNIFORM} nothing, so nothing was stylized: make the area to stylize white or opaque"
FAINT = f"{Note.MASK_DARK}, so the style is faint: make the area to stylize white or opaque"
EVERYTHING = (
    f"{Note.MASK_UNIFORM} everything, so nothing was kept: make the area to keep black or transparent"
)
_FORMAT_NOTES = {
    Format.CLASS_NUMBERS: "The mask was read as class numbers: every class except 0 is stylized",
    Format.CLASS_COLOURS: "The mask was read as class colours: all but the background is stylized",
    Format.BRIGHTNESS: "The mask has colours and no transparency, so its brightness was used: export it in "
    "black and white, or with an alpha channel",
}
_ASPECT = 0.02
"""Relative difference in aspect ratio up to which a mask is stretched to fit."""
_RATE = 0.002
"""Relative difference up to which two frame rates count as one, such as 29.97 and 30."""
_SAMPLES = 5
"""Frames from which the format is determined. Single frames mislead: a fade passes through small integers."""
_EXTRA_SAMPLES = 338
"""TIFF tag that says what a fourth channel holds."""


class UserMask:
    """Keeps the source where the mask selects nothing. The file is open only while frames pass."""

    def __init__(
        self,
        path: Path,
        size: tuple[int, int],
        source: VideoReader | None,
        reading: ReadSettings,
    ) -> None:
        """Check that the mask fits the source.

        Args:
            size: height and width of the frames.
            source: its reader, which may be closed; None for frames that come from no file.
            reading: that of the source, for the frame rate of such frames and for the order of images.

        Raises:
            InputError: the mask can't be read, or its shape doesn't fit.
        """
        if is_pipe(path):
            raise InputError("--mask can't be a pipe; save the mask to a file")
        self._path, self._source = path, source
        self._rate_hz = (reading.rate_hz or RATE_HZ) if source is None else source.info.rate_hz
        ordering = ReadSettings(order=reading.order, known_orders=reading.known_orders)
        self._reading = ordering if source is None else ordering.for_result_of(source.info)
        self._start_s = Fraction(0) if source is None else source.info.start
        self._video: IndexedReader | None = None
        self._last: tuple[int, Plane] | None = None
        with closing(IndexedReader(path, self._reading)) as video:
            self._mask = mask = video.reader
            _check_shape(mask.info, source.info.shape if source else (size[1], size[0], Fraction(1)))
            samples = np.unique(np.linspace(0, (mask.frames or 1) - 1, _SAMPLES).astype(int))
            self._format = format_of(_frame(video, int(number)) for number in samples)
        self._by_time = _matches_by_time(mask, source)

    def check(self, start: Fraction | None) -> None:
        """Raise InputError if the mask ends before the part of the source that begins at `start`."""
        source = self._source
        if source is not None and source.seconds is not None and source.frames:
            first = FrameStarts(len(source.seconds), source.seconds.item).frame_at(start or 0)
            last = min(first + source.frames, len(source.seconds)) - 1
            self._number(Fraction(float(source.seconds[last])))

    @property
    def notes(self) -> list[str]:
        """How the mask is read and matched with the source, where the user may not expect it."""
        mask, source = self._mask, self._source
        notes = [f"The mask: {note}" for note in mask.notes if mask.info.names]
        if self._format in _FORMAT_NOTES:
            notes.append(_FORMAT_NOTES[self._format])
        if source is not None and mask.frames != 1:
            if self._by_time:
                notes.append(
                    f"The mask was matched by time: it has {_length(mask)}, and the input {_length(source)}"
                )
            elif mask.frames and source.seconds is not None and mask.frames != len(source.seconds):
                notes.append(
                    f"The mask was matched frame by frame from the first: it has {mask.frames} frames, and "
                    f"the input {len(source.seconds)}"
                )
        return notes

    def __call__(self, scene: Scene) -> None:
        with scene.turn.in_order("mask"):
            kept = self._read(scene)
        if scene.result.alpha is not None:
            remove_spill(scene.result, kept)
        scene.result.mix(scene.source, kept)

    def _read(self, scene: Scene) -> Plane:
        number = self._number(scene.time_s - self._start_s)
        if self._last is None or self._last[0] != number:
            if self._video is None or number < self._video.number:
                self.close()
                self._video = IndexedReader(self._path, self._reading)
            frame = _frame(self._video, number)
            if self._video.number != number:
                raise self._too_short(self._video.number + 1, number)
            kept = unselected(frame, self._format)
            self._last = number, resize(kept, scene.result.size)
            _report(scene, kept)
        return self._last[1]

    def close(self) -> None:
        """Close the file; the next frame opens it again."""
        if self._video is not None:
            self._video.close()
            self._video = None

    def _number(self, elapsed_s: Fraction) -> int:
        """The mask's frame for the source's frame that begins so long after its first."""
        mask, source = self._mask, self._source
        if mask.frames == 1:
            return 0
        if self._by_time:
            number = _number_at(mask, elapsed_s + Fraction(1, 1000))  # Matroska rounds times to 1 ms
        elif source is not None and source.seconds is not None:
            number = _number_at(source, elapsed_s + Fraction(1, 10**6))
        else:
            number = round(elapsed_s * self._rate_hz)
        if mask.frames is not None and number >= mask.frames:
            raise self._too_short(mask.frames, number)
        return number

    def _too_short(self, frames: int, number: int) -> InputError:
        rate = f" at its {float(self._mask.info.rate_hz):.4g} fps" if self._by_time else ""
        return InputError(
            f"the mask {self._path} has {count_noun(frames, 'frame')}, but {number + 1} are needed{rate}; "
            "export one mask frame for each frame of the input, or use a single image"
        )


def _check_shape(mask: VideoInfo, source: tuple[int, int, Fraction]) -> None:
    """Raise InputError unless the mask has the source's aspect ratio, as stored or as displayed."""
    width, height, pixel = source
    ratio = mask.width * height / (mask.height * width)
    if min(abs(ratio * float(factor) - 1) for factor in (1, 1 / pixel, mask.sample_aspect / pixel)) > _ASPECT:
        raise InputError(
            f"the mask {mask.path} has {mask.width}x{mask.height} pixels and the input {width}x{height}; "
            "export the mask with the input's aspect ratio"
        )


def _matches_by_time(mask: VideoReader, source: VideoReader | None) -> bool:
    """Whether frames are paired by their times rather than by their numbers."""
    if mask.info.names or source is None:  # an image sequence has no frame rate of its own
        return not mask.info.names
    # Programs that write one mask for each frame often give the result an arbitrary frame rate.
    frames = source.info.frames if source.seconds is None else len(source.seconds)
    if source.info.names or (frames is not None and frames == mask.frames):
        return False
    return abs(mask.info.rate_hz / source.info.rate_hz - 1) > _RATE or _is_variable(source)


def _is_variable(video: VideoReader) -> bool:
    """Whether some frame is more than half a frame from where the average rate would put it."""
    if video.seconds is None:
        return False
    return bool(np.abs(video.seconds * float(video.info.rate_hz) - np.arange(len(video.seconds))).max() > 0.5)


def _length(video: VideoReader) -> str:
    rate = f"{float(video.info.rate_hz):.4g} fps{' on average' if _is_variable(video) else ''}"
    return rate if video.seconds is None else f"{count_noun(len(video.seconds), 'frame')} at {rate}"


def _number_at(video: VideoReader, elapsed_s: Fraction) -> int:
    """The frame shown so long after the first. Beyond the end, frames are counted at the average rate."""
    if video.seconds is None:
        return int(elapsed_s * video.info.rate_hz)
    beyond = max(0, int((float(elapsed_s) - video.seconds[-1]) * video.info.rate_hz))
    return max(0, int(np.searchsorted(video.seconds, float(elapsed_s), "right")) - 1) + beyond


def _frame(video: IndexedReader, number: int) -> Clip:
    """A frame of the mask. Photoshop's alpha channels, which TIFF doesn't mark as opacity, become that."""
    frame, info = video.frame(number), video.reader.info
    if info.alpha or not info.names or not info.codec.startswith("tif"):
        return frame
    path = (info.path if info.path.is_dir() else info.path.parent) / info.names[video.number]
    try:
        with quiet_open(path) as header:
            has_channel = header.mode.startswith("RGB") and _EXTRA_SAMPLES in header.getexif()
    except (OSError, ValueError, SyntaxError):  # a kind of TIFF that only OpenCV reads
        return frame
    image = cv2.imdecode(np.fromfile(path, np.uint8), cv2.IMREAD_UNCHANGED) if has_channel else None
    if image is None or image.shape != (*frame.array.shape[2:], 4):
        return frame
    opacity = np.ascontiguousarray(image[None, None, ..., 3], frame.array.dtype)
    return Clip(frame.array, frame.pts, frame.durations, opacity)


def _report(scene: Scene, kept: Plane) -> None:
    """Record whether the mask selects something and keeps something."""
    least, most, _, _ = cv2.minMaxLoc(kept)
    if least <= 0.75:
        scene.applied("mask selects")
    else:
        scene.skipped("mask selects", *((NOTHING, 0) if least > 0.99 else (FAINT, 1)))
    if most > 0.01:
        scene.applied("mask keeps")
    else:
        scene.skipped("mask keeps", EVERYTHING)

"""One pass over a video, which finds its shots, takes thumbnails, and samples the frames to track."""

from __future__ import annotations

from array import array
from bisect import bisect_left
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.engine.analysis.source import SourceAnalysis
from scenivid.engine.settings import StylizeSettings
from scenivid.errors import ConfigError
from scenivid.imaging.resampling import resize
from scenivid.keyframe_rendering.correspondences import Correspondences
from scenivid.keyframe_rendering.fades import Fades, fade_cells
from scenivid.keyframe_rendering.storage import tracking_size
from scenivid.keyframes.frame import display_size, keyframe_size, resize_image
from scenivid.motion.consistency import working_size
from scenivid.pixels import Bitmap, Pixels, convert_depth, interleave
from scenivid.stages.analyse.cuts import thumbnail
from scenivid.stages.analyse.transitions import TransitionDetector
from scenivid.video.colour_conversion import ColourConversion
from scenivid.video.container import is_pipe
from scenivid.video.info import VideoInfo
from scenivid.video.open import open_video

Progress = Callable[[int, int | None], None]
"""Receives the number of frames done, and the total if it is known."""
THUMBNAIL_SIDE = 128
"""Longer side of a thumbnail, in pixels."""
_MAX_THUMBNAILS = 160
"""Whenever there are more, every second one is dropped."""

# Time between sampled frames for fast motion, normal motion and a static scene.
_FAST_GAP_S = Fraction(1, 15)
_NORMAL_GAP_S = Fraction(1, 5)
_STATIC_GAP_S = Fraction(4, 5)

_FAST_CHANGE = 14.0
"""Mean difference of the cells from the last sampled frame, in 8-bit levels, above which motion is fast."""
_STATIC_CHANGE = 3.0
"""Their largest difference below which the scene is static."""
_GRID = (32, 18)
"""Columns and rows of those cells."""
_JPEG = cv2.IMWRITE_JPEG_QUALITY, 98, cv2.IMWRITE_JPEG_SAMPLING_FACTOR, cv2.IMWRITE_JPEG_SAMPLING_FACTOR_444
"""Only the synthesis reads full-size frames, so a nearly lossless copy of a fifth of the size is enough."""


@dataclass(frozen=True, eq=False)
class ScanThumbnail:
    """A small copy of one frame."""

    time: Fraction
    """Seconds after the video's first frame."""
    shot: int
    bgr: Bitmap
    """With square pixels, [h, w, 3]."""


@dataclass(frozen=True, eq=False)
class VideoOverview:
    """An overview of a video. Times are in seconds after its first frame; shots and frames count from 0."""

    thumbnails: tuple[ScanThumbnail, ...]
    """Evenly spaced over the frames that were read."""
    shot_starts: tuple[Fraction, ...]
    """A shot begins at a cut, or where a dissolve or a wipe has ended."""
    end: Fraction
    """Time of the last frame that was read."""
    times: Sequence[float]
    """Time of each frame that was read."""
    info: VideoInfo
    fades: Fades

    @property
    def numbers(self) -> range:
        """The numbers of the frames that were read."""
        first = round(self.times[0] * self.info.rate_hz)
        return range(first, first + len(self.times))

    def number_at(self, time: Fraction) -> int:
        """Return the number of the frame that begins at a time."""
        if not self.thumbnails[0].time <= time <= self.end:
            return round(time * self.info.rate_hz)
        return self.numbers[bisect_left(self.times, float(time))]

    def time_of(self, number: int) -> Fraction:
        """Return the time of a frame, which is extrapolated if the frame was not read."""
        if number not in self.numbers:
            return number / self.info.rate_hz
        return Fraction(self.times[self.numbers.index(number)])

    def shot_at(self, time: Fraction) -> int:
        """Return the number of the shot that contains a time."""
        return max(0, sum(start <= time for start in self.shot_starts) - 1)

    def presentation_times(self, shot: int) -> NDArray[np.float64]:
        """Return those of a shot's frames, in seconds."""
        first, end = (
            bisect_left(self.times, float(time))
            for time in (*self.shot_starts, self.end + 1)[shot : shot + 2]
        )
        return np.asarray(np.add(self.times[first:end], float(self.info.start)))

    def shot_range(self, shot: int) -> tuple[Fraction, Fraction]:
        """Return the times at which a shot begins and ends."""
        return self.shot_starts[shot], (*self.shot_starts, self.end)[shot + 1]


@dataclass(frozen=True)
class SampledFrame:
    """A frame that was selected for tracking. Its `FrameSampler` stores the pixels."""

    time: Fraction
    """Presentation time in seconds."""
    shot: int

    @property
    def name(self) -> str:
        """The stem of its files, which is also part of cache keys."""
        return f"{self.time.numerator}-{self.time.denominator}"


class FrameSampler:
    """Selects frames to track, densely enough for optical flow to reach them from any frame in between.

    They are stored on disk, so that memory use doesn't grow with the length of the video.
    """

    def __init__(self, folder: Path, inference_size: int | str = "auto") -> None:
        """`folder` is empty and belongs to the caller; `inference_size` is as in `StylizeSettings`."""
        self.samples: list[SampledFrame] = []
        """In order of time."""
        self._folder, self._inference_size, self._last_cells = folder, inference_size, np.zeros(0, np.float32)

    def offer(self, pixels: Pixels, small: Bitmap, time: Fraction, shot: int) -> None:
        """Store a frame, RGB [3, H, W], for tracking if it is time to; sooner if `small` changes quickly."""
        cells = cv2.resize(small, _GRID, interpolation=cv2.INTER_AREA).astype(np.float32)
        if self.samples and self.samples[-1].shot == shot:
            change = np.abs(cells - self._last_cells)
            gap_s = _STATIC_GAP_S if change.max() < _STATIC_CHANGE else _NORMAL_GAP_S
            if time - self.samples[-1].time < (_FAST_GAP_S if change.mean() > _FAST_CHANGE else gap_s):
                return
        self._last_cells = cells
        size = keyframe_size(pixels.shape[1], pixels.shape[2], self._inference_size)
        planes = np.stack([np.asarray(resize(plane, size)) for plane in pixels])
        self.add(interleave(convert_depth(planes, np.uint8)), time, shot)

    def add(self, image: Bitmap, time: Fraction, shot: int) -> SampledFrame:
        """Store a frame, RGB [H, W, 3], replacing any that has the same time."""
        index = bisect_left(self.samples, time, key=lambda other: other.time)
        sample = SampledFrame(time, shot)
        exists = index < len(self.samples) and self.samples[index].time == time
        self.samples[index : index + exists] = [sample]
        np.save(self._folder / f"{sample.name}.npy", resize_image(image, tracking_size(*image.shape[:2])))
        cv2.imencode(".jpg", image, _JPEG)[1].tofile(self._folder / f"{sample.name}.jpg")
        return sample

    def undo_fades(self, fades: Fades) -> None:
        """Restore the contrast of the stored frames that lie in a fade."""
        for sample in list(self.samples):
            if fade := fades.at(float(sample.time)):
                self.add(fade.undo(self.load_full_image(sample)), sample.time, sample.shot)

    def load_image(self, sample: SampledFrame) -> Bitmap:
        """Load a stored frame, RGB, at the reduced size at which optical flow is estimated."""
        return np.asarray(np.load(self._folder / f"{sample.name}.npy"))

    def load_full_image(self, sample: SampledFrame) -> Bitmap:
        """Load a frame at the size at which it was added."""
        data = np.fromfile(self._folder / f"{sample.name}.jpg", np.uint8)
        return np.asarray(cv2.imdecode(data, cv2.IMREAD_COLOR), np.uint8)

    def save_mapping(self, sample: SampledFrame, mapping: Correspondences) -> None:
        """Store a frame's correspondences from a backward pass, until the forward pass needs them."""
        np.savez(self._folder / f"{sample.name}.npz", **vars(mapping))

    def load_mapping(self, sample: SampledFrame) -> Correspondences:
        """Load the correspondences that `save_mapping` stored for a frame."""
        with np.load(self._folder / f"{sample.name}.npz") as arrays:
            return Correspondences(**arrays)


def scan_video(
    source: Path,
    settings: StylizeSettings,
    progress: Progress | None = None,
    sampler: FrameSampler | None = None,
) -> VideoOverview:
    """Find the shots of the selected part of a video and take thumbnails; `sampler` picks frames to track.

    Raises:
        InputError: the video can't be read.
        ConfigError: it is a pipe, which can be read only once.
    """
    if str(source) == "-" or is_pipe(source):
        raise ConfigError(f"{source}: keyframes need a video that can be read twice: give a file, not a pipe")
    thumbnails, starts, stride = list[ScanThumbnail](), list[Fraction](), 1
    with open_video(source, settings.decoder, settings.start, settings.duration, settings.reading) as reader:
        conversion, info = ColourConversion(reader.info, lut=settings.lut), reader.info
        cuts = SourceAnalysis(reader, settings.reading, settings.lut).watch()
        transitions = TransitionDetector()
        time, times, cells = Fraction(0), array("d"), list[Bitmap]()
        for number, clip in enumerate(reader.clips(1)):
            frame = conversion.before(clip)
            small, time = thumbnail(frame), clip.pts[0] - info.start
            times.append(float(time))
            cells.append(fade_cells(small))
            cut = number == 0 or cuts.begins_shot(clip.pts[0])
            transitions = transitions.after(small, float(time), cut)
            if cut or transitions.handover.settled_s == float(time):
                starts.append(time)
            if sampler is not None:
                sampler.offer(frame.array[0], small, clip.pts[0], len(starts) - 1)
            if number % stride == 0:
                size = working_size(
                    *display_size(small.shape[0], small.shape[1], info.sample_aspect), THUMBNAIL_SIDE
                )
                bgr = np.asarray(cv2.resize(small, size[::-1], interpolation=cv2.INTER_AREA), np.uint8)
                thumbnails.append(ScanThumbnail(time, len(starts) - 1, bgr))
            if len(thumbnails) > _MAX_THUMBNAILS:
                thumbnails, stride = thumbnails[::2], 2 * stride
            if progress is not None:
                progress(number + 1, reader.frames)
    fades = Fades.detect(np.array(times) + float(info.start), np.array(cells))
    return VideoOverview(tuple(thumbnails), tuple(starts), time, times, info, fades)


def read_shot(
    source: Path, settings: StylizeSettings, scan: VideoOverview, shot: int, size: tuple[int, int]
) -> Iterator[tuple[Fraction, Bitmap]]:
    """Yield the presentation time and the RGB image of a shot's frames, at `size` and with fades undone."""
    start = scan.shot_starts[shot] if shot else settings.start
    with open_video(source, settings.decoder, start, None, settings.reading) as reader:
        conversion = ColourConversion(reader.info, lut=settings.lut)
        for clip in reader.clips(1):
            time = clip.pts[0] - scan.info.start
            if time > scan.end or scan.shot_at(time) > shot:
                return
            image = resize_image(interleave(convert_depth(conversion.before(clip).array[0], np.uint8)), size)
            fade = scan.fades.at(float(clip.pts[0]))
            yield clip.pts[0], fade.undo(image) if fade else image

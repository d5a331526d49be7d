"""The frames of one shot, with their mattes and their optical flow, in any order and in bounded memory."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from fractions import Fraction
from functools import lru_cache
from pathlib import Path

import cv2
import numpy as np

from scenivid.imaging.letterbox import LumaSampler, detect_bars
from scenivid.imaging.planes import Plane, cv
from scenivid.keyframe_rendering.cels.layout import Caption
from scenivid.keyframe_rendering.cels.mesh import Points, Size
from scenivid.keyframe_rendering.correspondences import Mask
from scenivid.keyframe_rendering.flow import to_grey
from scenivid.keyframe_rendering.storage import index_thumbnail
from scenivid.keyframes.cels.captions import CaptionFinder, cover_captions
from scenivid.keyframes.cels.inpainting import fill_smoothly
from scenivid.keyframes.cels.matching import measure_texture, register, squared_length
from scenivid.keyframes.frame import resize_image
from scenivid.keyframes.step_cache import Arrays, StepCache
from scenivid.motion.consistency import working_size
from scenivid.motion.dis import Effort
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.motion.sampler import displace
from scenivid.pixels import Bitmap, Clip
from scenivid.stages.matte.stage import EstimateMatte

_PLANNING_SIDE = 448
"""Longer side at which a shot is planned, in pixels."""
_DETAIL_SIDE = 960
_DETAIL_S = 0.4
"""Longer side at which some frames are kept for synthesis, and the time between those."""
_JPEG = cv2.IMWRITE_JPEG_QUALITY, 94, cv2.IMWRITE_JPEG_SAMPLING_FACTOR, cv2.IMWRITE_JPEG_SAMPLING_FACTOR_444
_CACHED_FRAMES = 48
_FLOW_SCALE = 0.25
"""Resolution at which `Effort.ROUGH` searches, and at which flows are kept."""
_FLOW_STEPS = 64
"""Flows are cached in fixed point, with this many steps per pixel."""
_CACHED_FLOWS = 200
"""About 15 MB."""
_TARGET_LUMA = 115
"""The mean, in 8-bit levels, to which dim footage is brightened, so that errors are comparable."""
_MIN_GAMMA = 0.45
_BAR_LEVEL = 20
"""A black bar is never brighter than this."""
_FLOW_SLACK_PX = 0.8
"""Disagreement of the forward and the backward flow at which their weight is halved."""


class Footage:
    """A shot at the planning size. Its images are brightened if it is dim."""

    def __init__(
        self,
        frames: Iterable[tuple[Fraction, Bitmap]],
        painting: Bitmap,
        folder: Path,
        pixel_aspect: float,
        open_cache: Callable[[bytes], StepCache],
    ) -> None:
        """Read the presentation time and the RGB image of each frame, and store them in an empty folder.

        Args:
            painting: one of the shot's keyframes, which has the frames' size. What it paints is no black bar.
            open_cache: is given all that the cached steps take from that painting.
        """
        self.size: Size = working_size(painting.shape[0], painting.shape[1], _PLANNING_SIDE)
        self.times: list[Fraction] = []
        self.thumbnails: list[Bitmap] = []
        """The `index_thumbnail` of each frame."""
        self.detailed: list[int] = []
        """The frames that have a `detailed_image`."""
        self._folder = folder
        self._flows = lru_cache(_CACHED_FLOWS)(self._read_flow)
        self.image = lru_cache(_CACHED_FRAMES)(lambda number: self._load(str(number), number))
        """Return a frame as RGB."""
        self.matte = lru_cache(_CACHED_FRAMES)(self._read_matte)
        """Return a frame's subjects, skin and hair, 0 to 255, at a low resolution, [h, w, 3]."""
        self.subjects = lru_cache(4)(self._enlarge_subjects)
        """Return the matte of a frame's people, animals and what they hold, 0 to 1."""
        self.confidence = lru_cache(_CACHED_FRAMES)(lambda number: measure_texture(self.image(number)))
        """Return how observable motion is in a frame, 0 to 1."""
        self._estimator = EstimateMatte(self.size, pixel_aspect, allow_bf16=True)
        self._matted = 0
        brightest = resize_image(to_grey(painting), self.size) // 2
        total_luma = 0.0
        finder = CaptionFinder()
        for number, (time, image) in enumerate(frames):
            self.times.append(time)
            if not number or time - self.times[self.detailed[-1]] >= _DETAIL_S:
                self._keep_detail(number, image)
            self._save(str(number), small := resize_image(image, self.size))
            self.thumbnails.append(index_thumbnail(small))
            finder.add(image)
            grey = to_grey(small)
            np.maximum(brightest, grey, out=brightest)
            total_luma += float(grey.mean())
        if number not in self.detailed:
            self._keep_detail(number, image)
        self._captions = finder.finish()
        self.seconds = np.array([float(time) for time in self.times])
        self.frame_s = float(np.ptp(self.seconds)) / max(len(self) - 1, 1) or 1.0
        """The mean duration of a frame."""
        self.bars = _find_bars(brightest)
        """Where the frame has black bars, [h, w]."""
        self._brighten = brightening_curve(total_luma / len(self.times))
        self.cache = open_cache(self.bars.tobytes())

    def __len__(self) -> int:
        return len(self.times)

    def number_at(self, time: Fraction) -> int:
        """Return the frame that is nearest to a presentation time."""
        return int(np.abs(self.seconds - float(time)).argmin())

    def count_frames(self, duration_s: float) -> int:
        """Return the number of frames, at least one, that last about this long."""
        return max(1, round(duration_s / self.frame_s))

    def detailed_image(self, number: int) -> Bitmap:
        """Return one of the `detailed` frames as `image` does, at a larger size."""
        return self._load(f"{number}-detailed", number)

    def captions(self, number: int) -> list[Caption]:
        """Return the burnt-in captions of a frame. Its images don't show them."""
        return [caption for caption in self._captions if caption.first <= number < caption.end]

    def brighten(self, image: Bitmap) -> Bitmap:
        """Give filmed pixels the brightness of `image`."""
        return np.asarray(cv.LUT(image, self._brighten))

    def flow(self, number: int, last: int) -> Points:
        """Return each pixel's displacement to another frame, along the flows in between, [h, w, 2]."""
        if number == last:
            return np.zeros((*self.size, 2), np.float32)
        step = 1 if last > number else -1
        path = self._flows(number, number + step)
        for frame in range(number + step, last, step):
            path = path + displace(self._flows(frame, frame + step), path * np.float32(_FLOW_SCALE))
        return np.asarray(cv.resize(path, self.size[::-1]))

    def checked_flow(self, number: int, neighbour: int) -> tuple[Points, Plane]:
        """Return `flow` to an adjacent frame, and its weight, which is low in flat and in occluded areas."""
        there, back = self._flows(number, neighbour), self._flows(neighbour, number)
        miss = squared_length(there + displace(back, there * np.float32(_FLOW_SCALE)))
        slack = _FLOW_SLACK_PX**2 + 0.02 * squared_length(there)
        agreement = cv.resize(slack / (slack + miss), self.size[::-1])
        return self.flow(number, neighbour), self.confidence(number) * agreement

    def _keep_detail(self, number: int, image: Bitmap) -> None:
        self.detailed.append(number)
        self._save(f"{number}-detailed", limit_detail(image))

    def _save(self, name: str, image: Bitmap) -> None:
        (self._folder / f"{name}.jpg").write_bytes(cv2.imencode(".jpg", image, _JPEG)[1].tobytes())

    def _load(self, name: str, number: int) -> Bitmap:
        image = cv.imdecode(np.fromfile(self._folder / f"{name}.jpg", np.uint8), cv2.IMREAD_COLOR)
        if captions := self.captions(number):
            image = fill_smoothly(image, cover_captions(captions, self.size))
        return self.brighten(image)

    def _read_flow(self, number: int, neighbour: int) -> Points:
        def estimate() -> Arrays:
            flow = register(self.image(number), self.image(neighbour), Effort.ROUGH)
            flow = cv.resize(flow, None, fx=_FLOW_SCALE, fy=_FLOW_SCALE)
            return [np.rint(flow * _FLOW_STEPS).astype(np.int16)]

        return self.cache.get(("flow", number, neighbour), estimate)[0] / np.float32(_FLOW_STEPS)

    def _enlarge_subjects(self, number: int) -> Plane:
        return np.asarray(cv.resize(self.matte(number)[..., 0] / np.float32(255), self.size[::-1]))

    def _read_matte(self, number: int) -> Bitmap:
        return self.cache.get(("matte", number), lambda: self._estimate_mattes(number))[0]

    def _estimate_mattes(self, last: int) -> Arrays:
        """A frame's matte. Each depends on those before it, which are cached on the way."""
        for number in range(self._matted if self._matted <= last else 0, last + 1):
            pixels = np.ascontiguousarray(np.moveaxis(self.image(number), 2, 0))
            motion = (
                PlaneMotion(self.flow(number, number - 1), np.ones(self.size, np.float32)) if number else None
            )
            matte = self._estimator.step(Clip(pixels[None], (self.times[number],)), number == 0, motion)
            planes = [cv.convertScaleAbs(cv.merge([matte.subjects, matte.skin, matte.hair]), alpha=255)]
            if number < last:
                self.cache.get(("matte", number), planes.copy)
        self._matted = last + 1
        return planes


def limit_detail(image: Bitmap) -> Bitmap:
    """Reduce an image to the size of `Footage.detailed_image`."""
    return resize_image(image, working_size(image.shape[0], image.shape[1], _DETAIL_SIDE))


def brightening_curve(mean_luma: float) -> Bitmap:
    """Return the LUT that brightens dim footage of this mean luma, in 8-bit levels."""
    gamma = max(np.log(_TARGET_LUMA / 255) / np.log(np.clip(mean_luma, 1, _TARGET_LUMA) / 255), _MIN_GAMMA)
    return np.asarray(np.rint(255 * np.linspace(0, 1, 256) ** gamma), np.uint8)


def _find_bars(brightest: Bitmap) -> Mask:
    """The black bars in the image of each pixel's brightest level."""
    height, width = brightest.shape
    bars = detect_bars(LumaSampler((height, width), lambda rows, columns: brightest[rows, columns]))
    is_bar = brightest < _BAR_LEVEL
    is_bar[bars.top : height - bars.bottom, bars.left : width - bars.right] = False
    return is_bar

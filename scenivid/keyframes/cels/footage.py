"""The frames of one shot, with their mattes and their optical flow, in any order and in bounded memory."""

from __future__ import annotations

from collections.abc import Iterable
from fractions import Fraction
from functools import lru_cache
from pathlib import Path

import cv2
import numpy as np

from scenivid.imaging.letterbox import LumaSampler, detect_bars
from scenivid.imaging.planes import Plane, cv
from scenivid.keyframes.cels.matching import measure_texture, register, squared_length
from scenivid.keyframes.frame import resize_image
from scenivid.keyframes.rendering.cels.mesh import Points, Size
from scenivid.keyframes.rendering.correspondences import Mask
from scenivid.keyframes.rendering.flow import to_grey
from scenivid.motion.consistency import working_size
from scenivid.motion.dis import Effort
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.motion.sampler import displace
from scenivid.pixels import Bitmap, Clip
from scenivid.stages.matte.stage import EstimateMatte

_PLANNING_SIDE = 448
"""Longer side at which a shot is planned, in pixels."""
_DETAIL_SIDE = 960
"""Longer side at which frames are kept for synthesis."""
_JPEG = cv2.IMWRITE_JPEG_QUALITY, 96, cv2.IMWRITE_JPEG_SAMPLING_FACTOR, cv2.IMWRITE_JPEG_SAMPLING_FACTOR_444
_CACHED_FRAMES = 48
_FLOW_SCALE = 0.25
"""Resolution at which `Effort.ROUGH` searches, and at which flows are kept."""
_CACHED_FLOWS = 200
"""About 15 MB. A longer interval computes its flow again in each pass."""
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
        self, frames: Iterable[tuple[Fraction, Bitmap]], painting: Bitmap, folder: Path, pixel_aspect: float
    ) -> None:
        """Read the presentation time and the RGB image of each frame, and store them in an empty folder.

        Args:
            painting: one of the shot's keyframes, which has the frames' size. What it paints is no black bar.
        """
        self.size: Size = working_size(painting.shape[0], painting.shape[1], _PLANNING_SIDE)
        self.times: list[Fraction] = []
        self._folder = folder
        self._flows = lru_cache(_CACHED_FLOWS)(self._estimate_step)
        self.image = lru_cache(_CACHED_FRAMES)(self._read_image)
        """Return a frame as RGB."""
        self.matte = lru_cache(_CACHED_FRAMES)(self._read_matte)
        """Return a frame's subjects, skin and hair, 0 to 255, at a low resolution, [h, w, 3]."""
        self.confidence = lru_cache(4)(lambda number: measure_texture(self.image(number)))
        """Return how observable motion is in a frame, 0 to 1."""
        brightest = resize_image(to_grey(painting), self.size) // 2
        total_luma = 0.0
        for number, (time, image) in enumerate(frames):
            detailed = resize_image(image, working_size(image.shape[0], image.shape[1], _DETAIL_SIDE))
            cv2.imencode(".jpg", detailed, _JPEG)[1].tofile(folder / f"{number}.jpg")
            self.times.append(time)
            grey = resize_image(to_grey(detailed), self.size)
            np.maximum(brightest, grey, out=brightest)
            total_luma += float(grey.mean())
        self.seconds = np.array([float(time) for time in self.times])
        self.frame_s = float(np.ptp(self.seconds)) / max(len(self) - 1, 1) or 1.0
        """The mean duration of a frame."""
        self.bars = _find_bars(brightest)
        """Where the frame has black bars, [h, w]."""
        self._brighten = brightening_curve(total_luma / len(self.times))
        self._estimator = EstimateMatte(self.size, pixel_aspect)
        self._matted = 0

    def __len__(self) -> int:
        return len(self.times)

    def number_at(self, time: Fraction) -> int:
        """Return the frame that is nearest to a presentation time."""
        return int(np.abs(self.seconds - float(time)).argmin())

    def count_frames(self, duration_s: float) -> int:
        """Return the number of frames, at least one, that last about this long."""
        return max(1, round(duration_s / self.frame_s))

    def detailed_image(self, number: int) -> Bitmap:
        """Return a frame as it was filmed, at a larger size."""
        data = np.fromfile(self._folder / f"{number}.jpg", np.uint8)
        return np.asarray(cv2.imdecode(data, cv2.IMREAD_COLOR), np.uint8)

    def brighten(self, image: Bitmap) -> Bitmap:
        """Give filmed pixels the brightness of `image`."""
        return np.asarray(cv.LUT(image, self._brighten))

    def subjects(self, number: int) -> Plane:
        """Return the matte of a frame's people, animals and what they hold, 0 to 1."""
        return np.asarray(cv.resize(self.matte(number)[..., 0] / np.float32(255), self.size[::-1]))

    def flow(self, number: int, neighbour: int) -> Points:
        """Return the flow from a frame to an adjacent one, [h, w, 2]."""
        return np.asarray(cv.resize(self._flows(number, neighbour), self.size[::-1]))

    def checked_flow(self, number: int, neighbour: int) -> tuple[Points, Plane]:
        """Return `flow`, and its weight, 0 to 1, which is low in flat and in occluded areas."""
        there, back = self._flows(number, neighbour), self._flows(neighbour, number)
        miss = squared_length(there + displace(back, there * np.float32(_FLOW_SCALE)))
        slack = _FLOW_SLACK_PX**2 + 0.02 * squared_length(there)
        agreement = cv.resize(slack / (slack + miss), self.size[::-1])
        return self.flow(number, neighbour), self.confidence(number) * agreement

    def _read_image(self, number: int) -> Bitmap:
        return self.brighten(resize_image(self.detailed_image(number), self.size))

    def _read_matte(self, number: int) -> Bitmap:
        while self._matted <= number:
            self._estimate_next_matte()
        return np.asarray(np.load(self._folder / f"{number}.npy"))

    def _estimate_step(self, number: int, neighbour: int) -> np.ndarray:
        flow = register(self.image(number), self.image(neighbour), Effort.ROUGH)
        return np.asarray(cv.resize(flow, None, fx=_FLOW_SCALE, fy=_FLOW_SCALE, interpolation=cv2.INTER_AREA))

    def _estimate_next_matte(self) -> None:
        number = self._matted
        clip = Clip(np.ascontiguousarray(np.moveaxis(self.image(number), 2, 0))[None], (self.times[number],))
        motion = (
            PlaneMotion(self.flow(number, number - 1), np.ones(self.size, np.float32)) if number else None
        )
        matte = self._estimator.step(clip, number == 0, motion)
        planes = np.dstack([matte.subjects, matte.skin, matte.hair])
        np.save(self._folder / f"{number}.npy", cv2.convertScaleAbs(planes, alpha=255))
        self._matted += 1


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

"""Scene cut detection without look-ahead.

PySceneDetect's content score measures how much a frame differs from the previous one. On its own, it also
fires on flashes, fast pans and quick fades. A cut must therefore stand out from the preceding scores too, and
its image must be unlike the last few frames of the shot even after shifting it and removing changes of
lighting. Every stage forgets its shot at a cut, so the return from a cutaway is a cut too, however soon.
"""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.filters import to_uint8
from scenivid.imaging.planes import Plane
from scenivid.imaging.reduced_rgb import read_rgb
from scenivid.motion.consistency import working_size
from scenivid.pixels import Clip, StoredClip

BgrThumbnail = NDArray[np.uint8]

THUMBNAIL_SIDE = 256
"""Longer side, in pixels, of the images from which the content score is computed."""
_CORRELATION_SIZE = (54, 96)
"""Height and width, in pixels, at which two frames are correlated."""
_MIN_SCORE = 10.0
"""Content score below which two frames are never different shots (PySceneDetect's default cut is 27)."""
_MIN_SCORE_RATIO = 2.35
"""Factor by which a cut's score exceeds the median of the recent ones. Motion builds up more slowly, while
a cut out of fast motion at a low frame rate has about 2.5."""
_HIGH_PASS_SIGMA = 3.0
"""Standard deviation, in pixels, of the blur that is subtracted to ignore changes of lighting."""
SAME_SCENE = 0.5
"""Correlation above which two frames show the same scene. Two shots of one subject come close to it."""
_SAME_CHANGING_SCENE = 0.4
"""The same if the previous frame has changed much too, as in fast motion or in a transition."""
_CALM_RATIO = 4.0
"""Factor by which a score exceeds the previous one if that counts as calm, even from a handheld camera."""
_RETURN_MARGIN = 0.25
"""Correlation by which a frame that ends a cutaway is nearer to the frames before it than to the cutaway."""
_HISTORY = 4
"""Past frames to compare with. After a blank flash that is shorter, the old scene is recognised."""
BLANK_CONTRAST = 0.012
"""Contrast below which a frame is blank."""
_CONTRAST_AFTER_BLANK = 0.1
"""Contrast from which a frame after a blank one begins a shot. A fade-in starts with less."""


@dataclass(frozen=True, eq=False)
class _FrameStats:
    thumb: Plane
    """High-pass filtered luma, [54, 96]. The low frequencies are alike in all landscapes."""
    score: float
    """PySceneDetect's content score against the previous frame."""
    contrast: float
    """Standard deviation of luma in [0, 1]."""

    @property
    def blank(self) -> bool:
        """True for black, for white and for the end of a fade."""
        return self.contrast < BLANK_CONTRAST


class CutDetector:
    """Finds the first frame of each shot, without look-ahead and in constant memory."""

    def __init__(self, continues: bool = False) -> None:
        """The first frame begins a shot, unless it `continues` one."""
        self._continues = continues
        self._past: deque[_FrameStats] = deque(maxlen=_HISTORY)
        self._shot_frames = 0
        self._last: BgrThumbnail | None = None

    def cuts(self, clip: Clip) -> list[bool]:
        """For each frame of `clip`, whether it begins a shot."""
        return [self.is_cut(thumbnail(clip.part(index, index + 1))) for index in range(len(clip))]

    def is_cut(self, image: BgrThumbnail) -> bool:
        """Whether the next frame begins a shot.

        Args:
            image: as from `thumbnail`. It is kept, so don't modify it afterwards.
        """
        stats = self._measure(image)
        past = list(self._past)
        begins = _begins_shot(stats, past, self._shot_frames) if past else not self._continues
        self._past.append(stats)
        self._shot_frames = 1 if begins else self._shot_frames + 1
        self._last = image
        return begins

    def _measure(self, image: BgrThumbnail) -> _FrameStats:
        score = 0.0
        if self._last is not None and self._last.shape == image.shape:
            score = _content_score(self._last, image)
        grey = cv2.cvtColor(image, cv2.COLOR_BGR2GRAY)
        thumb = cv2.resize(grey, _CORRELATION_SIZE[::-1], interpolation=cv2.INTER_AREA) / np.float32(255)
        return _FrameStats(high_pass(thumb), score, float(thumb.std()))


def thumbnail(frame: Clip | StoredClip) -> BgrThumbnail:
    """Convert one frame to 8-bit BGR, [h, w, 3], with a longer side of at most `THUMBNAIL_SIDE`."""
    height, width = (frame.array if isinstance(frame, Clip) else frame.luma).shape[-2:]
    rgb = read_rgb(frame, working_size(height, width, THUMBNAIL_SIDE))
    return np.asarray(cv2.merge([to_uint8(plane) for plane in rgb[::-1]]), np.uint8)


def high_pass(luma: Plane) -> Plane:
    """The details of a frame that is reduced to about 96 by 54 pixels."""
    return np.asarray(luma - cv2.GaussianBlur(luma, (0, 0), _HIGH_PASS_SIGMA), np.float32)


def detail_similarity(first: Plane, second: Plane) -> float:
    """Largest correlation of two results of `high_pass` over shifts of up to a quarter of their size."""
    height, width = first.shape
    dy, dx = height // 4, width // 4
    first_centre = first[dy : height - dy, dx : width - dx]
    second_centre = second[dy : height - dy, dx : width - dx]
    return max(correlate(second, first_centre), correlate(first, second_centre))


def _content_score(first: BgrThumbnail, second: BgrThumbnail) -> float:
    """Mean difference of hue, saturation and value in OpenCV's 8-bit ranges: PySceneDetect's score."""
    hsv = [cv2.cvtColor(image, cv2.COLOR_BGR2HSV) for image in (first, second)]
    return float(cv2.absdiff(hsv[0], hsv[1]).mean())


def _begins_shot(current: _FrameStats, past: list[_FrameStats], shot_frames: int) -> bool:
    """`shot_frames` counts the frames of the present shot, with which `past` ends."""
    if current.score < _MIN_SCORE:
        return False
    if current.contrast < (_CONTRAST_AFTER_BLANK if past[-1].blank else BLANK_CONTRAST):
        return False  # a flash, the end of a fade or the start of one
    earlier, shot = past[:-shot_frames], past[-shot_frames:]
    if earlier and _best_similarity(current, earlier) > _best_similarity(current, shot) + _RETURN_MARGIN:
        return True
    recent = [stats.score for stats in past[1:]] or [0.0]
    if current.score < _MIN_SCORE_RATIO * float(np.median(recent)):
        return False
    calm_score = max(_MIN_SCORE, current.score / _CALM_RATIO)
    was_calm = len(past) > 1 and past[-1].score < calm_score  # the first frame has no score
    return _best_similarity(current, shot) < (SAME_SCENE if was_calm else _SAME_CHANGING_SCENE)


def _best_similarity(current: _FrameStats, others: list[_FrameStats]) -> float:
    return max((detail_similarity(current.thumb, one.thumb) for one in others if not one.blank), default=0.0)


def correlate(image: Plane, template: Plane) -> float:
    """Largest correlation of a template with a part of an image; 0 if the template is blank."""
    if template.std() < BLANK_CONTRAST / 4:
        return 0.0
    return float(
        np.nan_to_num(cv2.matchTemplate(image, template, cv2.TM_CCOEFF_NORMED), posinf=0.0, neginf=0.0).max()
    )

"""Holds the matte where the parser is unsure and the footage hasn't changed.

The parser is certain of most people, but wavers on furniture. A `Backdrop` remembers how the scene looked
when each pixel was decided. It follows the camera and the exposure, but not the people, so what they uncover
gets its earlier matte back. A certain observation always counts, so no plain mistake is held.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

import cv2
import numpy as np

from scenivid.imaging.filters import gaussian_blur, square_kernel, to_uint8
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.ramps import ramp
from scenivid.motion.camera import fit_camera, in_pixels
from scenivid.motion.dis import Dis, Effort

_CHANGED = (0.015, 0.04)
"""Distance in RGB from the range of a pixel's remembered neighbours, over which it has changed."""
_CHANGE_REACH = 2
"""Pixels around a change that count as changed too."""
_GRAIN_BLUR = 0.8
_CERTAIN_PRESENT = (0.9, 0.97)
_CERTAIN_ABSENT = (0.04, 0.01)
"""Probabilities over which the parser becomes certain."""
_CLEARER = 1.6
"""Growth of the mean gradient from which all is decided again, as after a fade from black or a focus pull."""
_FLARE = 0.02
"""Keeps the ratio of two dark pixels near 1."""
_UNKNOWN = -1.0
"""The colour of what has entered the frame, which matches nothing."""
_SEARCH = Dis(Effort.ROUGH)


@dataclass(frozen=True, eq=False)
class Backdrop:
    """The scene without those who pass through it, at the size of the matte."""

    image: Plane
    """Slightly blurred RGB, [h, w, 3]."""
    planes: Plane
    """The decisions, as from `matte_planes`, [4, h, w]."""
    detail: float
    """The mean gradient of its first frame."""
    observations: int = 1

    @classmethod
    def of(cls, image: Plane, planes: Plane) -> Backdrop:
        """Decide everything from one frame, [3, h, w]."""
        smooth = cv.merge([gaussian_blur(plane, _GRAIN_BLUR) for plane in image])
        detail = sum(float(np.abs(np.diff(smooth, axis=axis)).mean()) for axis in (0, 1))
        return cls(smooth, planes, detail)

    def is_outdated_by(self, view: Backdrop) -> bool:
        """Whether the current frame shows the scene much more clearly."""
        return view.detail > _CLEARER * self.detail

    def align(self, view: Backdrop) -> Backdrop:
        """Follow the camera and the exposure to the current frame.

        Whole pixels keep the backdrop sharp, and matching it directly keeps their errors from adding up.
        """
        height, width, _ = view.image.shape
        flow = _SEARCH.between(
            *(to_uint8(cv.cvtColor(one.image, cv2.COLOR_RGB2GRAY)) for one in (view, self))
        )
        camera = in_pixels(
            fit_camera(np.moveaxis(flow, 2, 0), (1 - view.planes[0]).clip(0)).view, height, width
        )

        def warp(image: Plane, outside: float) -> Plane:
            flags = cv2.INTER_NEAREST | cv2.WARP_INVERSE_MAP
            return np.asarray(
                cv.warpPerspective(image, camera, (width, height), flags=flags, borderValue=(outside,) * 4)
            )

        image = warp(self.image, _UNKNOWN)
        gains = np.median((view.image[::4, ::4] + _FLARE) / (np.abs(image[::4, ::4]) + _FLARE), (0, 1))
        planes = np.array(cv.split(warp(cv.merge(list(self.planes)), 0)))
        return replace(self, image=cv.transform(image, np.diag(gains)), planes=planes)

    def find_unchanged(self, view: Backdrop) -> Plane:
        """1 where the current frame shows this aligned backdrop, [h, w]."""
        outside = np.maximum(_exceed(view.image, self.image), _exceed(self.image, view.image))
        worst = cv.dilate(np.maximum.reduce(cv.split(outside)), square_kernel(_CHANGE_REACH))
        return np.asarray(1 - ramp(worst, *_CHANGED))

    def renew(self, view: Backdrop, estimate: Plane, settled: Plane, corrected: Plane) -> Backdrop:
        """Take over the current frame and its `estimate` where it has changed for good, or has entered.

        Args:
            settled: 1 where the frame differs from the backdrop and is calm, [h, w].
            corrected: 1 where only the decision changes, [4, h, w].
        """
        is_covered = cv.dilate(view.planes[0], square_kernel(_CHANGE_REACH)) > _CERTAIN_PRESENT[0]
        is_new = ((settled > 0.5) & ~is_covered) | (self.image[..., 0] < 0)
        image = cv.copyTo(view.image, is_new.view(np.uint8), self.image.copy())
        planes = self.planes + np.maximum(corrected, is_new) * (estimate - self.planes)
        return Backdrop(image, planes, self.detail, self.observations + 1)


def rate_certainty(observed: Plane) -> Plane:
    """1 where a probability of the parser is close to 0 or to 1."""
    return np.asarray(ramp(observed, *_CERTAIN_PRESENT) + ramp(observed, *_CERTAIN_ABSENT))


def _exceed(image: Plane, other: Plane) -> Plane:
    """How far each value lies outside the range of the other image's 3×3 neighbourhood."""
    return np.asarray(np.maximum(image - cv.dilate(other, None), cv.erode(other, None) - image))

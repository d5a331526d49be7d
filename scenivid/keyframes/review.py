"""Shows where painted images belong, before anything is tracked, so that the user can correct it."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path
from typing import Literal

import cv2

from scenivid.engine.settings import StylizeSettings, resolve_times
from scenivid.imaging.planes import cv
from scenivid.keyframes.files import Painted, list_painted
from scenivid.keyframes.frame import StillFrame, encode_png
from scenivid.keyframes.paintings import find_paintings
from scenivid.keyframes.scan import Progress, scan_video
from scenivid.keyframes.search import FrameSearch
from scenivid.machine.atomic import write_file
from scenivid.video.frame_clock import FrameClock


@dataclass(frozen=True)
class LocatedKeyframe:
    """A painted image, or a panel of a sheet, with its frame."""

    origin: Path
    panel: int | None
    """Counted from 1, row by row; None unless `origin` is a sheet."""
    file: Path
    """The panel as a PNG file, or else `origin`."""
    time: Fraction
    """Seconds after the video's first frame. For a mismatch, it is a guess."""
    problem: Literal["mismatch", "unpainted"] | None
    aligned: Path
    """A PNG file of the painting as it lies on its frame."""


def locate_keyframes(
    source: Path | str,
    painted: Painted,
    folder: Path | str,
    settings: StylizeSettings | None = None,
    progress: Progress | None = None,
    *,
    likely: Sequence[Fraction] = (),
    saved: Sequence[Fraction] = (),
) -> list[LocatedKeyframe]:
    """Split sheets into their panels, and find the frame of each panel and of each other image.

    Args:
        painted: as in `keyframe_settings`.
        folder: receives panel-N.png and aligned-N.png, which replace files of those names.
        progress: receives the frames that were read, and their total.
        likely: times of single frames that the user has saved, the latest first. They hold unless an image
            clearly shows another frame.
        saved: the same, but an opaque image is bound to one of them unless it states another time or shows
            another scene. With more images than times, they are only `likely`.

    Raises:
        DataError: there is no image, or one can't be used at all. A mismatch is only reported.
        InputError: the video can't be read.
    """
    source = Path(source)
    settings = resolve_times(source, settings or StylizeSettings())
    images = list_painted(painted, FrameClock(source, settings.reading))
    search = FrameSearch(source, scan_video(source, settings, progress), settings)
    located = []
    for number, painting in enumerate(find_paintings(images, search, likely, saved), 1):
        origin, time = painting.origin.path, painting.match.frame.time
        warped, _ = painting.warp()
        file = Path(folder, f"panel-{number}.png") if painting.panel else origin
        if painting.panel:
            write_file(file, encode_png(StillFrame(painting.image, time), source))
        aligned = Path(folder, f"aligned-{number}.png")
        straight = cv.cvtColor(warped, cv2.COLOR_mRGBA2RGBA) if warped.shape[2] == 4 else warped
        write_file(aligned, encode_png(StillFrame(straight, time), source))
        problem: Literal["mismatch", "unpainted"] | None = None if painting.fits else "mismatch"
        if painting.is_unpainted(warped):
            problem = "unpainted"
        located.append(LocatedKeyframe(origin, painting.panel, file, time, problem, aligned))
    return located

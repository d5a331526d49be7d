"""Places painted images on the frames of a video, and reports those that don't fit."""

from __future__ import annotations

from collections.abc import Sequence
from fractions import Fraction
from pathlib import Path

import numpy as np

from scenivid.errors import DataError
from scenivid.keyframes.align import aspect_ratios_match
from scenivid.keyframes.files import PaintedImage
from scenivid.keyframes.frame import format_time
from scenivid.keyframes.paintings import Painting, find_paintings
from scenivid.keyframes.sampled import SampledKeyframe
from scenivid.keyframes.scan import SampledFrame
from scenivid.keyframes.search import FrameSearch

_MIN_COVERED = 0.88
"""Fraction of its frame below which a painting is reported as cropped."""


def place_keyframes(
    images: Sequence[PaintedImage], search: FrameSearch, folder: Path
) -> tuple[list[SampledKeyframe], list[str]]:
    """Locate and align the images, and sort them by time. Of several for one frame, the last is used.

    They are stored in `folder`, at the `keyframe_size` of the search's settings.

    Returns:
        The keyframes, and warnings about what was left out or fits poorly.

    Raises:
        DataError: an image without a time matches no frame, or none is painted.
    """
    by_time: dict[Fraction, SampledKeyframe] = {}
    warnings, advice = [], "paint over a frame exported by `scenivid frame`"
    for number, painting in enumerate(find_paintings(images, search)):
        name, time = painting.name, painting.match.frame.time
        if not painting.fits:
            if painting.panel:
                warnings.append(f"{name} is left out: it matches no frame of {_describe_range(search)}")
                continue
            if painting.origin.time is None:
                raise DataError(_describe_mismatch(painting, search))
            warnings.append(f"{name} matches the frame at {format_time(time)} poorly, and is used anyway")
        image, valid = painting.warp()
        if painting.is_unpainted(image):
            warnings.append(f"{name} is skipped: nothing is painted on it")
            if painting.panel:
                advice = f"{painting.origin.path} wasn't redrawn, so pass the image that the editor returned"
            continue
        if (covered := valid.mean() / 255) < _MIN_COVERED:
            warnings.append(
                f"{name} is cropped to {100 * covered:.0f} % of its frame: the rest is synthesized"
            )
        if older := by_time.get(time):
            reason = "" if older.path == painting.origin.path else " and was saved later"
            warnings.append(f"{older.name} is skipped: {name} shows the same frame{reason}")
        file = folder / f"keyframe-{number}.npz"
        np.savez(file, source=painting.match.frame.image, painting=image, valid=valid)
        sample = SampledFrame(time + search.scan.info.start, search.scan.shot_at(time))
        by_time[time] = SampledKeyframe(
            painting.origin.path,
            painting.panel,
            name,
            painting.match.method,
            sample,
            file,
            image.shape[2] == 4,
        )
    if not by_time:
        raise DataError(f"none of the images is painted: {advice}")
    return [by_time[time] for time in sorted(by_time)], warnings


def _describe_range(search: FrameSearch) -> str:
    return f"{search.source}{' between --start and --duration' if search.is_trimmed else ''}"


def _describe_mismatch(painting: Painting, search: FrameSearch) -> str:
    binding = f"give its time as {painting.origin.path.name}@TIME"
    if painting.image.shape[2] == 4:
        return (
            f"{painting.name} is transparent and shows too little to find its frame in "
            f"{_describe_range(search)}: put the frame's number or time in its name, "
            f"such as 00012.png or key-0.500s.png, or {binding}"
        )
    shape = (
        ""
        if aspect_ratios_match(painting.match.frame.image, painting.image)
        else ", and has another aspect ratio"
    )
    return (
        f"{painting.name} matches no frame of {_describe_range(search)}{shape}: "
        f"paint over a whole frame of this video (scenivid frame), or {binding} to use it anyway"
    )

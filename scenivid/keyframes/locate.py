"""Finds the frame that an image was painted over: by its metadata, its file name, or its content."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path

from PIL import Image, UnidentifiedImageError

from scenivid.keyframes import align
from scenivid.keyframes.assignment import assign_frames
from scenivid.keyframes.frame import TIME_KEY, StillFrame, time_in_name
from scenivid.keyframes.numbering import parse_frame_number
from scenivid.keyframes.outlines import EdgeOrientations
from scenivid.keyframes.search import MAX_RADIUS_S, MIN_RADIUS_S, NEAR_BEST, FrameSearch
from scenivid.pixels import Bitmap

BY_CONTENT = "its content"
_BY_SAVING = "the frame that was saved"
_OVERRULE_MARGIN = 0.1
"""`EdgeOrientations.advantage` by which the content must indicate another frame to overrule a number."""
_STATED_CONFIDENCE = 0.6
"""`Alignment.confidence` that is enough for a frame that an image states, unless it matches another shot."""


@dataclass(frozen=True, eq=False)
class KeyframeMatch:
    """A frame that a painted image may show."""

    frame: StillFrame
    alignment: align.Alignment | None
    """None for a transparent image, which is never warped."""
    method: str
    """What identified the frame, in the words of the log message: 'its metadata', 'its content', …"""

    @classmethod
    def compare(cls, frame: StillFrame, painting: Bitmap, method: str) -> KeyframeMatch:
        return cls(frame, None if painting.shape[2] == 4 else align.align(frame.image, painting), method)

    @property
    def confidence(self) -> float:
        """At least 1 if the image shows the frame. A transparent one always does."""
        return self.alignment.confidence if self.alignment else 1.0

    def is_overruled(self, by_content: StillFrame | None, painting: Bitmap) -> bool:
        """Return whether the painting clearly shows another frame."""
        if by_content is None:
            return False
        image = self.frame.image
        named, candidate = EdgeOrientations(image), EdgeOrientations(by_content.image)
        edges = aligned = EdgeOrientations(painting, image)
        if self.alignment:  # an image that an editor has shifted matches no frame well until it is aligned
            edges = EdgeOrientations(align.warp_to_frame(image, painting, self.alignment.plain))
            aligned = EdgeOrientations(align.warp_to_frame(image, painting, self.alignment.closest))
        is_comparable = edges.correlation(candidate) > NEAR_BEST * aligned.correlation(named)
        return is_comparable and edges.advantage(candidate, named) > _OVERRULE_MARGIN


def locate_frame(
    path: Path, painting: Bitmap, search: FrameSearch, base: int = 1, likely: Sequence[Fraction] = ()
) -> KeyframeMatch | None:
    """Find the frame that an image was painted over; None if the video has no such frame.

    Args:
        painting: the image at `path`, as `read_keyframe` returns it.
        base: the result of `numbering_base`.
        likely: times of frames that the user has saved. Like a number, they hold unless they are overruled.
    """

    def compare_at(time: Fraction | None, method: str) -> list[KeyframeMatch]:
        frame = None if time is None else search.read_at(time)
        return [KeyframeMatch.compare(frame, painting, method)] if frame else []

    stated = []
    for method, time in read_stated_times(path).items():
        stated += compare_at(time, method)
        if stated and stated[-1].confidence >= 1:
            return stated[-1]
    number = parse_frame_number(path.name)
    numbered = compare_at(number.find_time(search, base), "the number in its name") if number else []
    saved = [match for time in likely for match in compare_at(time, _BY_SAVING)]
    saved.sort(key=lambda match: -match.alignment.correlation if match.alignment else 0)
    padded = numbered if number and number.padded else []
    is_known = any(match.confidence >= 1 for match in padded)
    by_content = search.find(painting, MIN_RADIUS_S if is_known else MAX_RADIUS_S)
    for match in dict.fromkeys([*padded, *saved, *numbered]):
        if match.confidence >= 1 and not match.is_overruled(by_content, painting):
            return match
    shot_at = search.scan.shot_at
    for match in stated:
        is_elsewhere = by_content is not None and shot_at(by_content.time) != shot_at(match.frame.time)
        if match.confidence >= _STATED_CONFIDENCE and not is_elsewhere:
            return match
    return KeyframeMatch.compare(by_content, painting, BY_CONTENT) if by_content else None


def locate_saved(painting: Bitmap, frames: Sequence[StillFrame], search: FrameSearch) -> KeyframeMatch | None:
    """Bind an RGB painting to one of the frames that were saved for it; None if it shows another scene.

    The first frame is preferred. Their neighbours aren't considered: if the camera moves, a painting whose
    outlines are displaced resembles one of those more.
    """
    matches = [KeyframeMatch.compare(frame, painting, _BY_SAVING) for frame in frames]
    if not (fitting := [match for match in matches if match.confidence >= 1]):
        if not matches or (found := search.find(painting, MIN_RADIUS_S)) is None:
            return None
        shot_at = search.scan.shot_at
        in_shot = (match for match in matches if shot_at(match.frame.time) == shot_at(found.time))
        return next((match for match in in_shot if match.confidence >= _STATED_CONFIDENCE), None)
    first = fitting[0]
    assert first.alignment is not None
    placed = align.warp_to_frame(first.frame.image, painting, first.alignment.plain)
    return fitting[assign_frames([placed], [match.frame.image for match in fitting], [0])[0]]


def read_stated_times(path: Path) -> dict[str, Fraction]:
    """Return the times that `scenivid frame` has left in an image, by their `KeyframeMatch.method`."""
    times = {"its metadata": _time_in_metadata(path), "the time in its name": time_in_name(path.name)}
    return {method: time for method, time in times.items() if time is not None}


def _time_in_metadata(path: Path) -> Fraction | None:
    """Read the time that `scenivid frame` stores in a PNG file, if the image editor has kept it."""
    with suppress(OSError, ValueError, SyntaxError, UnidentifiedImageError), Image.open(path) as image:
        return Fraction(str(image.info[TIME_KEY])) if TIME_KEY in image.info else None
    return None

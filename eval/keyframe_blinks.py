"""Measure whether blinks and open mouths show through a painted keyframe, and whether it then returns.

    python eval/keyframe_blinks.py CLIP... --landmarks FOLDER [--release CHECKOUT] [--keep FOLDER]

Each clip shows one face. Its first frame with open eyes and a closed mouth is painted with the filter of
keyframe_strokes.py and three bold strokes, and `scenivid stylize --painted` renders the clip. FOLDER holds
MediaPipe's face_detection_full_range.tflite and face_landmark.tflite, which only this script uses: they find
the events and align the crops of each eye and of the mouth. The reference for a frame is the same filter
applied to that frame. Printed for each event:

    peak     PSNR of the result against the reference at the peak of the event, in dB
    shown    that minus its PSNR against the reference before the event: above 0, it looks more like the event
    before   PSNR against the reference in the 3 resting frames before the event; the keyframe is left out
    after    the same in the 3 resting frames after it, when the face is often still moving

`--release` measures the scenivid of another checkout. `--keep` keeps the videos for `--reuse`.
"""

from __future__ import annotations

import argparse
import tempfile
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

import cv2
import numpy as np
from keyframe_strokes import RATE_HZ, Image, Plane, paint_keyframe, read_video, render, write

from scenivid.machine.openvino_import import core

PARTS = {"right eye": (33, 133, 159, 145), "left eye": (362, 263, 386, 374), "mouth": (61, 291, 13, 14)}
"""Landmarks of each part: its two corners, and the middle of its upper and lower lid or lip."""
EYE_SHUT = 0.72
"""Opening of an eye during an event, as a fraction of its opening in the clip's widest fifth. The landmarks
of a shut eye stay about 0.6 apart."""
EYE_OPEN = 0.88
"""The same at rest."""
MOUTH_OPEN = 0.12
"""Distance between the lips during an event, as a fraction of the width of the mouth."""
MOUTH_SHUT = 0.05
"""The same at rest."""
RESTING = 3
"""Frames that are compared on each side of an event."""
CROP = 64, 40
"""Width and height of an aligned crop, which is 1.4 times as wide as the part."""
BLUR_PX = 1.5
"""Applied before comparing, because the reference's brush marks are fixed to the screen."""


@dataclass(frozen=True)
class Event:
    """A blink of one eye, or an opening of the mouth."""

    part: str
    peak: int
    before: Sequence[int]
    after: Sequence[int]


def landmarks(frames: Sequence[Image], folder: Path) -> Plane:
    """Landmarks of the face in each frame, [T, 468, 2], in pixels."""
    options = {"INFERENCE_PRECISION_HINT": "f32", "INFERENCE_NUM_THREADS": 1}
    mesh = core().compile_model(folder / "face_landmark.tflite", "CPU", options)
    (centre, side), angle, found = face_in(frames[0], folder), 0.0, []
    for frame in (frames[0], frames[0], *frames):
        place = placed(centre, side, angle, (192, 192))
        crop = cv2.warpAffine(frame, place, (192, 192), flags=cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP)
        points = mesh(crop[None, ..., ::-1].astype(np.float32) / 255)[0].reshape(468, 3)[:, :2]
        points = points @ place[:, :2].T + place[:, 2]
        centre, side = (points.min(axis=0) + points.max(axis=0)) / 2, 1.5 * np.ptp(points, axis=0).max()
        angle = float(np.arctan2(*(points[263] - points[33])[::-1]))
        found.append(points)
    return np.array(found[2:], np.float32)


def face_in(frame: Image, folder: Path) -> tuple[Plane, float]:
    """Centre and side of a square around the most likely face in the upper square of a frame."""
    side = min(frame.shape[:2])
    network = cv2.dnn.readNetFromTFLite(str(folder / "face_detection_full_range.tflite"))
    network.setInput(cv2.dnn.blobFromImage(frame[:side, :side], 1 / 127.5, (192, 192), (127.5,) * 3, True))
    outputs = (one.reshape(48 * 48, -1) for one in network.forward(network.getUnconnectedOutLayersNames()))
    scores, boxes = sorted(outputs, key=lambda one: one.shape[1])
    best = int(scores.argmax())
    centre = boxes[best, :2] / 192 + (np.array([best % 48, best // 48]) + 0.5) / 48
    return np.asarray(centre * side, np.float32), float(1.6 * boxes[best, 2] / 192 * side)


def placed(centre: Plane, width: float, angle: float, size: tuple[int, int]) -> Plane:
    """The affine map from a crop of `size` (width, height) to a rotated rectangle in the frame."""
    turn = np.array([[np.cos(angle), -np.sin(angle)], [np.sin(angle), np.cos(angle)]]) * width / size[0]
    return np.column_stack([turn, centre - turn @ (np.array(size) / 2)]).astype(np.float32)


def phases(points: Plane, part: str) -> tuple[Plane, Plane, Plane]:
    """For each frame: how far a part is from rest, whether it is in an event, and whether it is at rest."""
    left, right, upper, lower = (points[:, index] for index in PARTS[part])
    opening = np.linalg.norm(upper - lower, axis=1) / np.linalg.norm(left - right, axis=1)
    if part == "mouth":
        return opening, opening > MOUTH_OPEN, opening < MOUTH_SHUT
    opening /= np.quantile(opening, 0.8)
    return -opening, opening < EYE_SHUT, opening > EYE_OPEN


def events(points: Plane, key: int) -> Iterator[Event]:
    """The events of a clip; each lasts from one resting frame to the next."""
    for part in PARTS:
        depth, active, resting = phases(points, part)
        rest = np.flatnonzero(resting)
        for first, end in zip([-1, *rest], [*rest, len(points)], strict=True):
            if active[first + 1 : end].any():
                peak, others = first + 1 + int(depth[first + 1 : end].argmax()), rest[rest != key]
                yield Event(
                    part,
                    peak,
                    others[others < peak][-RESTING:].tolist(),
                    others[others > peak][:RESTING].tolist(),
                )


def with_strokes(painting: Image, points: Plane) -> Image:
    """A painting with a stroke on the forehead, one on a cheek, and a ring beside the head."""
    width, at = max(2, round(float(np.ptp(points[:, 0])) / 22)), np.rint(points).astype(int).tolist()
    cv2.line(painting, at[108], at[337], (30, 30, 230), width, cv2.LINE_AA)
    cv2.line(painting, at[117], at[187], (230, 120, 20), width, cv2.LINE_AA)
    cv2.circle(painting, (painting.shape[1] // 10,) * 2, 3 * width, (20, 220, 250), width, cv2.LINE_AA)
    return painting


def crop_of(image: Image, points: Plane, part: str) -> Plane:
    """A part of the face, blurred and aligned by its corners."""
    left, right = (points[index] for index in PARTS[part][:2])
    angle = float(np.arctan2(*(right - left)[::-1]))
    place = placed((left + right) / 2, 1.4 * float(np.linalg.norm(right - left)), angle, CROP)
    soft = cv2.GaussianBlur(image, (0, 0), BLUR_PX)
    return np.asarray(
        cv2.warpAffine(soft, place, CROP, flags=cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP), np.float32
    )


def measure(clip: Path, folder: Path, words: argparse.Namespace) -> None:
    """Render one clip and print its events."""
    frames = [downscale(frame) for frame in read_video(clip)]
    points = landmarks(frames, words.landmarks)
    key = int(np.all([phases(points, part)[2] for part in PARTS], axis=0).argmax())
    folder.mkdir(parents=True, exist_ok=True)
    source, image, output = (
        folder.resolve() / name for name in ("source.mkv", f"key-{key / RATE_HZ:.3f}s.png", "made.mkv")
    )
    if not words.reuse:
        write(frames, source)
        cv2.imwrite(str(image), with_strokes(paint_keyframe(frames[key]), points[key]))
        seconds, megabytes = render(source, image, output, words.release, ())
        print(f"{clip.stem}: keyframe {key}, {seconds:.1f} s, {megabytes:.0f} MB")
    result, references = read_video(output), dict[int, Image]()

    def psnr(part: str, numbers: Sequence[int], against: int | None = None) -> float:
        errors = []
        for number in numbers:
            other = number if against is None else against
            if other not in references:
                references[other] = paint_keyframe(frames[other])
            difference = crop_of(result[number], points[number], part) - crop_of(
                references[other], points[other], part
            )
            errors.append(np.square(difference).mean())
        return float(10 * np.log10(255**2 / np.mean(errors))) if errors else np.nan

    for event in events(points, key):
        part, rest = event.part, (event.before or [key])[0]
        peak = psnr(part, [event.peak])
        shown = peak - psnr(part, [event.peak], rest)
        before, after = psnr(part, event.before), psnr(part, event.after)
        figures = f"{peak:5.1f} {shown:+6.1f} {before:7.1f} {after:6.1f} {after - before:+7.1f}"
        print(f"{clip.stem:8} {part:10} {event.peak:5} {figures}", flush=True)


def downscale(frame: Image) -> Image:
    """A frame at the size at which keyframes are painted: at most 540 pixels on the shorter side."""
    scale = min(1.0, 540 / min(frame.shape[:2]))
    return np.asarray(cv2.resize(frame, None, fx=scale, fy=scale, interpolation=cv2.INTER_AREA), np.uint8)


def main() -> None:
    """Measure and print a table."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("clips", type=Path, nargs="+", help="short videos of one face each")
    parser.add_argument("--landmarks", type=Path, required=True, help="a folder with MediaPipe's models")
    parser.add_argument("--release", type=Path, help="another checkout, whose scenivid is measured")
    parser.add_argument("--keep", type=Path, help="a folder for the videos")
    parser.add_argument("--reuse", action="store_true", help="measure the videos in --keep without rendering")
    words = parser.parse_args()
    print("clip     part       frame  peak  shown  before  after  change")
    for clip in words.clips:
        with tempfile.TemporaryDirectory(prefix="scenivid-") as scratch:
            measure(clip, (words.keep or Path(scratch)) / clip.stem, words)


if __name__ == "__main__":
    main()

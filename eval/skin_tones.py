"""Measure how much styles change skin: CIELAB lightness and hue of the cheeks, before and after.

    python eval/skin_tones.py PORTRAITS --detector face_detection_full_range.tflite --style aozora cel gouache

PORTRAITS is a directory of images with one face each. The detector is MediaPipe's full-range face detector.
Portraits are sorted by the lightness of their cheeks and split into six groups. The exit status is 1 if the
mean absolute change in any group exceeds 8 in L* or 8° in hue. With --bad-light, the portraits are also
underexposed and lit by tungsten, and their cheeks are compared with the well-lit result.
`anime` changes the filmed colours on purpose; people_blind.py rates it.
"""

from __future__ import annotations

import argparse
import sys
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid import StylizeSettings
from scenivid.engine.model_cache import ModelCache
from scenivid.engine.still import stylize_frame
from scenivid.pixels import Clip

Pixels = NDArray[np.uint8]
"""RGB, [H, W, 3]."""
Values = NDArray[np.float64]
GROUPS = 6
TOLERANCE = 8.0
"""Largest accepted change, in L* and in degrees of hue."""
_BAD_LIGHT = {"−1.5 stops": (2**-1.5,) * 3, "tungsten": (1.0, 0.72, 0.42)}
"""Factors on linear RGB."""
_GAMMA = 2.2
_GREY = 5.0
"""Chroma below which hue is meaningless: such portraits count for lightness only."""
_DETECTOR_SIDE = 192
"""Side of the detector's input, in pixels."""
_ANCHORS = 48
"""Side of the detector's grid of anchors."""


@dataclass(frozen=True, eq=False)
class Portrait:
    """An image and masks, bool [H, W], of the regions that are measured."""

    pixels: Pixels
    cheeks: NDArray[np.bool_]
    eyes: NDArray[np.bool_]
    """The darkest quarter of the pixels around the centres of the eyes."""
    face: NDArray[np.bool_]
    """A disc around the nose. Flat paint removes the cheeks' own shading, but should keep this median."""

    def measure(self, pixels: Pixels) -> Values:
        """L*, chroma and hue in degrees of the cheeks, and L* of the eyes and of the face, in `pixels`."""
        lab = _lab(pixels)
        light, a, b = lab[self.cheeks].mean(0)
        cheeks = light, np.hypot(a, b), np.degrees(np.arctan2(b, a))
        return np.array([*cheeks, lab[self.eyes, 0].mean(), np.median(lab[self.face, 0])])


def find_portrait(detector: cv2.dnn.Net, pixels: Pixels) -> Portrait | None:
    """Locate the most confident face; None if there is none."""
    small = cv2.resize(pixels, (_DETECTOR_SIDE, _DETECTOR_SIDE), interpolation=cv2.INTER_AREA)
    detector.setInput(cv2.dnn.blobFromImage(small, 1 / 127.5, mean=(127.5,) * 3))
    outputs = detector.forward(detector.getUnconnectedOutLayersNames())
    logits, boxes = sorted((out.reshape(_ANCHORS**2, -1) for out in outputs), key=lambda out: out.shape[1])
    best = int(logits.argmax())
    if logits[best, 0] < 0:
        return None
    anchor = (np.array([best % _ANCHORS, best // _ANCHORS]) + 0.5) / _ANCHORS
    points = (boxes[best, 4:12].reshape(4, 2) / _DETECTOR_SIDE + anchor) * pixels.shape[1::-1]
    right, left, _, mouth = points @ (1, 1j)
    rows, columns = np.indices(pixels.shape[:2])

    def discs(radius: float, *centres: complex) -> NDArray[np.bool_]:
        distance = np.min([np.abs(columns + 1j * rows - centre) for centre in centres], 0)
        return np.asarray(distance < radius * abs(left - right))

    down = 0.55 * (mouth - (left + right) / 2)
    eyes, light = discs(0.09, right, left), _lab(pixels)[..., 0]
    eyes &= light <= np.quantile(light[eyes], 0.25)
    return Portrait(
        pixels, discs(0.13, right + down, left + down), eyes, discs(0.7, (left + right) / 2 + down)
    )


def report(style: str, before: Values, after: Values, reference: Values | None = None) -> bool:
    """Print a row for each group of `Portrait.measure` results, [N, 5]; return whether all are acceptable.

    The groups are those of `before`, from which changes are measured unless there is a `reference`.
    """
    reference = before if reference is None else reference
    acceptable = True
    for number, group in enumerate(np.array_split(np.argsort(before[:, 0]), GROUPS), 1):
        old, new = reference[group], after[group]
        coloured = old[:, 1] >= _GREY
        light = np.abs(new[:, 0] - old[:, 0])
        hue = np.abs((new[:, 2] - old[:, 2] + 180) % 360 - 180)[coloured] if coloured.any() else np.zeros(1)
        face = np.abs(new[:, 4] - old[:, 4])
        means = [f"{a:.0f} → {b:.0f}" for a, b in zip(old.mean(0), new.mean(0), strict=True)]
        changes = [f"{change.mean():.1f} ({change.max():.1f})" for change in (light, hue, face)]
        print("|", " | ".join([style, str(number), means[0], *changes, means[1], means[3]]), "|", flush=True)
        acceptable &= bool(max(light.mean(), hue.mean()) <= TOLERANCE)
    return acceptable


def _stylize(images: Iterable[Pixels], style: str) -> list[Pixels]:
    settings, cache = StylizeSettings(style=style), ModelCache()
    clips = (Clip(np.moveaxis(image, 2, 0)[None].copy(), (Fraction(0),)) for image in images)
    return [
        np.moveaxis(stylize_frame(clip, settings, cache).array[0], 0, 2).astype(np.uint8) for clip in clips
    ]


def _measure(portraits: list[Portrait], images: list[Pixels]) -> Values:
    return np.array([one.measure(pixels) for one, pixels in zip(portraits, images, strict=True)])


def _bad_light_errors(portraits: list[Portrait], well_lit: list[Pixels], style: str) -> Iterator[str]:
    for name, factors in _BAD_LIGHT.items():
        gains = np.power(factors, 1 / _GAMMA)
        results = _stylize((np.rint(one.pixels * gains).astype(np.uint8) for one in portraits), style)
        errors = [
            np.linalg.norm((_lab(result) - _lab(expected))[one.cheeks].mean(0))
            for one, result, expected in zip(portraits, results, well_lit, strict=True)
        ]
        yield f"{style}, {name}: mean ΔE from the well-lit result {np.mean(errors):.1f}"


def _lab(pixels: Pixels) -> Values:
    return np.asarray(cv2.cvtColor(pixels.astype(np.float32) / 255, cv2.COLOR_RGB2Lab), np.float64)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("portraits", type=Path)
    parser.add_argument("--detector", type=Path, required=True, help="face_detection_full_range.tflite")
    parser.add_argument("--style", nargs="+", default=["aozora", "cel", "gouache"], help="names or files")
    parser.add_argument("--against", help="measure changes from this style instead of from the photo")
    parser.add_argument("--every", type=int, default=1, help="measure only every Nth image")
    parser.add_argument("--bad-light", action="store_true", help="also measure underexposure and a cast")
    args = parser.parse_args()
    if not args.portraits.is_dir() or not args.detector.is_file() or args.every < 1:
        parser.error("expected a directory of portraits, an existing detector file and --every of 1 or more")
    detector = cv2.dnn.readNetFromTFLite(str(args.detector))
    paths = sorted(
        path for path in args.portraits.iterdir() if path.suffix.lower() in (".jpg", ".jpeg", ".png")
    )
    images = [cv2.imread(str(path), cv2.IMREAD_COLOR_RGB) for path in paths[:: args.every]]
    found = [find_portrait(detector, np.asarray(image, np.uint8)) for image in images if image is not None]
    portraits = [portrait for portrait in found if portrait is not None]
    if len(portraits) < GROUPS:
        parser.error(f"found {len(portraits)} faces in {args.portraits}; at least {GROUPS} are needed")
    print(f"Faces found in {len(portraits)} of {len(images)} images. Group 1 is the darkest.\n")
    print(
        "| style | group | L* | ΔL*: mean (max) | Δhue: mean (max) | ΔL* of face | chroma | L* of eyes |\n"
        + "|---" * 8
        + "|"
    )
    photos = [one.pixels for one in portraits]
    before, results = _measure(portraits, photos), []
    reference = _measure(portraits, _stylize(photos, args.against)) if args.against else None
    errors: list[str] = []
    for style in args.style:
        stylized = _stylize(photos, style)
        results.append(report(style, before, _measure(portraits, stylized), reference))
        if args.bad_light:
            errors += _bad_light_errors(portraits, stylized, style)
    print("", *errors, sep="\n")
    return int(not all(results))


if __name__ == "__main__":
    sys.exit(main())

"""Decides which images to drop from a data set: dark, blank, blurred, text, faces and near-duplicates."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Literal

import cv2
import numpy as np

from scenivid.errors import CheckpointError, ConfigError
from scenivid.training.prepare.crops import Image, luma, resize_area
from scenivid.training.prepare.quality import blur_score, find_text, flat_fraction
from scenivid.weights.download import load_published
from scenivid.weights.extras import YUNET

_MAX_COLOUR_DIFFERENCE = 14.0
"""Largest mean difference between the colours of near-duplicates, in 8-bit levels."""
_TITLE_FLATNESS = 0.68
"""Fraction of flat area from which an image with text is a title card."""
_CREDITS_COVERAGE = 0.08
"""Fraction of an image covered by text from which it counts as credits."""
Reason = Literal[
    "unreadable", "missing", "small", "dark", "blank", "text card", "blurred", "faces", "near-duplicate"
]
REASONS: dict[str, str] = {
    "unreadable": "can't be decoded",
    "missing": "is in the list but not in the video",
    "small": "too few pixels inside the bars",
    "dark": "hardly any light",
    "blank": "one colour, or nearly",
    "text card": "text on a plain background, or text throughout",
    "blurred": "no sharp edges, even when downscaled",
    "faces": "faces cover too much of it",
    "near-duplicate": "near-duplicate of an image that was kept",
}
"""Descriptions of the reasons, in the order in which they are checked; the first match is reported."""
FaceCoverage = Callable[[Image], float]
"""Maps RGB, [h, w, 3], to the fraction of its area that faces cover."""
_MIN_FACE_SCORE = 0.7
"""A lower threshold finds more faces, but also gives more false positives."""


def perceptual_hash(image: Image) -> bytes:
    """Fingerprint an RGB image, [H, W, 3], to find near-duplicates.

    The first 8 bytes say which low DCT frequencies of the luma are above their median (pHash). The other 48
    are the mean RGB of a 4 × 4 grid.
    """
    small = cv2.resize(luma(image), (32, 32), interpolation=cv2.INTER_AREA).astype(np.float32)
    low = cv2.dct(small)[:8, :8].ravel()
    bits = low > np.median(low[1:])
    return np.packbits(bits).tobytes() + resize_area(image, (4, 4)).tobytes()


class DuplicateIndex:
    """The hashes and names of the images kept so far."""

    def __init__(self) -> None:
        self._names: list[str] = []
        self._layouts, self._colours = bytearray(), bytearray()

    def add(self, image_hash: bytes, name: str) -> None:
        self._names.append(name)
        self._layouts += image_hash[:8]
        self._colours += image_hash[8:]

    def find_duplicate(self, image_hash: bytes, bits: int) -> str | None:
        """Name the closest kept image with similar colours and a pHash within `bits` bits, or None."""
        layout = np.frombuffer(image_hash[:8], np.uint64)
        distances = np.bitwise_count(np.frombuffer(self._layouts, np.uint64) ^ layout)
        near = np.flatnonzero(distances <= bits)
        colours = np.frombuffer(self._colours, np.uint8).reshape(-1, 48)[near].astype(np.int16)
        difference = np.abs(colours - np.frombuffer(image_hash[8:], np.uint8)).mean(axis=1)
        near = near[difference <= _MAX_COLOUR_DIFFERENCE]
        return self._names[int(near[np.argmin(distances[near])])] if len(near) else None


@dataclass(frozen=True)
class Rules:
    """Conditions that an image must meet."""

    bars: bool = True
    """Crop black bars."""
    smallest: int = 192
    """Minimum shorter side inside the bars, in pixels."""
    darkest: float = 0.07
    """Minimum mean luma, 0..1."""
    flattest: float = 0.025
    """Minimum standard deviation of luma, 0..1."""
    blurriest: float = 0.6
    """Maximum `quality.blur_score`, 0..1; 1 accepts any."""
    text: bool = True
    """Drop title cards and credits."""
    alike: int | None = 8
    """Largest Hamming distance (of 64 bits) between the hashes of near-duplicates; none = keep them."""
    faces: Literal["keep", "drop"] = "keep"
    """"drop" needs the weights of YuNet (`scenivid weights fetch yunet`)."""
    faces_share: float = 0.12
    """Fraction of the area that faces may cover, with faces = "drop"."""

    def __post_init__(self) -> None:
        if self.alike is not None and not 0 <= self.alike <= 32:
            raise ConfigError("rules.alike must be between 0 and 32 (of 64 bits)")
        if self.smallest < 16:
            raise ConfigError("rules.smallest must be at least 16 pixels")
        for name in ("darkest", "flattest", "blurriest", "faces_share"):
            if not 0 <= getattr(self, name) <= 1:
                raise ConfigError(f"rules.{name} must be between 0 and 1")


@dataclass(frozen=True)
class Verdict:
    """Whether an image is kept, or why it is dropped."""

    reason: Reason | None
    hash: bytes
    detail: str = ""
    """The measurement that decided, or the name of the similar image."""

    @property
    def kept(self) -> bool:
        return self.reason is None


def check_image(
    image: Image, shorter: int, rules: Rules, duplicates: DuplicateIndex, faces: FaceCoverage | None = None
) -> Verdict:
    """Check an image against the rules, without adding it to `duplicates`.

    Args:
        image: RGB without black bars, downscaled by `crops.analysis_copy`.
        shorter: its shorter side before downscaling, in pixels.
        faces: required if the rules drop faces.
    """
    grey, image_hash = luma(image), perceptual_hash(image)
    mean, contrast = float(grey.mean()) / 255, float(grey.std()) / 255
    if shorter < rules.smallest:
        return Verdict("small", image_hash, f"{shorter} px")
    if mean < rules.darkest:
        return Verdict("dark", image_hash, f"mean luma {mean:.3f}")
    if contrast < rules.flattest or float(np.ptp(grey)) == 0:
        return Verdict("blank", image_hash, f"contrast {contrast:.3f}")
    if rules.text:
        lines, coverage = find_text(grey)
        flat = flat_fraction(grey)
        is_title = lines >= 1 and coverage >= 0.003 and flat >= _TITLE_FLATNESS
        if is_title or (lines >= 3 and coverage >= _CREDITS_COVERAGE):
            detail = f"{lines} lines on {coverage:.1%}, {flat:.0%} flat"
            return Verdict("text card", image_hash, detail)
    blur = blur_score(grey)
    if blur > rules.blurriest:
        return Verdict("blurred", image_hash, f"blur {blur:.2f}")
    if rules.faces == "drop" and faces is not None:
        coverage = faces(image)
        if coverage > rules.faces_share:
            return Verdict("faces", image_hash, f"{coverage:.0%} of the area")
    if rules.alike is not None:
        original = duplicates.find_duplicate(image_hash, rules.alike)
        if original is not None:
            return Verdict("near-duplicate", image_hash, f"of {original}")
    return Verdict(None, image_hash)


def load_face_detector(weights: Path | None = None) -> FaceCoverage:
    """Return a function that gives the fraction of an image that faces cover.

    It uses YuNet (Wu et al. 2023), which was trained on photographs and finds only some drawn faces.

    Args:
        weights: its ONNX file; None takes the cache, or fetches the published one.

    Raises:
        CheckpointError: the file can't be obtained, or is another network's.
    """
    detector = load_published(YUNET, _load_yunet, weights=weights)[1]

    def coverage(image: Image) -> float:
        height, width = image.shape[:2]
        detector.setInputSize((width, height))
        faces: Any = detector.detect(cv2.cvtColor(image, cv2.COLOR_RGB2BGR))[1]
        if faces is None:
            return 0.0
        area = (faces[:, 2] * faces[:, 3]).sum() / (height * width)
        return min(1.0, float(area))

    return coverage


def _load_yunet(path: Path) -> cv2.FaceDetectorYN:
    try:
        return cv2.FaceDetectorYN.create(str(path), "", (320, 320), _MIN_FACE_SCORE)
    except cv2.error as exc:
        raise CheckpointError(f"{path} is not YuNet's ONNX file") from exc

"""A synthesized frame has the keyframe's lines, colours and brush texture."""

from __future__ import annotations

import cv2
import numpy as np
from paintings import scene

from scenivid.keyframe_rendering.redraw import NEUTRAL_TEXTURE
from scenivid.keyframes.synthesis import ExamplePair, KeyframeSynthesizer
from scenivid.pixels import Bitmap

SIZE = (160, 240)
ALL = np.ones(SIZE, np.bool_)


def paint(image: Bitmap) -> Bitmap:
    """Paint with inverted colours, dark lines along edges, and fine brush marks."""
    grey = cv2.GaussianBlur(cv2.cvtColor(image, cv2.COLOR_RGB2GRAY), (0, 0), 1).astype(np.float32)
    line = np.hypot(cv2.Sobel(grey, -1, 1, 0), cv2.Sobel(grey, -1, 0, 1)) > 60
    marks = np.random.default_rng(0).normal(0, 8, (*image.shape[:2], 1))
    result = 255.0 - image[..., ::-1] * 0.8 + marks
    result[line] = 20
    return np.asarray(np.clip(result, 0, 255), np.uint8)


def fine_energy(image: Bitmap) -> float:
    """High-frequency energy."""
    grey = cv2.cvtColor(image, cv2.COLOR_RGB2GRAY).astype(np.float32)
    return float(np.square(grey - cv2.GaussianBlur(grey, (0, 0), 4)).mean())


def test_another_frame_gets_the_colours_lines_and_texture_of_the_keyframe() -> None:
    source, target = scene(1, SIZE[1], SIZE[0]), scene(2, SIZE[1], SIZE[0])
    expected, result = (
        paint(target),
        KeyframeSynthesizer([ExamplePair(source, paint(source), ALL)]).synthesize(target, ALL).paint,
    )
    difference = np.abs(result.astype(int) - expected).mean()
    assert difference < 0.35 * np.abs(target.astype(int) - expected).mean()
    assert 0.6 < fine_energy(result) / fine_energy(expected) < 1.4


def test_only_the_masked_area_is_synthesized() -> None:
    source, mask = scene(1, SIZE[1], SIZE[0]), np.zeros(SIZE, np.bool_)
    synthesizer = KeyframeSynthesizer([ExamplePair(source, paint(source), ALL)])
    assert not synthesizer.synthesize(source, mask).paint.any()
    mask[:40, :50] = True
    assert (synthesizer.synthesize(source, mask).guide[42:, :, 3] == NEUTRAL_TEXTURE).all()
    result = synthesizer.synthesize(source, mask).paint
    assert result[:40, :50].any(axis=2).mean() > 0.9 and not result[42:].any() and not result[:, 52:].any()

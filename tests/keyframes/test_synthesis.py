"""A frame that nobody painted is drawn as somebody painted others: lines, colours and brushwork."""

from __future__ import annotations

import cv2
import numpy as np
from paintings import scene

from scenivid.keyframes.rendering.redraw import NO_MARKS
from scenivid.keyframes.synthesis import ExamplePair, KeyframeSynthesizer
from scenivid.pixels import Bitmap

SIZE = (160, 240)
ALL = np.ones(SIZE, np.bool_)


def painted(picture: Bitmap) -> Bitmap:
    """Colours turned round, dark lines where things end, and fine marks."""
    grey = cv2.GaussianBlur(cv2.cvtColor(picture, cv2.COLOR_RGB2GRAY), (0, 0), 1).astype(np.float32)
    line = np.hypot(cv2.Sobel(grey, -1, 1, 0), cv2.Sobel(grey, -1, 0, 1)) > 60
    marks = np.random.default_rng(0).normal(0, 8, (*picture.shape[:2], 1))
    made = 255.0 - picture[..., ::-1] * 0.8 + marks
    made[line] = 20
    return np.asarray(np.clip(made, 0, 255), np.uint8)


def fine(picture: Bitmap) -> float:
    """Energy above a blur."""
    grey = cv2.cvtColor(picture, cv2.COLOR_RGB2GRAY).astype(np.float32)
    return float(np.square(grey - cv2.GaussianBlur(grey, (0, 0), 4)).mean())


def test_another_frame_has_the_painters_colours_lines_and_marks() -> None:
    known, other = scene(1, SIZE[1], SIZE[0]), scene(2, SIZE[1], SIZE[0])
    aim, made = (
        painted(other),
        KeyframeSynthesizer([ExamplePair(known, painted(known), ALL)]).drawn(other, ALL).paint,
    )
    apart = np.abs(made.astype(int) - aim).mean()
    assert apart < 0.35 * np.abs(other.astype(int) - aim).mean()
    assert 0.6 < fine(made) / fine(aim) < 1.4


def test_only_what_is_asked_for_is_drawn() -> None:
    known, some = scene(1, SIZE[1], SIZE[0]), np.zeros(SIZE, np.bool_)
    manner = KeyframeSynthesizer([ExamplePair(known, painted(known), ALL)])
    assert not manner.drawn(known, some).paint.any()
    some[:40, :50] = True
    assert (manner.drawn(known, some).guide[42:, :, 3] == NO_MARKS).all()
    made = manner.drawn(known, some).paint
    assert made[:40, :50].any(axis=2).mean() > 0.9 and not made[42:].any() and not made[:, 52:].any()

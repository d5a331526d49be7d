"""Textures: what they draw, how they follow the scene, and how they work with other options."""

from dataclasses import replace
from fractions import Fraction

import cv2
import numpy as np
import pytest
from landscapes import as_bytes, canvas, landscape

from scenivid import Effects, StylizeSettings
from scenivid.effects.textures import patterns
from scenivid.effects.textures.anchors import Anchor
from scenivid.effects.textures.history import TextureMotion
from scenivid.effects.textures.parameters import (
    TEXTURES,
    Film,
    Paper,
    Pen,
    Screentone,
    Textures,
    Wash,
)
from scenivid.errors import ConfigError
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.colour import luma_of
from scenivid.imaging.planes import Planes
from scenivid.motion.dis import Effort
from scenivid.motion.planes import MotionAnalyser
from scenivid.pixels import Clip
from scenivid.stages.composite.stage import Composite
from scenivid.stages.frame import Frame

STYLES = ("manga", "watercolor", "retro")
ALL = Textures(**{name: kind() for name, kind in TEXTURES.items()})
SKINS = (242, 207, 181), (198, 140, 104), (141, 92, 66), (99, 66, 54), (73, 46, 36), (60, 50, 43)


def of(style):
    return StylizeSettings(style).effects.textures


def composited(textures, clips, strength=1.0, cuts=(0,), **options):
    stage = Composite(Effects(textures=textures), strength, **options)
    analyser, results = MotionAnalyser(*Canvas.of(clips[0]).size, effort=Effort.FINE), []
    for number, clip in enumerate(clips):
        canvas, cut = Canvas.of(clip), number in cuts
        motion = analyser.step(Planes(canvas.luma, canvas.chroma), cut)
        results.append(stage(Frame(clip, number, cut=cut, motion=motion, result=clip)).result)
    return results


def textured(textures, frames, **options):
    """RGB in 0..1, [t, h, w, 3], with no model before the textures."""
    clips = [Clip(as_bytes(rgb).transpose(2, 0, 1)[None].copy(), (Fraction(0),)) for rgb in frames]
    done = composited(textures, clips, **options)
    return np.stack([one.array[0].transpose(1, 2, 0) for one in done]).astype(np.float32) / 255


def face(skin):
    """A patch of skin with an eye, before a pale blue wall."""
    rgb = np.full((160, 200, 3), (200, 215, 235), np.uint8)
    cv2.circle(rgb, (100, 80), 70, skin, -1)
    cv2.ellipse(rgb, (100, 50), (16, 7), 0, 0, 360, (190, 185, 180), -1)
    cv2.circle(rgb, (100, 50), 6, (18, 14, 14), -1)
    return rgb.astype(np.float32) / 255


CHEEK, PUPIL, WHITE = np.s_[85:125, 80:120], np.s_[49:52, 99:102], np.s_[49:52, 109:112]


def test_manga_gives_darker_skin_a_denser_screen_but_never_black_or_hatching():
    results = [textured(of("manga"), [face(skin)])[0] for skin in SKINS]
    tones = [rgb[CHEEK].mean() for rgb in results]
    assert tones[0] > 0.99 and 0.5 < tones[-1] < 0.9 and (np.diff(tones) < 0.01).all()
    dotted = replace(of("manga"), screentone=Screentone(hatching=0))
    for skin, rgb in zip(SKINS, results, strict=True):
        assert np.array_equal(rgb[CHEEK], textured(dotted, [face(skin)])[0][CHEEK])
        assert np.ptp(rgb, axis=2).max() == 0


@pytest.mark.parametrize("style", ["watercolor", "retro"])
def test_skin_keeps_its_depth_and_hue(style):
    for skin in SKINS:
        pair = face(skin), textured(of(style), [face(skin)])[0]
        before, after = (cv2.cvtColor(rgb, cv2.COLOR_RGB2Lab)[CHEEK].mean((0, 1)) for rgb in pair)
        turn = np.degrees(np.arctan2(after[2], after[1]) - np.arctan2(before[2], before[1]))
        assert abs(after[0] - before[0]) < 8 and abs(turn) < 8  # the limits of eval/skin_tones.py


@pytest.mark.parametrize("style", STYLES)
def test_eyes_stay_readable_on_every_skin(style):
    for skin in SKINS:
        luma = luma_of(textured(of(style), [face(skin)])[0])
        assert luma[WHITE].mean() - luma[PUPIL].mean() > 0.4


@pytest.mark.parametrize("period", [5, 10, 19])
def test_a_screen_has_the_same_tone_at_any_shift(period):
    for shift in np.random.default_rng(0).random((8, 2)) * period:
        assert patterns.dots(period, 0.27, shift).mean() / 255 == pytest.approx(0.73, abs=0.005)


@pytest.mark.parametrize("size", [(1280, 720), (854, 480), (640, 360)])
def test_a_1080p_screen_makes_no_moire_when_scaled_down_without_a_filter(size):
    screen = np.tile(patterns.dots(10, 0.27, (0.3, 0.6)), (108, 192)).astype(np.float32)
    beats = cv2.GaussianBlur(cv2.resize(screen, size), (0, 0), 2.5)[20:-20, 20:-20]
    assert beats.std() < 1  # in 8-bit levels


@pytest.mark.parametrize("kind", [Screentone, Wash, Paper])
@pytest.mark.parametrize("anchor", ["scene", "paper"])
def test_a_pattern_follows_a_pan_or_stays_as_asked(kind, anchor):
    world = landscape(180, 340, skyline=0.0) * 1.5
    world[60:120, 110:230] = 0.3, 0.4, 0.5
    textures = Textures(**{kind.__name__.lower(): kind(anchor=anchor)})
    first, *_, last = textured(textures, [world[:, 2 * i : 2 * i + 320] for i in range(5)])[..., 1]
    stayed, moved = (np.abs(last[80:100, 135:190] - first[80:100, x : x + 55]).mean() for x in (135, 143))
    assert moved < stayed / 3 if anchor == "scene" else stayed < moved / 3


def test_grain_keeps_its_size_through_a_long_zoom():
    y, x = np.mgrid[-45:45, -80:80].astype(np.float32)
    zoom, anchor, slopes = TextureMotion(np.dstack([x, y]) * -0.01, (0.0, 0.0)), Anchor(), []
    for frame in range(200):  # seven times the magnification
        if frame % 10 == 0:
            grain = anchor.advected(patterns.noise_tile(1.0, False), (90, 160))[0]
            slopes.append(np.diff(grain).std() / grain.std())
        anchor = anchor.moved(zoom)
    assert min(slopes) > 0.65 * slopes[0]


@pytest.mark.parametrize("style", STYLES)
def test_noise_in_a_still_shot_is_not_amplified_into_boiling(style):
    rng = np.random.default_rng(0)
    frames = [landscape(96, 160) + rng.normal(0, 0.004, (96, 160, 1)).astype("f4") for _ in range(6)]
    steady, alone = (np.diff(textured(of(style), frames, consistency=value), axis=0) for value in (0.7, 0))
    assert steady.std() < 0.4 * alone.std()


@pytest.mark.parametrize("style", STYLES)
def test_a_feature_that_vanishes_leaves_no_ghost(style):
    with_eye, without = face(SKINS[0]), face(SKINS[0])
    without[40:61, 80:121] = without[100, 100]
    after, alone = textured(of(style), [with_eye] * 3 + [without] * 2)[-1], textured(of(style), [without])[0]
    assert np.abs(after - alone)[PUPIL].max() < 0.04


def test_halation_surrounds_a_lamp_but_does_not_redden_a_coat_on_pale_ground():
    night, day = np.full((2, 360, 640, 3), (0.08, 0.1, 0.16), np.float32)
    night[170:190, 330:350], day[:, :310], day[:, 330:] = 1, 0.85, 0.85
    lamp, coat = (textured(Textures(film=Film(fade=0)), [rgb])[0][180, 326] for rgb in (night, day))
    assert lamp[0] - lamp[2] > 0.15 and coat[0] - coat[2] < 0.05


def test_nothing_is_carried_across_a_cut():
    frames = [landscape(64, 120, seed)[:, shift : shift + 96] for seed in (0, 1) for shift in (0, 3)]
    assert np.array_equal(textured(ALL, frames, cuts=(0, 2))[2:], textured(ALL, frames[2:]))


def test_ink_and_strength_fade_lines_and_textures():
    rgb, pen = face(SKINS[0]), Textures(pen=Pen())
    none, half, full = (textured(pen, [rgb], ink=ink)[0] for ink in (0, 0.5, 1))
    assert np.abs(none - rgb).max() < 0.005 and (rgb - full).max() > 0.7
    assert np.abs(half - (none + full) / 2).max() < 0.01
    half, full = (textured(of("manga"), [rgb], strength=strength)[0] for strength in (0.5, 1))
    assert np.abs(half - (rgb + full) / 2).max() < 0.01


@pytest.mark.parametrize("textures", [ALL, replace(ALL, screentone=None)])
@pytest.mark.parametrize("size", [(1, 1), (2, 301), (33, 17), (500, 26)])
def test_any_size_and_depth_works_and_alpha_is_kept(size, textures):
    rng = np.random.default_rng(0)
    alpha = rng.integers(0, 2**16, (1, 1, *size), np.uint16)
    pixels = rng.integers(0, 2**16, (3, 1, 3, *size), np.uint16)
    done = composited(textures, [Clip(one, (Fraction(0),), alpha=alpha) for one in pixels])[-1]
    assert done.array.shape == pixels[0].shape and done.array.dtype == np.uint16
    assert np.array_equal(done.opacity, alpha)


def test_black_and_white_footage_gets_no_colour_from_a_wash():
    grey = np.repeat(landscape(64, 96)[..., 1:2], 3, axis=2)
    assert np.abs(canvas(textured(Textures(wash=Wash()), [grey])[0]).chroma).max() < 0.004


@pytest.mark.parametrize(
    ("kind", "values"),
    [(Pen, {"weight": 9}), (Pen, {"color": "red"}), (Wash, {"pooling": "1"}), (Paper, {"anchor": "camera"})],
)
def test_a_wrong_parameter_is_named(kind, values):
    with pytest.raises(ConfigError, match=f"{kind.__name__.lower()}.{next(iter(values))} must be"):
        kind(**values)

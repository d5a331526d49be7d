"""The matte of the overlays is steady, and the source shows through it."""

from fractions import Fraction

import cv2
import numpy as np
import pytest
from small_runs import read_array

from scenivid import StylizeSettings, frames, stylize
from scenivid.pixels import Clip
from scenivid.stages.overlays.cards import add_card
from scenivid.stages.overlays.copying import copy_overlays
from scenivid.stages.overlays.tracking import carry_overlays, track_overlays

SIZE = (96, 192)
PAN = np.stack([np.full((12, 24), 3 / 8, np.float32), np.zeros((12, 24), np.float32)])
"""The flow of `scenery`, which moves by three pixels in each frame."""


def scenery(number=0):
    cells = np.random.default_rng(0).uniform(40, 150, (12, 40))
    return np.uint8(cv2.resize(cells, (320, SIZE[0]), interpolation=cv2.INTER_CUBIC))[:, 3 * number :][
        :, :192
    ]


def letters(text="Hello", left=30):
    return cv2.putText(np.zeros(SIZE, np.uint8), text, (left, 60), 0, 1, 255, 3) > 127


def follow(shots, flow=PAN, faces=None):
    """The opacity of each frame, which is its luma, its strokes and the network's probability of them."""
    track, opacities = None, []
    for luma, strokes, probability in shots:
        luma = np.where(strokes, np.uint8(250), luma)
        track = track_overlays(track, luma, np.float32(probability) * strokes, flow, faces)
        opacities.append(track.overlays.opacity / 255 if track.overlays else np.zeros(SIZE))
    return opacities


def test_a_caption_shows_at_once_and_does_not_blink_when_the_network_misses_it():
    probabilities = [0, 0.995, 0.6, 0, 0.1, 0.995, 0.4]
    shown = follow((scenery(n), letters() & (n > 0), one) for n, one in enumerate(probabilities))
    assert shown[0].max() == 0
    assert min(one[letters()].mean() for one in shown[1:]) > 0.97


@pytest.mark.parametrize("background", [scenery(), np.full(SIZE, 235, np.uint8)], ids=["scenery", "white"])
def test_a_word_that_has_gone_leaves_no_ghost(background):
    first, second = letters("one", 10), letters("two", 66)
    shown = follow([(background, first | second, 0.995)] * 3 + [(background, first, 0.995)], flow=None)
    assert shown[-1][first].min() == 1 and shown[-1][second].max() == 0


@pytest.mark.parametrize("first", [0.995, 0.6])
def test_a_sign_stays_kept_or_drawn(first):
    probabilities = [first, 0.6, 0.995, 0.55, 0.9, 0.3, 0.995]
    signs = [letters(left=60 - 3 * n) for n in range(len(probabilities))]
    shown = follow((scenery(n), signs[n], one) for n, one in enumerate(probabilities))
    assert [one[sign].mean() for one, sign in zip(shown, signs, strict=True)] == pytest.approx(
        [float(first > 0.9)] * len(signs), abs=0.03
    )


def test_a_late_decision_fades_in():
    shown = follow((scenery(n), letters(), 0.995 if n > 1 else 0.5) for n in range(7))
    assert [one[letters()].mean() for one in shown] == pytest.approx([0, 0, 0.34, 0.68, 1, 1, 1], abs=0.02)


def test_a_face_is_uncovered_by_a_certain_caption_but_not_by_its_teeth():
    face = np.ones((8, 16), np.float32)
    teeth = follow(
        ((scenery(n), letters(left=60 - 3 * n), 0.995 if n else 0.8) for n in range(4)), faces=face
    )
    caption = follow(((scenery(n), letters(), 0.995) for n in range(4)), faces=face)
    assert np.max(teeth) == 0
    assert min(one[letters()].min() for one in caption) == 1


def test_a_drawn_face_that_passes_for_an_emoji_stays_drawn_beside_a_kept_caption():
    head = cv2.circle(np.zeros(SIZE, np.uint8), (160, 48), 24, 1, -1) > 0
    faces = np.float32(head[::4, ::4])
    faces[:8, :28] = 1  # a larger face, which nothing covers
    shots = [(scenery(), head | letters(), 0.995)] * 3
    assert follow(shots, flow=None)[-1][head].min() == 1
    for shown in follow(shots, flow=None, faces=faces):
        assert shown[head].max() == 0 and shown[letters()].min() == 1


@pytest.mark.parametrize("moves", [False, True])
def test_a_skipped_frame_gets_its_overlays_where_its_own_source_has_them(moves):
    before, now = letters(left=60), letters(left=60 - 3 * moves)
    track = track_overlays(None, np.where(before, np.uint8(250), scenery()), np.float32(before), None, None)
    overlays = carry_overlays(track, np.where(now, np.uint8(250), scenery(1)), PAN).overlays
    assert overlays.opacity[now].min() == 255 and overlays.fixed.any() != moves


@pytest.mark.parametrize(
    ("colour", "shading", "has_logo", "is_kept"),
    [
        ((0.2, 0.5, 0.25), 0, True, True),
        ((0.2, 0.5, 0.25), 0.1, True, False),
        ((0.4, 0.6, 0.9), 0, False, False),
        ((1, 1, 1), 0, True, False),
    ],
    ids=["card", "wall", "no overlay", "clipped sky"],
)
def test_only_a_card_keeps_its_background(colour, shading, has_logo, is_kept):
    rgb = np.uint8(255 * (np.reshape(colour, (3, 1, 1)) + np.linspace(0, shading, SIZE[1]) + np.zeros(SIZE)))
    track = track_overlays(None, scenery(), np.float32(letters() & has_logo), None, None)
    overlays, _ = add_card(track.overlays, None, rgb)
    assert (overlays is not None and overlays.opacity[5, 5] == 255) == is_kept


def test_a_card_fades_in_unless_it_follows_a_cut():
    rgb = np.uint8(np.reshape((50, 128, 64), (3, 1, 1)) + np.zeros(SIZE))
    logo = track_overlays(None, scenery(), np.float32(letters()), None, None).overlays
    cards = [0.0]
    for overlays in [logo] + [None] * 19:
        cards.append(add_card(overlays, cards[-1], rgb)[1])
    assert cards[-1] == 1 and 0 <= np.diff(cards).min() <= np.diff(cards).max() < 0.1


def test_a_title_on_a_painted_sky_has_no_rim_of_the_filmed_one():
    title = letters()
    filmed = np.where(title, 20, np.full((3, *SIZE), 235)).astype(np.uint8)
    painted = np.broadcast_to(np.uint8([60, 140, 230])[:, None, None], filmed.shape).copy()
    opacity = cv2.dilate(255 * title.view(np.uint8), np.ones((7, 7), np.uint8))
    (result,) = copy_overlays(*(Clip(one[None], (Fraction(0),)) for one in (filmed, painted)), opacity).array
    assert np.array_equal(result, np.where(title, filmed, painted))


@pytest.mark.parametrize("speed", [0, 1])
def test_a_word_that_joins_a_line_does_not_dim_it(speed):
    first, second = letters("one", 10), letters("and more", 62)
    shown = follow((scenery(speed * n), first | second & (n > 1), 0.995) for n in range(4))
    assert min(one[first].min() for one in shown) == shown[2][second].min() == 1


def captioned(count, scale=1):
    """Frames with a caption in an outline, and the inside of its letters."""
    size = scale * 320, scale * 180
    cells = np.random.default_rng(1).uniform(60, 190, (9, 20, 3))
    scene = np.uint8(cv2.resize(cells, (size[0] + 2 * scale * count, size[1]), interpolation=cv2.INTER_CUBIC))
    mask = (
        cv2.putText(
            np.zeros(size[::-1], np.uint8),
            "We leave at dawn",
            (20 * scale, 140 * scale),
            0,
            scale,
            255,
            2 * scale,
        )
        > 127
    )
    images = [scene[:, 2 * scale * n :][:, : size[0]].copy() for n in range(count)]
    for image in images:
        image[cv2.dilate(mask.view(np.uint8), np.ones((3, 3), np.uint8), iterations=2 * scale) > 0] = 10
        image[mask] = (255, 220, 40)
    return images, mask


def run(images, style="scene", **options):
    results = frames(images, StylizeSettings(style, device="cpu", **options))
    return np.int16([image for image, _ in results])


@pytest.mark.parametrize(
    ("scale", "options"),
    [
        (1, {}),
        (1, {"consistency": 0}),
        (1, {"glow": 1}),
        (1, {"twos": True}),
        (1, {"style": "cel", "captions": "keep"}),
        (4, {}),
    ],
)
def test_captions_are_as_filmed(scale, options):
    images, mask = captioned(3, scale)
    errors = np.abs(run(images, **options) - images).max(3)
    assert (errors[:, mask] > 2).mean() < 0.01
    assert errors[:, : 60 * scale].mean() > 3


def test_only_anime_and_scene_keep_captions_by_default():
    kept = {
        name for name in ("anime", "scene", "ink", "cel", "dusk") if StylizeSettings(name).captions == "keep"
    }
    images, mask = captioned(1)
    assert kept == {"anime", "scene"}
    assert np.abs(run(images, captions="stylize") - images)[:, mask].mean() > 3


@pytest.mark.torch
@pytest.mark.parametrize("name", ["out.mkv", "out.mp4"])
def test_captions_are_kept_in_batches_on_cuda(monkeypatch, tmp_path, name):
    from simulated_cuda import SimulatedCuda

    images, mask = captioned(3)
    (tmp_path / "in").mkdir()
    for number, image in enumerate(images):
        cv2.imwrite(str(tmp_path / "in" / f"{number}.png"), image[..., ::-1])
    with SimulatedCuda(monkeypatch).use():
        options = {"style": "scene", "device": "cuda", "flow": "dis", "batch": 2, "encoder": "cpu"}
        lossless = {"crf": 0} if name == "out.mp4" else {"codec": "ffv1"}
        report = stylize(tmp_path / "in", tmp_path / name, **options, **lossless)
    stylize(tmp_path / "in", tmp_path / f"plain-{name}", style="none", device="cpu", **lossless)
    result, plain = (np.int16(read_array(tmp_path / one)[0]) for one in (name, f"plain-{name}"))
    errors = np.abs(result - plain).max(1)
    assert report.settings["device"] == "cuda"
    assert (errors[:, mask] > 2).mean() < 0.01 and errors[:, :60].mean() > 3

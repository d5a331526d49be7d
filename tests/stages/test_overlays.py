"""The matte of the overlays is steady, and the source shows through it."""

from dataclasses import replace
from fractions import Fraction
from unittest.mock import Mock

import cv2
import numpy as np
import pytest
from overlay_stubs import stub_network
from small_runs import read_array

from scenivid import StylizeSettings, frames, stylize
from scenivid.anime.drawing.exposure import meter
from scenivid.effects.layers import Grading
from scenivid.perception.matte import Matte
from scenivid.pixels import Clip
from scenivid.stages.analyse.content import ContentReader
from scenivid.stages.frame import Frame
from scenivid.stages.overlays.cards import add_card, is_plain
from scenivid.stages.overlays.copying import copy_overlays
from scenivid.stages.overlays.late import KeepLateCaptions
from scenivid.stages.overlays.stage import FindOverlays, KeepCaptions
from scenivid.stages.overlays.tracking import (
    Overlays,
    carry_overlays,
    track_overlays,
)

SIZE = (96, 192)
PAN = np.stack([np.full((12, 24), 3 / 8, np.float32), np.zeros((12, 24), np.float32)])
"""The flow of `scenery`, which moves by three pixels in each frame."""


def as_clip(planes):
    return Clip(np.ascontiguousarray(planes)[None], (Fraction(0),))


def scenery(number=0):
    cells = np.random.default_rng(0).uniform(40, 150, (12, 40))
    return np.uint8(cv2.resize(cells, (320, SIZE[0]), interpolation=cv2.INTER_CUBIC))[:, 3 * number :][
        :, :192
    ]


def letters(text="Hello", left=30):
    return cv2.putText(np.zeros(SIZE, np.uint8), text, (left, 60), 0, 1, 255, 3) > 127


def follow(shots, flow=PAN, plane="opacity"):
    """The opacity of each frame, which is its luma, its strokes and the network's probability of them."""
    track, opacities = None, []
    for luma, strokes, probability in shots:
        luma = np.where(strokes, np.uint8(250), luma)
        track = track_overlays(track, luma, np.float32(probability) * strokes, flow)
        opacities.append(getattr(track.overlays, plane) / 255 if track.overlays else np.zeros(SIZE))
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


def test_a_caption_that_shrinks_and_fades_in_is_no_sign():
    track = None
    flow = np.indices(SIZE, np.float32)[::-1] - np.float32([96, 48])[:, None, None]
    for number, probability in enumerate([0.5, 0.6, 0.96]):
        zoom = cv2.getRotationMatrix2D((96, 48), 0, 1.3 * 0.95**number)
        strokes = cv2.warpAffine(np.float32(letters("Hello you", 25)), zoom, SIZE[::-1])
        luma = np.uint8(150 + 20 * (number + 1) * strokes)
        track = track_overlays(track, luma, probability * strokes, 0.053 * flow)
    assert track.overlays.opacity[strokes > 0.5].min() == 255


@pytest.mark.parametrize("speed", [3, 14])
def test_a_fast_logo_stays_whole_where_the_network_does_not_run(speed):
    before, now = (np.roll(letters("RM", 70), shift, 0) for shift in (0, speed))
    track = track_overlays(None, np.where(before, np.uint8(250), np.uint8(90)), np.float32(before), None)
    flow = np.stack([np.zeros(SIZE, np.float32), np.full(SIZE, -speed, np.float32)])
    overlays = carry_overlays(track, np.where(now, np.uint8(250), np.uint8(90)), flow).overlays
    assert overlays.opacity[now].min() == 255


def test_a_word_that_is_found_late_shows_from_the_frame_in_which_it_appeared():
    words = [letters() & (number >= 3) for number in range(6)]
    network = stub_network(lambda rgb: np.float32(rgb[0] > 0.9))
    reader = ContentReader(SIZE, network)
    find, keep = FindOverlays(reader), KeepLateCaptions(KeepCaptions(Mock()), reader)
    results = []
    for number, word in enumerate(words):
        source = as_clip(np.where(word, np.uint8(250), plain((10,) * 3)))
        frame = Frame(source, number, cut=not number, result=as_clip(plain((60,) * 3)), overlays=(None,))
        results += keep(find(frame) if number in (0, 5) else replace(frame, reuses_overlays=True))
    assert [one.number for one in results] == list(range(6))
    for frame, word in zip(results, words, strict=True):
        assert np.array_equal(frame.result.array[0, 0], np.where(word, 250, 60))
    assert network.call_count == 5  # the search ends at the first frame without the word


@pytest.mark.parametrize(
    ("probability", "speed", "certainty"),
    [(0.995, 0, 1), (0.95, 0, 0), (0.995, 3, 0)],
    ids=["caption", "doubt", "sign"],
)
def test_only_a_clear_overlay_that_was_not_filmed_is_certain(probability, speed, certainty):
    shots = [(scenery(n), letters(left=60 - speed * n), probability) for n in range(4)]
    strokes = shots[-1][1]
    assert follow(shots)[-1][strokes].min() == 1
    assert follow(shots, plane="certain")[-1][strokes].mean() == pytest.approx(certainty, abs=0.01)


def test_a_matte_that_the_network_has_lost_ends_in_identical_frames():
    stage = FindOverlays(ContentReader(SIZE, stub_network([np.float32(letters())] + [0 * scenery()] * 12)))
    still = as_clip(np.broadcast_to(np.where(letters(), np.uint8(250), scenery()), (3, *SIZE)))
    shown = [stage(Frame(still, number, cut=not number)).own_overlays for number in range(13)]
    assert shown[1] is not None and shown[-1] is None


@pytest.mark.parametrize("moves", [False, True])
def test_a_skipped_frame_gets_its_overlays_where_its_own_source_has_them(moves):
    before, now = letters(left=60), letters(left=60 - 3 * moves)
    track = track_overlays(None, np.where(before, np.uint8(250), scenery()), np.float32(before), None)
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
    track = track_overlays(None, scenery(), np.float32(letters() & has_logo), None)
    overlays, _ = add_card(track.overlays, None, rgb)
    assert (overlays is not None and overlays.opacity[5, 5] == 255) == is_kept


def test_a_card_fades_in_unless_it_follows_a_cut():
    rgb = np.uint8(np.reshape((50, 128, 64), (3, 1, 1)) + np.zeros(SIZE))
    logo = track_overlays(None, scenery(), np.float32(letters()), None).overlays
    cards = [0.0]
    for overlays in [logo] + [None] * 19:
        cards.append(add_card(overlays, cards[-1], rgb)[1])
    assert cards[-1] == 1 and 0 <= np.diff(cards).min() <= np.diff(cards).max() < 0.1


@pytest.mark.parametrize("has_matte", [False, True])
def test_the_backdrop_of_a_subject_is_no_card(has_matte):
    rgb = np.uint8(np.reshape((136, 135, 142), (3, 1, 1)) + np.zeros(SIZE))
    rgb[:, 56:, 140:180] = 60
    subject = np.float32(rgb[0] == 60)
    matte = Matte(subject, subject, 0 * subject, 0 * subject) if has_matte else None
    caption = track_overlays(None, scenery(), np.float32(letters()), None).overlays
    assert add_card(caption, None, rgb, matte) == add_card(caption, 0.0, rgb, matte) == (caption, 0)
    assert 0.9 < add_card(caption, 1.0, rgb, matte)[1] < 1


def copy(filmed, drawn, opacity, certain=None, grade=None):
    overlays = Overlays(opacity, opacity, opacity if certain is None else certain)
    return copy_overlays(as_clip(filmed), as_clip(drawn), overlays, grade=grade).array[0]


def widen(strokes, side=7):
    return cv2.dilate(255 * strokes.view(np.uint8), np.ones((side, side), np.uint8))


def plain(colour):
    return np.broadcast_to(np.uint8(colour)[:, None, None], (3, *SIZE))


@pytest.mark.parametrize(
    ("wall", "painted"),
    [((235,) * 3, (60, 140, 230)), ((180, 175, 170), (188, 184, 182))],
    ids=["sky", "wall"],
)
@pytest.mark.parametrize("side", [7, 21])
def test_a_title_has_no_rim_of_the_filmed_background(wall, painted, side):
    title = letters()
    filmed = np.where(title, np.uint8(20), plain(wall))
    result = copy(filmed, plain(painted), widen(title, side))
    assert np.array_equal(result, np.where(title, filmed, plain(painted)))


def test_white_letters_keep_their_contrast_on_a_shirt_that_is_drawn_lighter():
    title = letters()
    result = copy(np.where(title, np.uint8(250), plain((195,) * 3)), plain((235,) * 3), widen(title))
    beside = (widen(title, 3) > 0) & ~title
    assert result[:, title].min() == 250 and result[:, beside].mean() < 205


def test_outlined_white_letters_stay_white_on_white():
    title = letters()
    filmed = np.where((widen(title, 5) > 0) & ~title, np.uint8(0), plain((250,) * 3))
    assert copy(filmed, plain((236, 240, 250)), widen(title, 9))[:, title].min() == 250


def test_only_a_certain_overlay_escapes_the_grade():
    caption, doubtful = letters("one", 10), letters("two", 110)
    filmed = np.where(caption | doubtful, plain((240, 200, 30)), plain((40, 70, 120)))
    grade = Grading(lambda rgb: np.broadcast_to(rgb.mean(0), rgb.shape)).apply
    result = copy(filmed, plain((90,) * 3), widen(caption | doubtful), widen(caption, 3), grade)
    assert np.array_equal(result[:, caption], filmed[:, caption])
    assert np.ptp(result, axis=0)[~caption].max() <= 2 and result[:, doubtful].min() > 150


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


@pytest.mark.parametrize("opacity", [1, 0.5])
def test_coloured_overlays_leave_black_and_white_footage_grey(opacity):
    (captioned_image,), mask = captioned(1)
    grey = np.repeat(captioned_image[..., :1], 3, 2)
    image = np.where(mask[..., None], captioned_image, grey)
    image[:30] = grey[:30] * (1 - opacity) + opacity * np.array([220, 20, 30])
    plain_tint, tint = (np.ptp(run([one])[0, 45:100], axis=2).mean() for one in (grey, image))
    assert tint < plain_tint + 0.5 < 2


def test_the_colour_of_a_kept_banner_hardly_changes_the_palette_of_like(tmp_path):
    """Some change remains, because the model sees the banner too."""
    (image,), _ = captioned(1)
    cv2.imwrite(str(tmp_path / "example.png"), image // np.uint8([1, 2, 3]))

    def measure_change(captions):
        results = []
        for colour in (220, 20, 30), (20, 40, 200):
            image[110:160, 20:275] = colour
            cv2.putText(image, "BREAKING NEWS", (30, 145), 0, 1, (255, 255, 255), 2)
            results.append(run([image], "cel", like=tmp_path / "example.png", captions=captions)[0, :80])
        return np.abs(results[0] - results[1]).mean()

    assert measure_change("keep") < measure_change("stylize") / 3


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


def test_the_light_is_metered_without_the_overlays():
    rng = np.random.default_rng(0)
    dim = cv2.resize(rng.uniform(0.1, 0.3, (12, 24, 3)), SIZE[::-1]).transpose(2, 0, 1).astype(np.float32)
    banner = np.zeros((1, *SIZE), np.float32)
    banner[:, 60:84] = 1
    image = np.where(banner, np.float32([1, 0.9, 0.6])[:, None, None], dim)
    bare, counted, ignored = (
        meter(*one).light for one in ([dim], [image], [image, None, True, None, None, banner])
    )
    assert counted.gain < 0.8 * bare.gain
    for name in ("gain", "cooling", "key", "daylight"):
        assert getattr(ignored, name) == pytest.approx(getattr(bare, name), abs=0.02)


@pytest.mark.parametrize("seed", range(20))
def test_the_luma_alone_never_rules_out_a_card(seed):
    rng = np.random.default_rng(seed)
    rgb = (rng.integers(30, 220, (3, 1, 1)) + rng.integers(-2, 3, (3, 96, 128))).astype(np.uint8)
    rgb[:, : rng.integers(0, 25)] = rng.integers(0, 256, (3, 1, 1))
    luma = np.rint(np.tensordot([0.299, 0.587, 0.114], rgb, 1)).astype(np.uint8)
    assert is_plain(luma)
    assert not is_plain(rng.integers(0, 256, luma.shape, np.uint8))

"""Cel animation from file to frame, with puppets and a scripted parser."""

from fractions import Fraction

import cv2
import numpy as np
import pytest
from keyframes.puppets import COAT, EAR, INK, Animation, Puppet, draw_source, paint, parse, where
from paintings import repainted

import scenivid
from scenivid.engine.resume.migration import adopt_settings
from scenivid.engine.run import fingerprint_of
from scenivid.errors import ConfigError
from scenivid.keyframes.suggest import suggest
from scenivid.perception import people_parser

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("own_home")]

WHITE = (255, 255, 255)
WALK = [Puppet(60 + 7 * step) for step in range(15)]


@pytest.fixture(scope="module")
def flow(tmp_path_factory):
    """A short animation by optical flow, for the tests that only need its source and its settings."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("SCENIVID_HOME", str(folder := tmp_path_factory.mktemp("flow")))
        patch.setattr(people_parser, "people_parser", lambda *_: parse)
        return Animation(folder, [draw_source(one) for one in WALK[:3]], {0: paint(WALK[0])}, "flow")


def overlap(first, second):
    return (first & second).sum() / (first | second).sum()


def test_a_figure_moves_whole_with_its_outline_and_ear_and_leaves_nothing_behind(animate):
    result = animate([draw_source(one) for one in WALK], {0: paint(WALK[0])}, "auto")
    assert result.keyframes.cel_shots == (0,)
    assert np.abs(result.frames[0] - paint(WALK[0]).astype(int)).mean() < 1.5
    for puppet, frame in zip(WALK, result.frames, strict=True):
        expected = paint(puppet)
        assert overlap(where(frame, COAT), where(expected, COAT)) > 0.88
        assert where(frame, EAR).sum() > 0.7 * where(expected, EAR).sum()
        assert where(frame, INK, 70).sum() > 0.7 * where(expected, INK, 70).sum()
        elsewhere = frame[~puppet.silhouette(16)]
        assert not (where(elsewhere[None], COAT, 60) | where(elsewhere[None], INK, 50)).any()


def test_the_first_background_stays_and_later_ones_fill_it_in_its_colours(animate):
    first = cv2.circle(paint(WALK[0]), (244, 20), 6, WHITE, -1)
    last = cv2.circle(paint(WALK[-1], pan=28), (95, 8), 6, WHITE, -1)
    frames = [draw_source(one, pan=2 * step) for step, one in enumerate(WALK)]
    result = animate(frames, {0: first, 14: (0.85 * last).astype(np.uint8)})
    for step, frame in enumerate(result.frames):
        assert np.argwhere(where(frame, WHITE, 60)).mean(0) == pytest.approx((20, 244 - 2 * step), abs=1.5)
    error = np.abs(result.frames[-1] - paint(pan=28).astype(int))
    assert np.median(error[60:120, 20:45]) < 6  # which the puppet covered
    assert np.median(error[:, -20:]) < 6  # which the pan revealed


def test_a_change_of_keyframe_shows_no_double_line_and_no_jump_of_colour(animate):
    def belted(puppet, coat, lower):
        start, end = ((puppet.x + side, puppet.y + lower) for side in (-14, 14))
        return cv2.line(paint(puppet, coat=coat), start, end, INK, 2)

    keyframes = {0: belted(WALK[0], COAT, -3), 14: belted(WALK[-1], (220, 100, 30), 4)}
    reds = []
    for puppet, frame in zip(
        WALK, animate([draw_source(one) for one in WALK], keyframes).frames, strict=True
    ):
        column = frame[puppet.y - 15 : puppet.y + 15, puppet.x - 3 : puppet.x + 4, 0].mean(1)
        dark = np.flatnonzero(column < np.median(column) - 30)
        assert column.min() < 70 and np.ptp(dark) < 6
        reds.append(np.median(column))
    assert reds[0] - reds[-1] == pytest.approx(30, abs=3)
    assert np.abs(np.diff(reds)).max() < 8


def test_a_part_that_moves_slowly_within_a_figure_is_followed(animate):
    puppet = Puppet(120)
    x, y = np.meshgrid(np.arange(256, dtype=np.float32), np.arange(160, dtype=np.float32))
    bulge = np.exp(-((x - 120) ** 2 + (y - 95) ** 2) / (2 * 14**2))
    frames = [cv2.remap(draw_source(puppet), x, y - step / 3 * bulge, cv2.INTER_LINEAR) for step in range(25)]
    last = animate(frames, {0: cv2.circle(paint(puppet), (120, 87), 3, WHITE, -1)}).frames[-1]
    assert np.argwhere(where(last, WHITE)).mean(0) == pytest.approx((95, 120), abs=2)


def test_a_distant_keyframe_with_the_same_pose_is_used(animate):
    patterns = [0] * 4 + [1] * 12 + [0] * 8 + [1] * 2
    puppets = [Puppet(120, pattern=pattern) for pattern in patterns]
    marked = cv2.circle(paint(puppets[-1]), (120, 90), 6, WHITE, -1)
    result = animate(
        [draw_source(one) for one in puppets], {0: paint(puppets[0]), 20: paint(puppets[0]), 25: marked}
    )
    assert [where(result.frames[number], WHITE).any() for number in (0, 10, 20, 25)] == [
        False,
        True,
        False,
        True,
    ]


def test_a_keyframe_beyond_the_rendered_part_is_not_taken_for_its_last_frame(animate, caplog):
    caplog.set_level("INFO", "scenivid")
    keyframes = {0: paint(WALK[0]), 14: paint(WALK[14])}
    result = animate([draw_source(one) for one in WALK], keyframes, duration=Fraction(6, 24))
    assert overlap(where(result.frames[5], COAT), where(paint(WALK[5]), COAT)) > 0.88
    assert [one.frame for one in result.keyframes.placed] == [0]
    assert caplog.text.count("is painted over") == caplog.text.count("is not used") == 1


def test_people_who_touch_in_the_keyframe_part_without_stretching(animate):
    pairs = [(Puppet(105 - 4 * step), Puppet(150 + 4 * step, pattern=2)) for step in range(13)]
    last = animate([draw_source(*pair) for pair in pairs], {0: paint(*pairs[0])}).frames[-1]
    assert not where(last[:, 100:155], COAT, 60).any()
    assert overlap(where(last, COAT), where(paint(*pairs[-1]), COAT)) > 0.8


def test_someone_who_enters_later_is_drawn_in_the_keyframes_colours_and_reported(animate):
    still = Puppet(50)
    entering = [Puppet(300 - 8 * step, pattern=1) for step in range(16)]
    result = animate([draw_source(still, one) for one in entering], {0: paint(still)})
    body = result.frames[-1][75:105, entering[-1].x - 10 : entering[-1].x + 10]
    assert np.abs(np.median(body, axis=(0, 1)) - COAT).max() < 25
    assert result.keyframes.least_certain.frame > 6


def test_someone_whom_the_parser_misses_is_neither_frozen_nor_erased(animate, monkeypatch):
    monkeypatch.setattr(people_parser, "people_parser", lambda *_: lambda rgb: parse(0 * rgb))
    last = animate([draw_source(one) for one in WALK], {0: paint(WALK[0])}).frames[-1]
    is_reddish = last[..., 0] > last[..., 1:].max(2).astype(int) + 40
    assert is_reddish[WALK[-1].silhouette()].mean() > 0.8
    assert is_reddish[WALK[0].silhouette()].mean() < 0.1


def test_someone_who_leaves_is_gone_and_a_single_frame_is_its_painting(animate, tmp_path):
    result = animate(
        [draw_source(Puppet(200 + 12 * step)) for step in range(12)], {0: paint(Puppet(200)), 11: paint()}
    )
    assert not where(result.frames[9], COAT, 60).any()
    (tmp_path / "single").mkdir()
    (frame,) = Animation(tmp_path / "single", [draw_source(WALK[0])], {0: paint(WALK[0])}).frames
    assert np.abs(frame - paint(WALK[0]).astype(int)).mean() < 1.5


def test_a_pan_far_beyond_the_keyframe_is_synthesized_between_black_bars(animate):
    def view(image):
        return np.pad(image[16:-16], ((16, 16), (0, 0), (0, 0)))

    pans = range(160, -1, -16)
    result = animate(
        [view(draw_source(Puppet(120), pan=pan)) for pan in pans], {10: view(paint(Puppet(120)))}
    )
    error = np.abs(result.frames[0] - view(paint(Puppet(120), pan=160)).astype(int))
    assert np.median(error[16:-16, 170:]) < 12
    assert not result.frames[0][:16].any()


def test_a_still_object_in_the_matte_keeps_its_paint(animate, monkeypatch):
    def with_object(rgb):
        classes = parse(rgb)
        height, width = classes.shape[1:]
        window = np.s_[height // 8 : height // 3, 3 * width // 4 : 7 * width // 8]
        classes[:, *window] = np.eye(10)[people_parser.OBJECT][:, None, None]
        return classes

    monkeypatch.setattr(people_parser, "people_parser", lambda *_: with_object)
    keyframe = cv2.circle(paint(WALK[0]), (208, 36), 6, WHITE, -1)
    for frame in animate([draw_source(one) for one in WALK[:8]], {0: keyframe}).frames:
        assert np.abs(frame - keyframe.astype(int))[20:50, 195:222].max() < 4


def test_water_keeps_moving(animate):
    rng = np.random.default_rng(0)
    frames = [draw_source(Puppet(50)) for _ in range(10)]
    for frame in frames:
        waves = cv2.resize(rng.random((12, 14)), (120, 60), None, 0, 0, cv2.INTER_CUBIC).clip(0, 1)
        frame[100:, 136:] = (20, 60, 90) + waves[..., None] * (20, 150, 160)
    keyframe = paint(Puppet(50))
    keyframe[100:, 136:] = frames[0][100:, 136:] // 32 * 32
    result = animate(frames, {0: keyframe})
    change = np.abs(result.frames[7].astype(int) - result.frames[6])
    assert change[110:, 150:].mean() > 8 > 10 * change[:80].mean()


def test_a_background_without_texture_stands_still_behind_a_moving_figure(animate):
    frames = [np.full((160, 256, 3), (60, 140, 150), np.uint8) for _ in WALK]
    for puppet, frame in zip(WALK, frames, strict=True):
        puppet.draw_source(frame)
    keyframe = cv2.rectangle(np.full_like(frames[0], (90, 200, 220)), (200, 10), (240, 30), WHITE, -1)
    WALK[0].paint(keyframe)
    for frame in animate(frames, {0: keyframe}).frames:
        assert np.array_equal(where(frame, WHITE), where(keyframe, WHITE))


@pytest.mark.parametrize(("quality", "side"), [("draft", 540), ("standard", 720), ("best", 960)])
def test_a_large_keyframe_keeps_the_resolution_that_the_quality_allows(animate, quality, side):
    frames = [cv2.resize(draw_source(one), None, fx=6, fy=6) for one in WALK[:2]]
    keyframe = cv2.resize(paint(WALK[0]), None, fx=6, fy=6)
    keyframe[:100, ::2] //= 2
    result = animate(frames, {0: keyframe}, quality=quality)
    assert scenivid.keyframe_rendering.renderer.KeyframeRenderer(result.settings.carried).short_side == side
    stripes = np.abs(np.diff(result.frames[1][:90].astype(int), axis=1)).mean()
    assert (stripes > 0.9 * np.abs(np.diff(keyframe[:90].astype(int), axis=1)).mean()) == (quality == "best")


def test_paintings_that_trace_the_frame_or_have_no_figure_follow_the_flow(animate):
    frames = [draw_source(one) for one in WALK[:4]]
    grain = np.random.default_rng(0).integers(0, 14, (160, 256, 1), np.uint8)
    assert animate(frames, {0: repainted(frames[0]) + grain}, "auto").keyframes.cel_shots == ()
    whiskers = cv2.line(frames[0].copy(), (50, 40), (70, 45), WHITE, 2)
    assert animate(frames, {0: whiskers}, "auto").keyframes.cel_shots == ()
    assert animate([draw_source()] * 4, {0: paint()}, "auto").keyframes.cel_shots == ()


def test_cels_are_refused_for_a_transparent_keyframe(animate, flow, tmp_path):
    layer = np.dstack([paint(WALK[0]), 255 * WALK[0].silhouette().view(np.uint8)])
    cv2.imwrite(str(path := tmp_path / "layer-0.000s.png"), layer)
    with pytest.raises(ConfigError, match="needs opaque keyframes"):
        scenivid.keyframe_settings(flow.source, path, scenivid.StylizeSettings(), propagation="cels")
    with pytest.raises(ConfigError, match="must be one of auto, cels, flow"):
        scenivid.keyframe_settings(flow.source, path, scenivid.StylizeSettings(), propagation="stiff")


def test_a_stopped_run_resumes_with_the_method_that_it_began_with(animate, flow, monkeypatch):
    monkeypatch.setenv("SCENIVID_HOME", str(flow.source.parent))
    keys = flow.source.with_name("keys")
    cels = scenivid.keyframe_settings(flow.source, keys, scenivid.StylizeSettings(), propagation="cels")
    stopped = fingerprint_of(flow.source, flow.settings)
    assert stopped.differences(fingerprint_of(flow.source, cels))
    assert not stopped.differences(fingerprint_of(flow.source, adopt_settings(stopped, cels)))


def test_planning_again_gives_the_same_file(animate):
    planned = []
    for _ in range(2):
        result = animate([draw_source(one) for one in WALK[:8]], {0: paint(WALK[0]), 7: paint(WALK[7])})
        planned.append(result.frames)
        for file in result.settings.carried.parent.glob("*.npz"):
            file.unlink()
    assert np.array_equal(*planned)


def test_shots_of_one_video_each_get_their_own_method(animate):
    empty = 255 - draw_source(pan=160)[::-1] // (1, 2, 2) - (150, 0, 0)
    frames = [draw_source(one) for one in WALK[:8]] + [empty.clip(0).astype(np.uint8)] * 8
    result = animate(frames, {0: paint(WALK[0]), 9: repainted(frames[9])}, "auto")
    assert result.keyframes.cel_shots == (0,)
    assert overlap(where(result.frames[7], COAT), where(paint(WALK[7]), COAT)) > 0.88
    assert np.abs(result.frames[8] - repainted(frames[8]).astype(int)).mean() < 2


def test_suggested_frames_show_each_pose_and_are_sharp(animate, tmp_path):
    frames = [draw_source(Puppet(120, pattern=step // 30)) for step in range(60)]
    for step, frame in enumerate(frames):
        frame[:20, :20] = 8 * (step % 30)  # the sampler skips frames in which nothing changes
        if step % 30 not in range(8, 20):
            frame[:] = cv2.blur(frame, (5, 1))
    (source := tmp_path / "source").mkdir()
    for step, frame in enumerate(frames):
        cv2.imwrite(str(source / f"{step:06d}.png"), frame[..., ::-1])
    suggestion = suggest(source, 2, tmp_path / "suggested", scenivid.StylizeSettings())
    numbers = [round(24 * time) for time in suggestion.times]
    assert [number // 30 for number in numbers] == [0, 1]
    assert all(number % 30 in range(8, 20) for number in numbers)
    assert suggestion.needed == 2

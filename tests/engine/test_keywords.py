"""What people type first is understood: settings as keywords, times with a unit, and CSS colours."""

from fractions import Fraction

import numpy as np
import pytest
from PIL import Image

import scenivid
from scenivid import ConfigError, StylizeSettings
from scenivid.anime.character_choices import CharacterChoices
from scenivid.engine.build import Request, build
from scenivid.engine.people.face_point import FacePoint
from scenivid.engine.settings import merge_settings
from scenivid.keyframes.files import list_painted
from scenivid.ui.choices import Choices


def test_stylize_and_frames_take_the_fields_as_keywords(clip, tmp_path):
    options = {"style": "none", "size": "50%", "start": 0.1, "duration": 0.2}
    report = scenivid.stylize(clip, tmp_path / "out.mp4", **options)
    assert (report.frames, scenivid.probe(report.output).width) == (5, 48)
    assert [frame.pixels.shape for frame in scenivid.frames(clip, **options)] == [(32, 48, 3)] * 5


def test_keywords_override_the_settings_and_the_style():
    merged = merge_settings(StylizeSettings(crf=20), {"style": "anime", "inference_size": 360})
    assert merged == StylizeSettings(style="anime", inference_size=360, crf=20)
    assert merge_settings(StylizeSettings("anime"), {"style": "cel", "faces": "anime"}).faces == "anime"


@pytest.mark.parametrize(
    ("settings", "options", "advice"),
    [
        (None, {"stlye": "cel"}, "did you mean style"),
        (None, {"painted": "key.png"}, "keyframe_settings"),
        ("anime", {}, 'style="anime"'),
        ({}, {}, "settings must be StylizeSettings"),
    ],
)
def test_a_wrong_argument_gets_advice(settings, options, advice):
    with pytest.raises(TypeError, match=advice):
        scenivid.stylize("in.mp4", "out.mp4", settings, **options)


def test_a_time_may_have_its_unit(tmp_path):
    (tmp_path / "key.png").touch()
    assert FacePoint.parse("40%,30%@1.5s").time_s == Fraction(3, 2)
    assert list_painted([tmp_path / "key.png@1.5s"])[0].time == Fraction(3, 2)
    assert Choices(painted=["upload:a@1.5s", "upload:b"]).keyframe_times == [Fraction(3, 2), None]


@pytest.mark.parametrize(
    ("text", "code"), [("#f0a", "ff00aa"), ("F0A", "ff00aa"), ("Teal", "008080"), ("hot pink", "ff69b4")]
)
def test_a_colour_may_be_written_as_in_css(text, code):
    assert CharacterChoices.parse(f"hair={text}").hair == tuple(part / 255 for part in bytes.fromhex(code))


@pytest.mark.parametrize("text", ["#f0a8", "#ff00aa80", "#12", "transparent", ""])
def test_a_transparent_or_incomplete_colour_is_refused(text):
    with pytest.raises(ConfigError, match="CSS name"):
        CharacterChoices.parse(f"hair={text}")


@pytest.mark.parametrize(("fps", "rate"), [(1, 1), (12.5, Fraction(25, 2)), (np.int64(30), 30)])
def test_a_frame_rate_may_be_any_number(tmp_path, fps, rate):
    (folder := tmp_path / "frames").mkdir()
    for index in range(3):
        Image.new("RGB", (32, 32)).save(folder / f"{index}.png")
    scenivid.stylize(folder, tmp_path / "o.mkv", style="none", fps=fps)
    assert scenivid.probe(tmp_path / "o.mkv").rate_hz == rate


def test_a_plain_run_builds_its_settings_once(clip, tmp_path, monkeypatch):
    built, check = [], StylizeSettings.__post_init__
    monkeypatch.setattr(StylizeSettings, "__post_init__", lambda *values: built.append(check(*values)))
    scenivid.stylize(clip, tmp_path / "out.mkv", style="none", device="cpu")
    assert len(built) == 1


def test_an_error_calls_the_stylized_video_by_its_documented_name(clip):
    with pytest.raises(ConfigError, match=r"^painted_film applies only to whole videos"):
        build(Request(StylizeSettings("none", painted_film=clip), (16, 16)))

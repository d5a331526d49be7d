"""A job's options have the command line's ranges, and convert to an equivalent command."""

from __future__ import annotations

import json
import re
import runpy
import shlex
import sys
from fractions import Fraction
from inspect import signature
from pathlib import Path

import pytest

from scenivid.cli.commands.stylize import command, settings_from
from scenivid.engine import StylizeSettings
from scenivid.errors import ConfigError
from scenivid.options import OPTIONS
from scenivid.ui import server
from scenivid.ui.choices import FORMATS, Choices, exact_time, format_value


def test_the_defaults_match_the_command_line_and_are_passed_explicitly() -> None:
    assert Choices().settings() == StylizeSettings()
    assert (
        Choices().command("in.mp4", "out.mp4", False)
        == "scenivid stylize in.mp4 out.mp4 --style anime --strength 1 --consistency 0.7"
        " --inference-size auto"
    )


def test_the_front_end_offers_every_format() -> None:
    back_end = (Path(__file__).resolve().parents[2] / "web/src/http/main.ts").read_text("utf-8")
    assert set(json.loads(re.findall(r"formats: (\[.*\])", back_end)[0])) == set(FORMATS)


def test_the_front_ends_options_are_up_to_date() -> None:
    script = runpy.run_path(str(Path(__file__).resolve().parents[2] / "web" / "export_options.py"))
    assert script["MODULE"].read_text("utf-8") == script["format_module"](), "run `make front-end`"


def test_sliders_have_the_ranges_of_the_options() -> None:
    text = (Path(server.__file__).parents[1] / "live" / "page.html").read_text("utf-8")
    sliders = {name: ends for name, *ends in re.findall(r'name="(\w+)" min="(.*?)" max="(.*?)"', text)}
    for name in ("strength", "ink", "consistency"):
        assert [float(end) for end in sliders[name]] == [OPTIONS[name].minimum, OPTIONS[name].maximum]
    for name in ("strength", "ink", "consistency", "glow", "face_strength"):  # the web UI shows percentages
        assert (OPTIONS[name].minimum, OPTIONS[name].maximum) == (0, 1)


def test_every_choice_is_on_the_command_line_which_understands_it() -> None:
    choices = Choices(
        "cel", 0.6, 0.25, consistency=0.4, inference_size=720, start=1.5, duration=0.2, format="mov-prores"
    )
    words = shlex.split(choices.command("a b.mp4", "-out.mov", False))
    assert words[:4] == ["scenivid", "stylize", "a b.mp4", "./-out.mov"]
    context = command.make_context("stylize", words[2:])
    own = signature(command.callback or settings_from).parameters  # what isn't shared with other commands
    options = {name: value for name, value in context.params.items() if name not in own}
    understood = settings_from(options)
    expected = choices.settings()
    for name in ("style", "strength", "ink", "consistency", "inference_size"):
        assert getattr(understood, name) == getattr(expected, name)
    assert (understood.start, understood.duration, understood.codec) == (
        Fraction(3, 2),
        Fraction(1, 5),
        "prores",
    )


@pytest.mark.parametrize(
    ("values", "sky"), [({}, None), ({"hdr": "keep"}, "keep"), ({"like": "upload:a"}, "keep")]
)
def test_a_request_without_a_style_gets_the_default_of_the_command_line(values, sky):
    choices = Choices.from_json(values)
    assert (choices.style, choices.sky, choices.faces) == ("anime", sky, None)


def test_a_request_without_a_style_draws_nothing_in_the_part_that_stays_as_filmed():
    assert Choices.from_json({"only": "people"}).sky == "keep"
    assert Choices.from_json({"only": "background"}).faces == "keep"
    assert Choices.from_json({"only": "people", "sky": "dusk"}).sky == "dusk"


def test_on_windows_the_command_line_is_the_command_prompts(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "platform", "win32")
    line = Choices().command(r"C:\clips\it’s $(x) & 'y'.mp4", r"C:\out.mp4", False)
    assert line.startswith(r"""scenivid stylize "C:\clips\it’s $(x) & 'y'.mp4" C:\out.mp4 --style anime """)


@pytest.mark.parametrize(
    "values",
    [
        {"strength": 1.1}, {"strength": "1"}, {"strength": True}, {"strength": float("nan")}, {"ink": -0.1},
        {"consistency": None, "ink": float("inf")}, {"inference_size": 8},
        {"inference_size": "small"}, {"inference_size": True},
        {"start": -1}, {"duration": 0}, {"duration": 1e9}, {"format": "exe"}, {"style": "azora"},
        {"style": "/etc/passwd"}, {"style": "x.onnx"}, {"styl": "cel"}, {"device": "cpu"},
    ],
    ids=str,
)  # fmt: skip
def test_what_makes_no_sense_is_refused_in_one_line(values: dict[str, object]) -> None:
    with pytest.raises(ConfigError, match=r"^.+$"):
        Choices.from_json(values)


def test_an_image_becomes_an_image_and_a_video_a_video() -> None:
    assert Choices().output_format(True) == "png" and Choices().output_format(False) == "mp4"
    with pytest.raises(ConfigError, match="png, jpg"):
        Choices(format="gif").output_format(True)
    with pytest.raises(ConfigError, match="mp4"):
        Choices(format="png").output_format(False)
    assert all(Choices(format=name).output_format(name in ("png", "jpg")) == name for name in FORMATS)


def test_seconds_are_what_the_command_line_reads() -> None:
    assert [format_value(value) for value in (0.1, 2.0, 1 / 3, 10.0)] == ["0.1", "2", "0.333333", "10"]
    assert exact_time(0.1) == Fraction(1, 10) and exact_time(None) is None


def test_the_audio_mode_is_checked_and_passed_on() -> None:
    assert "--audio copy" in " ".join(Choices.from_json({"audio": "copy"}).arguments(still=False))
    with pytest.raises(ConfigError, match="audio must be"):
        Choices.from_json({"audio": "loud"})

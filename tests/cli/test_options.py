"""Options are declared in `engine.settings`: the command line, the help and the engine agree about them."""

from __future__ import annotations

import json
from dataclasses import fields, replace
from fractions import Fraction
from pathlib import Path
from typing import Any

import click
import pytest

from scenivid.cli.command import find_inapplicable, option_name
from scenivid.cli.commands.stylize import command, settings_from
from scenivid.cli.config import read_defaults
from scenivid.effects.settings import Effects
from scenivid.engine import StylizeSettings
from scenivid.engine.applicability import STYLE_RULES
from scenivid.engine.command_options import COMMAND_OPTIONS
from scenivid.engine.configuration import Configuration
from scenivid.engine.resolved_style import STYLE_OPTIONS
from scenivid.engine.settings import merge_settings
from scenivid.errors import ConfigError
from scenivid.machine.paths import config_file
from scenivid.motion.estimators import ESTIMATORS
from scenivid.options import OPTIONS
from scenivid.stages.analyse.frame_selection import MAX_INTERVAL
from scenivid.stages.deflicker.formulas import DEFAULT_CONSISTENCY
from scenivid.style_tools.style_files import style_text
from scenivid.ui.choices import Choices
from scenivid.video.open import DECODERS
from scenivid.video.writing.stream_writer import STREAMS

SILENT = {"serial", "onnx", "agreed", "painted_film", "painted_fps", "carried"}
"""Settings that are no options of `stylize`, or are put together from some."""


def test_every_setting_is_an_option_of_stylize_or_known_to_be_none() -> None:
    names = {field.name for field in fields(StylizeSettings)}
    declared_by_cli = {"keep_face", "character", "object", "shots", "update"}
    assert OPTIONS.keys() == names - SILENT - declared_by_cli
    assert {param.name for param in command.params} >= OPTIONS.keys()


def test_without_options_the_command_line_means_the_default_settings() -> None:
    context = click.Context(command)
    values = {param.name: param.get_default(context) for param in command.params if param.name}
    shared = {
        "onnx_layout",
        "onnx_range",
        "onnx_output_range",
        "onnx_channels",
        "onnx_tensorrt",
        "serial",
        *OPTIONS,
    }
    assert settings_from({name: values[name] for name in shared}) == StylizeSettings()


def test_declared_limits_are_those_of_the_code_behind() -> None:
    assert StylizeSettings.consistency == DEFAULT_CONSISTENCY
    assert OPTIONS["interpolate"].maximum == MAX_INTERVAL
    assert OPTIONS["flow"].choices == ESTIMATORS
    assert set(OPTIONS["decoder"].choices) == set(DECODERS) and set(OPTIONS["stream"].choices) == set(STREAMS)


@pytest.mark.parametrize(
    ("values", "says"),
    [
        ({"strength": 1.5}, "strength must be 0 to 1, got 1.5"),
        ({"ink": float("nan")}, "ink must be 0 to 1, got nan"),
        ({"consistency": None}, "consistency must be 0 to 1, got None"),
        ({"inference_size": 8}, "inference_size must be auto, full or at least 64, got 8"),
        ({"interpolate": 2.5}, "interpolate must be auto or 1 to 4, got 2.5"),
        ({"guard": "maybe"}, "guard must be one of off, on, got 'maybe'"),
        ({"batch": True}, "batch must be auto or at least 1, got True of type bool"),
    ],
)
def test_a_setting_that_makes_no_sense_is_one_line(values: dict[str, Any], says: str) -> None:
    with pytest.raises(ConfigError) as wrong:
        StylizeSettings(**values)
    assert str(wrong.value) == says


def _example(name, file):
    """A value other than the default: as it is written, and as the settings hold it."""
    option = OPTIONS[name]
    if option.kind in ("file", "path"):
        return str(file), file
    if option.kind in ("time", "rate"):
        return 2, Fraction(2)
    if option.kind == "number":
        return option.minimum, float(option.minimum)
    words = [word for word in option.choices if word != getattr(StylizeSettings, name)] or ["cel"]
    by_kind = {"integer": int(option.minimum) + 1, "flag": name != "strip_location", "size": "360p"}
    return ("dusk" if name == "sky" else by_kind.get(option.kind, words[0]),) * 2


def _parse(arguments, defaults=None):
    with command.make_context("stylize", ["in.mp4", *arguments], obj=defaults) as context:
        return settings_from({k: v for k, v in context.params.items() if k in OPTIONS or "onnx" in k})


@pytest.mark.parametrize(("name", "flag"), [(name, f"--{name.replace('_', '-')}") for name in OPTIONS])
def test_an_option_has_the_same_value_and_type_in_every_interface(name, flag, tmp_path):
    file, toml, key = tmp_path / "image.png", tmp_path / "a.toml", flag[2:].replace("-", "_")
    file.touch()
    written, expected = _example(name, file)
    toml.write_text(f"[stylize]\n{flag[2:]} = {json.dumps(written)}")
    results = [
        _parse({"True": [flag], "False": ["--keep-location"]}.get(str(written), [flag, str(written)])),
        _parse([], read_defaults(["stylize"], toml)),
        StylizeSettings(**{key: expected}),
        replace(StylizeSettings(), **{key: expected}),
    ]
    for value in (written, float(written)) if type(written) is int else (written,):
        if not isinstance(expected, Fraction):
            results.append(StylizeSettings(**{key: value}))
        if name in STYLE_OPTIONS:
            toml.write_text(
                f'base = "cel"\n{flag[2:]} = {json.dumps(file.name if expected == file else value)}'
            )
            results.append(StylizeSettings(str(toml)))
            toml.write_text(style_text(results[-1]))
            results.append(StylizeSettings(str(toml)))
        if hasattr(Choices, name):
            job = Choices.from_json({key: "upload:a" if expected == file else value})
            results.append(_parse(job.arguments(False, files=dict.fromkeys(job.uploads, file))))
        else:
            with pytest.raises(ConfigError, match="unknown option"):
                Choices.from_json({key: value})
    assert [repr(getattr(settings, key)) for settings in results] == [repr(expected)] * len(results)


@pytest.mark.parametrize("name", [*OPTIONS, "character", "keep_face", "update", "onnx_range"])
@pytest.mark.parametrize("origin", ["top level", "table", "variable"])
def test_the_web_ui_and_the_command_line_read_a_default_alike(name, origin, clip, own_home, monkeypatch):
    (file := clip.with_name("image.png")).touch()
    others = {"character": "design=soft", "keep_face": "1%,2%", "update": True, "onnx_range": "unit"}
    written = others.get(name) or _example(name, file)[0]
    is_shared = COMMAND_OPTIONS[name].is_shared
    if origin == "variable":
        monkeypatch.setenv(f"SCENIVID_{name if is_shared else f'stylize_{name}'}".upper(), str(written))
    else:
        table = "" if origin == "top level" and is_shared else "[stylize]"
        config_file().parent.mkdir(parents=True, exist_ok=True)
        config_file().write_text(f"{table}\n{name} = {json.dumps(written)}")
    runs = []
    monkeypatch.setattr("scenivid.cli.commands.stylize.render_video", lambda *run, **_: runs.append(run[2]))
    defaults = read_defaults(["stylize"])
    with command.make_context("stylize", [str(clip), "out.mp4"], obj=defaults) as context:
        command.invoke(context)
    assert list(map(repr, runs)) == [repr(merge_settings(None, {}, (clip, Path("out.mp4"))))]


def test_every_style_option_works_in_style_files_and_over_http():
    names = {name for name, option in OPTIONS.items() if option.heading == "Style"}
    # A new effect may begin on the command line, where it needs no rebuilt front end.
    names -= {field.name for field in fields(Effects) if field.name not in (*STYLE_OPTIONS, "mask")}
    assert names - set(STYLE_OPTIONS) == {"style", "mask"}
    assert names <= {field.name for field in fields(Choices)}


def test_a_character_without_drawn_faces_is_an_error_unless_it_is_a_default() -> None:
    def parse(*arguments: str) -> StylizeSettings:
        with command.make_context(
            "stylize", ["in.mp4", *arguments], obj=Configuration(values={"character": ["design=soft"]})
        ) as context:
            context.params |= find_inapplicable(context, STYLE_RULES)
            names = [
                name for name in context.params if name in OPTIONS or name.startswith(("onnx", "character"))
            ]
            return settings_from({name: context.params[name] for name in names})

    assert parse("--style=anime").character == ("design=soft",)
    assert parse("--style=cel").character is None
    with pytest.raises(ConfigError, match="pass --faces anime"):
        parse("--style=cel", "--character=design=soft")


def test_the_web_ui_knows_every_key_of_stylize():
    options = [one for one in command.params if isinstance(one, click.Option)]
    assert {option_name(one).replace("-", "_") for one in options} == COMMAND_OPTIONS.keys()

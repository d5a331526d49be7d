"""Options are declared in `engine.settings`: the command line, the help and the engine agree about them."""

from __future__ import annotations

from dataclasses import fields
from typing import Any

import click
import pytest

from scenivid.cli.commands.stylize import command, settings_from
from scenivid.engine import StylizeSettings
from scenivid.engine.settings import OPTIONS
from scenivid.errors import ConfigError
from scenivid.motion.estimators import ESTIMATORS
from scenivid.stages.analyse.key_frames import MAX_INTERVAL
from scenivid.stages.deflicker.tensors import DEFAULT_CONSISTENCY
from scenivid.video.open import DECODERS
from scenivid.video.writing.stream_writer import STREAMS

SILENT = {"serial", "onnx", "agreed", "painted_film", "painted_fps", "carried"}
"""Settings that are no options of `stylize`, or are put together from some."""


def test_every_setting_is_an_option_of_stylize_or_known_to_be_none() -> None:
    names = {field.name for field in fields(StylizeSettings)}
    assert OPTIONS.keys() == names - SILENT
    assert {param.name for param in command.params} >= OPTIONS.keys()


def test_without_options_the_command_line_means_the_default_settings() -> None:
    context = click.Context(command)
    values = {param.name: param.get_default(context) for param in command.params if param.name}
    shared = {"onnx_layout", "onnx_range", "onnx_channels", "onnx_tensorrt", "serial", *OPTIONS}
    assert settings_from({name: values[name] for name in shared}) == StylizeSettings()


def test_declared_limits_are_those_of_the_code_behind() -> None:
    assert StylizeSettings.consistency == DEFAULT_CONSISTENCY
    assert OPTIONS["key_frames"].maximum == MAX_INTERVAL
    assert OPTIONS["flow"].choices == ESTIMATORS
    assert set(OPTIONS["decoder"].choices) == set(DECODERS) and set(OPTIONS["stream"].choices) == set(STREAMS)


@pytest.mark.parametrize(
    ("values", "says"),
    [
        ({"strength": 1.5}, "strength must be 0 to 1, got 1.5"),
        ({"ink": float("nan")}, "ink must be 0 to 1, got nan"),
        ({"consistency": None}, "consistency must be 0 to 1, got None"),
        ({"paint": 8}, "paint must be auto, full or at least 64, got 8"),
        ({"key_frames": 2.5}, "key_frames must be auto or 1 to 4, got 2.5"),
        ({"guard": "maybe"}, "guard must be one of off, on, got 'maybe'"),
        ({"batch": True}, "batch must be auto or at least 1, got True"),
    ],
)
def test_a_setting_that_makes_no_sense_is_one_line(values: dict[str, Any], says: str) -> None:
    with pytest.raises(ConfigError) as wrong:
        StylizeSettings(**values)
    assert str(wrong.value) == says

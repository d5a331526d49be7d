"""An argument of the wrong type is an error that names it and its type. Related types are accepted."""

from dataclasses import fields
from fractions import Fraction
from inspect import isfunction, signature
from pathlib import Path

import numpy as np
import pytest
from PIL import Image

import scenivid
from scenivid import FlickerSettings, OnnxOptions, ReadSettings, StylizeSettings, WriterSettings
from scenivid.engine.settings import CURRENT_SPELLINGS

_PARSED_FROM_TEXT = ("size", "keep_face", "character")
"""Their errors describe the form of the text."""


class Unrelated:
    """A type that no argument accepts."""


def test_the_text_false_overwrites_nothing(tmp_path):
    source, output = tmp_path / "in.png", tmp_path / "out.png"
    Image.new("RGB", (32, 32)).save(source)
    output.write_text("precious")
    with pytest.raises(TypeError, match=r"^overwrite must be a bool, got 'False' of type str$") as caught:
        scenivid.stylize(source, output, style="none", overwrite="False")
    assert isinstance(caught.value, scenivid.ConfigError)
    assert output.read_text() == "precious"


@pytest.mark.parametrize(
    "settings", [StylizeSettings, FlickerSettings, ReadSettings, WriterSettings, OnnxOptions]
)
def test_every_field_is_checked(settings):
    for item in fields(settings):
        if item.name not in _PARSED_FROM_TEXT:
            wrong = "False" if item.type == "bool" else Unrelated()
            name = f"({item.name}|{CURRENT_SPELLINGS.get(item.name)})"
            with pytest.raises(TypeError, match=f"^{name} must be .* of type {type(wrong).__name__}"):
                settings(**{item.name: wrong})


@pytest.mark.torch
def test_every_flag_and_number_of_every_function_is_checked():
    public = {name: getattr(scenivid, name) for name in scenivid.__all__}
    for function in (*filter(isfunction, public.values()), scenivid.FrameStylizer):
        for name, parameter in signature(function).parameters.items():
            if str(parameter.annotation).partition(" | ")[0] in (
                "bool",
                "int",
                "float",
                "str",
                "Path",
                "Fraction",
            ):
                with pytest.raises(scenivid.ArgumentTypeError, match=f"^{name} must be .* of type Unrelated"):
                    function(**{name: Unrelated()})


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"strength": "0.5"}, "strength must be 0 to 1, got '0.5' of type str"),
        ({"layers": True}, "layers must be one of off, on, got True of type bool"),
        ({"twos": 2}, "twos must be a bool, got 2 of type int"),
        ({"device": None}, "device must be a str, got None"),
        ({"onnx": {"layout": "nhwc"}}, "onnx must be OnnxOptions or None, got .* of type dict"),
        ({"stylizer": "cel"}, "stylizer must be a Stylizer instance or None, got 'cel' of type str"),
        ({"progress": True}, "progress must be a function or None, got True of type bool"),
    ],
)
def test_the_error_says_what_was_expected(options, message):
    with pytest.raises(TypeError, match=f"^{message}$"):
        scenivid.stylize("in.mp4", "out.mp4", **options)


@pytest.mark.parametrize(
    ("name", "values", "expected"),
    [
        ("overwrite", (1, np.True_, np.int64(1), np.array(True)), True),
        ("overwrite", (0, np.False_), False),
        ("strength", (1, np.float32(1), np.int8(1), Fraction(1)), 1.0),
        ("sky_seed", (7.0, np.uint16(7)), 7),
        ("fps", (25, 25.0, "25", np.int64(25)), Fraction(25)),
        ("lut", ("a.cube", np.str_("a.cube")), Path("a.cube")),
        ("style", (Path("none"),), "none"),
        ("size", (720,), 720),
        ("onnx", (None,), None),
    ],
)
def test_related_types_are_accepted(name, values, expected):
    for value in values:
        assert getattr(StylizeSettings(**{name: value}), name) == expected

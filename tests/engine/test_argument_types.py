"""An argument that would be misread is an error that names it and its type. Related types are accepted."""

from dataclasses import fields, replace
from fractions import Fraction
from inspect import isfunction, signature
from pathlib import Path

import numpy as np
import pytest
from PIL import Image
from small_runs import FRAMES

import scenivid
from scenivid import FlickerSettings, OnnxOptions, ReadSettings, StylizeSettings, WriterSettings
from scenivid.style_tools.sheet import SheetSettings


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
def test_every_flag_of_the_settings_is_checked(settings):
    for name in (item.name for item in fields(settings) if item.type == "bool"):
        with pytest.raises(scenivid.ArgumentTypeError, match=f"^{name} must be a bool"):
            settings(**{name: "False"})


@pytest.mark.torch
def test_every_flag_of_every_function_is_checked():
    public = {name: getattr(scenivid, name) for name in scenivid.__all__}
    for function in (*filter(isfunction, public.values()), scenivid.FrameStylizer):
        parameters = signature(function).parameters.values()
        required = [None for one in parameters if one.default is one.empty and one.kind != one.VAR_KEYWORD]
        for name in (one.name for one in parameters if one.annotation == "bool"):
            with pytest.raises(TypeError, match=f"^{name} must be a bool"):
                function(*required, **{name: b"False"})  # `deflicker` takes any str for a path


@pytest.mark.parametrize("style", [None, 3, b"cel"])
@pytest.mark.parametrize("function", [StylizeSettings, scenivid.load_style])
def test_a_style_that_is_no_name_or_path_is_refused_with_the_valid_values(function, style):
    with pytest.raises(scenivid.ArgumentTypeError, match=r'^style must be a name .* or "none" for no style'):
        function(style)


def test_a_text_is_not_read_as_a_list_of_letters():
    with pytest.raises(scenivid.ArgumentTypeError, match="styles must be a list"):
        SheetSettings(styles="cel")
    with pytest.raises(scenivid.ArgumentTypeError, match="data must be a list"):
        scenivid.ModelCard("mine", "own", data="photos")


def test_frames_may_come_from_an_object_that_only_has_items():
    images = np.random.default_rng(0).integers(0, 256, (3, 32, 32, 3), np.uint8)

    class Dataset:
        def __getitem__(self, index):
            return images[index]

    assert np.array_equal([frame.pixels for frame in scenivid.frames(Dataset(), style="none")], images)


def test_jobs_may_come_from_a_generator(tmp_path):
    Image.new("RGB", (32, 32)).save(source := tmp_path / "in.png")
    jobs = (scenivid.Job(source, tmp_path / f"{name}.png", StylizeSettings("none")) for name in "ab")
    assert [result.status for result in scenivid.run_jobs(jobs)] == ["done", "done"]


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"strength": "0.5"}, "strength must be 0 to 1, got '0.5' of type str"),
        ({"layers": True}, "layers must be one of off, on, got True of type bool"),
        ({"twos": 2}, "twos must be a bool, got 2 of type int"),
        ({"settings": "cel"}, "settings must be StylizeSettings, got 'cel' of type str; name a style .*"),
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


@pytest.mark.parametrize("name", ["overwrite", "resume"])
def test_a_run_records_a_flag_from_numpy(clip, tmp_path, name):
    assert scenivid.stylize(clip, tmp_path / "out.mkv", style="none", **{name: np.True_}).frames == FRAMES


@pytest.mark.parametrize(
    "settings",
    [
        StylizeSettings(),
        FlickerSettings(),
        scenivid.Job(Path("in.mp4"), Path("out.mp4"), StylizeSettings()),
        scenivid.WorkDirectory(Path("work")),
    ],
    ids=lambda settings: type(settings).__name__,
)
def test_a_str_serves_for_every_field_that_is_a_path(settings):
    names = [item.name for item in fields(settings) if "Path" in item.type and item.name != "shots"]
    assert names  # `shots` is read at once
    for name in names:
        assert getattr(replace(settings, **{name: "a.mp4"}), name) == Path("a.mp4")


def test_a_painted_film_and_a_contact_sheet_take_a_str(clip, tmp_path):
    report = scenivid.stylize(str(clip), str(tmp_path / "out.mkv"), painted_film=str(clip))
    assert report.frames == FRAMES
    settings = SheetSettings(styles=("cel",), width=64)
    assert scenivid.sheet(str(clip), str(tmp_path / "sheet.png"), settings) == ("cel",)


@pytest.mark.torch
def test_a_file_of_a_model_may_be_a_str():
    weights = Path(scenivid.__file__).with_name("weights") / "raft_small.safetensors"
    assert scenivid.open_estimator("raft-small", "cpu", str(weights)).name == "raft-small"

"""The Python API takes its commands' options as keywords, and its errors name them."""

from fractions import Fraction

import av
import pytest

import scenivid
from scenivid.cli import main
from scenivid.engine.keywords import keywords_in_errors


@pytest.fixture(scope="module")
def video(tmp_path_factory):
    path = tmp_path_factory.mktemp("keywords") / "in.mp4"
    with av.open("testsrc2=s=96x64:r=10:d=2", format="lavfi") as pattern, av.open(str(path), "w") as file:
        stream = file.add_stream("libx264", 10, width=96, height=64)
        for frame in [*pattern.decode(video=0), None]:
            file.mux(stream.encode(frame))
    return path


@pytest.mark.parametrize(
    ("start", "duration"), [(0.1, 0.4), (0.3, 0.4), ("0.1s", "0:00.4"), (Fraction(1, 10), "0.4")]
)
def test_all_three_calls_select_the_same_frames(video, tmp_path, start, duration):
    part = {"start": start, "duration": duration}
    cut = scenivid.stylize(video, tmp_path / "cut.mkv", style="none", codec="ffv1", **part)
    fixed = scenivid.deflicker_video(video, video, tmp_path / "fixed.mp4", consistency=1, **part)
    measured = scenivid.evaluate_flicker(video, cut.output, quick=True, device="cpu", **part)
    assert cut.frames == fixed.frames == measured.frames == 4
    assert fixed.settings["consistency"] == 1
    assert measured.value("e_warp_over_source") == pytest.approx(1)


def test_options_without_a_field_are_keywords_too(video, tmp_path):
    options = {"finish": False, "unchecked": True, "painted_fps": "20/2"}
    assert scenivid.deflicker_video(video, video, tmp_path / "out.mp4", **options).frames == 20
    scenivid.evaluate_flicker(video, video, quick=True, device="cpu", duration=0.4, report=str(tmp_path))
    assert (tmp_path / "flicker.html").is_file()


def test_wrong_keywords_and_values_are_named(video):
    with pytest.raises(TypeError, match="did you mean quick"):
        scenivid.evaluate_flicker(video, video, quik=True)
    for name, value in ("start", "soon"), ("duration", -1), ("long_side", "big"):
        with pytest.raises(scenivid.ConfigError, match=f"^{name} must be"):
            scenivid.evaluate_flicker(video, video, **{name: value})
    for name, value in ("fps", "1/0"), ("inference_size", 3):
        with pytest.raises(scenivid.ConfigError, match=f"^{name} must be"):
            scenivid.stylize(video, "out.mp4", **{name: value})


def test_python_names_the_keyword_and_the_terminal_the_flag(video, tmp_path, capsys):
    short = scenivid.stylize(video, tmp_path / "short.mp4", style="none", duration=0.3).output
    with pytest.raises(scenivid.OutputError, match="pass overwrite=True to"):
        scenivid.deflicker_video(video, video, short)
    with pytest.raises(scenivid.ConfigError, match=": fps applies"):
        next(scenivid.frames(video, fps=5))
    with pytest.raises(scenivid.DataError, match="give start and duration"):
        scenivid.evaluate_flicker(video, short, device="cpu", quick=True)
    with pytest.raises(SystemExit):
        main(["eval", "flicker", str(video), str(short), "--device", "cpu", "--quick"])
    assert "--duration" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("message", "expected"),
    [
        ("add --duration 0.240 (or --on-error skip)", 'add duration=0.240 (or on_error="skip")'),
        ("--codec, --crf and --pixel-format don't apply", "codec, crf and pixel_format don't apply"),
        ("a--crf.mp4, --start.mp4 and --size/a are missing", None),
        ("run `scenivid frame --start 1`, or pip install --force-reinstall torch", None),
    ],
)
def test_only_our_own_flags_are_respelled(message, expected):
    with pytest.raises(scenivid.InputError) as caught, keywords_in_errors():
        raise scenivid.InputError(message)
    assert str(caught.value) == (expected or message)


def test_deflicker_refers_files_to_deflicker_video():
    with pytest.raises(TypeError, match="deflicker_video"):
        scenivid.deflicker("a.mp4", "b.mp4", "c.mp4")

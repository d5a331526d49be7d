"""Hardware encoders, with a simulated GPU: the options that they get, and what replaces
them."""

from __future__ import annotations

from dataclasses import replace
from fractions import Fraction
from pathlib import Path

import av
import make_clips
import numpy as np
import pytest
from identity import read

from scenivid.video.info import VideoInfo
from scenivid.video.open import open_video, probe
from scenivid.video.writing.encoding import hardware
from scenivid.video.writing.encoding.encoders import choose_encoding
from scenivid.video.writing.writer import WriterSettings, open_writer


@pytest.fixture
def info(tmp_path: Path) -> VideoInfo:
    return probe(make_clips.plain(tmp_path / "in.mp4").path)


def fake_gpu(monkeypatch: pytest.MonkeyPatch, sessions: int, kind: str = "") -> None:
    """One that takes so many encoders at once, of one kind only if that is named."""
    opened = []

    def take(name: str, *_: object) -> str:
        if not name.endswith(kind):
            raise av.error.PermissionError(1, "Operation not permitted")
        if len(opened) >= sessions:
            raise av.error.ExternalError(12, "out of memory")
        opened.append(name)
        return name

    monkeypatch.setattr(hardware, "_open_encoder", take)


def test_crf_0_is_the_best_and_cuda_1_is_the_second_gpu(
    info: VideoInfo, monkeypatch: pytest.MonkeyPatch
) -> None:
    fake_gpu(monkeypatch, sessions=9)
    best = choose_encoding("h264", info, 0, "cuda:1")
    assert best.encoder == "h264_nvenc" and best.notes == ()
    assert (best.options["cq"], best.options["gpu"]) == ("1", "1")  # cq 0 would be its own choice
    usual = choose_encoding("hevc", info, 20, "cuda")
    assert usual.options["cq"] == "20" and "gpu" not in usual.options
    apple = choose_encoding("h264", info, 0, "mps")
    assert (apple.encoder, apple.options["global_quality"]) == ("h264_videotoolbox", str(100 * 118))


@pytest.mark.parametrize("kind", ["nvenc", "qsv", "amf", "videotoolbox"])
def test_gpu_takes_the_encoder_that_opens_here_whatever_the_device(
    info: VideoInfo, monkeypatch: pytest.MonkeyPatch, kind: str
) -> None:
    fake_gpu(monkeypatch, sessions=9, kind=kind)
    encoding = choose_encoding("hevc", info, None, "cpu", encoder="gpu")
    assert (encoding.encoder, encoding.notes) == (f"hevc_{kind}", ())


def test_gpu_prefers_the_device_of_the_model(info: VideoInfo, monkeypatch: pytest.MonkeyPatch) -> None:
    fake_gpu(monkeypatch, sessions=9)
    assert choose_encoding("h264", info, None, "xpu:1", encoder="gpu").encoder == "h264_qsv"
    assert choose_encoding("h264", info, None, "xpu:1").encoder == "h264_qsv"
    assert choose_encoding("h264", info, None, "cpu", encoder="gpu").encoder == "h264_nvenc"


def test_auto_on_a_cpu_and_cpu_on_a_card_try_none(info: VideoInfo, monkeypatch: pytest.MonkeyPatch) -> None:
    fake_gpu(monkeypatch, sessions=9)
    for device, encoder in (("cpu", "auto"), ("cuda", "cpu")):
        encoding = choose_encoding("h264", info, None, device, encoder=encoder)
        assert (encoding.encoder, encoding.notes) == ("libx264", ())


def test_one_note_says_which_encoders_were_tried_and_why_none_is_used(
    info: VideoInfo, monkeypatch: pytest.MonkeyPatch
) -> None:
    fake_gpu(monkeypatch, sessions=9, kind="no such kind")
    encoding = choose_encoding("av1", info, None, "cpu", encoder="gpu")
    (note,) = encoding.notes
    assert encoding.encoder == "libsvtav1" and note.endswith("encoding on the CPU")
    assert note.startswith("av1_nvenc, av1_qsv, av1_amf can't be used (no such GPU, or no driver for it)")
    (note,) = choose_encoding("vp9", info, None, "cpu", encoder="gpu").notes
    assert note == "no GPU encoder supports vp9: encoding on the CPU"
    (note,) = choose_encoding("h264", replace(info, width=63), None, "cpu", encoder="gpu").notes[1:]
    assert note == f"no GPU encoder supports 63x{info.height} as yuv444p: encoding on the CPU"


@pytest.mark.parametrize(
    ("codec", "crf", "kind", "options"),
    [
        ("h264", 17, "qsv", {"preset": "medium", "global_quality": "17"}),
        ("h264", 0, "qsv", {"preset": "medium", "global_quality": "1"}),  # 0 would leave it to the encoder
        ("av1", 63, "qsv", {"preset": "medium", "global_quality": "51"}),
        ("h264", 17, "amf", {"quality": "balanced", "rc": "cqp", "qp_i": "17", "qp_p": "17", "qp_b": "19"}),
        ("hevc", 51, "amf", {"quality": "balanced", "rc": "cqp", "qp_i": "51", "qp_p": "51"}),
        ("av1", 63, "amf", {"quality": "balanced", "rc": "cqp", "qp_i": "255", "qp_p": "255"}),
    ],
)
def test_the_quality_is_constant_and_counted_as_each_encoder_does(
    info: VideoInfo, monkeypatch: pytest.MonkeyPatch, codec: str, crf: int, kind: str, options: dict[str, str]
) -> None:
    fake_gpu(monkeypatch, sessions=9, kind=kind)
    assert choose_encoding(codec, info, crf, "cpu", encoder="gpu").options == options


@pytest.mark.parametrize(
    ("preset", "intel", "amd"),
    [("ultrafast", "veryfast", "speed"), ("fast", "fast", "balanced"), ("veryslow", "veryslow", "quality")],
)
def test_presets_are_translated(
    info: VideoInfo, monkeypatch: pytest.MonkeyPatch, preset: str, intel: str, amd: str
) -> None:
    for kind, option, name in (("qsv", "preset", intel), ("amf", "quality", amd)):
        fake_gpu(monkeypatch, sessions=9, kind=kind)
        encoding = choose_encoding("hevc", info, None, "cpu", preset=preset, encoder="gpu")
        assert encoding.options[option] == name


def test_quick_sync_is_passed_over_where_it_would_round_times(
    info: VideoInfo, monkeypatch: pytest.MonkeyPatch
) -> None:
    fake_gpu(monkeypatch, sessions=9, kind="qsv")
    encoding = choose_encoding(
        "h264", replace(info, time_base=Fraction(1, 120_000)), None, "cpu", encoder="gpu"
    )
    assert encoding.encoder == "libx264" and "finer than 1/90000 s" in encoding.notes[0]


@pytest.mark.parametrize("stored", [False, True])
def test_an_encoder_that_takes_nv12_gets_the_same_images(
    info: VideoInfo, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, stored: bool
) -> None:
    actual = []
    for pix_fmt in ("yuv420p", "nv12"):
        pretended = hardware.HardwareEncoder("libx264", pix_fmt, {"qp": "0", "preset": "ultrafast"})
        monkeypatch.setattr(hardware, "first_usable_encoder", lambda *_, it=pretended: (it, []))
        output = tmp_path / f"{pix_fmt}.mp4"
        with (
            open_video(info.path) as reader,
            open_writer(output, info, WriterSettings(encoder="gpu")) as writer,
        ):
            for clip in reader.stored_clips(4) if stored else reader.clips(4):
                writer.write(clip)
        actual.append(read(output).array)
    np.testing.assert_array_equal(*actual)


def test_a_gpu_with_one_free_session_falls_back_to_the_cpu(
    info: VideoInfo, monkeypatch: pytest.MonkeyPatch
) -> None:
    fake_gpu(monkeypatch, sessions=1)
    encoding = choose_encoding("h264", info, None, "cuda")
    assert encoding.encoder == "libx264" and "no free encoder session" in encoding.notes[0]


@pytest.mark.parametrize("settings", [WriterSettings(device="cuda"), WriterSettings(encoder="gpu")])
def test_an_encoder_refused_after_all_is_replaced_with_a_note(
    info: VideoInfo, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, settings: WriterSettings
) -> None:
    fake_gpu(monkeypatch, sessions=9)  # says yes, but there is none when the writer opens it
    output = tmp_path / "out.mp4"
    with open_video(info.path) as reader, open_writer(output, info, settings) as writer:
        for clip in reader.clips(4):
            writer.write(clip)
    assert writer.encoder == "libx264" and "encoding on the CPU: h264_nvenc" in writer.notes[-1]
    assert len(read(output)) == make_clips.FRAMES

"""The reel name of a timecode track, by which editors relink clips, is kept."""

import av
import numpy as np
import pytest

import scenivid
from scenivid.cli import main


def read_reel_names(path):
    with av.open(path) as container:
        return [stream.metadata.get("reel_name") for stream in container.streams.data]


@pytest.fixture
def source(tmp_path):
    with av.open(tmp_path / "in.mov", "w") as container:
        stream = container.add_stream("prores_ks", 24, width=64, height=48, pix_fmt="yuv422p10le")
        stream.metadata.update(timecode="01:00:00:00", reel_name="A001 C003")
        for _ in range(6):
            container.mux(stream.encode(av.VideoFrame.from_ndarray(np.zeros((48, 64, 3), np.uint8))))
        container.mux(stream.encode())
    assert read_reel_names(tmp_path / "in.mov") == ["A001 C003"]
    return tmp_path / "in.mov"


@pytest.mark.parametrize("options", ["", "--workers 2", "--resume", "--start 2f"])
def test_prores_keeps_it(source, tmp_path, options):
    output = tmp_path / "out.mov"
    with pytest.raises(SystemExit, match="0"):
        main(["stylize", str(source), str(output), "--style", "none", "--codec", "prores", *options.split()])
    assert read_reel_names(output) == ["A001 C003"]


def test_it_survives_a_detour_through_matroska(source, tmp_path):
    scenivid.stylize(source, tmp_path / "between.mkv", style="none")
    scenivid.stylize(tmp_path / "between.mkv", tmp_path / "out.mov", style="none")
    assert read_reel_names(tmp_path / "out.mov") == ["A001 C003"]

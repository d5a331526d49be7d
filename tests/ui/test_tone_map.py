"""Whatever shows or measures the source of a job uses the job's tone curve."""

import io
import json
from dataclasses import asdict

import av
import numpy as np
import pytest
from PIL import Image

from scenivid import ConfigError, probe, stylize
from scenivid.exports.export import Export
from scenivid.progress import Meter
from scenivid.ui.choices import Choices
from scenivid.ui.sources import SourceFile
from scenivid.ui.stills import StillRenderer
from scenivid.ui.work import tasks

HLG = 18
BT2020 = 9
WHITES = {"auto": 228, "phone": 172}


@pytest.fixture
def wall(tmp_path):
    """HLG's reference white, without a phone's metadata."""
    frame = av.VideoFrame.from_ndarray(np.full((48, 64, 3), 191, np.uint8), "rgb24")
    with av.open(str(tmp_path / "in.mov"), "w") as file:
        stream = file.add_stream("libx264", 10, width=64, height=48, pix_fmt="yuv420p10le")
        context = stream.codec_context
        context.color_trc, context.color_primaries, context.colorspace = HLG, BT2020, BT2020
        for frame.pts in range(3):
            file.mux(stream.encode(frame))
        file.mux(stream.encode())
    return tmp_path / "in.mov"


def test_it_reaches_the_command_line():
    assert "--tone-map phone" in " ".join(Choices.from_json({"tone_map": "phone"}).arguments(still=False))
    with pytest.raises(ConfigError, match="tone_map must be"):
        Choices.from_json({"tone_map": "dark"})


def test_stills_are_cached_for_each_curve(wall):
    stills = StillRenderer("cpu")
    source = SourceFile.from_info("", wall, probe(wall))
    for curve, white in WHITES.items():
        still = stills.still("me", source, 0, Choices(style="none", tone_map=curve))
        np.testing.assert_allclose(Image.open(io.BytesIO(still.after)), white, atol=3)


def test_previews_views_exports_and_flicker_use_it(wall, tmp_path):
    export = Export("source", "both")
    values = {
        "source": wall, "result": stylize(wall, tmp_path / "out.mp4", style="none", tone_map="phone").output,
        "folder": tmp_path, "start": None, "duration": None, "device": "cpu", "tone_map": "phone",
        "at": 0, "seconds": 1, "choices": {"style": "none", "tone_map": "phone"},
        "export": asdict(export), "still": False, "quick": False, "order": "auto",
    }  # fmt: skip
    for kind in "moving", "views", "export", "wipe", "flicker":
        tasks._TASKS[kind](values, Meter(lambda state: None))
    for name in "with.mp4", "source.view.mp4", "wipe.mp4", tasks.export_file(export):
        with av.open(str(tmp_path / name)) as file:
            pixels = np.stack([frame.to_ndarray(format="rgb24") for frame in file.decode(video=0)])
        assert np.quantile(pixels, 0.8) == pytest.approx(WHITES["phone"], abs=3), name  # labels are brighter
    assert json.loads((tmp_path / "flicker.json").read_text())["figures"]["ssim"] > 0.999

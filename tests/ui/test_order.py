"""The option `order` of the HTTP API reaches a job, and everything that shows its source."""

import io
from dataclasses import asdict

import av
import numpy as np
import pytest
from PIL import Image

from scenivid import stylize
from scenivid.errors import ConfigError
from scenivid.exports.export import Export
from scenivid.progress import Meter
from scenivid.ui.choices import Choices
from scenivid.ui.sources import Sources
from scenivid.ui.stills import StillRenderer
from scenivid.ui.storage import Storage
from scenivid.ui.work import tasks

LEVELS = {"IMG_9998.png": 40, "IMG_9999.png": 80, "IMG_0001.png": 120, "IMG_0002.png": 160}
FIRST = {"auto": 40, "name": 120}


@pytest.fixture
def frames(tmp_path):
    (folder := tmp_path / "in").mkdir()
    for name, level in LEVELS.items():
        Image.new("RGB", (64, 48), (level,) * 3).save(folder / name)
    return folder


def test_it_reaches_the_command_line():
    assert "--order time" in " ".join(Choices.from_json({"order": "time"}).arguments(still=False))
    with pytest.raises(ConfigError, match="order must be"):
        Choices.from_json({"order": "size"})


def test_stills_are_cached_for_each_order(frames, tmp_path):
    stills, sources = StillRenderer("cpu"), Sources(Storage(tmp_path / "home"), (tmp_path,))
    for order, level in FIRST.items():
        choices = Choices(style="none", order=order)
        still = stills.still("me", sources.find("me", "in", choices), 0, choices)
        np.testing.assert_allclose(Image.open(io.BytesIO(still.after)), level, atol=3)


def test_previews_views_and_exports_use_it(frames, tmp_path):
    export = Export("source", "both")
    values = {
        "source": frames, "result": stylize(frames, tmp_path / "out.mp4", style="none", order="name").output,
        "folder": tmp_path, "start": None, "duration": None, "device": "cpu", "tone_map": "auto",
        "at": 0, "seconds": 1, "choices": {"style": "none", "order": "name"}, "order": "name",
        "export": asdict(export), "still": False,
    }  # fmt: skip
    for kind in "moving", "views", "export", "wipe":
        tasks._TASKS[kind](values, Meter(lambda state: None))
    for name in "with.mp4", "source.view.mp4", "wipe.mp4", tasks.export_file(export):
        with av.open(str(tmp_path / name)) as file:
            first = next(file.decode(video=0)).to_ndarray(format="rgb24")
        assert np.quantile(first, [0.3, 0.7]) == pytest.approx(FIRST["name"], abs=3), name

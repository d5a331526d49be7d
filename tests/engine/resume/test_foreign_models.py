"""Models from outside scenivid: those of an installed plug-in, and those that a caller passes."""

import json
import os
import subprocess
import sys
from importlib import metadata
from pathlib import Path
from unittest.mock import Mock

import numpy as np
import pytest
from PIL import Image
from small_runs import Stop

from scenivid import ModelCard, Stylizer, StylizeSettings, stylize
from scenivid.cli import main
from scenivid.engine import session
from scenivid.engine.model_cache import ModelCache
from scenivid.engine.resume.work_folder import work_folder
from scenivid.errors import CheckpointError, ConfigError
from scenivid.stages.shots import SegmentLengths
from scenivid.styles import plugins
from scenivid.styles.identity import card_digest
from scenivid.styles.zoo import load_style
from scenivid.ui.choices import Choices
from scenivid.ui.service import style_cards

MODULE = """
import scenivid

print("a banner")

class Negative(scenivid.Stylizer):
    card = scenivid.ModelCard("any", "own", description="Inverts the colours.")

    def paint(self, rgb, cut, state):
        return 1 - rgb, None

class Exiting(Negative):
    def __init__(self):
        raise SystemExit(0)

class Failing(Negative):
    def paint(self, rgb, cut, state):
        raise ValueError("first line\\nsecond line")
"""
ENTRY_POINTS = """
[scenivid.styles]
negative = tiny_styles:Negative
exiting = tiny_styles:Exiting
failing = tiny_styles:Failing
missing = tiny_styles.missing:Style
module = tiny_styles
cel = tiny_styles:Negative
"""
GREY = 55
FRAMES = 4


class Prompted(Stylizer):
    def __init__(self, prompt, name="prompted"):
        self.card = ModelCard(name, "own", {"prompt": prompt})

    def paint(self, rgb, cut, state):
        return 1 - rgb, None


@pytest.fixture(autouse=True)
def _video(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SegmentLengths(2))
    Path("in").mkdir()
    for number in range(FRAMES):
        Image.new("RGB", (96, 64), (GREY,) * 3).save(f"in/{number}.png")


@pytest.fixture
def install(tmp_path, monkeypatch):
    """Installs a package as pip lays it out, and returns a function that changes its version."""
    site = tmp_path / "site"
    (info := site / "tiny_styles.dist-info").mkdir(parents=True)
    (site / "tiny_styles.py").write_text(MODULE)
    (info / "entry_points.txt").write_text(ENTRY_POINTS)
    monkeypatch.syspath_prepend(site)
    monkeypatch.setenv("PYTHONPATH", str(site), prepend=os.pathsep)

    def set_version(version):
        (info / "METADATA").write_text(f"Metadata-Version: 2.1\nName: tiny-styles\nVersion: {version}\n")
        plugins._discover.cache_clear()

    set_version("1.0")
    yield set_version
    sys.modules.pop("tiny_styles", None)
    plugins._discover.cache_clear()
    plugins._warn_once.cache_clear()


def run(**options):
    return stylize("in", "out", device="cpu", consistency=0, resume=True, **options)


def stop(**options):
    with pytest.raises(Stop):
        run(progress=Mock(side_effect=[None, None, Stop]), **options)


def check_inverted():
    levels = [np.mean(Image.open(file)) for file in Path("out").rglob("*.png")]
    assert levels == pytest.approx([255 - GREY] * FRAMES, abs=1)


def check_resumes(**options):
    run(progress=(progress := Mock()), **options)
    assert [call.args[0] for call in progress.call_args_list] == [3, 4]
    check_inverted()


@pytest.mark.parametrize("style", ["Negative", "mine.toml"])
def test_a_plugin_resumes_only_with_the_same_version(install, style):
    Path("mine.toml").write_text('base = "negative"')
    stop(style=style)
    install("2.0")
    with pytest.raises(ConfigError, match="its version"):
        run(style=style)
    install("1.0")
    check_resumes(style=style)


def test_the_list_has_one_line_for_each_unusable_plugin(install, capsys):
    with pytest.raises(SystemExit) as exit:
        main(["styles", "list", "--json"])
    printed = capsys.readouterr()
    places = {card["name"]: card["place"] for card in json.loads(printed.out)}
    assert not exit.value.code
    assert (places["negative"], places["cel"], places.get("missing")) == ("plugin", "embedded", None)
    assert printed.err.count("tiny-styles 1.0") == 3


@pytest.mark.parametrize("style", ["exiting", "failing", "missing", "module"])
def test_a_broken_plugin_names_its_package_in_one_line(install, style):
    with pytest.raises(CheckpointError, match=rf"^the style {style} .* tiny-styles 1.0 .*package$"):
        run(style=style)


def test_other_styles_do_not_search_the_packages(install, monkeypatch):
    monkeypatch.setattr(metadata, "entry_points", search := Mock(wraps=metadata.entry_points))
    run(style="none")
    for style in "cel", "anime", "cel-5":
        ModelCache().open(StylizeSettings(style), None)
    assert all(call.kwargs.get("group") != plugins.GROUP for call in search.call_args_list)


def test_neither_a_style_name_nor_a_style_file_can_name_code(install):
    Path("mine.toml").write_text('base = "tiny_styles:Negative"')
    for style in "mine.toml", "tiny_styles:Negative", "tiny_styles":
        with pytest.raises(ConfigError):
            load_style(style)
    assert "tiny_styles" not in sys.modules


def test_the_web_ui_offers_a_plugin_and_loads_it_once_for_all_strengths(install):
    assert {card["name"]: card["about"] for card in style_cards()}["negative"] == "Inverts the colours."
    cache = ModelCache()
    choices = (Choices(style="negative", strength=strength) for strength in (0.5, 1))
    weak, full = (cache.open(one.settings(), None) for one in choices)
    assert weak is full


@pytest.mark.slow
def test_the_workers_of_a_batch_find_a_plugin(install):
    options = ["--style", "negative", "--workers", "2", "--device", "cpu"]
    subprocess.run(
        [sys.executable, "-m", "scenivid", "batch", "in", "out", "--as", "pictures", *options], check=True
    )
    check_inverted()


def test_a_stylizer_resumes_only_with_the_same_card():
    stop(stylizer=Prompted("anime"))
    for other in Prompted("oil"), Prompted("anime", name="other"):
        with pytest.raises(ConfigError, match="its card"):
            run(stylizer=other)
    check_resumes(stylizer=Prompted("anime"))


@pytest.mark.parametrize("where", ["stylizer", "plug-in", "shot"])
def test_foreign_code_continues_only_with_resume(install, caplog, where):
    options = {
        "stylizer": {"stylizer": Prompted("anime")},
        "plug-in": {"style": "negative"},
        "shot": {"style": "none", "shots": [{"at": 0, "style": "negative"}]},
    }[where]
    for _ in range(2):
        progress = Mock(side_effect=[None, None, Stop])
        with pytest.raises(Stop) as caught:
            stylize("in", "out", device="cpu", consistency=0, progress=progress, **options)
        assert progress.call_args_list[0].args[0] == 1 and "add --resume" in caught.value.__notes__[0]
    assert "begins again" in caplog.text
    check_resumes(**options)


def test_an_update_copies_frames_of_foreign_code_only_with_resume(install):
    options = {"style": "negative", "device": "cpu", "update": True}
    reports = [stylize("in", "out", resume=resume, **options) for resume in (False, False, True)]
    assert [report.frames_copied for report in reports[:2]] == [0, 0]
    assert "may have changed" in " ".join(reports[1].notes)
    assert "may have changed" not in " ".join(reports[2].notes)


def test_a_journal_with_only_the_class_name_still_resumes():
    stop(stylizer=Prompted("anime"))
    file = work_folder(Path("out")) / "journal.json"
    journal = json.loads(file.read_text())
    journal["made"]["settings"]["network"] = "Prompted"
    file.write_text(json.dumps(journal))
    with pytest.raises(ConfigError, match="resumed"):
        run(stylizer=type("Other", (Prompted,), {})("anime"))
    check_resumes(stylizer=Prompted("anime"))


def test_the_digest_of_a_card_depends_on_values_but_not_on_addresses():
    cards = [Prompted([object(), Path("a"), np.arange(2000) == one]).card for one in (900, 900, 901)]
    first, same, other = map(card_digest, cards)
    assert first == same != other

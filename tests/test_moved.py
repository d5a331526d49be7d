"""Programs that import modules by the names of earlier releases go on working."""

from __future__ import annotations

import re
import subprocess
import sys
from importlib import import_module
from pathlib import Path

import pytest

import scenivid
from scenivid.engine.segments.states import _class
from scenivid.moved import NAMES, PLACES

former_names = pytest.mark.filterwarnings("ignore:scenivid.* is deprecated:DeprecationWarning")

LEFT = {
    "engine.pipeline": "Stage running",
    "engine.stages.planes": "Frame Look Paint Steady as_planes",
    "nets.checkpoint": "ModelCard load_checkpoint save_checkpoint",
    "nets.stylegan2": "Generator",
    "styles.engines.graph_style": "GraphStyle",
    "styles.painter": "EnlargedPainter Painter PlanePainter TensorPainter",
    "styles.redraw.enlarged": "MOST enlarged_size resampled",
    "styles.finish": "at_painting_size finish",
    "temporal": "DEFAULT_CONSISTENCY Memory steady",
    "temporal.steady": "Memory steady",
    "video.color": "RgbConverter color_info",
}


@former_names
@pytest.mark.parametrize("name", LEFT)
def test_a_former_module_gives_what_is_elsewhere_now(name: str) -> None:
    former = import_module(f"scenivid.{name}")
    for content in LEFT[name].split():
        found = getattr(former, content)
        assert any(found in vars(import_module(f"scenivid.{place}")).values()
                   for place in PLACES[name].split())  # fmt: skip
    with pytest.raises(AttributeError, match="has no attribute 'nothing'"):
        _ = former.nothing


@former_names
def test_what_got_another_name_is_found_by_its_former_one() -> None:
    assert import_module("scenivid.video.color").MATRICES[1] == "bt709"


@former_names
def test_every_place_exists_and_no_former_name_hides_a_module() -> None:
    for name, places in PLACES.items():
        for place in places.split():
            assert not import_module(f"scenivid.{place}").__name__.endswith(name)
        assert "moved" in repr(import_module(f"scenivid.{name}").__spec__)


@pytest.mark.parametrize("name", NAMES)
def test_a_name_that_left_its_module_is_still_found_there(name: str) -> None:
    module, _, content = f"scenivid.{name}".rpartition(".")
    with pytest.deprecated_call():
        assert getattr(import_module(module), content).__name__ == NAMES[name].rpartition(".")[2]


def test_in_a_fresh_program() -> None:
    words = "from scenivid.temporal import steady; import scenivid.nets.card as card; print(card.VERSION)"
    done = subprocess.run([sys.executable, "-c", words], capture_output=True, text=True, check=True)
    assert done.stdout == "1\n"
    assert done.stderr.count("<string>:1: DeprecationWarning") == 2
    assert "scenivid.nets.card is deprecated; import from scenivid.styles.card instead" in done.stderr


@former_names
@pytest.mark.parametrize("name", LEFT)
def test_a_star_import_gives_the_former_contents(name: str) -> None:
    found: dict[str, object] = {}
    exec(f"from scenivid.{name} import *", found)
    assert set(LEFT[name].split()) <= set(found)


def test_stored_states_find_their_classes_without_a_warning(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delitem(sys.modules, "scenivid.temporal.planes", raising=False)
    assert _class("scenivid.temporal.planes:Planes") is _class("Planes")
    assert "scenivid.temporal.planes" not in sys.modules
    assert _class("scenivid.styles.stylizer:_Smoothed") is _class("_Smoothed")


def test_the_package_uses_no_former_name() -> None:
    former = re.compile(rf"(from|import) scenivid\.({'|'.join(map(re.escape, PLACES))})\b")
    paths = Path(scenivid.__file__).parent.rglob("*.py")
    assert [path.name for path in paths if former.search(path.read_text("utf-8"))] == []


def test_what_never_was_is_missing() -> None:
    with pytest.raises(ModuleNotFoundError, match="nothing"):
        import_module("scenivid.nets.nothing")

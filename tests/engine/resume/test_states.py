"""States survive a file bit for bit, and a hostile file can't make anything but states."""

from __future__ import annotations

import json
import pkgutil
import subprocess
import sys
from dataclasses import fields, is_dataclass
from importlib import import_module
from pathlib import Path

import numpy as np
import pytest
import torch
from safetensors.torch import save_file

from scenivid.engine.resume import states as states_file
from scenivid.engine.resume.states import load_states, save_states
from scenivid.errors import CheckpointError
from scenivid.motion.handover import Handover
from scenivid.stages.analyse.transitions import TransitionDetector
from scenivid.stages.matte.tracking import MatteTrack
from scenivid.styles.translator.layerwise import Moments


def test_every_kind_of_value_comes_back_as_it_was(tmp_path: Path) -> None:
    shared = torch.rand(4, 5)
    states = (
        ("flow", ({"image": np.arange(6, dtype=np.uint8).reshape(2, 3), "count": np.array(7)}, {})),
        ("translate", [Moments(torch.rand(1, 3), torch.rand(1, 3).double()), None]),
        ("steady", (False, {"luma": np.random.default_rng(0).random((3, 4), np.float32)})),
        ("more", (shared, shared[1:, ::2], torch.tensor(float("nan")), np.float32(0.1), 0.1, "naïve")),
    )
    save_states(states, tmp_path / "s")
    back = load_states(tmp_path / "s")
    assert [name for name, _ in back] == ["flow", "translate", "steady", "more"]
    image = back[0][1][0]["image"]
    assert image.dtype == np.uint8 and np.array_equal(image, states[0][1][0]["image"])
    assert back[0][1][0]["count"].shape == () and back[0][1][1] == {}
    moments = back[1][1][0]
    assert isinstance(moments, Moments) and torch.equal(moments.mean, states[1][1][0].mean)
    assert moments.variance.dtype == torch.float64 and back[1][1][1] is None
    assert back[2][1][0] is False
    assert back[2][1][1]["luma"].tobytes() == states[2][1][1]["luma"].tobytes()
    more = back[3][1]
    assert torch.equal(more[1], shared[1:, ::2]) and torch.isnan(more[2])
    assert more[3].dtype == np.float32 and more[3:] == (np.float32(0.1), 0.1, "naïve")


def test_what_cant_be_stored_is_refused(tmp_path: Path) -> None:
    with pytest.raises(TypeError, match="can't hold a object"):
        save_states((object(),), tmp_path / "s")


@pytest.mark.parametrize(
    "name", ["os:system", "scenivid.engine:stylize", "scenivid.nowhere:X", "subprocess:Popen"]
)
def test_a_file_can_only_instantiate_our_dataclasses(tmp_path: Path, name: str) -> None:
    structure = json.dumps({"class": name, "fields": {}})
    save_file({}, tmp_path / "s", {"structure": structure})
    with pytest.raises(CheckpointError, match="damaged"):
        load_states(tmp_path / "s")


def test_damage_and_absence_are_clear_errors(tmp_path: Path) -> None:
    (tmp_path / "short").write_bytes(b"\x10\0\0\0")
    for name in ("short", "absent"):
        with pytest.raises(CheckpointError, match="begin again with --overwrite"):
            load_states(tmp_path / name)


def test_a_new_process_opens_a_state_without_pytorch(tmp_path):
    """The file names no module, so a class can move. The one inside isn't registered."""
    save_states(TransitionDetector(handover=Handover()), tmp_path / "s")
    assert b"scenivid" not in (tmp_path / "s").read_bytes()
    code = "import pathlib, sys; from scenivid.engine.resume.states import load_states;"
    code += "print(type(load_states(pathlib.Path('s')).handover).__name__, 'torch' in sys.modules)"
    done = subprocess.run([sys.executable, "-c", code], cwd=tmp_path, capture_output=True, text=True)
    assert done.stdout.strip() == "Handover False", done.stderr


def test_each_registered_class_is_in_its_module():
    for name, module in states_file.STATE_CLASSES.items():
        assert getattr(import_module(f"scenivid.{module}"), name).__module__ == f"scenivid.{module}"


@pytest.mark.parametrize("name", ["scenivid.motion.handover.Handover", "scenivid.former.place:Handover"])
def test_a_class_that_an_earlier_release_stored_by_its_path_is_found(tmp_path, name):
    save_file({}, tmp_path / "s", {"structure": json.dumps({"class": name, "fields": {}})})
    assert isinstance(load_states(tmp_path / "s"), Handover)


def test_the_overlays_of_an_earlier_release_are_found_afresh(tmp_path):
    stored = {"class": "scenivid.stages.overlays.tracking.OverlayTrack", "fields": {"former": 1}}
    save_file({}, tmp_path / "s", {"structure": json.dumps({"tuple": ["overlays", stored]})})
    assert load_states(tmp_path / "s") == ("overlays", None)


def test_a_matte_that_an_earlier_release_stored_with_its_headroom_opens(tmp_path):
    stored = dict.fromkeys([one.name for one in fields(MatteTrack)] + ["face_headroom"])
    save_file({}, tmp_path / "s", {"structure": json.dumps({"class": "MatteTrack", "fields": stored})})
    assert isinstance(load_states(tmp_path / "s"), MatteTrack)


def test_every_dataclass_is_found_by_its_name_and_its_fields():
    """If this fails for two classes of one name, rename the newer one."""
    for package in states_file._PACKAGES:
        path = import_module(f"scenivid.{package}").__path__
        for found in pkgutil.walk_packages(path, f"scenivid.{package}."):
            for cls in vars(import_module(found.name)).values():
                if isinstance(cls, type) and is_dataclass(cls) and cls.__module__ == found.name:
                    assert (
                        states_file._find_class(cls.__name__, frozenset(one.name for one in fields(cls)))
                        is cls
                    )


@pytest.mark.parametrize("kind", [float, np.float32, np.float64, int, np.int64, bool, np.bool_])
def test_a_number_keeps_its_type_which_decides_the_precision_of_its_products(tmp_path, kind):
    save_states([kind(1)], tmp_path / "states")
    assert type(load_states(tmp_path / "states")[0]) is kind

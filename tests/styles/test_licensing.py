"""Non-commercial licences propagate to the models trained with those weights."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from scenivid.styles.checkpoint import ModelCard, save_checkpoint
from scenivid.styles.licensing import licence_fields, non_commercial
from scenivid.styles.lite.network import Lite, LiteParams
from scenivid.weights.catalogue import CLIP, MASK2FORMER, VGG19

pytestmark = pytest.mark.torch


def test_non_commercial_licences_are_traced_through_the_users_files(tmp_path: Path) -> None:
    run, pairs, taught = tmp_path / "finetune", tmp_path / "pairs", tmp_path / "taught.safetensors"
    for folder in (run, pairs):
        folder.mkdir()
    (run / "recipe.toml").write_text('program = "finetune"\nsource = "weights/lhq-220000.pt"\n')
    assert non_commercial((VGG19, CLIP), (run / "stylegan2.pt", None)) == ("stylegan2-lhq",)
    (pairs / "manifest.jsonl").write_text(json.dumps({"non_commercial": ["mask2former"]}) + "\n")
    assert non_commercial((MASK2FORMER,), (pairs,)) == ("mask2former",)
    params = LiteParams((8, 8, 8), head=8)
    card = ModelCard("mine", "lite", vars(params), **licence_fields("CC0", True, ("mask2former",)))
    assert card.licence == "CC0; no commercial use: made with mask2former" and not card.commercial_use
    save_checkpoint(taught, Lite(params), card)
    assert non_commercial((), (taught,)) == ("the style mine",)


@pytest.mark.parametrize("name", ["stylegan2.pt", "style.safetensors", "pairs"])
def test_ones_own_files_forbid_nothing(tmp_path: Path, name: str) -> None:
    assert non_commercial((VGG19,), (tmp_path / name,)) == ()
    assert licence_fields("CC0", True, ()) == {"licence": "CC0", "commercial_use": True}

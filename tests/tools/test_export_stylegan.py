"""The file of the built-in StyleGAN2."""

import pytest
import torch
from scripts import load_script

from scenivid.training.stylegan.network import BUILT_IN, read_checkpoint

pytestmark = pytest.mark.torch


def test_an_export_keeps_both_networks(tmp_path):
    torch.save(read_checkpoint(BUILT_IN), tmp_path / "run.pt")
    load_script("train/export_stylegan.py").export(tmp_path / "run.pt", tmp_path / "copy.safetensors")
    copy = read_checkpoint(tmp_path / "copy.safetensors")
    assert copy.keys() == {"g_ema", "d"}
    torch.testing.assert_close(copy, read_checkpoint(BUILT_IN), rtol=0, atol=0)

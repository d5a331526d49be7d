"""A model from elsewhere that returns another range or layout stops the run."""

from unittest.mock import Mock

import numpy as np
import pytest
from PIL import Image

import scenivid
from scenivid.machine.lazy import torch
from scenivid.styles.plugins import Plugin

RGB = np.random.default_rng(0).random((3, 32, 48), np.float32)
FAULTS = {
    "uint8 values from": lambda rgb: (rgb * 255).astype(np.uint8),
    "float32 values from -": lambda rgb: rgb * 2 - 1,
    r"shape \[\d+, \d+, 3\]": lambda rgb: rgb.transpose(1, 2, 0),
    r"shape \[1, \d+, \d+\]": lambda rgb: rgb[:1],
    r"shape \[1, 3, ": lambda rgb: rgb[None],
}


def _model(function):
    class Mine(scenivid.Stylizer):
        card = scenivid.ModelCard("mine", "own")

        def paint(self, rgb, cut, state):
            return function(rgb), None

    return Mine


def _plugin(function):
    entry_point = Mock(load=lambda: _model(function))
    entry_point.name = "mine"
    return Plugin(entry_point, "package 1.0").load().for_size(RGB.shape[1:], Mock())


@pytest.mark.parametrize("fault", FAULTS)
def test_a_callers_model_stops_the_run_without_a_result(tmp_path, fault):
    Image.fromarray((RGB * 255).astype(np.uint8).transpose(1, 2, 0)).save(tmp_path / "in.png")
    with pytest.raises(scenivid.CheckpointError, match=rf"mine returned .*{fault}.*\[3, H, W\] in \[0, 1\]"):
        scenivid.stylize(tmp_path / "in.png", tmp_path / "out.png", stylizer=_model(FAULTS[fault])())
    assert not (tmp_path / "out.png").exists()


@pytest.mark.torch
@pytest.mark.parametrize("fault", FAULTS)
def test_batches_are_checked_too(fault):
    with pytest.raises(scenivid.CheckpointError, match=fault):
        _plugin(FAULTS[fault]).translate(torch.from_numpy(RGB)[None], [True], None, None)


def test_a_black_first_frame_does_not_hide_the_range_of_a_plugin():
    style = _plugin(lambda rgb: rgb * 255)
    style.paint(RGB * 0, True, None)
    with pytest.raises(scenivid.CheckpointError, match="values from"):
        style.paint(RGB, False, None)


@pytest.mark.parametrize("output", [RGB * 1.5 - 0.25, RGB.astype(float), RGB[:, ::2, ::2], RGB + np.inf])
def test_what_later_stages_handle_is_passed_on(output):
    styled, _ = _plugin(lambda rgb: output).paint(RGB, True, None)
    assert styled.dtype == np.float32
    assert np.array_equal(styled, output)

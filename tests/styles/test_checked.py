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
    r"values from 0 to 25\d": lambda rgb: (rgb * 255).astype(np.uint8),
    r"values from -\S+ to [01]": lambda rgb: rgb * 2 - 1,
    r"shape \[\d+, \d+, 3\]": lambda rgb: rgb.transpose(1, 2, 0),
    r"shape \[1, \d+, \d+\]": lambda rgb: rgb[:1],
    r"shape \[1, 3, ": lambda rgb: rgb[None],
}
OVERSHOOTS = [lambda rgb: (rgb - 0.5) * 3 + 0.5, lambda rgb: rgb * 8, lambda rgb: rgb - 0.6]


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


@pytest.mark.parametrize("fault", [r"values from 0 to 25\d", r"values from -\S+ to [01]"])
def test_a_black_first_frame_does_not_hide_the_range(fault):
    style = _plugin(FAULTS[fault])
    style.paint(RGB * 0, True, None)
    with pytest.raises(scenivid.CheckpointError, match=fault):
        style.paint(RGB, False, None)


def test_bytes_are_refused_even_in_a_dim_frame():
    with pytest.raises(scenivid.CheckpointError, match="values from"):
        _plugin(lambda rgb: rgb * 255).paint(RGB * 0.2, True, None)


@pytest.mark.parametrize("function", OVERSHOOTS)
@pytest.mark.parametrize("frames", [(RGB, RGB * 0, RGB * 0 + 1), (RGB * 0, RGB), (RGB * 0.2, RGB * 0.6, RGB)])
def test_overshoot_is_clipped_in_any_frame(function, frames):
    style = _plugin(function)
    for frame in frames:
        assert np.array_equal(style.paint(frame, False, None)[0], function(frame).clip(0, 1))


def test_a_later_frame_can_not_end_the_run():
    style = _plugin(lambda rgb: rgb / rgb.mean() / 2)
    spark = np.pad(np.ones((3, 4, 4), np.float32), ((0, 0), (0, 28), (0, 44)))
    style.paint(RGB, True, None)
    assert np.array_equal(style.paint(spark, False, None)[0], spark)


@pytest.mark.parametrize("function", [lambda rgb: rgb, *OVERSHOOTS])
@pytest.mark.parametrize("frames", [(RGB, RGB * 0), (RGB * 0, RGB)])
def test_a_model_is_called_once_for_each_frame(function, frames):
    style = _plugin(counted := Mock(side_effect=function))
    for frame in frames:
        style.paint(frame, False, None)
    assert counted.call_count == len(frames)


@pytest.mark.parametrize("output", [RGB.astype(float), RGB[:, ::2, ::2], RGB + np.inf])
def test_what_later_stages_handle_is_passed_on(output):
    styled, _ = _plugin(lambda rgb: output).paint(RGB, True, None)
    assert styled.dtype == np.float32
    assert np.array_equal(styled, output)


@pytest.mark.torch
def test_paint_may_return_a_tensor():
    style = _plugin(lambda rgb: OVERSHOOTS[0](torch.from_numpy(rgb).double().requires_grad_()))
    expected = pytest.approx(OVERSHOOTS[0](RGB).clip(0, 1), abs=1e-6)
    assert style.translate(torch.from_numpy(RGB)[None], [True], None, None)[0][0].numpy() == expected
    assert style.paint(RGB, True, None)[0] == expected

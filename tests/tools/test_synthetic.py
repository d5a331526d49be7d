"""The optical flow of a synthetic clip matches its frames."""

from __future__ import annotations

import numpy as np
import pytest
import torch
from deflickering.synthetic import SyntheticClip, Trajectory
from make_frames import texture
from measure.warping import e_warp

from scenivid.errors import ConfigError
from scenivid.evaluation.warping import pair_flow, to_flow, warp_backward, warp_error

SIZE = (48, 64)


def _scene(camera: Trajectory, disc: Trajectory | None = None, noise: float = 0.0) -> SyntheticClip:
    return SyntheticClip(texture(140, 160), SIZE, 6, camera, disc, noise=noise)


def test_an_integer_pan_shifts_the_photograph() -> None:
    scene = _scene(Trajectory(pan=(2.0, 0.0)))
    assert torch.allclose(scene.frame(1)[..., :-2], scene.frame(0)[..., 2:], atol=1e-5)
    flow = scene.flow(0, 1)
    assert torch.allclose(flow, torch.tensor([-2.0, 0.0]).reshape(1, 2, 1, 1).expand_as(flow), atol=1e-5)


@pytest.mark.parametrize(
    "camera",
    [
        Trajectory(pan=(1.3, -0.4)),
        Trajectory(zoom=1.02),
        Trajectory(rotation=1.5),
        Trajectory((0.5, 0.2), (3, 2), 0.99, 0.7, 1.0),
    ],
)
def test_the_flow_warps_any_frame_onto_any_other(camera: Trajectory) -> None:
    scene = _scene(camera)
    for first, second in ((0, 1), (4, 2), (0, 5)):
        warped = warp_backward(scene.frame(second)[0].numpy(), to_flow(scene.flow(first, second)))
        error = np.abs(warped - scene.frame(first)[0].numpy())[:, 12:-12, 16:-16]
        assert error.mean() < 0.006  # the loss from warping a bicubic image bilinearly
        assert float((scene.frame(second) - scene.frame(first)).abs().mean()) > 0.01


def test_forward_and_backward_flow_cancel() -> None:
    scene = _scene(Trajectory((1.0, 0.5), zoom=1.01, rotation=0.5, shake_px=0.5))
    there, back = scene.flow(1, 3)[0].numpy(), scene.flow(3, 1)[0].numpy()
    inner = (there + warp_backward(back, there.transpose(1, 2, 0)))[:, 8:-8, 8:-8]
    assert np.abs(inner).max() < 1e-3


def test_the_disc_moves_on_its_own_and_hides_what_is_behind() -> None:
    scene = _scene(Trajectory(pan=(1.0, 0.0)), Trajectory(pan=(4.0, 0.0), start=(-12.0, 0.0)))
    flow = scene.flow(0, 1)[0, :, 24]
    assert flow[0, 20] == pytest.approx(4.0, abs=1e-4)  # on the disc
    assert flow[0, 60] == pytest.approx(-1.0, abs=1e-4)  # on the background
    occluded = scene.occluded(0, 1)
    assert 0 < float(occluded.float().mean()) < 0.1
    pair = pair_flow(to_flow(scene.flow(0, 1)), to_flow(scene.flow(1, 0)))
    assert (pair.visible & occluded[0, 0].numpy()).mean() <= 0.005  # the mask finds the occlusion
    assert warp_error(scene.frame(0).numpy(), scene.frame(1).numpy(), pair) < 1e-4


def test_noise_is_fixed_for_a_frame_and_fresh_between_frames() -> None:
    scene = _scene(Trajectory(), noise=0.02)
    assert torch.equal(scene.frame(1), scene.frame(1))
    pairs = [pair_flow(to_flow(scene.flow(t, t + 1)), to_flow(scene.flow(t + 1, t))) for t in range(5)]
    frames = torch.cat([scene.frame(t) for t in range(6)])
    assert e_warp(frames, pairs) == pytest.approx(2 * 0.02**2, rel=0.1)  # variance of a difference


def test_a_clip_that_is_too_small_is_refused() -> None:
    with pytest.raises(ConfigError):
        SyntheticClip(texture(40, 40), (8, 8), 5, Trajectory())

"""Even, grainy surfaces are deflickered like textured ones, and faint objects that cross them don't smear."""

import cv2
import numpy as np
import pytest
import torch

from scenivid.imaging.planes import Planes, half_size
from scenivid.motion.consistency import estimate_motion
from scenivid.motion.dis import Dis
from scenivid.motion.planes import MotionAnalyser
from scenivid.stages.deflicker.formulas import DEFAULT_CONSISTENCY
from scenivid.stages.deflicker.planes import PlaneDeflicker
from scenivid.stages.deflicker.tensors import deflicker

HEIGHT, WIDTH, FRAMES, SETTLED = 112, 160, 16, 8
ROWS, COLUMNS = np.mgrid[:HEIGHT, :WIDTH].astype(np.float32)
SKY, GROUND = np.s_[SETTLED:, :64, :-8], np.s_[SETTLED:, 90:, :-8]


def _noise(seed, sigma, width=WIDTH):
    white = np.random.default_rng(seed).standard_normal((HEIGHT, width), np.float32)
    noise = cv2.GaussianBlur(white, (0, 0), sigma)
    return noise / noise.std()


def _dusk(pan=0, clouds=0):
    """A gradient above textured ground, without grain: levels of 255, [T, H, W]."""
    wide = WIDTH + pan * FRAMES
    scene = np.where(
        ROWS[:, :1] < 80,
        70 + 0.3 * ROWS[:, :1] + clouds * _noise(100, 8, wide),
        80 + 25 * _noise(101, 1.5, wide),
    )
    return np.stack([scene[:, pan * t : pan * t + WIDTH] for t in range(FRAMES)])


def _grainy(frames, level=6, sigma=0.5):
    return frames + level * np.stack([_noise(t, sigma) for t in range(FRAMES)])


def _planes(frame):
    return Planes((frame / 255).astype(np.float32), np.zeros((2, *half_size(*frame.shape)), np.float32))


def _by_planes(frames, restore_at=None):
    motion, stage, out = MotionAnalyser(HEIGHT, WIDTH), PlaneDeflicker(DEFAULT_CONSISTENCY), []
    for t, frame in enumerate(frames):
        if t == restore_at:
            state, stage = stage.state(), PlaneDeflicker(DEFAULT_CONSISTENCY)
            stage.restore(state)
        out.append(255 * stage.step(_planes(frame), _planes(frame), motion.step(_planes(frame)), t == 0).luma)
    return np.stack(out)


def _by_tensors(frames):
    source = torch.from_numpy(frames / 255).float()[:, None].expand(-1, 3, -1, -1)
    motion = estimate_motion(Dis(), source, torch.cat([source[:1], source[:-1]]))
    memory, out = None, []
    for t, frame in enumerate(source[:, None]):
        result, memory = deflicker(frame, frame, memory, motion.at(t), DEFAULT_CONSISTENCY)
        out.append(255 * result[0, 1].numpy())
    return np.stack(out)


def _left(out, source, part):
    """The fraction of the change from frame to frame that remains."""
    return np.abs(np.diff(out[part], axis=0)).mean() / np.abs(np.diff(source[part], axis=0)).mean()


both = pytest.mark.parametrize("deflicker", [_by_planes, _by_tensors])


@both
@pytest.mark.parametrize(("level", "sigma"), [(2, 0.5), (6, 1.2), (12, 0.5)])
def test_a_grainy_sky_is_deflickered_about_as_well_as_the_ground(deflicker, level, sigma):
    source = _grainy(_dusk(), level, sigma)
    out = deflicker(source)
    assert _left(out, source, SKY) < max(0.2, _left(out, source, GROUND))


@both
def test_faint_clouds_in_a_pan_are_followed(deflicker):
    clean = _dusk(pan=3, clouds=4)
    source = _grainy(clean)
    assert (deflicker(source) - clean)[SKY].std() < 0.5 * (source - clean)[SKY].std()


@both
@pytest.mark.parametrize(("contrast", "radius", "step"), [(15, 14, 2), (8, 14, 5), (-20, 2.5, 6)])
def test_a_faint_object_keeps_its_contrast_and_leaves_no_trail(deflicker, contrast, radius, step):
    disc = np.stack([np.hypot(COLUMNS - 30 - step * t, ROWS - 36) < radius for t in range(FRAMES)])
    source = _grainy(_dusk() + contrast * disc)
    error = (deflicker(source) - _dusk() - contrast * disc)[SETTLED:] / contrast
    now, earlier = disc[SETTLED:], disc[SETTLED - 3 : -3]
    assert error[now & ~earlier].mean() > -0.2
    assert error[earlier & ~now].mean() < 0.2


def test_planes_equal_the_reference_formulas_and_resume_exactly():
    source = _grainy(_dusk())
    out = _by_planes(source)
    assert np.abs(out - _by_tensors(source)).mean() < 0.3  # of 255; the grain is 6
    assert np.array_equal(out, _by_planes(source, restore_at=7))

"""What begins a shot and what doesn't, decided without looking ahead."""

from __future__ import annotations

from fractions import Fraction

import numpy as np
import pytest
import scenes
import torch
from torch import Tensor

from scenivid.pixels import Clip, to_pixels
from scenivid.stages.analyse.cuts import CutDetector

HEIGHT, WIDTH, LENGTH = 90, 160, 8


def _clip(frames: Tensor) -> Clip:
    return Clip(to_pixels(frames), tuple(Fraction(index, 25) for index in range(len(frames))))


def _cuts(frames: Tensor) -> list[int]:
    return [index for index, begins in enumerate(CutDetector().cuts(_clip(frames))) if begins]


def _shot(seed: int, start: int = 0, count: int = LENGTH) -> Tensor:
    """`count` frames of a slow pan, from frame `start` of it."""
    return scenes.pan(32, HEIGHT, WIDTH, 1, seed)[start : start + count]


def test_hard_cuts_are_found_exactly() -> None:
    assert _cuts(torch.cat([_shot(seed) for seed in range(4)])) == [0, 8, 16, 24]


def test_a_cut_is_found_although_both_shots_show_one_subject() -> None:
    frames = torch.cat([_shot(seed, count=1).expand(LENGTH, -1, -1, -1) for seed in (0, 1)])
    frames[..., 30:60, 53:107] = _shot(2)[0, :, 30:60, :54]
    assert _cuts(frames) == [0, 8]


@pytest.mark.parametrize("length", [1, 2, 3, 4, 5])
def test_a_cutaway_of_any_length_begins_and_ends_with_a_cut(length: int) -> None:
    frames = torch.cat([_shot(0), _shot(1, count=length), _shot(0, LENGTH + length)])
    assert _cuts(frames) == [0, 8, 8 + length]


def test_a_shot_returns_with_a_cut_after_two_cutaways_in_a_row() -> None:
    frames = torch.cat([_shot(0), _shot(1, count=1), _shot(2, count=1), _shot(0, 10)])
    assert _cuts(frames) == [0, 8, 9, 10]


def test_a_cut_from_a_restless_shot_is_found_despite_a_chance_likeness() -> None:
    """The light changes in each frame, and the details of the two shots have a correlation of 0.45."""
    own, other = 0.06 * torch.randn(2, 1, 1, 54, 96, generator=torch.Generator().manual_seed(0))
    restless = own + torch.tensor([0.7, 0.85] * 4).view(-1, 1, 1, 1).expand(-1, 3, 1, 1)
    blue = 0.45 * own + 0.89 * other + torch.tensor([0.15, 0.2, 0.5]).view(1, 3, 1, 1)
    assert _cuts(torch.cat([restless, blue]).clamp(0, 1)) == [0, 8]


def test_a_real_cut_into_a_whip_pan_is_found(shared) -> None:
    import av

    detector = CutDetector()
    with av.open(str(shared("reels/trucks-grey-shirt.mp4"))) as container:
        images = (frame.to_ndarray(format="rgb24") for frame in container.decode(video=0))
        cuts = [detector.cuts(Clip(np.moveaxis(image, 2, 0)[None], (Fraction(0),))) for image in images]
    assert np.flatnonzero(cuts).tolist() == [0, 70, 130]


def _faded(first: int, second: int, count: int, to: float) -> Tensor:
    """Two shots, the first fading into a plain colour and the second out of it."""
    share = torch.linspace(1, 0, count).view(-1, 1, 1, 1)
    out = _shot(first, LENGTH, count) * share + to * (1 - share)
    back = _shot(second, 0, count) * share.flip(0) + to * (1 - share.flip(0))
    return torch.cat([_shot(first), out, back, _shot(second, count)])


def test_three_cuts_and_a_fade_reset_at_the_cuts_only() -> None:
    frames = torch.cat([_shot(0), _shot(1), _shot(2), _faded(3, 4, 9, 0.0)])
    assert _cuts(frames) == [0, 8, 16, 24]


@pytest.mark.parametrize("to", [0.0, 1.0])
@pytest.mark.parametrize("count", [5, 12])
def test_fades_through_black_and_white_are_no_cuts(to: float, count: int) -> None:
    assert _cuts(_faded(5, 6, count, to)) == [0]


def test_a_dissolve_is_no_cut() -> None:
    share = torch.linspace(1, 0, 10).view(-1, 1, 1, 1)
    mixed = _shot(1, LENGTH, 10) * share + _shot(2, 0, 10) * (1 - share)
    assert _cuts(torch.cat([_shot(1), mixed, _shot(2, 10)])) == [0]


@pytest.mark.parametrize(("gain", "offset"), [(1.7, 0.1), (1.0, 1.0)])
def test_flashes_are_no_cuts(gain: float, offset: float) -> None:
    frames = _shot(3, count=16).clone()
    frames[8] = (frames[8] * gain + offset).clamp(0, 1)
    assert _cuts(frames) == [0]


@pytest.mark.parametrize("step", [8, 20])
def test_a_fast_pan_is_no_cut(step: int) -> None:
    pan = scenes.pan(8, HEIGHT, WIDTH, step, 7)
    assert _cuts(torch.cat([pan[:1].expand(4, -1, -1, -1), pan])) == [0]


def test_a_cut_from_black_is_found() -> None:
    assert _cuts(torch.cat([torch.zeros(4, 3, HEIGHT, WIDTH), _shot(2)])) == [0, 4]


def test_clips_of_any_length_and_depth_give_the_same_cuts() -> None:
    frames = torch.cat([_shot(0), _shot(1)])
    whole = CutDetector().cuts(_clip(frames))
    detector = CutDetector()
    parts = [begins for part in frames.split(3) for begins in detector.cuts(_clip(part))]
    assert parts == whole
    deep = Clip(to_pixels(frames, torch.uint16), _clip(frames).pts)
    assert CutDetector().cuts(deep) == whole


def test_real_footage_has_cuts_only_where_clips_were_joined(shared) -> None:
    import av

    shots = []
    for name in ("flower.mp4", "stream-of-water.mp4", "friday.mp4"):
        with av.open(str(shared("videos") / name)) as container:
            shot = [
                frame.reformat(240, 136, format="rgb24").to_ndarray()
                for frame, _ in zip(container.decode(video=0), range(12), strict=False)
            ]
        shots.append(torch.stack([torch.from_numpy(frame) for frame in shot]).permute(0, 3, 1, 2) / 255)
    assert _cuts(torch.cat(shots)) == [0, 12, 24]

"""DINOv2 on the example clip, with its real weights where `scenivid weights fetch dino` has put them."""

from __future__ import annotations

from pathlib import Path

import av
import pytest
import torch
from safetensors.torch import save_file

from scenivid.errors import CheckpointError
from scenivid.evaluation import networks
from scenivid.similarity.dino import load_dino
from scenivid.training.pairs.segmenters import open_segmenter
from scenivid.training.pairs.selection import score_pairs
from scenivid.weights.extras import DINO

pytest.importorskip("timm")
CLIP = Path(__file__).resolve().parents[2] / "scenivid" / "training" / "learn" / "example.mp4"
real = pytest.mark.skipif(not DINO.is_cached, reason="DINOv2's weights are not in the cache")


@pytest.fixture(scope="module")
def frames() -> torch.Tensor:
    """The middle squares of the first and the last frame."""
    with av.open(str(CLIP)) as file:
        decoded = [frame.to_ndarray(format="rgb24") for frame in file.decode(video=0)]
    images = torch.stack([torch.from_numpy(decoded[i]) for i in (0, -1)]).permute(0, 3, 1, 2) / 255
    side = min(images.shape[-2:]) // 4 * 4
    return images[..., :side, :side]


def posterised(images: torch.Tensor) -> torch.Tensor:
    return (images * 5).round() / 5


def shuffled(images: torch.Tensor) -> torch.Tensor:
    """The same sixteen tiles in other places."""
    tiles = images.unflatten(-1, (4, -1)).unflatten(-3, (4, -1))
    return tiles.flip(-4).roll(1, -2).flatten(-2).flatten(-3, -2)


@real
def test_a_painted_scene_is_recognised_and_its_colours_alone_are_not(frames: torch.Tensor) -> None:
    encoder = load_dino(download=False, side=112)
    painted = frames.clone().requires_grad_()
    colours = frames.flatten(2)[..., torch.randperm(frames[0, 0].numel())].view_as(frames)
    scene, posterised_embedding, mixed = map(encoder.global_embedding, (frames, posterised(frames), colours))
    assert bool(((scene * posterised_embedding).sum(1) > (scene * mixed).sum(1) + 0.1).all())
    assert float(encoder.distance(frames, frames)) == pytest.approx(0, abs=1e-4)
    encoder.distance(painted, frames.flip(0)).backward()
    assert painted.grad is not None and float(painted.grad.abs().sum()) > 0


@real
def test_dino_consistency_is_measured(frames: torch.Tensor) -> None:
    embed = networks.load_networks(torch.device("cpu"), download=False).dino
    assert embed is not None
    first, last = embed(frames.numpy())
    assert first.shape == (384,) and 0.5 < float(first @ last) < 1


@real
def test_its_clusters_distinguish_matched_pairs_from_mismatched_ones(frames: torch.Tensor) -> None:
    segmenter = open_segmenter("dino")
    matched = score_pairs(segmenter, frames, posterised(frames))
    mismatched = score_pairs(segmenter, frames, shuffled(frames))
    assert min(one.agreement for one in matched) > max(one.agreement for one in mismatched)


def test_a_foreign_file_is_refused(tmp_path: Path) -> None:
    save_file({"a": torch.zeros(1)}, tmp_path / "other.safetensors")
    with pytest.raises(CheckpointError, match="doesn't contain DINOv2"):
        load_dino(weights=tmp_path / "other.safetensors")

"""RAFT (Teed & Deng 2020) in torchvision's implementation, with published, built-in or the user's weights.

The update loop is our own. torchvision's encodes every frame twice for both directions, upsamples the flow
after each update although only the last one counts, and copies constants from the host at every update, for
which the host waits. The encoders and the updates run in half precision on CUDA; correlations never do.
"""

from __future__ import annotations

from functools import cache
from importlib import import_module, resources
from pathlib import Path
from typing import Any

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from scenivid.errors import CheckpointError, first_line
from scenivid.machine.pip import install_command
from scenivid.pixels import to_signed
from scenivid.weights.catalogue import RAFT_LARGE, RAFT_SMALL
from scenivid.weights.download import load_published
from scenivid.weights.torch_file import read_state

_PUBLISHED = {weights.name: weights for weights in (RAFT_LARGE, RAFT_SMALL)}
"""In order of preference."""
_MULTIPLE = 8
"""Frames are padded to multiples of this side, in pixels: RAFT works at an eighth of the size."""
_SMALLEST = 128
"""Smallest side in pixels: RAFT's fourth correlation level needs it."""
_UPDATES = 12
"""Refinement steps of each flow field, torchvision's default: fewer are faster and less exact."""
_MAX_POINTS = 2**16 - 1
"""The largest batch of cuDNN's grid sampler (pytorch/pytorch#88380). Each point of a flow field is one item
of that batch. This limits the pairs in one call, and with them the memory of the correlation volumes."""


class Raft:
    """RAFT flow with 12 updates, any number of pairs in one call."""

    long_side = 384

    def __init__(self, name: str, network: nn.Module) -> None:
        self.name = name
        self._network = network

    def __call__(self, first: Tensor, second: Tensor) -> Tensor:
        """Flow from `first` to `second`, [N, 3, H, W] in [0, 1]: [N, 2, H, W] float32, same device."""
        return self.both(first, second)[0]

    @torch.no_grad()
    def both(self, now: Tensor, before: Tensor) -> tuple[Tensor, Tensor]:
        """Flow from `now` to `before` and from `before` to `now`, as above."""
        height, width = now.shape[-2:]
        below = max(0, _SMALLEST - height) or -height % _MULTIPLE
        beside = max(0, _SMALLEST - width) or -width % _MULTIPLE
        frames = F.pad(torch.cat((now, before)).float(), (0, beside, 0, below), mode="replicate")
        pairs_at_once = max(1, max_fields_at_once(frames) // 2)
        firsts, seconds = (torch.split(half, pairs_at_once) for half in to_signed(frames).chunk(2))
        pairs = zip(firsts, seconds, strict=True)
        fields = [bidirectional_flow(self._network, first, second, _UPDATES) for first, second in pairs]
        backward, forward = (torch.cat(some)[..., :height, :width] for some in zip(*fields, strict=True))
        return backward.contiguous(), forward.contiguous()


def max_fields_at_once(frames: Tensor) -> int:
    """The number of flow fields that cuDNN can compute in one call, for frames [N, 3, H, W]; at least 1."""
    return max(1, _MAX_POINTS * _MULTIPLE**2 // frames.shape[-2:].numel())


def load_default_raft(device: torch.device, download: bool = True) -> Raft:
    """Build the largest RAFT whose published weights are cached; if none are, download raft-large.

    The built-in raft-small is never chosen: it is slower than DIS and no more accurate.

    Raises:
        CheckpointError: the weights are unavailable, or torchvision is missing or doesn't match torch.
    """
    try:
        import_module("torchvision.models.optical_flow")
    except (ImportError, OSError, RuntimeError) as exc:  # the last two come from a build for another torch
        raise CheckpointError(
            f"torchvision can't be imported ({first_line(exc)}); {install_command('torch')}"
        ) from exc
    name = next(filter(cached_weights, _PUBLISHED), RAFT_LARGE.name)
    return load_raft(name, device, download=download)


def load_raft(name: str, device: torch.device, weights: Path | None = None, download: bool = True) -> Raft:
    """Build 'raft-large' or 'raft-small'.

    Without a file: the published weights if torch's cache has them, else those inside this package (only
    raft-small), else the published ones, downloaded once and checked.

    Args:
        weights: a torchvision state dict, `.safetensors` or `.pth`/`.pt` (read with weights_only=True).
        download: whether the network may be used.

    Raises:
        CheckpointError: no weights are available, or they are damaged or of another network.
    """
    instead = weights or (None if cached_weights(name) else built_in_weights(name))
    path, state = load_published(_PUBLISHED[name], read_state, download, instead)
    network = _build(name)
    wanted = network.state_dict()
    wrong = [key for key, value in wanted.items() if key not in state or state[key].shape != value.shape]
    extra = [key for key in state if key not in wanted]
    if wrong or extra:
        raise CheckpointError(
            f"{path} doesn't contain {name}: of torchvision's {len(wanted)} tensors {len(wrong)} are "
            f"missing or have a different shape, and {len(extra)} are unknown (first: {(wrong + extra)[0]})"
        )
    network.load_state_dict({key: value.to(wanted[key].dtype) for key, value in state.items()})
    return Raft(name, network.eval().requires_grad_(False).to(device))


def _build(name: str) -> nn.Module:
    from torchvision.models import optical_flow  # seconds and 150 MB: only where RAFT runs

    network: nn.Module = getattr(optical_flow, name.replace("-", "_"))(weights=None)
    return network


def cached_weights(name: str) -> Path | None:
    """The published weights in torch's download cache, or None."""
    path = _PUBLISHED[name].path
    return path if path.is_file() else None


def built_in_weights(name: str) -> Path | None:
    """The weights that ship with this package, or None."""
    path = Path(str(resources.files("scenivid.weights") / "raft_small.safetensors"))
    return path if name == "raft-small" and path.is_file() else None


def bidirectional_flow(network: Any, now: Tensor, before: Tensor, updates: int) -> tuple[Tensor, Tensor]:
    """Flow from `now` to `before` and back.

    Args:
        network: torchvision's RAFT.
        now, before: [N, 3, H, W] in [-1, 1], H and W multiples of 8, at least 128.
        updates: the number of refinement steps.

    Returns:
        Two fields (u, v) in pixels, float32, [N, 2, H, W].
    """
    frames, count = torch.cat((now, before)), len(now)
    half = torch.autocast(frames.device.type, torch.float16, enabled=frames.is_cuda)
    with half:
        features, context = network.feature_encoder(frames), network.context_encoder(frames)
    others = features.float().roll(count, 0)
    pyramid = _pyramid(features.float(), others, network.corr_block.num_levels)
    size = network.update_block.hidden_state_size
    hidden, context = torch.tanh(context[:, :size]), F.relu(context[:, size:])
    rows, columns = features.shape[-2:]
    start = _grid(rows, columns, frames.device)
    flow = torch.zeros(2 * count, 2, rows, columns, device=frames.device)
    for _ in range(updates):
        near = _lookup(pyramid, start + flow, network.corr_block.radius)
        with half:
            hidden, change = network.update_block(hidden, context, near, flow)
        flow = flow + change.float()
    with half:
        mask = None if network.mask_predictor is None else network.mask_predictor(hidden)
    fields = _upsample_flow(flow, mask)
    return fields[:count], fields[count:]


def _pyramid(one: Tensor, other: Tensor, levels: int) -> list[Tensor]:
    """The all-pairs correlation pyramid, [N·h·w, 1, h', w'] at each level."""
    count, channels, rows, columns = one.shape
    volume = torch.matmul(one.flatten(2).transpose(1, 2), other.flatten(2)) / channels**0.5
    pyramid = [volume.view(count * rows * columns, 1, rows, columns)]
    for _ in range(levels - 1):
        pyramid.append(F.avg_pool2d(pyramid[-1], 2, 2))
    return pyramid


def _lookup(pyramid: list[Tensor], points: Tensor, radius: int) -> Tensor:
    """Correlations around `points`, [N, 2, h, w] in pixels: [N, levels · (2 · radius + 1)², h, w]."""
    count, _, rows, columns = points.shape
    around = _window(radius, points.device)
    centres = points.permute(0, 2, 3, 1).reshape(-1, 1, 1, 2)
    found = []
    for level, volume in enumerate(pyramid):
        x, y = (centres / 2**level + around).unbind(-1)
        height, width = volume.shape[-2:]
        grid = torch.stack((2 * x / (width - 1) - 1, 2 * y / (height - 1) - 1), -1)
        found.append(F.grid_sample(volume, grid, align_corners=True).view(count, rows, columns, -1))
    return torch.cat(found, -1).permute(0, 3, 1, 2).contiguous()


def _upsample_flow(flow: Tensor, mask: Tensor | None) -> Tensor:
    """Upsample by 8: bilinearly, or as a convex combination of neighbours if there is a mask."""
    count, _, rows, columns = flow.shape
    if mask is None:
        return 8 * F.interpolate(flow, (8 * rows, 8 * columns), mode="bilinear", align_corners=True)
    shares = torch.softmax(mask.float().view(count, 1, 9, 8, 8, rows, columns), 2)
    around = F.unfold(8 * flow, 3, padding=1).view(count, 2, 9, 1, 1, rows, columns)
    large = (shares * around).sum(2).permute(0, 1, 4, 2, 5, 3)
    return large.reshape(count, 2, 8 * rows, 8 * columns)


@cache
def _window(radius: int, device: torch.device) -> Tensor:
    """Offsets in torchvision's order, the first axis along x: [1, 2r + 1, 2r + 1, 2]."""
    steps = torch.arange(-radius, radius + 1, dtype=torch.float32, device=device)
    return torch.stack(torch.meshgrid(steps, steps, indexing="ij"), -1)[None]


def _grid(rows: int, columns: int, device: torch.device) -> Tensor:
    """(x, y) of each pixel, [1, 2, h, w]."""
    y = torch.arange(rows, dtype=torch.float32, device=device)
    x = torch.arange(columns, dtype=torch.float32, device=device)
    return torch.stack(torch.meshgrid(y, x, indexing="ij")[::-1])[None]

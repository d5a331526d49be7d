"""One protocol behind every flow estimator, and the choice between them."""

from __future__ import annotations

import logging
from pathlib import Path
from typing import TYPE_CHECKING, Protocol

from scenivid.errors import CheckpointError, ConfigError
from scenivid.machine.arguments import check_flags
from scenivid.machine.lazy import torch
from scenivid.motion.dis import Dis

if TYPE_CHECKING:
    from torch import Tensor

_log = logging.getLogger(__name__)
ESTIMATORS = ("auto", "raft-large", "raft-small", "dis", "none")


class FlowEstimator(Protocol):
    """Dense optical flow between pairs of frames."""

    @property
    def name(self) -> str:
        """'raft-large', 'raft-small' or 'dis'."""
        ...

    @property
    def long_side(self) -> int:
        """Longer side, in pixels, at which the estimator balances cost and accuracy."""
        ...

    def __call__(self, first: Tensor, second: Tensor) -> Tensor:
        """Where each pixel of `first` is found in `second`: first[y, x] ≈ second[y + v, x + u].

        Args:
            first, second: [N, 3, H, W], RGB float in [0, 1], any size.

        Returns:
            (u, v) in pixels, float32, [N, 2, H, W], on the device of `first`.
        """
        ...


def open_estimator(
    name: str, device: torch.device | str, weights: Path | str | None = None, *, download: bool = True
) -> FlowEstimator | None:
    """The estimator called `name`; None for 'none'.

    'auto' is RAFT on CUDA, with torchvision's weights, and DIS elsewhere. If RAFT is unavailable, 'auto' is
    DIS too, and a warning is logged.

    Args:
        weights: file for raft-large or raft-small in place of the published weights.
        download: whether published weights that aren't cached may be downloaded.

    Raises:
        ConfigError: unknown name, or weights for an estimator that takes none.
        CheckpointError: RAFT's weights are not available, or wrong.
    """
    check_flags(download=download)
    if name not in ESTIMATORS:
        raise ConfigError(f"unknown flow {name!r}: choose one of {', '.join(ESTIMATORS)}")
    if weights is not None and not name.startswith("raft"):
        raise ConfigError(f"flow weights apply only to raft-large or raft-small, not to {name!r}")
    if name == "auto":
        estimator, note = open_default_estimator(device, download)
        if note is not None:
            _log.warning("%s", note)
        return estimator
    if name == "none":
        return None
    if name == "dis":
        return Dis()
    place = torch.device(device)
    from scenivid.motion.raft import load_raft

    return load_raft(name, place, Path(weights) if weights else None, download)


def open_default_estimator(
    device: torch.device | str, download: bool = True
) -> tuple[FlowEstimator, str | None]:
    """Resolve 'auto'. Return the estimator and, if DIS has to replace RAFT, a note that says why."""
    estimator: FlowEstimator = Dis()
    note = None
    if defaults_to_raft(device):
        from scenivid.motion.raft import load_default_raft

        try:
            estimator = load_default_raft(torch.device(device), download)
        except CheckpointError as error:
            note = f"optical flow uses DIS on the CPU, because RAFT is unavailable: {error.summary}"
    return estimator, note


def defaults_to_raft(device: torch.device | str) -> bool:
    """Whether 'auto' prefers RAFT on this device. On a CPU, RAFT is many times slower than DIS."""
    return str(device).startswith("cuda")

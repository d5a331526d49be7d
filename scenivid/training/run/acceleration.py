"""Faster steps on a GPU: mixed precision, fused optimisers, memory layouts, compilation.

The same code runs on the CPU, where it is tested. Nothing here synchronizes with the device.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterable, Mapping
from typing import Any, Literal

import torch
from torch import Tensor, nn

from scenivid.machine.devices import has_native_bf16

_log = logging.getLogger(__name__)
Precision = Literal["fp32", "bf16", "fp16"]
"""Floating-point format of the forward passes. Weights and optimisers stay in float32."""
SCALER = "scaler"
"""Name of the loss scaler in a checkpoint."""
_BACKEND = "inductor"
_INITIAL_LOSS_SCALE = 2.0**16
"""Initial factor of the loss scaler. New projection heads have large gradients, so a translator's first
steps are skipped until it has fallen."""


class MixedPrecision:
    """Casts forward passes and, for float16, scales losses so that small gradients don't vanish.

    All losses of a program share one scale. A step with non-finite gradients is skipped, and halves it:

        with mixed.cast():
            loss = …
        mixed.scale(loss).backward()
        mixed.step(optimizer, clip=1.0)      # for each optimiser
        mixed.update()                       # once
    """

    def __init__(self, device: torch.device, precision: Precision) -> None:
        self.device, self.dtype = device, _resolve_dtype(device, precision)
        self.scaler = torch.amp.GradScaler(
            device.type, _INITIAL_LOSS_SCALE, enabled=self.dtype is torch.float16
        )

    def cast(self) -> torch.autocast:
        """Context for forward passes in mixed precision."""
        enabled = self.dtype is not torch.float32
        return torch.autocast(self.device.type, self.dtype if enabled else torch.bfloat16, enabled=enabled)

    def scale(self, loss: Tensor) -> Tensor:
        """Multiply a loss by the loss scale, which is 1 unless the precision is float16."""
        scaled: Tensor = self.scaler.scale(loss)
        return scaled

    def step(
        self, optimizer: torch.optim.Optimizer, clip: float = 0.0,
        sync_gradients: Callable[[list[nn.Parameter]], None] | None = None,
    ) -> None:  # fmt: skip
        """Take an optimiser's step on the gradients of a scaled loss.

        Args:
            clip: maximum gradient norm; 0 = no limit.
            sync_gradients: averages gradients over processes first, so that all of them take the same step.
        """
        weights = [weight for group in optimizer.param_groups for weight in group["params"]]
        if sync_gradients is not None:
            sync_gradients(weights)
        self.scaler.unscale_(optimizer)
        if clip:
            nn.utils.clip_grad_norm_(weights, clip)
        self.scaler.step(optimizer)

    def update(self) -> None:
        """Adapt the scale, after the steps of all optimisers."""
        self.scaler.update()

    def state(self) -> Mapping[str, torch.amp.GradScaler]:
        """The scaler, if there is one, for a checkpoint."""
        return {SCALER: self.scaler} if self.scaler.is_enabled() else {}


def adam(
    weights: Iterable[nn.Parameter], rate: float, betas: tuple[float, float], device: torch.device
) -> torch.optim.Adam:
    """Create an Adam optimiser, fused on a GPU."""
    return torch.optim.Adam(weights, rate, betas, fused=device.type == "cuda" or None)


def load_optimizer(optimizer: torch.optim.Optimizer, state: dict[str, Any]) -> None:
    """Load an optimiser's state dict, which may have been saved on another kind of device.

    `load_state_dict` alone restores that device's choice of `fused` and its memory layout, but fused kernels
    need moments that are laid out like their weights.
    """
    if "fused" not in optimizer.defaults:
        optimizer.load_state_dict(state)
        return
    groups = [group | {"fused": optimizer.defaults["fused"]} for group in state["param_groups"]]
    optimizer.load_state_dict(state | {"param_groups": groups})
    for weight, moments in optimizer.state.items():
        for name in moments.keys() & {"exp_avg", "exp_avg_sq"}:
            moments[name] = torch.empty_like(weight).copy_(moments[name])


def move_to_device(module: nn.Module, device: torch.device) -> nn.Module:
    """Move a module to the device. On a GPU it becomes channels-last, which tensor cores need for speed."""
    moved = module.to(device)
    return moved.to(memory_format=torch.channels_last) if device.type == "cuda" else moved


def compile_if(module: nn.Module, enabled: bool) -> None:
    """Apply torch.compile in place if `enabled`, so that the state dict keys don't change.

    This can't be used for StyleGAN2, since R1 and the path length penalty need a double backward pass.
    """
    if enabled:
        module.compile(backend=_BACKEND)


def _resolve_dtype(device: torch.device, precision: Precision) -> torch.dtype:
    if precision == "fp32":
        return torch.float32
    if precision == "bf16" and not has_native_bf16(device):
        if device.type != "cuda":
            _log.info("this processor only emulates bfloat16, slowly: using float32 instead")
            return torch.float32
        _log.info("this GPU has no bfloat16: using float16 with loss scaling instead")
        return torch.float16
    return torch.float16 if precision == "fp16" else torch.bfloat16

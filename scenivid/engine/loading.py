"""Loads the networks of a run: its style and its optical flow estimator."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from scenivid.engine.facts import ModelFacts
from scenivid.engine.plan import Plan
from scenivid.engine.request import Request
from scenivid.engine.shared_choices import read_choice, share_choice
from scenivid.engine.style_source import find_model_source
from scenivid.errors import CheckpointError
from scenivid.machine.lazy import torch
from scenivid.motion.estimators import FlowEstimator, defaults_to_raft, open_default_estimator, open_estimator
from scenivid.stages.stylize.palette_transfer import IdentityStylizer
from scenivid.styles import plugins
from scenivid.styles.bands import BandedStylizer
from scenivid.styles.checked import CheckedStylizer
from scenivid.styles.interface import Stylizer, as_stylizer
from scenivid.styles.tiling import auto_tile

if TYPE_CHECKING:
    from scenivid.keyframe_rendering.renderer import KeyframeRenderer

_DRIFTING = ("translator", "onnx", plugins.ARCHITECTURE)
"""The architectures that get a colour memory, as a caller's own model does."""


@dataclass(frozen=True, eq=False)
class Models:
    """The networks of a run, and the choices that loading them has resolved."""

    estimator: FlowEstimator | None
    tile: int | None
    """Side of the tiles in which the model runs, in pixels; None for whole frames."""
    stylizer: Stylizer


def open_style(request: Request, keyframes: KeyframeRenderer | None) -> tuple[Stylizer, ModelFacts | None]:
    """Open the stylizer, not yet compiled, and describe it. The facts are None if no image is changed."""
    settings, video = request.settings, request.prestylized
    style: Stylizer = IdentityStylizer(stateless=settings.has_keyframes)
    cuts_out = settings.outside == "transparent"
    if (settings.strength == 0 and not cuts_out) or request.own_flicker:
        return style, None
    if keyframes is not None:
        return style, ModelFacts("keyframes", style.card, keyframes.short_side, stateless=True)
    if video is not None:
        return style, ModelFacts(
            "prestylized",
            style.card,
            video.short_side,
            stateless=style.stateless,
            has_gaps=video.has_gaps,
            drifts=request.colour_memory,
        )
    if request.stylizer is not None:
        style = as_stylizer(request.stylizer)
        if style.engine == "own":  # the others come from `load_style`, and are cached by their identity
            style = CheckedStylizer(style)
    elif find_model_source(settings).name != "none":
        needs_torch = str(request.device) != "cpu" or request.tensors or settings.engine == "torch"
        style = request.model_cache.open(settings, request.device if needs_torch else None)
    elif settings.changes_image or cuts_out:
        return style, ModelFacts("identity", style.card, stateless=style.stateless)
    else:
        return style, None
    facts = style.card, style.paint_size, style.context, style.stateless, style.strength, style.ink
    drifts = isinstance(style, CheckedStylizer) or style.card.architecture in _DRIFTING
    # A drawing has its own history, but a learned palette amplifies the drift that this leaves.
    drifts = bool(style.card.drawing_lut) if style.card.flats else drifts
    return style, ModelFacts("model", *facts, style.bytes_per_pixel, drifts=drifts and request.colour_memory)


def load_models(request: Request, plan: Plan, style: Stylizer) -> Models:
    """Load and compile the networks, and resolve what depends on the machine or on the other jobs of a batch.

    That is the flow estimator and the engine for 'auto', and the tile size, which depends on the free memory.
    """
    settings, device, cache = request.settings, request.device, request.model_cache
    estimator = _open_estimator(plan.flow, request) if plan.consistency else None
    size, tile = plan.format.inference_size, settings.tile if isinstance(settings.tile, int) else None
    if settings.tile == "auto":
        gpu = None if str(device) == "cpu" else torch.device(device)
        tile = style.native_tile or auto_tile(*size, plan.batch, style.bytes_per_pixel, gpu)
    size = plan.bands.size if plan.bands else plan.upscaled_size or size
    stylizer = cache.compile(style, settings, size, plan.threads, tile, device)
    return Models(estimator, tile, BandedStylizer(stylizer, plan.bands) if plan.bands else stylizer)


def _open_estimator(flow: str, request: Request) -> FlowEstimator | None:
    """Open the flow estimator; with 'auto', all jobs of a batch use the same one."""
    settings, device = request.settings, request.device
    if flow != "auto" or settings.flow_weights is not None:
        return open_estimator(flow, device, settings.flow_weights)
    shared = read_choice(settings.agreed, "flow")  # so that later jobs repeat no failed download
    if shared is None:
        estimator, note = open_default_estimator(device)
        shared = share_choice(settings.agreed, "flow", estimator.name)
        if shared == estimator.name:
            request.notes.extend([note] if note else [])
            return estimator
    if shared == "dis" and defaults_to_raft(device):
        request.notes.append("optical flow uses DIS on the CPU, as it did in the first job of this batch")
    try:
        return open_estimator(shared, device)
    except CheckpointError as error:
        raise CheckpointError(f"the other jobs of this batch use {shared}: {error}") from error

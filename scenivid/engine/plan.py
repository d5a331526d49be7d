"""Decides how a run is carried out. Planning is a pure function: it loads, compiles and measures nothing.

`make_plan` takes the settings and facts about the source, the model and the device. `build` then loads what
the plan needs, and resolves the few choices that only loading can make.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from math import prod, sqrt
from typing import Any, Literal

import numpy as np

from scenivid.anime.drawing.steps import DrawingOptions, scale_for
from scenivid.effects.settings import Effects
from scenivid.engine.inference_sizes import enlarged_size, inference_side, inference_size, is_layered
from scenivid.engine.memory_budget import MemoryEstimate, choose_batch, estimate_memory
from scenivid.engine.run_settings import RunSettings
from scenivid.machine.cores import Threads, allocate_threads
from scenivid.motion.dis import Effort
from scenivid.pixels import Depth, Layout
from scenivid.stages.analyse.drawings import DrawingRates
from scenivid.stages.analyse.key_frames import MAX_INTERVAL
from scenivid.stages.analyse.stage import MotionPlan
from scenivid.stages.colour_memory.history import memory_length_s
from scenivid.stages.colour_memory.look_ahead import block_length
from scenivid.stages.colour_memory.stage import ColourMemoryPlan
from scenivid.stages.flatten import DrawingPlan
from scenivid.stages.formats import FrameFormat
from scenivid.stages.pipeline import QUEUE_DEPTH
from scenivid.styles.bands import Bands, plan_bands
from scenivid.styles.card import ModelCard
from scenivid.styles.families import upscaled_size

COLOUR_MEMORY = "colour_memory"
"""The resolved setting of a run with a colour memory. Runs that began up to release 1.5 lack it."""
_MIN_MEMORY_S = 0.02
"""A shorter colour memory doesn't reach the next frame."""
_LAYERED_EFFORTS = {"draft": Effort.SPARSE, "standard": Effort.SHARP, "best": Effort.SHARP}
"""How thoroughly a drawing with layers estimates the flow."""
_FACE_EXPONENT = 3
"""The faces of a drawing with layers have the style's strength to this power, so they weaken first."""
_DRAWING_RATES = {
    "standard": DrawingRates(calm_hz=7.4),
    "draft": DrawingRates(calm_hz=5.5, busy_hz=9.5),
}
"""For a drawing with layers. They lie below common frame rates, to allow for rounded timestamps."""
_MAX_BAND_CONTEXT = 16
"""With a wider margin, as for cel shading and patches, the overlap of bands costs too much time."""
_LARGE_PLANES = 2**20
"""Pixels in a frame above which memory is saved, by shorter queues and by running the model in bands."""
_DRAWING_STAGES_PER_THREAD = 3
"""On two cores. Each thread holds a frame, and a few are enough to keep both busy."""
_LAYERED_STAGES_PER_THREAD = 5
"""The same for a drawing with layers, which has more stages."""
_MAX_COMPOSITORS = 6
"""More would wait for the steps that run in order, and each needs the memory of a frame in floats."""
_DIS = ("auto", "dis")
"""The values of `--flow` that mean DIS for planes. Skipping frames needs it."""
_NO_TWOS = "no frames are held: --twos needs a style other than none, --flow dis and --consistency above 0"
_NO_DRAWING = "--line-width and --layers have no effect on this style: use --style scene, ink or anime"
_NO_INTERPOLATION = "every frame is stylized: --interpolate needs --flow dis and --consistency above 0"


@dataclass(frozen=True)
class SourceFacts:
    """The frames of a run. The size and the formats are as in `FrameFormat`."""

    size: tuple[int, int]
    depth: Depth | None = np.uint8
    layout: Layout | None = None
    live: bool = False
    """Whether each result is needed before the next frame arrives."""
    still: bool = False
    """Whether the source is a single image."""
    rate_hz: float | None = None
    """None for live input."""


@dataclass(frozen=True)
class ModelFacts:
    """What stylizes the frames. The fields from `card` on are those of `Stylizer`."""

    kind: Literal["model", "prestylized", "keyframes", "identity"]
    """A model, a video stylized elsewhere, painted keyframes, or nothing but `--like` and effects."""
    card: ModelCard
    preferred_side: int | None = None
    """`Stylizer.paint_size`."""
    context: int | None = None
    stateless: bool = False
    strength: float = 1.0
    ink: float | None = None
    bytes_per_pixel: float = 0.0
    has_gaps: bool = False
    """Whether the video stylized elsewhere lacks some frames."""
    drifts: bool = False
    """Whether its colours may change slowly while the source doesn't, so that it gets a colour memory."""


@dataclass(frozen=True)
class DeviceFacts:
    """Where a run takes place."""

    name: str
    cores: int
    tensors: bool | None = None
    """Forces the tensor backend or the plane backend."""
    free_memory: int | None = None
    """Of a GPU, in bytes."""


@dataclass(frozen=True)
class Plan:
    """How a run is carried out. The defaults describe a run that changes no image."""

    format: FrameFormat
    threads: Threads
    tensors: bool = False
    """Whether the stages use the tensor backend instead of the plane backend."""
    batch: int = 1
    memory: MemoryEstimate | None = None
    """What the tensor backend needs, without tiles."""
    serial: bool = False
    queue_depth: int = QUEUE_DEPTH
    stages_per_thread: int = 1
    """As in `run_stages`."""
    flow: str = "none"
    """As `--flow`. Loading resolves 'auto', since it depends on the downloaded weights."""
    motion: MotionPlan | None = None
    """None estimates no optical flow for deflickering."""
    effort: Effort = Effort.BRISK
    """How thoroughly DIS searches."""
    step_motion: bool = False
    """Whether effects need flow between consecutive frames that `motion` doesn't provide."""
    matte: bool = False
    """Whether each frame gets a matte of its subjects."""
    upscaled_size: tuple[int, int] | None = None
    """Height and width to which small frames are upscaled for the model."""
    bands: Bands | None = None
    """None runs the model on whole frames."""
    compositors: int = 1
    """Number of frames on which effects are drawn at once."""
    guard: bool = False
    consistency: float = 0.0
    colour_memory: ColourMemoryPlan | None = None
    drawing: DrawingPlan | None = None
    """None for a model without flat colours."""
    blend: float = 1.0
    ink: float = 0.0
    """`blend` and `ink` are as in `Finish`."""
    effects: Effects = field(default_factory=Effects)
    """Those of the settings, weakened with the strength of a drawing with layers."""
    reported: Mapping[str, Any] = field(default_factory=dict)
    """Resolved settings that are recorded only where they apply, so that older journals still match."""
    notes: tuple[str, ...] = ()
    """Remarks for the user on options that have no effect."""
    reasons: Mapping[str, str] = field(default_factory=dict)
    """The outcome and the reason of each automatic choice."""

    @property
    def layered(self) -> bool:
        """The result of `is_layered`."""
        return self.drawing is not None and self.drawing.layered


def make_plan(
    settings: RunSettings, source: SourceFacts, model: ModelFacts | None, device: DeviceFacts
) -> Plan:
    """Plan a run. Without a `model`, frames pass through unchanged."""
    on_cpu, size = device.name == "cpu", source.size
    reasons: dict[str, str] = {}
    notes: tuple[str, ...]
    if model is None:
        format = FrameFormat(size, size, source.depth, source.layout if on_cpu else None)
        notes, reasons["stages"] = (_NO_TWOS,) if settings.twos else (), "none, as nothing changes the image"
        return Plan(
            format,
            allocate_threads(False, device.cores),
            serial=settings.serial,
            notes=notes,
            reasons=reasons,
        )

    consistency = settings.consistency
    if model.kind in ("keyframes", "identity"):
        consistency, reasons["deflickering"] = 0.0, "off, as no model causes flicker; it would only blur"
    small, reasons["inference size"] = _choose_inference_size(settings, source, model)
    may_upscale = settings.inference_size == "auto" and small == size
    upscaled = upscaled_size(model.card, size) if may_upscale else None
    if upscaled is not None:
        reasons["upscaling"] = f"to {upscaled[1]}x{upscaled[0]} for the model, which works best at that size"
    layered = is_layered(settings, model.card)
    rates = _choose_rates(settings, source, model, device) if layered else None
    requested, interval, reasons["interpolation"] = _choose_interval(
        settings, source, model, on_cpu, gains_nothing=rates is not None or _is_fast(settings, model)
    )
    if rates:
        reasons["inbetweens"] = f"on, for --quality {settings.quality}"
    planes_only = _needs_planes(settings, consistency, interval)
    tensors, reasons["backend"] = _choose_backend(device, planes_only)
    flow = "none" if consistency == 0 else "dis" if planes_only and settings.flow == "auto" else settings.flow
    if planes_only and consistency > 0:
        reasons["flow"] = "DIS, as frames are skipped"

    can_skip = flow in _DIS and not tensors
    twos = settings.twos and can_skip and model.kind != "prestylized"
    notes = (_NO_TWOS,) if settings.twos and not twos else ()
    if not can_skip and settings.interpolate not in ("auto", 1):
        notes += (_NO_INTERPOLATION,)
    if interval > 1 and (twos or not can_skip):
        interval, reasons["interpolation"] = 1, "off, as it needs DIS, deflickering, planes and no --twos"
    bands = _choose_bands(settings, model, upscaled or small) if on_cpu and not tensors else None
    if bands:
        reasons["bands"] = f"{len(bands.tops)}, to save memory"

    ink, effects = _scale_with_strength(settings, model)
    effort = _LAYERED_EFFORTS[settings.quality] if layered else Effort.BRISK
    if settings.quality == "draft" and on_cpu and interval == 1 and _is_fast(settings, model):
        effort = Effort.ROUGH
    if effects.textures:
        effort = Effort.FINE
    # Interpolation warps the strokes together with the colours.
    drawing = _plan_drawing(settings, model, effects.line_width, small, small if interval > 1 else size)
    if drawing is None and (settings.line_width != 1 or settings.layers == "on"):
        notes += (_NO_DRAWING,)
    matte = effects.only is not None or layered
    follows_motion = effects.follow_motion or matte
    step_motion = follows_motion and (flow == "none" or interval > 1)
    if follows_motion:
        reasons["flow for effects"] = "DIS between all frames" if step_motion else "that of deflickering"

    parallel = model.stateless and settings.like is None  # a palette has a state
    threads = allocate_threads(parallel, device.cores)
    compositors = min(device.cores, _MAX_COMPOSITORS)
    stages_per_thread = 1
    if drawing and device.cores <= 2 and not tensors:
        # The other stages fill one core, and a second worker would only cost memory.
        threads = replace(threads, painters=1)
        compositors = 1
        stages_per_thread = _LAYERED_STAGES_PER_THREAD if layered else _DRAWING_STAGES_PER_THREAD
    workers = threads.workers
    reasons["workers"] = f"{workers}, for {device.cores} cores" if parallel else "1, as the model has a state"
    format = FrameFormat(size, small, source.depth, None if tensors else source.layout)
    model_bytes = model.bytes_per_pixel * prod(upscaled or small)
    memory = estimate_memory(format, drawing is not None, model_bytes) if tensors else None
    batch, reasons["batch"] = _choose_batch(settings.batch, format, memory, device)
    if is_mps := device.name.startswith("mps"):  # pytorch/pytorch#197805
        reasons["threads"] = "1, as concurrent calls to Apple's GPUs abort the process"
    is_large = tensors or prod(size) > _LARGE_PLANES
    is_large = is_large or drawing is not None  # its frames carry many fields through many stages
    reasons["queue depth"] = (
        "1, to save memory on batches, large frames and drawings"
        if is_large
        else f"{QUEUE_DEPTH}, the default"
    )

    reported: dict[str, Any] = {} if requested == 1 else {"key_frames": interval}
    if settings.twos:
        reported["twos"] = twos
    colour_memory = _plan_colour_memory(settings, source, model)
    if colour_memory:
        reported[COLOUR_MEMORY] = "look-ahead" if colour_memory.block else "causal"
        reasons["colour memory"] = (
            f"{colour_memory.length_s:.1f} s, {reported[COLOUR_MEMORY]}, as the style isn't built in"
        )
    if not (on_cpu or tensors):  # a GPU run can't change between tensors and planes when it resumes
        reported["planes"] = True
    return Plan(
        format,
        threads,
        tensors=tensors,
        batch=batch,
        memory=memory,
        serial=settings.serial or is_mps,
        queue_depth=1 if is_large else QUEUE_DEPTH,
        stages_per_thread=stages_per_thread,
        flow=flow,
        motion=MotionPlan(interval, twos, rates) if consistency > 0 else None,
        effort=effort,
        step_motion=step_motion,
        matte=matte,
        upscaled_size=upscaled,
        bands=bands,
        compositors=compositors,
        guard=settings.guard == "on",
        consistency=consistency,
        colour_memory=colour_memory,
        drawing=drawing,
        blend=min(settings.strength / model.strength, 1.0),
        ink=ink,
        effects=effects,
        reported=reported,
        notes=notes,
        reasons=reasons,
    )


def needs_planes(settings: RunSettings) -> bool:
    """Whether the settings ask for something that only the plane backend can do, on any device."""
    interval = settings.interpolate if isinstance(settings.interpolate, int) else 1
    return _needs_planes(settings, settings.consistency, interval)


def _scale_with_strength(settings: RunSettings, model: ModelFacts) -> tuple[float, Effects]:
    """The darkness of the outlines, and the effects, which include the width of a drawing's lines."""
    ink = settings.ink if settings.ink is not None else model.ink or 0.0
    effects = settings.effects
    if not model.card.flats:
        return ink, effects
    # Outlines and faces dominate a cel, so its strength must show in them.
    strength = model.strength if is_layered(settings, model.card) else 1.0
    return ink * sqrt(strength), replace(
        effects,
        line_width=settings.line_width * sqrt(strength),
        glow=effects.glow * strength,
        faces=effects.faces * strength**_FACE_EXPONENT,
    )


def _plan_drawing(
    settings: RunSettings,
    model: ModelFacts,
    line_width: float,
    small: tuple[int, int],
    stroke_size: tuple[int, int],
) -> DrawingPlan | None:
    if not model.card.flats:
        return None
    options = DrawingOptions(
        model.card.flats * model.strength, line_width, scale_for(small), real_faces=not settings.effects.faces
    )
    return DrawingPlan(options, is_layered(settings, model.card), stroke_size)


def _plan_colour_memory(
    settings: RunSettings, source: SourceFacts, model: ModelFacts
) -> ColourMemoryPlan | None:
    length_s = memory_length_s(settings.consistency)
    if not model.drifts or model.card.flats or source.still or length_s < _MIN_MEMORY_S:
        return None
    # Effects and kept highlights need the source after the correction, and only results can wait.
    needs_source = settings.effects or settings.hdr == "keep"
    if model.kind != "prestylized" or source.rate_hz is None or needs_source:
        return ColourMemoryPlan(length_s)
    return ColourMemoryPlan(length_s, block_length(settings.consistency, source.rate_hz))


def _is_fast(settings: RunSettings, model: ModelFacts) -> bool:
    """Whether stylizing a frame of a draft takes less time than interpolating it."""
    has_more_steps = model.card.flats or settings.like is not None or settings.guard == "on"
    return model.context is not None and not has_more_steps


def _choose_bands(settings: RunSettings, model: ModelFacts, size: tuple[int, int]) -> Bands | None:
    if settings.quality == "best" or not model.stateless or model.context is None:
        return None
    if prod(size) <= _LARGE_PLANES and not settings.effects:  # whole frames are faster, and memory suffices
        return None
    return plan_bands(size, model.context) if model.context <= _MAX_BAND_CONTEXT else None


def _needs_planes(settings: RunSettings, consistency: float, interval: int) -> bool:
    skips_frames = (settings.twos or interval > 1) and consistency > 0 and settings.flow in _DIS
    return skips_frames or settings.has_keyframes


def _choose_inference_size(
    settings: RunSettings, source: SourceFacts, model: ModelFacts
) -> tuple[tuple[int, int], str]:
    size = source.size
    if model.kind == "identity":
        return size, "the full size, as no model runs"
    side = model.preferred_side
    if model.kind == "model":
        if enlarged := enlarged_size(settings, size, model.card):
            return enlarged, f"{enlarged[1]}x{enlarged[0]}, enlarged for finer lines"
        side = inference_side(settings, side, model.card, source.still)
    height, width = inference_size(settings, size, side)
    origin = "the style" if side == model.preferred_side else f"--quality {settings.quality}"
    if settings.inference_size != "auto":
        origin = "the settings"
    return (height, width), f"{width}x{height}, from {origin}"


def _choose_interval(
    settings: RunSettings,
    source: SourceFacts,
    model: ModelFacts,
    on_cpu: bool,
    gains_nothing: bool,
) -> tuple[int | str, int, str]:
    """Return the effective `--interpolate`, the largest distance between key frames, and the reason."""
    requested, reason = settings.interpolate, "as requested"
    is_draft = on_cpu and settings.quality == "draft"
    if model.kind in ("keyframes", "prestylized"):
        requested, reason = "auto" if model.has_gaps else 1, "to match the frames that are already stylized"
    elif is_draft and requested == 1 and not settings.twos and not gains_nothing and not source.live:
        requested, reason = "auto", "for a draft with a slow model"
    if requested == "auto" and not on_cpu and model.stateless:
        # A large GPU runs a small, stateless network in 2 or 3 ms.
        return requested, 1, "off, as the GPU stylizes a frame faster than the host interpolates one"
    interval = MAX_INTERVAL if requested == "auto" else requested
    outcome = f"at intervals of up to {interval}" if interval > 1 else "off"
    return requested, interval, f"{outcome}, {reason}"


def _choose_rates(
    settings: RunSettings, source: SourceFacts, model: ModelFacts, device: DeviceFacts
) -> DrawingRates | None:
    """How many frames a drawing with layers draws; None if the run has no inbetweens."""
    if device.name != "cpu" or device.tensors:
        return None
    if source.live or settings.consistency == 0 or settings.flow not in _DIS:
        return None
    if settings.twos or settings.interpolate != 1:
        return None
    if settings.hdr == "keep":  # each frame's highlights are restored from its own source
        return None
    effects = settings.effects
    # Filmed pixels, patterns and painted keyframes must not be warped.
    shows_source = effects.only or effects.mask or settings.strength < model.strength
    if shows_source or effects.textures or settings.has_keyframes:
        return None
    return _DRAWING_RATES.get(settings.quality)


def _choose_backend(device: DeviceFacts, planes_only: bool) -> tuple[bool, str]:
    if device.tensors is not None:
        return device.tensors, f"{'tensors' if device.tensors else 'planes'}, as requested"
    if device.name == "cpu":
        return False, "planes, which are faster on a CPU"
    if planes_only:
        return False, f"planes, for skipped frames or painted keyframes; only networks run on {device.name}"
    return True, (
        f"tensors: the model, RAFT, deflickering, the drawing and finishing run on {device.name}; "
        "cut detection, DIS, the matte and effects run on the CPU"
    )


def _choose_batch(
    requested: int | str, format: FrameFormat, memory: MemoryEstimate | None, device: DeviceFacts
) -> tuple[int, str]:
    if memory is None:
        return 1, "1, as planes gain no speed from batches"
    if isinstance(requested, int):
        return requested, f"{requested}, as requested"
    return choose_batch(format, memory, device.free_memory)

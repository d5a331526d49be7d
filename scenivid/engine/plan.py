"""Decides how a run is carried out. Planning is a pure function: it loads, compiles and measures nothing.

`make_plan` takes the settings and facts about the source, the model and the device. `build` then loads what
the plan needs, and resolves the few choices that only loading can make.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from math import prod, sqrt
from typing import Any

from scenivid.anime.drawing.steps import DrawingOptions, scale_for
from scenivid.effects.settings import Effects
from scenivid.engine.facts import DeviceFacts, ModelFacts, SourceFacts
from scenivid.engine.inference_sizes import enlarged_size, inference_side, inference_size, is_layered
from scenivid.engine.memory_budget import MemoryEstimate, choose_batch, estimate_memory, limit_compositors
from scenivid.engine.schedule import can_skip, choose_schedule, is_fast, needs_planes, requested_interval
from scenivid.engine.settings import StylizeSettings
from scenivid.machine.cores import Threads, allocate_threads
from scenivid.motion.dis import Effort
from scenivid.stages.analyse.stage import Schedule
from scenivid.stages.colour_memory.history import memory_length_s
from scenivid.stages.colour_memory.look_ahead import block_length
from scenivid.stages.colour_memory.stage import ColourMemoryPlan
from scenivid.stages.flatten import DrawingPlan
from scenivid.stages.formats import FrameFormat
from scenivid.stages.pipeline import QUEUE_DEPTH
from scenivid.styles.bands import Bands, plan_bands
from scenivid.styles.families import upscaled_size

COLOUR_MEMORY = "colour_memory"
"""The resolved setting of a run with a colour memory."""
OWN_FLICKER = "own flicker"
"""Its value for a single video."""
_MIN_MEMORY_S = 0.02
"""A shorter colour memory doesn't reach the next frame."""
_LAYERED_EFFORTS = {"draft": Effort.SPARSE, "standard": Effort.SHARP, "best": Effort.SHARP}
"""How thoroughly a drawing with layers estimates the flow."""
_FACE_EXPONENT = 3
"""The faces of a drawing with layers have the style's strength to this power, so they weaken first."""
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
_NO_TWOS = "no frames are held: --twos needs a style other than none, --flow dis and --consistency above 0"
_NO_DRAWING = "--line-width and --layers have no effect on this style: use --style scene, ink or anime"
_NO_INTERPOLATION = "every frame is stylized: --interpolate needs --flow dis and --consistency above 0"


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
    schedule: Schedule = field(default_factory=Schedule)
    effort: Effort = Effort.BRISK
    """How thoroughly DIS searches."""
    step_motion: bool = False
    """Whether effects need flow between consecutive frames that `motion` doesn't provide."""
    matte: bool = False
    """Whether each frame gets a matte of its subjects."""
    keeps_captions: bool = False
    """Whether the source shows through the matte of the overlays."""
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
    def workers(self) -> int:
        """As in `Stage`. A GPU needs only one."""
        return 1 if self.tensors else self.threads.workers

    @property
    def overlays(self) -> bool:
        """Whether each frame gets a matte of its captions and logos. Cels need their network for print."""
        is_needed = self.keeps_captions or self.effects.sky is not None or self.layered
        return is_needed or self.schedule.kind == "inbetweens"

    @property
    def layered(self) -> bool:
        """The result of `is_layered`."""
        return self.drawing is not None and self.drawing.layered


def make_plan(
    settings: StylizeSettings, source: SourceFacts, model: ModelFacts | None, device: DeviceFacts
) -> Plan:
    """Plan a run. Without a `model`, frames pass through unchanged."""
    format = FrameFormat(source.size, source.size, source.depth, source.layout)
    plan = Plan(format, allocate_threads(False, device.cores), serial=settings.serial)
    if model is None:
        format = format if device.name == "cpu" else replace(format, layout=None)
        reasons = {"stages": "none, as nothing changes the image"}
        return replace(plan, format=format, notes=(_NO_TWOS,) if settings.twos else (), reasons=reasons)
    planner = _Planner(settings, source, model, device)
    plan = planner.choose_deflickering(plan)
    plan = planner.choose_sizes(plan)
    plan = planner.choose_schedule(plan)
    plan = planner.choose_backend(plan)
    plan = planner.choose_bands(plan)
    plan = planner.choose_drawing(plan)
    plan = planner.choose_motion(plan)
    plan = planner.choose_threads(plan)
    plan = planner.choose_buffers(plan)
    plan = planner.choose_colour_memory(plan)
    return replace(plan, reasons=planner.reasons, reported=planner.reported, notes=tuple(planner.notes))


@dataclass(eq=False)
class _Planner:
    """The steps of `make_plan`. Each adds its choices to a plan, and explains them."""

    settings: StylizeSettings
    source: SourceFacts
    model: ModelFacts
    device: DeviceFacts
    reasons: dict[str, str] = field(default_factory=dict)
    reported: dict[str, Any] = field(default_factory=dict)
    notes: list[str] = field(default_factory=list)

    def choose_deflickering(self, plan: Plan) -> Plan:
        if self.model.kind in ("keyframes", "identity"):
            self.settings = replace(self.settings, consistency=0.0)
            self.reasons["deflickering"] = "off, as no model causes flicker; it would only blur"
        settings = self.settings
        flow = settings.flow if settings.consistency else "none"
        return replace(plan, consistency=settings.consistency, flow=flow, guard=settings.guard == "on")

    def choose_sizes(self, plan: Plan) -> Plan:
        small, self.reasons["inference size"] = _choose_inference_size(self.settings, self.source, self.model)
        may_upscale = self.settings.inference_size == "auto" and small == self.source.size
        if upscaled := upscaled_size(self.model.card, small) if may_upscale else None:
            self.reasons["upscaling"] = f"to {upscaled[1]}x{upscaled[0]}, at which the model works best"
        return replace(plan, format=replace(plan.format, inference_size=small), upscaled_size=upscaled)

    def choose_schedule(self, plan: Plan) -> Plan:
        facts = self.settings, self.source, self.model, self.device
        schedule, reason = choose_schedule(*facts)
        self.reasons["frame schedule"] = f"{schedule.kind}, {reason}"
        if schedule.kind != "inbetweens" and requested_interval(*facts)[0] != 1:
            self.reported["interpolate"] = schedule.interval
        if self.settings.twos:
            self.reported["twos"] = schedule.kind == "twos"
            if schedule.kind != "twos":
                self.notes.append(_NO_TWOS)
        if self.settings.interpolate not in ("auto", 1) and (
            self.device.tensors or not can_skip(self.settings)
        ):
            self.notes.append(_NO_INTERPOLATION)
        return replace(plan, schedule=schedule)

    def choose_backend(self, plan: Plan) -> Plan:
        planes_only = needs_planes(self.settings, plan.schedule.interval) or self.model.kind == "keyframes"
        tensors, self.reasons["backend"] = _choose_backend(self.device, planes_only)
        if planes_only and plan.flow == "auto":
            self.reasons["flow"] = "DIS, as the run needs planes"
            plan = replace(plan, flow="dis")
        if self.device.name != "cpu" and not tensors:  # a GPU run can't change its backend when it resumes
            self.reported["planes"] = True
        return replace(plan, tensors=True, format=replace(plan.format, layout=None)) if tensors else plan

    def choose_bands(self, plan: Plan) -> Plan:
        size = plan.upscaled_size or plan.format.inference_size
        context = self.model.context if self.model.stateless else None
        if self.device.name != "cpu" or plan.tensors or context is None or context > _MAX_BAND_CONTEXT:
            return plan
        # Whole frames are faster, where memory suffices.
        if self.settings.quality == "best" or (prod(size) <= _LARGE_PLANES and not self.settings.effects):
            return plan
        if bands := plan_bands(size, context):
            self.reasons["bands"] = f"{len(bands.tops)}, to save memory"
        return replace(plan, bands=bands)

    def choose_drawing(self, plan: Plan) -> Plan:
        settings, model = self.settings, self.model
        ink, effects = _scale_with_strength(settings, model)
        plan = replace(plan, ink=ink, effects=effects, blend=min(settings.strength / model.strength, 1.0))
        if not model.card.flats:
            if settings.line_width != 1 or settings.layers == "on":
                self.notes.append(_NO_DRAWING)
            return plan
        small = plan.format.inference_size
        amount = model.card.flats * model.strength
        real_faces = not (settings.effects.faces and model.has_face_models)
        options = DrawingOptions(amount, effects.line_width, scale_for(small), real_faces)
        # Interpolation warps the strokes together with the colours.
        stroke_size = small if plan.schedule.kind == "interpolation" else plan.format.size
        drawing = DrawingPlan(options, is_layered(settings, model.card), stroke_size, plan.consistency)
        return replace(plan, drawing=drawing)

    def choose_motion(self, plan: Plan) -> Plan:
        interpolates = plan.schedule.kind == "interpolation"
        is_draft = self.settings.quality == "draft" and self.device.name == "cpu"
        effort = _LAYERED_EFFORTS[self.settings.quality] if plan.layered else Effort.BRISK
        if plan.effects.textures:
            effort = Effort.FINE
        elif is_draft and not interpolates and is_fast(self.settings, self.model):
            effort = Effort.ROUGH
        matte = plan.effects.only is not None or plan.layered
        follows_motion = plan.effects.follow_motion or matte
        keeps_captions = self.settings.captions == "keep"
        steps = (follows_motion or keeps_captions) and (plan.flow == "none" or interpolates)
        if follows_motion:
            self.reasons["flow for effects"] = "DIS between all frames" if steps else "that of deflickering"
        return replace(plan, effort=effort, matte=matte, step_motion=steps, keeps_captions=keeps_captions)

    def choose_threads(self, plan: Plan) -> Plan:
        cores = self.device.cores
        parallel = self.model.stateless and self.settings.like is None  # a palette has a state
        threads = allocate_threads(parallel, cores)
        plan = replace(plan, threads=threads, compositors=min(cores, _MAX_COMPOSITORS))
        if plan.drawing and cores <= 2 and not plan.tensors:
            # The other stages fill one core, and a second worker would only cost memory.
            stages = _LAYERED_STAGES_PER_THREAD if plan.layered else _DRAWING_STAGES_PER_THREAD
            plan = replace(
                plan, threads=replace(threads, painters=1), compositors=1, stages_per_thread=stages
            )
        reason = f"for {cores} cores" if parallel else "as the model has a state"
        self.reasons["workers"] = f"{plan.threads.workers}, {reason}"
        if is_mps := self.device.name.startswith("mps"):  # pytorch/pytorch#197805
            self.reasons["threads"] = "1, as concurrent calls to Apple's GPUs abort the process"
        return replace(plan, serial=plan.serial or is_mps)

    def choose_buffers(self, plan: Plan) -> Plan:
        if plan.stages_per_thread > 1 and plan.schedule.kind == "inbetweens" and not plan.effects:
            self.reasons["queue depth"] = f"{QUEUE_DEPTH}, as the stages share only two threads"
        # The frames of a drawing carry many fields through many stages.
        elif plan.tensors or plan.drawing or prod(plan.format.size) > _LARGE_PLANES:
            self.reasons["queue depth"] = "1, to save memory on batches, large frames and drawings"
            plan = replace(plan, queue_depth=1)
        if not plan.tensors:
            self.reasons["batch"] = "1, as planes gain no speed from batches"
            return plan
        model_bytes = self.model.bytes_per_pixel * prod(plan.upscaled_size or plan.format.inference_size)
        memory = estimate_memory(plan.format, plan.drawing is not None, model_bytes)
        if isinstance(batch := self.settings.batch, int):
            self.reasons["batch"] = f"{batch}, as requested"
        else:
            batch, self.reasons["batch"] = choose_batch(plan.format, memory, self.device.free_memory)
        if (free := self.device.free_memory) and (plan.effects.sky or plan.effects.glow):
            plan = replace(plan, compositors=min(plan.compositors, limit_compositors(plan.format, free)))
        return replace(plan, memory=memory, batch=batch)

    def choose_colour_memory(self, plan: Plan) -> Plan:
        length_s = memory_length_s(plan.consistency)
        if not self.model.drifts or self.source.still or length_s < _MIN_MEMORY_S:
            return plan
        # Effects and kept highlights need the source after the correction, and only results can wait.
        may_wait = self.model.kind == "prestylized" and not plan.effects and self.settings.hdr != "keep"
        block = block_length(plan.consistency, self.source.rate_hz) if may_wait and self.source.rate_hz else 0
        self.reported[COLOUR_MEMORY] = kind = "look-ahead" if block else "causal"
        self.reasons["colour memory"] = f"{length_s:.1f} s, {kind}, as the style isn't built in"
        return replace(plan, colour_memory=ColourMemoryPlan(length_s, block))


def parses_in_bf16(settings: StylizeSettings, plan: Plan) -> bool:
    """A resumed run pins `auto` to the style's precision, which for other styles may be fp32 on any CPU."""
    return plan.drawing is not None and settings.precision != "fp32"


def _scale_with_strength(settings: StylizeSettings, model: ModelFacts) -> tuple[float, Effects]:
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


def _choose_inference_size(
    settings: StylizeSettings, source: SourceFacts, model: ModelFacts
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


def _choose_backend(device: DeviceFacts, planes_only: bool) -> tuple[bool, str]:
    if device.tensors is not None:
        return device.tensors, f"{'tensors' if device.tensors else 'planes'}, as requested"
    if device.name == "cpu":
        return False, "planes, which are faster on a CPU"
    if planes_only:
        return False, f"planes, for skipped frames or painted keyframes; only networks run on {device.name}"
    return True, (
        f"tensors: the model, RAFT, deflickering, the drawing and finishing run on {device.name}; "
        "cut detection, DIS, tracking and effects run on the CPU"
    )

"""Builds the chain of a run: opens the style, makes the plan, loads what it needs, and lists the stages."""

from __future__ import annotations

import logging
from collections.abc import Container
from dataclasses import dataclass, field, replace
from functools import partial
from typing import TYPE_CHECKING, Any

import numpy as np

from scenivid.effects.layers import face_models
from scenivid.effects.outcomes import Outcomes
from scenivid.engine.chain import Chain
from scenivid.engine.face_point import parse_character
from scenivid.engine.memory_fallback import MemoryFallback
from scenivid.engine.model_cache import ModelCache, default_cache
from scenivid.engine.model_files import identify_models
from scenivid.engine.plan import DeviceFacts, ModelFacts, Plan, SourceFacts, make_plan
from scenivid.engine.run_settings import KeyframeSource, ModelSource, PrestylizedSource, RunSettings
from scenivid.engine.shared_choices import read_choice, share_choice
from scenivid.engine.shot_state import ShotState
from scenivid.errors import CheckpointError, ConfigError, DependencyError
from scenivid.machine.cores import available_cores
from scenivid.machine.devices import free_memory, is_cpu, resolve_device
from scenivid.machine.lazy import torch
from scenivid.motion.dis import Dis
from scenivid.motion.estimators import FlowEstimator, defaults_to_raft, open_default_estimator, open_estimator
from scenivid.options import DEFAULT_STYLE
from scenivid.pixels import Depth, Layout
from scenivid.stages.analyse.stage import Analyse, EstimateFlow
from scenivid.stages.backend import Backend
from scenivid.stages.deflicker.stage import Deflicker
from scenivid.stages.expose import Expose
from scenivid.stages.finish.stage import Finish, PassThrough
from scenivid.stages.flatten import flatten_stages
from scenivid.stages.interpolate.hold import hold_drawing
from scenivid.stages.interpolate.inbetween import draw_inbetweens
from scenivid.stages.interpolate.stage import FillGaps, Interpolate
from scenivid.stages.matte.stage import EstimateMatte
from scenivid.stages.pipeline import Stage
from scenivid.stages.plane_backend import PlaneBackend
from scenivid.stages.shots import SegmentLengths, ShotTracker
from scenivid.stages.stylize.fetch import Fetch, PropagateKeyframes
from scenivid.stages.stylize.guard import Guard
from scenivid.stages.stylize.palette_transfer import IdentityStylizer, PaletteStylizer, read_palette
from scenivid.stages.stylize.stage import FailurePolicy, Stylize
from scenivid.styles import plugins
from scenivid.styles.bands import BandedStylizer
from scenivid.styles.interface import Stylizer, UpscalingStylizer, as_stylizer
from scenivid.styles.onnx.options import OnnxOptions, unexpected_style_image
from scenivid.styles.tiling import auto_tile, smaller_tiles
from scenivid.video.reading.images.stills import RATE_HZ

if TYPE_CHECKING:
    from scenivid.engine.chosen_faces import ChosenFaces
    from scenivid.engine.prestylized.reader import PrestylizedReader
    from scenivid.keyframe_rendering.renderer import KeyframeRenderer
    from scenivid.perception.people import PeopleModels
    from scenivid.stages.composite.stage import Composite
    from scenivid.stages.persons.stage import FollowPersons
    from scenivid.video.reading.reader import VideoReader

_log = logging.getLogger(__name__)


@dataclass(frozen=True, eq=False)
class Request:
    """Everything from which `build` makes a chain."""

    settings: RunSettings
    size: tuple[int, int]
    """Height and width of the frames."""
    device: torch.device | str = "cpu"
    """The string 'cpu' avoids importing PyTorch where possible."""
    depth: Depth | None = np.uint8
    """Bit depth of an RGB result; None keeps that of the source."""
    stylizer: Stylizer | None = None
    """Used in place of `settings.model`."""
    prestylized: PrestylizedReader | None = None
    """The frames of a `PrestylizedSource`."""
    stored: Layout | None = None
    """Layout of the result if the caller can pass YUV frames; `Chain.stored` says whether it must."""
    tensors: bool | None = None
    """Forces the tensor backend or the plane backend; None leaves the choice to the plan."""
    segment_lengths: SegmentLengths | None = None
    """None makes the whole run one segment."""
    model_cache: ModelCache = field(default_factory=default_cache)
    notes: list[str] = field(default_factory=list)
    """Remarks for the user, to which stages append."""
    reader: VideoReader | None = None
    """The source's reader, to whose frames those of a mask are matched; None for live input."""
    origin: VideoReader | None = None
    """In place of `reader` for a preview, whose frames have that reader's timestamps; may be closed."""
    layer_alone: bool = False
    """Whether transparent keyframes are output with their alpha instead of being composited."""
    pixel_aspect: float = 1.0
    """Displayed width of one pixel of the frames divided by its height."""
    outcomes: Outcomes = field(default_factory=Outcomes)
    """Where compositing layers record whether they did anything."""
    shot: ShotState = field(default_factory=ShotState)
    """For a preview, what a whole run has decided by its first frame."""
    first_models: Container[str] | None = None
    """For a resumed run, the names of the models with which it began. It ignores later optional downloads."""
    still: bool = False
    """Whether the source is a single image, rather than a video or a preview of one."""


@dataclass(frozen=True, eq=False)
class _Models:
    """The networks of a run, and the choices that loading them has resolved."""

    estimator: FlowEstimator | None
    tile: int | None
    """Side of the tiles in which the model runs, in pixels; None for whole frames."""
    stylizer: Stylizer


def build(request: Request) -> Chain:
    """Plan a run, and load what it needs and nothing else.

    Raises:
        CheckpointError: the style or the flow weights can't be loaded.
        ConfigError: the settings contradict each other.
    """
    _check(request)
    settings = request.settings
    keyframes: KeyframeRenderer | None = None
    overlay: KeyframeRenderer | None = None
    if isinstance(settings.source, KeyframeSource):
        from scenivid.keyframe_rendering import renderer

        keyframes = renderer.KeyframeRenderer(settings.source.cache)
        if keyframes.transparent:  # they are composited over the style, or over the source if there is none
            keyframes, overlay = None, keyframes
    style, model = _open_style(request, keyframes)
    source = SourceFacts(
        request.size, request.depth, request.stored, live=request.reader is None, still=request.still
    )
    free = (
        None if model is None or str(request.device) == "cpu" else free_memory(torch.device(request.device))
    )
    device = DeviceFacts(str(request.device), available_cores(), request.tensors, free)
    plan = make_plan(_supported_settings(request), source, model, device)
    for choice, reason in plan.reasons.items():
        _log.debug("%s: %s", choice, reason)

    lengths = request.segment_lengths
    is_stateful_plugin = style.card.architecture == plugins.ARCHITECTURE and not style.stateless
    may_ignore_cuts = request.stylizer is not None or is_stateful_plugin
    if may_ignore_cuts and lengths is not None:  # a model from elsewhere may keep its state across them
        lengths = SegmentLengths(lengths.max_frames)
    decides_for_shots = plan.drawing or plan.matte or plan.effects.sky or plan.effects.faces or settings.like
    shots = ShotTracker(lengths, bool(decides_for_shots), request.shot.transitions)
    resolved = {"device": device.name, "flow": "none", "batch": plan.batch, "tile": "none", "paint": "none"}
    if model is None:
        request.notes.extend(plan.notes)
        stages: list[Stage] = [PassThrough(shots, plan.format)]
        scan: list[Stage] = [PassThrough(shots, name="analyse")]
        return Chain(stages, PlaneBackend(plan.format, shots), scan, plan.threads, resolved, plan.serial)

    faces = _chosen_faces(request, plan)
    composite = _composite(request, plan, overlay)
    landmarks = face_models(request.notes, request.first_models) if plan.effects.faces > 0 else None
    request.notes.extend(plan.notes)
    models = _load_models(request, plan, style)
    resolved |= {
        "flow": "none" if models.estimator is None else models.estimator.name,
        "tile": models.tile or "none",
        "paint": "{1}x{0}".format(*plan.format.inference_size),
        "engine": models.stylizer.engine,
        "precision": style.precision,
        **plan.reported,
    }
    if composite is not None and settings.effects.faces > 0:
        resolved["face_models"] = "loaded" if landmarks else "missing"
    resolved["models"] = identify_models(settings, style, resolved, plan.matte, request.first_models)
    _log.debug("after loading: %s", ", ".join(f"{name} {value}" for name, value in resolved.items()))
    backend, fallback = _backend(request, plan, models, shots)
    persons = persons_stage(request, plan, backend, landmarks, faces)
    stages = _list_stages(request, plan, backend, models, keyframes, persons, composite)
    scan = [] if plan.tensors else [Analyse(backend)]  # batches get their cuts while they are grouped
    return Chain(
        stages,
        backend,
        scan,
        plan.threads,
        resolved,
        plan.serial,
        plan.batch,
        plan.queue_depth,
        plan.stages_per_thread,
        fallback,
    )


def select_device(name: str) -> torch.device | str:
    """As `resolve_device`, but the CPU is returned as 'cpu', without importing PyTorch."""
    return "cpu" if is_cpu(name) else resolve_device(name)


def plan_on_host(request: Request) -> Plan:
    """Plan a run for the plane backend, with the errors of `build`. Nothing is compiled."""
    _, model = _open_style(request, None)
    source = SourceFacts(request.size, request.depth, request.stored, still=request.still)
    return make_plan(
        _supported_settings(request),
        source,
        model,
        DeviceFacts(str(request.device), available_cores(), False),
    )


def persons_stage(
    request: Request,
    plan: Plan,
    backend: Backend[Any],
    models: PeopleModels | None,
    faces: ChosenFaces | None = None,
) -> FollowPersons | None:
    """The stage that follows people, if faces can be found. A drawing with layers also gets their paints."""
    if models is None:
        return None
    from scenivid.anime.paints.painting import PaintMixer
    from scenivid.perception.faces.colours import colour_estimator
    from scenivid.perception.people_parser import people_parser
    from scenivid.perception.people_tracker import PeopleTracker
    from scenivid.stages.persons.stage import FollowPersons

    automatic = request.settings.auto_exposure == "on"
    has_paints = plan.layered and (automatic or faces)
    return FollowPersons(
        backend,
        PeopleTracker(models, people_parser(_parses_in_bf16(request, plan))),
        mixer=PaintMixer(colour_estimator(), automatic) if has_paints else None,
        choose=faces.choose if faces else None,
        pixel_aspect=request.pixel_aspect,
        first=request.shot.persons,
    )


def analysis_stages(
    request: Request,
    plan: Plan,
    backend: Backend[Any],
    estimator: FlowEstimator | None,
    persons: FollowPersons | None,
    workers: int = 1,
) -> list[Stage]:
    """The first stages, which look only at the source."""
    prestylized = request.prestylized
    is_prestylized = None if prestylized is None else prestylized.has_own_frame
    stages: list[Stage] = [
        Analyse(backend, plan.motion, estimator, plan.effort, is_prestylized, plan.step_motion)
    ]
    if plan.motion and not plan.tensors:
        stages.append(EstimateFlow(workers))
    if plan.matte:
        precise = request.settings.effects.only is not None
        allow_bf16 = _parses_in_bf16(request, plan)
        stages.append(EstimateMatte(plan.format.size, request.pixel_aspect, precise, allow_bf16))
    if persons:
        stages.append(persons)
    if drawing := plan.drawing:
        automatic = request.settings.auto_exposure == "on"
        stages.append(
            Expose(backend, drawing.options.amount, drawing.layered, request.shot.light, automatic=automatic)
        )
    return stages


def _parses_in_bf16(request: Request, plan: Plan) -> bool:
    """A resumed run pins `auto` to the style's precision, which for other styles may be fp32 on any CPU."""
    return plan.drawing is not None and request.settings.precision != "fp32"


def _list_stages(
    request: Request,
    plan: Plan,
    backend: Backend[Any],
    models: _Models,
    keyframes: KeyframeRenderer | None,
    persons: FollowPersons | None,
    composite: Stage | None,
) -> list[Stage]:
    """The stages in the order in which frames pass them, for either backend."""
    settings, prestylized, stylizer = request.settings, request.prestylized, models.stylizer
    failures = FailurePolicy(settings.reading.on_error, request.notes)
    workers = 1 if plan.tensors else plan.threads.workers
    stages = analysis_stages(request, plan, backend, models.estimator, persons, workers)
    if keyframes is not None:
        assert not plan.tensors, "painted keyframes need the plane backend"
        stages.append(PropagateKeyframes(keyframes, plan.format.size, workers))
    if prestylized is not None:
        stages.append(Fetch(backend, prestylized.stylized_frame))
    if plan.upscaled_size is not None:
        stylizer = UpscalingStylizer(stylizer, plan.upscaled_size)
    if settings.like is not None:
        stylizer = PaletteStylizer(stylizer, read_palette(settings.like))
    stages.append(Stylize(backend, stylizer, failures, workers))
    if plan.guard:
        stages.append(Guard(backend))
    if plan.consistency > 0:
        stages.append(Deflicker(backend, plan.consistency, sensitive=plan.drawing is not None))
    if plan.drawing:
        stages += flatten_stages(backend, plan.drawing, workers)
    if plan.motion and plan.motion.interval > 1:
        stages.append(Interpolate(plan.format.inference_size))
    stages.append(Finish(backend, plan.blend, plan.ink, workers))
    if composite is not None:
        stages.append(composite)
    if plan.motion and plan.motion.twos:
        stages.append(FillGaps("hold", hold_drawing))
    if plan.motion and plan.motion.rates:
        stages.append(FillGaps("interpolate", partial(draw_inbetweens, Dis(plan.effort))))
    return stages


def _check(request: Request) -> None:
    settings = request.settings
    source, model = settings.source, settings.model
    if isinstance(source, PrestylizedSource):  # the options of the style are ignored
        if request.prestylized is None:
            raise ConfigError("painted_film applies only to whole videos: use scenivid.deflicker_video")
        return
    has_style = isinstance(source, ModelSource) or source.background is not None
    if has_style and model.name == "none" and (settings.style_image or settings.style_predictor):
        raise unexpected_style_image("none")
    is_onnx = model.name.lower().endswith(".onnx")
    if request.stylizer is None and settings.onnx != OnnxOptions() and not is_onnx:
        name = model.style if has_style else "a painted keyframe"
        raise ConfigError(f"--onnx-* options apply only to ONNX models, and {name} is not one")


def _supported_settings(request: Request) -> RunSettings:
    """Turn off the default style's layers, with a note, if OpenVINO is missing, as on Windows on ARM."""
    settings = request.settings
    if settings.model.style != DEFAULT_STYLE or settings.layers != "on":
        return settings
    from scenivid.perception.segmenter import require_openvino

    try:
        require_openvino("separating people from the background")
    except DependencyError as error:
        request.notes.append(f"{DEFAULT_STYLE} is drawn with --layers off, because {error}")
        return replace(settings, layers="off")
    return settings


def _open_style(request: Request, keyframes: KeyframeRenderer | None) -> tuple[Stylizer, ModelFacts | None]:
    """Open the stylizer, not yet compiled, and describe it. The facts are None if no image is changed."""
    settings, video = request.settings, request.prestylized
    style: Stylizer = IdentityStylizer(stateless=settings.has_keyframes)
    if settings.strength == 0:
        return style, None
    if keyframes is not None:
        return style, ModelFacts("keyframes", style.card, keyframes.short_side, stateless=True)
    if video is not None:
        gaps, stateless = video.has_gaps, style.stateless
        return style, ModelFacts("prestylized", style.card, video.short_side, None, stateless, has_gaps=gaps)
    if request.stylizer is not None:
        style = as_stylizer(request.stylizer)
    elif settings.model.name != "none":
        needs_torch = str(request.device) != "cpu" or request.tensors or settings.engine == "torch"
        style = request.model_cache.open(settings, request.device if needs_torch else None)
    elif settings.changes_image:
        return style, ModelFacts("identity", style.card, stateless=style.stateless)
    else:
        return style, None
    facts = style.card, style.paint_size, style.context, style.stateless, style.strength, style.ink
    return style, ModelFacts("model", *facts, style.bytes_per_pixel)


def _load_models(request: Request, plan: Plan, style: Stylizer) -> _Models:
    """Load and compile the networks, and resolve what depends on the machine or on the other jobs of a batch.

    That is the flow estimator and the engine for 'auto', and the tile size, which depends on the free memory.
    """
    settings, device, cache = request.settings, request.device, request.model_cache
    estimator = None if plan.motion is None else _open_estimator(plan.flow, request)
    size, tile = plan.format.inference_size, settings.tile if isinstance(settings.tile, int) else None
    if settings.tile == "auto":
        gpu = None if str(device) == "cpu" else torch.device(device)
        tile = style.native_tile or auto_tile(*size, plan.batch, style.bytes_per_pixel, gpu)
    size = plan.bands.size if plan.bands else plan.upscaled_size or size
    stylizer = cache.compile(style, settings, size, plan.threads, tile, device)
    return _Models(estimator, tile, BandedStylizer(stylizer, plan.bands) if plan.bands else stylizer)


def _open_estimator(flow: str, request: Request) -> FlowEstimator | None:
    """Open the flow estimator; with 'auto', all jobs of a batch use the same one."""
    settings, device = request.settings, request.device
    if flow != "auto" or settings.flow_weights is not None:
        return open_estimator(flow, device, settings.flow_weights)
    shared = read_choice(settings.shared_choices, "flow")  # so that later jobs repeat no failed download
    if shared is None:
        estimator, note = open_default_estimator(device)
        shared = share_choice(settings.shared_choices, "flow", estimator.name)
        if shared == estimator.name:
            request.notes.extend([note] if note else [])
            return estimator
    if shared == "dis" and defaults_to_raft(device):
        request.notes.append("optical flow uses DIS on the CPU, as it did in the first job of this batch")
    try:
        return open_estimator(shared, device)
    except CheckpointError as error:
        raise CheckpointError(f"the other jobs of this batch use {shared}: {error}") from error


def _backend(
    request: Request, plan: Plan, models: _Models, shots: ShotTracker
) -> tuple[Backend[Any], MemoryFallback | None]:
    if not plan.tensors:
        return PlaneBackend(plan.format, shots, request.device, plan.guard), None
    from scenivid.stages.tensor_backend import TensorBackend

    backend = TensorBackend(plan.format, shots, torch.device(request.device), plan.batch, models.tile)
    if backend.device.type == "cpu":
        return backend, None
    may_tile = request.settings.tile == "auto" and models.stylizer.native_tile is None
    tiles = smaller_tiles(models.tile or max(plan.format.inference_size)) if may_tile else []
    return backend, MemoryFallback(backend, plan.serial, tiles, request.notes)


def _composite(request: Request, plan: Plan, keyframes: KeyframeRenderer | None) -> Composite | None:
    """Create the compositing stage if the run has effects or transparent keyframes."""
    settings = request.settings
    if not (effects := plan.effects) and keyframes is None:
        return None
    from scenivid.effects.masks.layer import UserMask
    from scenivid.stages.composite.stage import Composite, Overlay

    mask = None
    if effects.mask is not None:
        source, preview = request.origin or request.reader, request.origin is not None
        mask = UserMask(effects.mask, request.size, source, settings.reading.rate_hz or RATE_HZ)
        if not preview:
            mask.check(settings.start)
        request.notes.extend(mask.notes)
    overlay = None if keyframes is None else Overlay(keyframes, settings.strength, request.layer_alone)
    return Composite(
        effects,
        settings.strength,
        mask,
        overlay,
        settings.ink,
        settings.consistency,
        request.pixel_aspect,
        request.outcomes,
        workers=1 if plan.tensors else plan.compositors,
        batch_workers=plan.compositors,
        first_sky=request.shot.sky,
    )


def _chosen_faces(request: Request, plan: Plan) -> ChosenFaces | None:
    """Find the faces that the user has chosen, so that a wrong point is reported before the first frame."""
    settings = request.settings
    values = {"--keep-face": settings.keep_face, "--character": settings.character}
    if not (options := [option for option, value in values.items() if value]):
        return None
    if not settings.effects.faces:
        request.notes.extend(f"{option} has no effect, because no faces are redrawn" for option in options)
        return None
    has_paints = any(one.skin or one.hair for _, one in map(parse_character, settings.character or ()))
    if has_paints and not plan.layered:
        raise ConfigError(
            "--character sets skin and hair only where people are drawn as cels:"
            " use --style anime with --layers on, or choose only the other keys"
        )
    from scenivid.engine.chosen_faces import ChosenFaces

    return ChosenFaces.locate(settings, request.origin or request.reader, request.model_cache, request.notes)

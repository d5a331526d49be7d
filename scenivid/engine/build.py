"""Builds the chain of a run: checks the request, makes the plan, and connects the models and stages."""

from __future__ import annotations

import logging
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any

from scenivid.effects.layers import face_models
from scenivid.engine.chain import Chain
from scenivid.engine.delay import Delay
from scenivid.engine.facts import DeviceFacts, SourceFacts
from scenivid.engine.loading import Models, load_models, open_style
from scenivid.engine.memory_fallback import MemoryFallback
from scenivid.engine.objects.chosen import ObjectTracks
from scenivid.engine.people.face_point import parse_character
from scenivid.engine.plan import COLOUR_MEMORY, OWN_FLICKER, Plan, make_plan
from scenivid.engine.preview.shot_log import ShotLog
from scenivid.engine.request import Request
from scenivid.engine.resume.model_files import allow_face_models, identify_models
from scenivid.engine.settings import StylizeSettings
from scenivid.engine.stage_list import composite_stage, host_parser, list_stages, persons_stage
from scenivid.engine.style_source import (
    KeyframeSource,
    ModelSource,
    PrestylizedSource,
    find_model_source,
    find_style_source,
)
from scenivid.errors import ConfigError, DependencyError
from scenivid.machine.cores import available_cores
from scenivid.machine.devices import free_memory, is_cpu, resolve_device
from scenivid.machine.lazy import torch
from scenivid.options import SCENE_STYLE
from scenivid.stages.analyse.stage import Analyse
from scenivid.stages.backend import Backend
from scenivid.stages.colour_memory.look_ahead import LookAhead
from scenivid.stages.colour_memory.own_flicker import LightQueue, MeasureLight, own_flicker_reach
from scenivid.stages.finish.stage import PassThrough
from scenivid.stages.pipeline import Stage
from scenivid.stages.plane_backend import PlaneBackend
from scenivid.stages.shots import SegmentLengths, ShotTracker
from scenivid.styles import plugins
from scenivid.styles.onnx.options import OnnxOptions, unexpected_style_image
from scenivid.styles.tiling import smaller_tiles

if TYPE_CHECKING:
    from scenivid.engine.people.chosen_faces import ChosenFaces
    from scenivid.keyframe_rendering.renderer import KeyframeRenderer
    from scenivid.perception.people import PeopleModels

__all__ = ["Request", "build", "plan_on_host", "select_device"]
_log = logging.getLogger(__name__)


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
    if isinstance(painted := find_style_source(settings), KeyframeSource):
        from scenivid.keyframe_rendering import renderer

        keyframes = renderer.KeyframeRenderer(painted.cache)
        if keyframes.transparent:  # they are composited over the style, or over the source if there is none
            keyframes, overlay = None, keyframes
    style, model = open_style(request, keyframes)
    rate_hz = None if request.reader is None else float(request.reader.info.rate_hz)
    source = SourceFacts(
        request.size,
        request.depth,
        request.stored,
        live=rate_hz is None,
        still=request.still,
        rate_hz=rate_hz,
    )
    free = (
        None if model is None or str(request.device) == "cpu" else free_memory(torch.device(request.device))
    )
    device = DeviceFacts(str(request.device), available_cores(), request.tensors, free)
    landmarks, face_models_note = None, None
    if model is not None and (settings.effects.faces > 0 or request.keeps_faces):
        landmarks, face_models_note = _load_face_models(request)
        model = replace(model, has_face_models=landmarks is not None)
    plan = make_plan(_supported_settings(request), source, model, device)
    for choice, reason in plan.reasons.items():
        _log.debug("%s: %s", choice, reason)

    lengths = request.segment_lengths
    is_stateful_plugin = style.card.architecture == plugins.ARCHITECTURE and not style.stateless
    may_ignore_cuts = request.stylizer is not None or is_stateful_plugin
    if may_ignore_cuts and lengths is not None:  # a model from elsewhere may keep its state across them
        lengths = SegmentLengths(lengths.max_frames)
    decides_for_shots = plan.drawing or plan.matte or plan.effects.sky or plan.effects.faces or settings.like
    listed = None
    if (model is not None or request.own_flicker) and (analysis := request.open_analysis()):
        listed = analysis.watch().begins_shot
    shots = ShotTracker(lengths, bool(decides_for_shots), request.shot.handover, request.known_cuts, listed)
    resolved = {
        "device": device.name,
        "flow": "none",
        "batch": plan.batch,
        "tile": "none",
        "inference_size": "none",
    }
    if model is None:
        if settings.object:
            request.notes.append("--object has no effect where nothing is stylized")
        request.notes.extend(plan.notes)
        return _chain_without_model(request, plan, shots, resolved, rate_hz)

    objects = ObjectTracks(request) if settings.object else None
    things = objects.list_things(plan.layered) if objects else []
    faces = _chosen_faces(request, plan)
    composite = composite_stage(request, plan, overlay, landmarks, face_models_note, things)
    request.notes.extend(plan.notes)
    models = load_models(request, plan, style)
    resolved |= {
        "flow": "none" if models.estimator is None else models.estimator.name,
        "tile": models.tile or "none",
        "inference_size": "{1}x{0}".format(*plan.format.inference_size),
        "engine": models.stylizer.engine,
        "precision": style.precision,
        **plan.reported,
    }
    if composite is not None and settings.effects.faces > 0:
        resolved["face_models"] = "loaded" if landmarks else "missing"
    resolved["models"] = identify_models(settings, style, resolved, plan.matte, request.first_models)
    _log.debug("after loading: %s", ", ".join(f"{name} {value}" for name, value in resolved.items()))
    backend, fallback = _backend(request, plan, models, shots)
    persons = None
    characters: tuple[str, ...] = ()
    if landmarks is not None:
        from scenivid.engine.people.casting import cast_people

        if request.surveys:
            survey, faces, characters = cast_people(request, plan, landmarks, faces)
            if objects:
                things, survey = objects.assign_roles(things, survey, landmarks, host_parser(request, plan))
            request = replace(request, shot=replace(request.shot, survey=survey))
        persons = persons_stage(request, plan, backend, landmarks, faces, things)
    stages = list_stages(request, plan, backend, models, keyframes, persons, composite, things, overlay)
    # Batches get their cuts while they are grouped.
    scan: list[Stage] = [] if plan.tensors else [Analyse(backend)]
    block = plan.colour_memory.block if plan.colour_memory else 0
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
        Delay(partial(LookAhead, block), request.work_folder) if block else None,
        characters,
        ShotLog.for_run(request, plan, landmarks),
    )


def select_device(name: str) -> torch.device | str:
    """As `resolve_device`, but the CPU is returned as 'cpu', without importing PyTorch."""
    return "cpu" if is_cpu(name) else resolve_device(name)


def plan_on_host(request: Request) -> Plan:
    """Plan a run for the plane backend, with the errors of `build`. Nothing is compiled."""
    _, model = open_style(request, None)
    source = SourceFacts(request.size, request.depth, request.stored, still=request.still)
    return make_plan(
        _supported_settings(request),
        source,
        model,
        DeviceFacts(str(request.device), available_cores(), False),
    )


def _chain_without_model(
    request: Request, plan: Plan, shots: ShotTracker, resolved: dict[str, Any], rate_hz: float | None
) -> Chain:
    """Pass the frames through, or remove their own flicker. Both run on the host."""
    backend = PlaneBackend(plan.format, shots)
    reach = own_flicker_reach(request.settings.consistency, rate_hz or 0) if request.own_flicker else 0
    if request.own_flicker:  # the report has the same keys as for two videos
        resolved = resolved | {"models": {}}
    if not reach:
        stages: list[Stage] = [PassThrough(shots, plan.format)]
        return Chain(
            stages, backend, [PassThrough(shots, name="analyse")], plan.threads, resolved, plan.serial
        )
    stages = [Analyse(backend), MeasureLight(plan.format, reach)]
    resolved = resolved | {"flow": "dis", COLOUR_MEMORY: OWN_FLICKER}
    delay = Delay(partial(LightQueue, reach, request.notes), request.work_folder)
    return Chain(stages, backend, [Analyse(backend)], plan.threads, resolved, plan.serial, delay=delay)


def _check(request: Request) -> None:
    settings = request.settings
    source, model = find_style_source(settings), find_model_source(settings)
    if isinstance(source, PrestylizedSource):  # the options of the style are ignored
        if request.prestylized is None and not request.own_flicker:
            raise ConfigError("painted_film applies only to whole videos: use scenivid.deflicker_video")
        return
    has_style = isinstance(source, ModelSource) or source.background is not None
    if has_style and model.name == "none" and (settings.style_image or settings.style_predictor):
        raise unexpected_style_image("none")
    is_onnx = model.name.lower().endswith(".onnx")
    if request.stylizer is None and settings.onnx != OnnxOptions() and not is_onnx:
        name = model.style if has_style else "a painted keyframe"
        raise ConfigError(f"--onnx-* options apply only to ONNX models, and {name} is not one")


def _load_face_models(request: Request) -> tuple[PeopleModels | None, str | None]:
    """None if they are missing, or were missing when a resumed run began; and a note that awaits a face."""
    from scenivid.weights.wheel import FACES

    settings, first_models = request.settings, request.first_models
    is_optional = "faces" in settings.effects.optional
    if is_optional and first_models is not None and FACES.name not in first_models:
        return None, None
    waits_for_face = is_optional and settings.layers == "on"  # the layer then has the note
    waiting: list[str] = []
    allowed = allow_face_models(settings, first_models)
    models = face_models(
        waiting if waits_for_face else request.notes, allowed, daily=is_optional or request.keeps_faces
    )
    return models, next(iter(waiting), None)


def _supported_settings(request: Request) -> StylizeSettings:
    """Turn off the layers and the kept captions of `scene` if OpenVINO is missing, as on Windows on ARM."""
    settings = request.settings
    if find_model_source(settings).style != SCENE_STYLE or settings.layers != "on":
        return settings
    from scenivid.perception.segmenter import require_openvino

    try:
        require_openvino("separating people from the background")
    except DependencyError as error:
        request.notes.append(f"{SCENE_STYLE} is drawn with --layers off, because {error}")
        return replace(settings, layers="off", captions="stylize")
    return settings


def _backend(
    request: Request, plan: Plan, models: Models, shots: ShotTracker
) -> tuple[Backend[Any], MemoryFallback | None]:
    if not plan.tensors:
        return PlaneBackend(plan.format, shots, request.device, plan.guard), None
    from scenivid.stages.tensor_backend import TensorBackend

    backend = TensorBackend(plan.format, shots, torch.device(request.device), plan.batch, models.tile)
    if backend.device.type == "cpu":
        return backend, None
    backend.output_layout = None if plan.effects or plan.colour_memory else request.output_layout
    may_tile = request.settings.tile == "auto" and models.stylizer.native_tile is None
    tiles = smaller_tiles(models.tile or max(plan.format.inference_size)) if may_tile else []
    return backend, MemoryFallback(backend, plan.serial, tiles, request.notes)


def _chosen_faces(request: Request, plan: Plan) -> ChosenFaces | None:
    """Find the faces that the user has chosen, so that a wrong point is reported before the first frame."""
    settings = request.settings
    values = {"--keep-face": settings.keep_face, "--character": settings.character}
    options = [option for option, value in values.items() if value]
    if not (options or request.keeps_faces):
        return None
    if not (settings.effects.faces or request.keeps_faces):
        request.notes.extend(f"{option} has no effect, because no faces are redrawn" for option in options)
        return None
    has_paints = any(one.skin or one.hair for _, one in map(parse_character, settings.character or ()))
    if has_paints and not plan.layered:
        raise ConfigError(
            "--character sets skin and hair only where people are drawn as cels:"
            " use --style anime with --layers on, or choose only the other keys"
        )
    from scenivid.engine.people.chosen_faces import ChosenFaces

    return ChosenFaces.locate(request)

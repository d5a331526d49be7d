"""Creates the stages that a plan calls for, and puts them in order."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any

from scenivid.effects.layers import Grading
from scenivid.effects.masks.only import Only
from scenivid.engine.analysis.later_frames import read_later_frames
from scenivid.engine.loading import Models
from scenivid.engine.plan import Plan, parses_in_bf16
from scenivid.engine.request import Request
from scenivid.engine.style_source import find_model_source
from scenivid.motion.dis import Dis
from scenivid.motion.estimators import FlowEstimator
from scenivid.perception import overlays, people_parser
from scenivid.perception.scene_loader import open_cuda_scene_model, open_scene_model
from scenivid.perception.scene_model import SceneModel
from scenivid.stages.analyse.content import ContentReader, TileSearch
from scenivid.stages.analyse.stage import Analyse
from scenivid.stages.backend import Backend
from scenivid.stages.colour_memory.stage import DeriveStepMotion, RememberColour
from scenivid.stages.composite.cutout import CutOut
from scenivid.stages.deflicker.stage import Deflicker
from scenivid.stages.expose import Expose
from scenivid.stages.face_metering import MeterFaces
from scenivid.stages.finish.stage import Finish
from scenivid.stages.flatten import flatten_stages
from scenivid.stages.interpolate.hold import hold_drawing
from scenivid.stages.interpolate.inbetween import draw_inbetweens
from scenivid.stages.interpolate.stage import FillGaps, Interpolate
from scenivid.stages.matte.stage import EstimateMatte
from scenivid.stages.objects.captions import ExcludeObjects, find_old_colours
from scenivid.stages.objects.covering import CoverFaces
from scenivid.stages.objects.masking import MaskInbetweens, MaskObjects
from scenivid.stages.objects.matching import learn_colours
from scenivid.stages.objects.outline import Outline
from scenivid.stages.objects.painting import FitPaints
from scenivid.stages.objects.placing import PlaceObjects
from scenivid.stages.objects.things import Thing, spare_faces, unite
from scenivid.stages.overlays.copying import Grade
from scenivid.stages.overlays.faces import search_tiles
from scenivid.stages.overlays.late import KeepLateCaptions
from scenivid.stages.overlays.prints import FollowPrint
from scenivid.stages.overlays.stage import FindOverlays, KeepCaptions
from scenivid.stages.pipeline import Stage, check_order
from scenivid.stages.stylize.fetch import Fetch, PropagateKeyframes
from scenivid.stages.stylize.guard import Guard
from scenivid.stages.stylize.palette_transfer import PaletteStylizer, read_palette
from scenivid.stages.stylize.stage import FailurePolicy, Stylize
from scenivid.styles.interface import UpscalingStylizer
from scenivid.weights.extras import DINO

if TYPE_CHECKING:
    from scenivid.engine.people.chosen_faces import ChosenFaces
    from scenivid.keyframe_rendering.renderer import KeyframeRenderer
    from scenivid.perception.people import PeopleModels
    from scenivid.stages.composite.stage import Composite
    from scenivid.stages.persons.stage import FollowPersons


def list_stages(
    request: Request,
    plan: Plan,
    backend: Backend[Any],
    models: Models,
    keyframes: KeyframeRenderer | None,
    persons: FollowPersons | None,
    composite: Stage | None,
    things: Sequence[Thing] = (),
    overlay: KeyframeRenderer | None = None,
) -> list[Stage]:
    """The stages in the order in which frames pass them, for either backend.

    `keyframes` are opaque, and `overlay` has transparent ones.
    """
    settings, prestylized, stylizer = request.settings, request.prestylized, models.stylizer
    failures = FailurePolicy(settings.reading.on_error, request.notes)
    workers = plan.workers
    stages = analysis_stages(request, plan, backend, models.estimator, persons, workers)
    coloured = []
    if things and plan.overlays:
        coloured = learn_colours(things, host_overlays(request, plan), host_parser(request, plan))
        stages.append(ExcludeObjects(coloured, workers))
    if things and plan.layered:
        stages.append(PlaceObjects(backend, things))
    if persons and (covering := [thing for thing in things if thing.action != "only"]):
        stages.append(CoverFaces(covering, partial(host_parser, request, plan), workers))
    if plan.layered:
        stages.append(FollowPrint(_face_finder(request, persons), plan.keeps_captions))
    if plan.layered and any(thing.colour for thing in things):
        stages.append(FitPaints(coloured, plan.format.inference_size, plan.keeps_captions, workers))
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
    if plan.schedule.kind == "interpolation":
        if plan.colour_memory and not plan.step_motion:
            stages.append(DeriveStepMotion())
        stages.append(Interpolate(plan.format.inference_size, workers))
    stages.append(Finish(backend, plan.blend, plan.ink, workers))
    if plan.colour_memory:
        stages.append(RememberColour(backend, plan.colour_memory))
    if composite is not None:
        stages.append(composite)
    if plan.schedule.kind == "inbetweens":
        stages.append(FillGaps("interpolate", partial(draw_inbetweens, Dis(plan.effort)), workers))
        if overlay is not None:
            from scenivid.stages.composite.late_overlay import LateOverlay

            stages.append(LateOverlay(overlay, settings.strength, workers))
    if _masks_objects(plan, things):
        masks = _object_masks(request, plan, backend, things)
        stages.append(MaskInbetweens(masks) if persons and plan.schedule.kind == "inbetweens" else masks)
    if plan.keeps_captions:
        keep = KeepCaptions(backend, _overlay_grade(request), workers, partial(find_old_colours, coloured))
        reuses = plan.schedule.kind == "inbetweens"
        stages.append(KeepLateCaptions(keep, _content_reader(request, plan, persons)) if reuses else keep)
    if plan.schedule.kind == "twos":  # a held drawing holds its captions too
        stages.append(FillGaps("hold", hold_drawing, workers, provides="holds"))
    if settings.outside == "transparent":
        stages.append(CutOut(backend, workers))
    check_order(stages)
    return stages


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
    schedule = plan.schedule if plan.consistency else None
    automatic = request.settings.auto_exposure == "on"
    reader = _content_reader(request, plan, persons) if plan.overlays else None
    stages: list[Stage] = [
        Analyse(backend, schedule, estimator, plan.effort, is_prestylized, plan.step_motion, workers, reader)
    ]
    if plan.matte:
        precise = request.settings.effects.only is not None
        # A held mistake would show the filmed pixels with `--only`.
        stages.append(
            EstimateMatte(
                plan.format.size,
                request.pixel_aspect,
                precise,
                parses_in_bf16(request.settings, plan),
                holds=not precise,
                parser=people_parser.cuda_parser(request.device) if _is_on_cuda(request, plan) else None,
                is_painted=bool(persons and persons.mixer),
                marks_faces=plan.layered and plan.effects.faces > 0,
                scene_model=open_scene(request, plan, persons.tracker.models) if persons else None,
                surveyed=request.shot.survey.scenes if request.shot.survey else (),
            )
        )
    if reader:
        stages.append(FindOverlays(reader, workers))
    if persons:
        stages.append(persons)
    elif plan.layered and automatic:  # `persons` meters its own faces
        stages.append(MeterFaces())
    if plan.drawing:
        amount = plan.drawing.options.amount
        stages.append(Expose(backend, amount, plan.layered, request.shot.light, automatic, workers))
    return stages


def persons_stage(
    request: Request,
    plan: Plan,
    backend: Backend[Any],
    models: PeopleModels | None,
    faces: ChosenFaces | None = None,
    things: Sequence[Thing] = (),
) -> FollowPersons | None:
    """The stage that follows people, if faces can be found. A drawing with layers also gets their paints."""
    if models is None:
        return None
    from scenivid.anime.paints.painting import PaintMixer
    from scenivid.anime.survey import Survey
    from scenivid.perception.faces.colours import colour_estimator
    from scenivid.perception.labels.labeller import Labeller
    from scenivid.perception.people_tracker import PeopleTracker
    from scenivid.stages.persons.stage import FollowPersons

    automatic = request.settings.auto_exposure == "on"
    has_paints = plan.layered and (automatic or faces)
    survey = request.shot.survey or Survey()
    return FollowPersons(
        backend,
        PeopleTracker(models, host_parser(request, plan), survey.roster, examines_hats=not survey.portraits),
        mixer=PaintMixer(colour_estimator(), automatic) if has_paints else None,
        labeller=Labeller(models if models.has_hands else None),
        choose=spare_faces(things, faces.choose if faces else None),
        name_heads=faces.name_heads if faces else None,
        pixel_aspect=request.pixel_aspect,
        first=request.shot.persons,
        workers=plan.workers,
        roles=survey.roles,
        looks=survey.looks,
        find_things=lambda pts: unite([thing.matte(pts) for thing in things]),
    )


def composite_stage(
    request: Request,
    plan: Plan,
    keyframes: KeyframeRenderer | None,
    models: PeopleModels | None,
    face_models_note: str | None,
    things: Sequence[Thing] = (),
) -> Composite | None:
    """Create the compositing stage if the run has effects or transparent keyframes."""
    settings = request.settings
    if plan.schedule.kind == "inbetweens":  # `LateOverlay` has them
        keyframes = None
    effects = replace(plan.effects, only=None) if _masks_objects(plan, things) else plan.effects
    if not effects and keyframes is None:
        return None
    from scenivid.effects.masks.layer import UserMask
    from scenivid.stages.composite.stage import Composite, Overlay

    mask = None
    if effects.mask is not None:
        source, preview = request.origin or request.reader, request.origin is not None
        mask = UserMask(effects.mask, request.size, source, request.reading)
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
        face_models_note=face_models_note,
        later_frames=read_later_frames(request.open_analysis()),
        device=str(request.device) if _is_on_cuda(request, plan) else None,
        scene_model=host_scene(request, plan, models) if models and plan.layered else None,
        cuts_out=settings.outside == "transparent",
    )


def host_parser(request: Request, plan: Plan) -> people_parser.Parser:
    """The people parser with which a run looks at heads."""
    return people_parser.people_parser(parses_in_bf16(request.settings, plan))


def host_overlays(request: Request, plan: Plan) -> overlays.OverlayNetwork:
    """The overlay network on the CPU."""
    return overlays.overlay_network(parses_in_bf16(request.settings, plan))


def host_scene(request: Request, plan: Plan, models: PeopleModels) -> SceneModel | None:
    """The scene model on the CPU; None if its encoder is missing."""
    encoder = models.files.get(DINO.name)
    return open_scene_model(encoder, parses_in_bf16(request.settings, plan)) if encoder else None


def open_scene(request: Request, plan: Plan, models: PeopleModels) -> SceneModel | None:
    """The same on the device of the run."""
    if _is_on_cuda(request, plan) and DINO.name in models.files:
        return open_cuda_scene_model(models.files[DINO.name], str(request.device))
    return host_scene(request, plan, models)


def _masks_objects(plan: Plan, things: Sequence[Thing]) -> bool:
    """Whether the run has `MaskObjects`."""
    actions = ("keep", "only", "colour") if plan.effects.only else ("keep", "only")
    return any(thing.action in actions for thing in things)


def _object_masks(
    request: Request, plan: Plan, backend: Backend[Any], things: Sequence[Thing]
) -> MaskObjects:
    outline = None
    if plan.drawing and plan.layered:
        scale = plan.format.size[0] / plan.format.inference_size[0]
        outline = Outline(scale * plan.drawing.options.pen_width, min(plan.ink * plan.blend, 1.0))
    return MaskObjects(
        backend,
        things,
        partial(host_parser, request, plan),
        cuts_out=request.settings.outside == "transparent",
        outline=outline,
        only=Only(plan.effects.only) if plan.effects.only else None,
        outcomes=request.outcomes,
        workers=plan.workers,
    )


def _content_reader(request: Request, plan: Plan, persons: FollowPersons | None) -> ContentReader:
    is_on_cuda = _is_on_cuda(request, plan)
    network = overlays.cuda_overlay_network(request.device) if is_on_cuda else host_overlays(request, plan)
    face_finder = _face_finder(request, persons) if plan.keeps_captions else None
    return ContentReader(plan.format.size, network, face_finder)


def _face_finder(request: Request, persons: FollowPersons | None) -> TileSearch | None:
    return partial(search_tiles, persons.tracker.models, request.pixel_aspect) if persons else None


def _overlay_grade(request: Request) -> Grade | None:
    """The part of the colour grade that follows the model's curves, whether the model applies it or not."""
    of_model = find_model_source(request.settings).grade
    adjustments = of_model and of_model.split()[1]
    grade = adjustments.combine_with(None) if adjustments else request.settings.effects.grade
    return None if grade is None else Grading(grade).apply


def _is_on_cuda(request: Request, plan: Plan) -> bool:
    return plan.tensors and str(request.device).startswith("cuda")

"""Chooses and loads what a run needs: the stages of its chain, their sizes, threads and networks."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any

import numpy as np

from scenivid.effects.outcomes import Outcomes
from scenivid.engine.chain import Chain
from scenivid.engine.model_cache import ModelCache, loaded_style, painter_for
from scenivid.engine.order import Styled, list_stages
from scenivid.engine.plan import inference_side, inference_size, plan_reuse, with_interpolation
from scenivid.engine.settings import StylizeSettings
from scenivid.engine.shared_choices import share_choice
from scenivid.errors import ConfigError
from scenivid.keyframes.rendering.renderer import KeyframeRenderer
from scenivid.machine import cores
from scenivid.machine.devices import is_cpu, resolve_device
from scenivid.machine.lazy import torch
from scenivid.motion.estimators import FlowEstimator, open_estimator
from scenivid.pixels import Depth, Layout
from scenivid.stages.analyse.key_frames import MAX_INTERVAL
from scenivid.stages.analyse.stage import Analyse
from scenivid.stages.backend import Backend
from scenivid.stages.formats import FrameFormat
from scenivid.stages.passthrough import PassThrough
from scenivid.stages.pipeline import QUEUE_DEPTH, Stage
from scenivid.stages.plan import Plan
from scenivid.stages.plane_backend import PlaneBackend
from scenivid.stages.shots import SegmentLengths, ShotTracker
from scenivid.stages.stylize.palette_transfer import IdentityStylizer
from scenivid.styles.families import upscaled_size
from scenivid.styles.interface import Stylizer, as_stylizer
from scenivid.styles.onnx.options import OnnxOptions, unexpected_style_image
from scenivid.styles.tiling import auto_tile
from scenivid.video.reading.images.stills import RATE_HZ

if TYPE_CHECKING:
    from scenivid.engine.prestylized.reader import PrestylizedReader
    from scenivid.stages.composite.stage import Composite
    from scenivid.video.reading.reader import VideoReader


_BATCH_PIXELS = 2**24
"""Pixels painted at once on CUDA with `batch='auto'`: more costs memory and gains no speed."""
_MOST = 32
"""Frames painted at once with `batch='auto'`, at most, however small they are."""
_LARGE, _LARGE_BATCHED = 2**20, 2**22
"""Pixels in a frame above which only one frame or batch waits between two stages, to save memory."""


@dataclass(frozen=True, eq=False)
class Request:
    """What a chain is wanted for."""

    settings: StylizeSettings
    size: tuple[int, int]
    """Height and width of the frames."""
    device: torch.device | str = "cpu"
    """'cpu' avoids loading torch where possible."""
    depth: Depth | None = np.uint8
    """Bit depth of the pixels wanted, if frames are passed as RGB; None for the source's."""
    stylizer: Stylizer | None = None
    """Used in place of `settings.style`."""
    prestylized: PrestylizedReader | None = None
    """The frames of `settings.painted_film`, in place of a style."""
    stored: Layout | None = None
    """Layout of the result, if frames can be passed as files store them: `Chain.stored` says if they are."""
    tensors: bool | None = None
    """Whether frames go as whole tensors rather than planes; None: everywhere but on the CPU, unless the
    settings want what only planes can."""
    segment_lengths: SegmentLengths | None = None
    """Length of the pieces of the result; None: a single piece."""
    model_cache: ModelCache = field(default_factory=ModelCache)
    """Cache of styles, shared between runs."""
    notes: list[str] = field(default_factory=list)
    """Remarks for the user, to which stages append."""
    reader: VideoReader | None = None
    """The source's reader, if it has one: a mask's frames are matched with its frames."""
    origin: VideoReader | None = None
    """In place of `reader` for a preview, whose times count from the source's first frame; may be closed."""
    layer_alone: bool = False
    """Whether transparent keyframes are wanted with their alpha rather than composited."""
    pixel_aspect: float = 1.0
    """Displayed width of one pixel of the frames divided by its height."""
    outcomes: Outcomes = field(default_factory=Outcomes)
    """Where compositing layers record whether they did anything."""


def build(request: Request) -> Chain:
    """Load what the settings need, and nothing else.

    Raises:
        CheckpointError: the style or the flow weights can't be loaded.
        ConfigError: settings that don't go together.
    """
    _refuse(request)
    settings, device, size, painting = request.settings, request.device, request.size, request.prestylized
    on_cpu, tensors, pieces = str(device) == "cpu", request.tensors, request.segment_lengths
    if request.stylizer is not None and pieces is not None:  # who knows what it remembers across cuts
        pieces = replace(pieces, min_frames=0)
    shots = ShotTracker(pieces)
    made: PrestylizedReader | KeyframeRenderer | None = painting
    if painting is None and settings.carried is not None:
        made = KeyframeRenderer(settings.carried)
    layer = made if isinstance(made, KeyframeRenderer) and made.transparent else None
    if layer is not None:  # it is composited over the style, or over the video if there is none
        style_below = "none" if settings.style == str(settings.carried) else settings.style
        made, request = None, replace(request, settings=replace(settings, style=style_below))
    style, settings = _style(request, made)
    if style is None or settings.strength == 0:
        return _unchanged(
            replace(request, settings=settings, stored=request.stored if on_cpu else None), shots
        )
    composite = _composite(request, layer)
    usual = inference_side(settings, style.paint_size) if made is None else made.short_side
    small = inference_size(settings, size, usual)
    reuse = plan_reuse(settings, style.context, size, small)
    live = request.reader is None  # it can't wait for later frames
    if on_cpu and made is None and reuse is None and not live:
        settings = with_interpolation(settings)
    apart = _apart(settings, style, on_cpu)
    if needs_planes(replace(settings, key_frames=apart)):
        settings = replace(settings, flow="dis" if settings.flow == "auto" else settings.flow)
    elif tensors is None:
        tensors = not on_cpu
    estimator = _estimator(settings, device) if settings.consistency > 0 else None
    sizes = _Sizes.of(settings, style, size, small, device, bool(tensors))
    flow = "none" if estimator is None else estimator.name
    can = flow == "dis" and not tensors
    twos = _twos(request, can and painting is None)
    reuse = reuse if can and sizes.larger is None else None
    loaded, window = request.model_cache, None
    if reuse is not None:
        painter, threads, engine = painter_for(
            style, settings, reuse.grid.band, sizes.tile, device, loaded, True
        )
        if engine == style.engine:  # else a batch has agreed on another one
            window = loaded.painter(style, reuse.grid.window, threads, None)
    if window is None:
        reuse, at = None, sizes.larger or sizes.small
        painter, threads, engine = painter_for(style, settings, at, sizes.tile, device, loaded)
    plan = Plan(
        size=size,
        small=sizes.small,
        consistency=settings.consistency,
        blend=min(settings.strength / style.strength, 1.0),
        ink=settings.ink if settings.ink is not None else style.ink or 0.0,
        tile=sizes.tile,
        on_error=settings.on_error,
        depth=request.depth,
        stored=None if tensors else request.stored,
        workers=1 if tensors else threads.painters,
        guard=settings.guard == "on",
        shots=shots,
        key_frames=1 if twos else _key_frames(request, apart, can),
        own=None if painting is None else painting.own,
        twos=twos,
        reuse=reuse,
    )
    settled = {
        "device": str(device),
        "flow": flow,
        "batch": sizes.batch,
        "tile": plan.tile or "none",
        "paint": f"{sizes.small[1]}x{sizes.small[0]}",
        "engine": engine,
        "precision": style.precision,
        **_asked_for(settings, plan, planes_elsewhere=not (on_cpu or tensors)),
    }
    if composite is not None and settings.effects.faces > 0:  # or faces would change where a run resumes
        settled["face_models"] = "loaded" if composite.has_face_models else "missing"
    waiting = 1 if size[0] * size[1] > (_LARGE_BATCHED if tensors else _LARGE) else QUEUE_DEPTH
    styled = Styled(painter, sizes.larger, settings.like, made, composite, window)
    format = FrameFormat(size, plan.small, plan.depth, plan.stored)
    backend: Backend[Any] = PlaneBackend(format, shots, device, plan.guard, reuse is not None)
    if tensors:
        from scenivid.stages.tensor_backend import TensorBackend

        backend = TensorBackend(format, shots, torch.device(device), sizes.batch, sizes.tile)
    stages = list_stages(plan, backend, styled, estimator, request.notes)
    scan: list[Stage] = [] if tensors else [Analyse(backend)]
    return Chain(stages, backend, scan, threads, settled, settings.serial, sizes.batch, waiting)


def _style(
    request: Request, made: PrestylizedReader | KeyframeRenderer | None
) -> tuple[Stylizer | None, StylizeSettings]:
    """What paints, None for nothing, and the settings as they are then.

    Args:
        made: paintings that there are already.
    """
    settings = request.settings
    untouched = IdentityStylizer(stateless=settings.carried is not None)
    if isinstance(
        made, KeyframeRenderer
    ):  # its strokes lie still on what they show: a mean would only blur them
        return untouched, replace(settings, consistency=0.0, key_frames=1)
    if made is not None:
        return untouched, replace(settings, key_frames=made.key_frames)
    style = None if request.stylizer is None else as_stylizer(request.stylizer)
    if style is None and settings.model != "none" and settings.strength > 0:
        graph = str(request.device) == "cpu" and not request.tensors
        style, settings = loaded_style(settings, request.device, graph, request.model_cache)
    if style is None and settings.paints:  # a palette or compositing alone is as steady as the source
        return untouched, replace(settings, consistency=0.0, paint="full")
    return style, settings


def _composite(request: Request, layer: KeyframeRenderer | None) -> Composite | None:
    """The compositing stage, if the settings ask for any of its layers."""
    settings = request.settings
    if not (effects := settings.effects) and layer is None:
        return None
    from scenivid.effects.masks.layer import UserMask
    from scenivid.stages.composite.overlay import Overlay
    from scenivid.stages.composite.stage import Composite

    mask = None
    if effects.mask is not None:
        source, preview = request.origin or request.reader, request.origin is not None
        mask = UserMask(effects.mask, request.size, source, settings.fps or RATE_HZ, rebased=preview)
        if not preview:
            mask.check(settings.start)
        request.notes.extend(mask.notes)
    overlay = None if layer is None else Overlay(layer, settings.strength, request.layer_alone)
    return Composite(
        effects,
        settings.strength,
        request.notes,
        mask,
        overlay,
        settings.ink,
        settings.consistency,
        request.pixel_aspect,
        request.outcomes,
    )


def _unchanged(request: Request, shots: ShotTracker) -> Chain:
    """A chain that changes no picture."""
    _twos(request, False)
    settled = {"device": str(request.device), "flow": "none", "batch": 1, "tile": "none", "paint": "none"}
    format = FrameFormat(request.size, request.size, request.depth, request.stored)
    backend, threads = PlaneBackend(format, shots), cores.allocate_threads(False)
    scan: list[Stage] = [PassThrough(shots, name="analyse")]
    return Chain([PassThrough(shots, format)], backend, scan, threads, settled, request.settings.serial)


def needs_planes(settings: StylizeSettings) -> bool:
    """Whether something is asked for that only planes can, whatever the device."""
    drawn = settings.twos or settings.key_frames not in ("auto", 1)
    moved = settings.consistency > 0 and settings.flow in ("auto", "dis")
    return (drawn and moved) or settings.carried is not None


def select_device(name: str) -> torch.device | str:
    """`resolve_device`, but the CPU comes as 'cpu', without loading torch."""
    return "cpu" if is_cpu(name) else resolve_device(name)


def _refuse(request: Request) -> None:
    """Raise ConfigError for settings that don't go together."""
    settings = request.settings
    if settings.model == "none" and (settings.style_image or settings.style_predictor):
        raise unexpected_style_image("none")
    network = settings.model.lower().endswith(".onnx")
    if request.stylizer is None and settings.onnx != OnnxOptions() and not network:
        raise ConfigError(f"--onnx-* options apply only to ONNX models, and {settings.style} is not one")
    if settings.painted_film is not None and request.prestylized is None:
        raise ConfigError("painted_film applies only to whole videos: use scenivid.steady_film")


def _estimator(settings: StylizeSettings, device: torch.device | str) -> FlowEstimator | None:
    """The one that all runs of a batch agree on."""
    estimator = open_estimator(settings.flow, device, settings.flow_weights)
    found = estimator.name if estimator else "none"
    if settings.flow == "auto" and (flow := share_choice(settings.agreed, "flow", found)) != found:
        return open_estimator(flow, device, settings.flow_weights)
    return estimator


@dataclass(frozen=True)
class _Sizes:
    """Height and width at which frames are painted, and in what parts."""

    small: tuple[int, int]
    """Of the frames as stages between reading and finishing have them."""
    larger: tuple[int, int] | None
    """To which these are enlarged for the style, if they are."""
    tile: int | None
    """Side of tiles, in pixels; None: whole frames."""
    batch: int
    """Frames at once."""

    @classmethod
    def of(
        cls,
        settings: StylizeSettings,
        style: Stylizer,
        size: tuple[int, int],
        small: tuple[int, int],
        device: torch.device | str,
        tensors: bool,
    ) -> _Sizes:
        """Those for frames of a height and width that are stylized at `small`."""
        batch = _batch(settings.batch, small) if tensors else 1
        tile: int | str | None = settings.tile
        if tile == "auto":
            place = None if str(device) == "cpu" else torch.device(device)
            tile = auto_tile(*small, batch, style.bytes_per_pixel, place)
        larger = upscaled_size(style.card, size) if settings.paint == "auto" and small == size else None
        return cls(small, larger, tile if isinstance(tile, int) else None, batch)


def _asked_for(settings: StylizeSettings, plan: Plan, planes_elsewhere: bool) -> dict[str, Any]:
    """What is settled only where somebody asks for it: runs that were begun before can be resumed without."""
    settled: dict[str, Any] = {}
    if settings.key_frames != 1:
        settled["key_frames"] = plan.key_frames
    if settings.twos:
        settled["twos"] = plan.twos
    if planes_elsewhere:  # earlier versions had tensors there: their runs can't be resumed so
        settled["planes"] = True
    return settled


def _apart(settings: StylizeSettings, style: Stylizer, on_cpu: bool) -> int:
    """How far apart key frames shall lie, at most."""
    if settings.key_frames != "auto":
        return settings.key_frames
    if on_cpu:
        return MAX_INTERVAL
    # A large GPU runs a small, stateless network in 2 or 3 ms: the host would take longer to draw one.
    return 1 if style.stateless else MAX_INTERVAL


def _key_frames(request: Request, apart: int, can: bool) -> int:
    """How far apart key frames may lie: drawing between them takes planes, motion and steadied paintings."""
    if can:
        return apart
    if request.settings.key_frames not in ("auto", 1):
        request.notes.append(
            "every frame is stylized: --key-frames needs --flow dis and --consistency above 0"
        )
    return 1


def _twos(request: Request, can: bool) -> bool:
    """Whether drawings are held."""
    if request.settings.twos and not can:
        request.notes.append(
            "no frames are held: --twos needs a style other than none, --flow dis and --consistency above 0"
        )
    return request.settings.twos and can


def _batch(wanted: int | str, size: tuple[int, int]) -> int:
    if isinstance(wanted, int):
        return wanted
    return max(1, min(_MOST, _BATCH_PIXELS // (size[0] * size[1])))

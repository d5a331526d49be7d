"""A single frame in a style: painted as in a run, without what only moving pictures need."""

from __future__ import annotations

from dataclasses import replace

from scenivid.engine.build import Request, build, select_device
from scenivid.engine.model_cache import ModelCache
from scenivid.engine.settings import StylizeSettings
from scenivid.machine.cores import use_threads
from scenivid.pixels import Clip
from scenivid.stages.pipeline import Stopwatch
from scenivid.video.reading.reader import VideoReader


def still_settings(settings: StylizeSettings) -> StylizeSettings:
    """The settings without what needs motion."""
    return replace(settings, consistency=0.0, twos=False)


def stylize_frame(
    frame: Clip,
    settings: StylizeSettings,
    cache: ModelCache | None = None,
    notes: list[str] | None = None,
    pixel_aspect: float = 1.0,
    origin: VideoReader | None = None,
) -> Clip:
    """A clip of one frame as a run paints it, 8 bits.

    Args:
        cache: cache of styles, shared between calls.
        notes: messages for the user are appended to it.
        pixel_aspect, origin: as in `Request`.

    Raises:
        CheckpointError: the style can't be loaded.
        ConfigError: settings that don't go together.
    """
    height, width = frame.array.shape[2:]
    device = select_device(settings.device)
    request = Request(
        still_settings(settings),
        (height, width),
        device,
        model_cache=cache or ModelCache(),
        pixel_aspect=pixel_aspect,
        origin=origin,
    )
    chain = build(request)
    with use_threads(chain.threads), chain.running(chain.parts([frame]), Stopwatch()) as results:
        (painted,) = [part.result for part in results]
    assert isinstance(painted, Clip)
    if notes is not None:
        notes += [*request.notes, *request.outcomes.notes]
    return painted

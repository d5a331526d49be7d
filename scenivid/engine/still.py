"""A single frame in a style: painted as in a run, without what only moving pictures need."""

from __future__ import annotations

from dataclasses import replace

from scenivid.engine.build import Request, build, device_of
from scenivid.engine.loaded import Loaded
from scenivid.engine.settings import StylizeSettings
from scenivid.machine.cores import set_up
from scenivid.pixels import Clip
from scenivid.stages.pipeline import Stopwatch
from scenivid.video.reading.reader import VideoReader


def still(settings: StylizeSettings) -> StylizeSettings:
    """The settings without what needs motion."""
    return replace(settings, consistency=0.0, twos=False)


def stylize_frame(
    frame: Clip,
    settings: StylizeSettings,
    loaded: Loaded | None = None,
    notes: list[str] | None = None,
    pixel_aspect: float = 1.0,
    origin: VideoReader | None = None,
) -> Clip:
    """A clip of one frame as a run paints it, 8 bits.

    Args:
        loaded: cache of styles, shared between calls.
        notes: messages for the user are appended to it.
        pixel_aspect, origin: as in `Request`.

    Raises:
        CheckpointError: the style can't be loaded.
        ConfigError: settings that don't go together.
    """
    height, width = frame.array.shape[2:]
    device = device_of(settings.device)
    request = Request(
        still(settings),
        (height, width),
        device,
        loaded=loaded or Loaded(),
        pixel_aspect=pixel_aspect,
        origin=origin,
    )
    chain = build(request)
    with set_up(chain.threads), chain.running(chain.parts([frame]), Stopwatch()) as results:
        (painted,) = [part.result for part in results]
    assert isinstance(painted, Clip)
    if notes is not None:
        notes += [*request.notes, *request.outcomes.notes]
    return painted

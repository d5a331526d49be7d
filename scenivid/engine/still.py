"""Stylizes a single frame as a run would, but without the temporal stages."""

from __future__ import annotations

from dataclasses import replace

from scenivid.engine.build import Request, build, select_device
from scenivid.engine.model_cache import ModelCache
from scenivid.engine.settings import StylizeSettings
from scenivid.machine.cores import use_threads
from scenivid.pixels import Clip
from scenivid.stages.pipeline import Stopwatch
from scenivid.stages.shot_state import ShotState
from scenivid.video.reading.reader import VideoReader


def still_settings(settings: StylizeSettings) -> StylizeSettings:
    """Turn off the options that need more than one frame: deflickering and `twos`."""
    return replace(settings, consistency=0.0, twos=False)


def stylize_frame(
    frame: Clip,
    settings: StylizeSettings,
    cache: ModelCache | None = None,
    notes: list[str] | None = None,
    pixel_aspect: float = 1.0,
    origin: VideoReader | None = None,
    shot: ShotState | None = None,
    still: bool = True,
) -> Clip:
    """Stylize a clip of one frame, and return it with 8 bits per channel.

    Args:
        cache: keeps models loaded between calls.
        notes: messages for the user are appended to it.
        pixel_aspect, origin, shot, still: as in `Request`.

    Raises:
        CheckpointError: the style can't be loaded.
        ConfigError: the settings are incompatible.
    """
    height, width = frame.array.shape[2:]
    request = Request(
        still_settings(settings),
        (height, width),
        select_device(settings.device),
        model_cache=cache or ModelCache(),
        pixel_aspect=pixel_aspect,
        origin=origin,
        shot=shot or ShotState(),
        still=still,
    )
    chain = build(request)
    with use_threads(chain.threads), chain.running(chain.parts([frame]), Stopwatch()) as results:
        (stylized,) = [batch.result for batch in results]
    assert isinstance(stylized, Clip)
    if notes is not None:
        notes += [*request.notes, *request.outcomes.notes]
    return stylized

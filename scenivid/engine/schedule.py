"""Chooses the frame schedule of a run: every frame, interpolation, twos or inbetweens."""

from __future__ import annotations

from scenivid.engine.facts import DeviceFacts, ModelFacts, SourceFacts
from scenivid.engine.inference_sizes import is_layered
from scenivid.engine.settings import StylizeSettings
from scenivid.engine.style_source import KeyframeSource, find_style_source
from scenivid.stages.analyse.drawings import DrawingRates
from scenivid.stages.analyse.frame_selection import MAX_INTERVAL
from scenivid.stages.analyse.stage import Schedule

_BUSY_CORES = 8
"""Cores that a run with inbetweens keeps busy without `Schedule.matches_ahead`."""
_DRAWING_RATES = {
    "standard": DrawingRates(calm_hz=7.4, max_lag_s=1 / 23.5, is_careful=True),
    "draft": DrawingRates(calm_hz=5.5, max_lag_s=1 / 14.5),
}
"""For a drawing with layers. The lags are 1/24 and 1/15 s. All values allow for rounded timestamps."""


def choose_schedule(
    settings: StylizeSettings, source: SourceFacts, model: ModelFacts, device: DeviceFacts
) -> tuple[Schedule, str]:
    """Return the first schedule that applies, and the reason."""
    if not can_skip(settings) or device.tensors:
        return Schedule(), "as skipping frames needs DIS, deflickering and planes"
    if settings.twos and model.kind != "prestylized":
        return Schedule("twos"), "as requested"
    if _allows_inbetweens(settings, source, model, device):
        schedule = Schedule("inbetweens", 1, _DRAWING_RATES[settings.quality], device.cores > _BUSY_CORES)
        return schedule, f"for --quality {settings.quality}"
    requested, reason = requested_interval(settings, source, model, device)
    if requested == 1:
        return Schedule(), "as no other schedule applies"
    if requested == "auto" and device.name != "cpu" and model.stateless:
        # A large GPU runs a small, stateless network in 2 or 3 ms.
        return Schedule(), "as the GPU stylizes a frame faster than the host interpolates one"
    interval = requested if isinstance(requested, int) else MAX_INTERVAL
    return Schedule("interpolation", interval), f"at intervals of up to {interval}, {reason}"


def can_skip(settings: StylizeSettings) -> bool:
    """Whether the run has the flow that skipped frames follow. For planes, 'auto' means DIS."""
    return settings.consistency > 0 and settings.flow in ("auto", "dis")


def needs_planes(settings: StylizeSettings, interpolate: int | str) -> bool:
    """Whether the settings ask for something that only the plane backend can do, on any device."""
    asks_to_skip = settings.twos or interpolate not in ("auto", 1)
    source = find_style_source(settings)
    has_only_keyframes = isinstance(source, KeyframeSource) and source.background is None
    return (asks_to_skip and can_skip(settings)) or has_only_keyframes


def requested_interval(
    settings: StylizeSettings, source: SourceFacts, model: ModelFacts, device: DeviceFacts
) -> tuple[int | str, str]:
    """Return the effective `--interpolate` of a run without inbetweens, and its reason."""
    if model.kind in ("keyframes", "prestylized"):
        return "auto" if model.has_gaps else 1, "to match the frames that are already stylized"
    if (
        _is_automatic(settings, source, device)
        and settings.quality == "draft"
        and not is_fast(settings, model)
    ):
        return "auto", "for a draft with a slow model"
    return settings.interpolate, "as requested"


def is_fast(settings: StylizeSettings, model: ModelFacts) -> bool:
    """Whether stylizing a frame of a draft takes less time than interpolating it."""
    has_more_steps = model.card.flats or settings.like is not None or settings.guard == "on"
    return model.context is not None and not has_more_steps


def _is_automatic(settings: StylizeSettings, source: SourceFacts, device: DeviceFacts) -> bool:
    """Whether the run may skip frames without being asked to."""
    return device.name == "cpu" and settings.interpolate == 1 and not (settings.twos or source.live)


def _allows_inbetweens(
    settings: StylizeSettings, source: SourceFacts, model: ModelFacts, device: DeviceFacts
) -> bool:
    effects = settings.effects
    # Filmed pixels, patterns and each frame's own highlights must not be warped.
    shows_source = effects.only or effects.mask or settings.strength < model.strength
    if shows_source or effects.textures or settings.hdr == "keep":
        return False
    has_rates = is_layered(settings, model.card) and settings.quality in _DRAWING_RATES
    return has_rates and _is_automatic(settings, source, device)

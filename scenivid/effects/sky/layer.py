"""The sky layer: replaces the sky and lets its light fall on the ground."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from pathlib import Path

import numpy as np

from scenivid.effects.scene import Scene
from scenivid.effects.sky.daylight import read_highlights, read_midtone, read_sky
from scenivid.effects.sky.discs import DiscTrack, draw_disc, erase_disc, find_disc, follow_disc
from scenivid.effects.sky.fades import Fade, LaterFrames, follow_fade
from scenivid.effects.sky.ground import relight, skylight
from scenivid.effects.sky.image import ImageSky
from scenivid.effects.sky.layout import SkyLayout, compose, place_sun, restrain
from scenivid.effects.sky.lights import add_lights, find_lights
from scenivid.effects.sky.matte import sky_matte
from scenivid.effects.sky.mood import Mood, read_mood
from scenivid.effects.sky.painted import PaintedSky
from scenivid.effects.sky.palettes import HOURS, SkyPalette, palette_at
from scenivid.effects.sky.pose import CameraPose
from scenivid.effects.sky.presence import Presence, Segmenter, eager, observe
from scenivid.effects.sky.stored_presence import expand_presence, reduce_presence
from scenivid.effects.sky.things import keep_things
from scenivid.effects.sky.tracking import SIDE, Tracking, start_tracking, track
from scenivid.effects.sky.view import SkyView
from scenivid.effects.sky.water import find_mirror
from scenivid.effects.sky.wind import Wind
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.jit.kernels import clamp, lerp
from scenivid.imaging.planes import Grey, Plane, cv
from scenivid.imaging.pointwise import Range
from scenivid.imaging.ramps import smoothstep
from scenivid.imaging.resampling import resize
from scenivid.motion.consistency import working_size
from scenivid.motion.handover import Handover
from scenivid.perception.scene_model import SceneModel

NO_SKY = "No sky was replaced: no sky was found, or it could not be identified with certainty"
_HOUR_S = 1.5
"""How long the footage must suggest another time of day before `auto` follows, and how long that takes."""
_ADAPT_S = 3.0
"""Time constant with which the light adapts to the footage's exposure."""
_CROSSFADE_S = 0.2
"""How long the clouds of one shot take to become those of the next, at the end of a transition."""
_MISFIT_MARGIN = 2.0
"""The factor by which `Mood.misfit` must pass its limit to reverse the decision within a shot."""
_ELAPSED_S = (1e-3, 0.25)
"""Limits of the time between two frames, so that a gap in the timestamps switches nothing at once."""
_DAYTIME = ("day", "overcast")
"""The hours whose light footage usually has already."""
_FADES_BELOW = {
    "day": 0.5,
    "dusk": 0.35,
    "night": 0.1,
    "dawn": 0.45,
    "golden hour": 0.45,
    "blue hour": 0.2,
    "overcast": 0.45,
}
"""The brightness of the source's highlights below which the sky follows a fade to black."""
_FADES_BELOW_SHARE = 0.6
"""The same as a share of the shot's recent highlights, if that is more."""
_DISC_INTERVAL_S = 0.25
"""The time between two searches for a sun or a moon. Once there is one, it is sought in every frame."""
_TRACKING_BLUR_PX = 0.8
"""Aliased detail would bias the tracker."""
_TRACKING_MARGIN_PX = 8
"""Half the tracker's window, which must lie inside the image."""


@dataclass(frozen=True)
class _Relighting:
    """How much of the sky's light the ground gets."""

    exposure: Range = (0.15, 0.6)
    """Brightness of the highlights for none and for all of it; dark footage would turn black."""
    dull: Range = (0.58, 0.25)
    """Mean luma over which the ground is brightened to suit the sky."""


_RELIGHTING = _Relighting()


@dataclass(frozen=True, eq=False)
class OutgoingSky:
    """The clouds of the previous shot, while they fade."""

    layout: SkyLayout
    pose: CameraPose
    blown_s: float
    weight: float = 1.0


@dataclass(frozen=True, eq=False)
class SkyState:
    """What the layer remembers within a shot."""

    time_s: float
    presence: Presence
    exposure: float
    """Brightness of the source's highlights, filtered over time."""
    midtone: float
    """Mean luma of the source's ground, filtered over time."""
    layout: SkyLayout | None = None
    """None while the shot has no sky."""
    tracking: Tracking | None = None
    hour: str = "day"
    """The time of day that the sky has, or is turning to."""
    hours: Plane | None = None
    """Weight of each of `HOURS` in the palette."""
    doubt_s: float = 0.0
    """How long the footage has suggested another time of day."""
    mood: Mood | None = None
    """With `auto`, the result of `read_mood`, filtered over time."""
    outgoing: OutgoingSky | None = None
    fits: bool = True
    """Whether a painted sky fits the shot. If not, `auto` keeps the filmed one."""
    painted: float = 1.0
    """Follows `fits` in a crossfade, 0..1."""
    fade: Fade | None = None
    disc: DiscTrack | None = None
    """The filmed sun or moon."""
    moon: float = 1.0
    """The opacity of the painted moon, which gives way to anything that may be a filmed one."""
    wind: Wind = field(default_factory=Wind)
    misfit: float | None = None
    """What decides `fits`, filtered over time; None until the segmenter's sky has been read."""

    def for_preview(self) -> SkyState:
        """What draws this frame, without any filmed pixels."""
        none = np.zeros((0, 2), np.float32)
        tracking = self.tracking and replace(
            self.tracking, grey=none.astype(np.uint8), corners=none, strays=none
        )
        return replace(self, presence=reduce_presence(self.presence), tracking=tracking)


class Sky:
    """Replace the sky with a painted one that is fixed to the world."""

    def __init__(
        self,
        sky: str | Path,
        segmenter: Segmenter,
        variation: int = 0,
        drift: float | None = None,
        is_eager: bool = False,
        first: SkyState | None = None,
        later: LaterFrames | None = None,
        model: SceneModel | None = None,
    ) -> None:
        """Prepare the sky that `sky` names: 'auto', one of `HOURS`, or an image file.

        Args:
            variation, drift, is_eager: the fields `sky_seed`, `sky_drift` and `sky_eager` of `Effects`.
            first: in a preview, the state that a whole run has after the first frame.
            later: reads ahead in the source, unless that is a pipe.
            model: vetoes a false sky, and finds what stands in the real one. An eager run doesn't ask it.

        Raises:
            InputError: the image can't be used.
        """
        self._backdrop = ImageSky(sky) if isinstance(sky, Path) else PaintedSky()
        # A painted sky caches the plates of one layout.
        self._outgoing_backdrop = self._backdrop if isinstance(sky, Path) else PaintedSky()
        self._hour = self._backdrop.hour if isinstance(self._backdrop, ImageSky) else str(sky)
        self._segmenter = eager(segmenter) if is_eager else segmenter
        self._model = None if is_eager else model
        self._is_eager = is_eager
        self._shot: SkyState | None = None
        self._presence: Presence | None = None  # it may be ahead of `_shot`, and `_fade` ahead of both
        self._time_s = 0.0
        self._variation = variation
        self._drift = drift
        self._first = first
        self._later = later
        self._fade: Fade | None = None

    def follow(self, scene: Scene) -> tuple[SkyState, float]:
        """Advance to a frame without drawing; return the state, and the brightness of its highlights."""
        given = _adopt(self._first, scene) if self._first and scene.number == 0 else None
        _ = scene.footage  # computed here, where it holds up no other frame
        with scene.turn.in_order("sky fade"):
            elapsed_s = 0.0 if scene.cut else clamp(float(scene.time_s) - self._time_s, *_ELAPSED_S)
            earlier = None if scene.cut else self._fade
            fade = (given and given.fade) or follow_fade(earlier, scene, elapsed_s, self._later)
            self._fade = fade
            self._time_s = float(scene.time_s)
        scene = fade.undo(scene)
        highlights = read_highlights(scene.footage)
        if scene.motion is not None and self._presence and self._presence.opacity:
            _ = scene.motion.camera  # for the same reason
        with scene.turn.in_order("sky presence"):
            before = None if scene.cut else self._presence
            presence = (
                given.presence if given else observe(before, scene, self._segmenter, elapsed_s, self._model)
            )
            self._presence = presence = replace(presence, opacity=0.0) if fade.is_unsettled else presence
        with scene.turn.in_order("sky tracking"):
            shot = self._shot = given or replace(
                self._advance(scene, presence, elapsed_s, highlights), fade=fade
            )
        scene.decided["sky"] = shot.for_preview()
        return shot, highlights

    def __call__(self, scene: Scene) -> None:
        shot, highlights = self.follow(scene)
        assert shot.hours is not None
        palette = palette_at(shot.hours)
        opacity = shot.presence.kept.opacity * shot.painted
        if self._hour != "auto":
            scene.skipped("sky", NO_SKY)  # `_replace` overrules this
        relit = float(smoothstep(shot.exposure, *_RELIGHTING.exposure))
        without = None
        if opacity < 1:
            without = scene.result.copy() if opacity > 0 else scene.result
            if self._hour not in ("auto", *_DAYTIME):  # so that shots with and without sky match
                relight(without, scene.display_size, palette, relit)
        if opacity > 0:
            levels = np.array([_FADES_BELOW[hour] for hour in HOURS], np.float32)
            level = float((shot.hours * levels).sum())
            if shot.mood is not None:  # a sky in the footage's colours is dim already
                level *= 1 - shot.mood.fidelity
            lit = max(level, _FADES_BELOW_SHARE * shot.exposure, 1e-3)
            self._replace(scene, shot, palette, relit, min(1.0, highlights / lit))
            if without is not None:
                scene.result.mix(without, 1 - opacity)

    def state(self) -> SkyState | None:
        return self._shot

    def restore(self, state: SkyState | None) -> None:
        self._shot = state
        self._presence = state.presence if state else None
        self._fade = state.fade if state else None
        self._time_s = state.time_s if state else 0.0

    def _advance(self, scene: Scene, found: Presence, elapsed_s: float, highlights: float) -> SkyState:
        presence = found.kept
        time_s = float(scene.time_s)
        before = None if scene.cut else self._shot
        midtone = read_midtone(scene.footage, presence.shown)
        hour = self._hour if self._hour in HOURS else "day"
        shot = before or SkyState(time_s, found, highlights, midtone, hour=hour)
        handover = scene.handover
        rate = max(elapsed_s / _ADAPT_S, handover.light_share(elapsed_s))
        exposure = lerp(shot.exposure, highlights, rate)
        midtone = lerp(shot.midtone, midtone, rate)
        shot = replace(shot, time_s=time_s, presence=found, exposure=exposure, midtone=midtone)
        reading = _read(scene, presence) if self._hour == "auto" else None
        if found.opacity == 0:
            shot = replace(shot, misfit=None)
        elif self._hour == "auto" and not self._is_eager:
            # Both skies must fit. A veto of its doubtful parts would make a patchy sky look clear.
            readings = [reading] if presence is found else [reading, _read(scene, found)]
            if misfits := [mood.misfit for _, mood in filter(None, readings)]:
                shot = _follow_fit(shot, max(misfits), handover, elapsed_s, rate)
        if presence.opacity == 0:
            return replace(
                shot, layout=None, tracking=None, mood=None, hours=_only(shot.hour), outgoing=None, disc=None
            )

        grey, valid = _tracked_image(scene)
        seen = shot.hour
        if reading:
            seen, mood = reading
            shot = replace(shot, mood=shot.mood.approach(mood, rate) if shot.mood else mood)
        if shot.layout is None or shot.tracking is None or shot.hours is None:
            shot = replace(shot, hour=seen, hours=_only(seen))
            return self._compose(scene, shot, presence.shown, grey, valid)
        tracking, weights = shot.tracking, shot.hours
        is_outdated = handover.settled_s is not None and shot.layout.start_s < handover.settled_s
        if is_outdated and presence.accepted and shot.outgoing is None:
            shot = replace(
                shot, hour=seen, outgoing=OutgoingSky(shot.layout, tracking.pose, shot.wind.blown_s)
            )
            shot = self._compose(scene, shot, presence.estimate, grey, valid)
        else:
            shot = replace(shot, tracking=track(tracking, grey, presence.shown, valid, scene.motion))
            shot = _follow_filmed_sky(shot, scene, tracking.pose, elapsed_s)
        shot = _fade_outgoing(shot, elapsed_s)
        if handover.content:
            hours = lerp(weights, _only(seen), np.float32(handover.content_share(elapsed_s)))
            return replace(shot, hour=seen, hours=hours, doubt_s=0.0)
        return _follow_hour(shot, seen, elapsed_s)

    def _compose(self, scene: Scene, shot: SkyState, sky: Plane, grey: Grey, valid: Grey) -> SkyState:
        """Lay out new clouds for the probability of `sky`, and fix them to this frame."""
        inside = sky * _inside(scene, scene.small.shape)
        disc = find_disc(scene.small, inside)
        rgb = scene.footage if disc is None else erase_disc(scene.footage, inside, disc)
        layout = compose(rgb, inside, scene.time_s, shot.hour, self._variation)
        if disc is not None:
            layout = place_sun(layout, float(disc.centre[0, 0]))
        if self._hour == "auto":
            layout = restrain(layout, shot.hour)
        return replace(
            shot,
            layout=layout,
            tracking=start_tracking(grey, layout.horizon, valid),
            disc=None if disc is None else DiscTrack(disc, disc),
            moon=float(disc is None and find_lights(scene, sky, shot.midtone) is None),
            wind=Wind(layout.wind),
        )

    def _replace(
        self, scene: Scene, shot: SkyState, palette: SkyPalette, relit: float, brightness: float
    ) -> None:
        assert shot.layout and shot.tracking and shot.fade and shot.hours is not None
        result, probability = scene.result, shot.presence.kept.shown
        matte = sky_matte(scene, probability)
        is_auto = self._hour == "auto"  # the sky then takes the ground's light, and casts none
        if matte is None:
            if not is_auto:
                relight(result, scene.display_size, palette, relit)
            return
        scene.applied("sky")
        rows, hours = len(matte.alphas[0]), shot.hours
        water = shot.presence.water
        height = result.size[0]
        mirror = water and find_mirror(scene.small, probability, water.shown, height)
        # Water also mirrors the sky behind the land, below the matte's last row.
        painted_rows = max(rows, mirror.sky_band.rows(height).stop) if mirror else rows
        lit, dimmed = shot.fade.compare(scene.small, matte.drawn, probability)
        brightness *= dimmed
        mood = shot.mood
        if mood is not None:
            mood = mood.grade(lit, matte.drawn / np.float32(dimmed), probability)

        def render(
            backdrop: ImageSky | PaintedSky, layout: SkyLayout, pose: CameraPose, blown_s: float
        ) -> Canvas:
            view = SkyView.of(pose, result.size, painted_rows, scene.pixel_aspect)
            drift_s = shot.time_s - layout.start_s
            if self._drift is None:
                return backdrop.render(layout, hours, view, result, drift_s, mood, blown_s, shot.moon)
            return backdrop.render(layout, hours, view, result, self._drift * drift_s, mood, None, shot.moon)

        sky = render(self._backdrop, shot.layout, shot.tracking.pose, shot.wind.blown_s)
        if old := shot.outgoing:
            sky.mix(render(self._outgoing_backdrop, old.layout, old.pose, old.blown_s), old.weight)
        if left := shot.presence.remainder:
            keep_things(sky, scene, left.opinion.things, probability)
        if shot.disc and isinstance(self._backdrop, PaintedSky):
            draw_disc(sky, matte, shot.disc, scene, probability, shot.fade.gain)
        if brightness < 1:
            sky = Canvas(sky.luma * float(brightness), sky.chroma * float(brightness), sky.matrix)
        upper = Canvas(sky.luma[:rows], sky.chroma[:, : rows // sky.step], sky.matrix)
        matte.unmix(result)
        if is_auto:
            matte.show_through(result, upper, probability)
        else:
            # A drawing has set its own levels.
            dullness = 0.0 if scene.light else float(smoothstep(shot.midtone, *_RELIGHTING.dull))
            relight(result, scene.display_size, palette, relit, skylight(scene, matte, upper, dullness))
        if mirror:
            mirror.reflect(result, sky)
        matte.insert(result, upper)
        if lights := find_lights(scene, probability, shot.midtone):
            add_lights(scene, lights)


def _read(scene: Scene, presence: Presence) -> tuple[str, Mood] | None:
    """The time of day and the mood of a sky; None if no part of it is shown and certain."""
    if not (presence.opacity and (reading := read_sky(scene.footage, presence.shown))):
        return None
    hour, lit_ground = reading
    return hour, read_mood(scene.footage, presence.shown, hour, lit_ground)


def _follow_filmed_sky(shot: SkyState, scene: Scene, previous: CameraPose, elapsed_s: float) -> SkyState:
    """Follow the clouds' motion, and the sun or the moon."""
    assert shot.tracking is not None
    sky = shot.presence.kept.shown
    is_due = shot.disc is not None or shot.time_s % _DISC_INTERVAL_S < elapsed_s
    found = find_disc(scene.small, sky * _inside(scene, sky.shape)) if is_due else None
    disc = follow_disc(shot.disc, found, scene.small, (previous, shot.tracking.pose), elapsed_s)
    moon = min(shot.moon, 1 - disc.opacity) if disc else shot.moon
    return replace(shot, wind=shot.wind.follow(shot.tracking.drift, elapsed_s), disc=disc, moon=moon)


def _fade_outgoing(shot: SkyState, elapsed_s: float) -> SkyState:
    if shot.outgoing is None:
        return shot
    weight = float(shot.outgoing.weight - elapsed_s / _CROSSFADE_S)
    return replace(shot, outgoing=replace(shot.outgoing, weight=weight) if weight > 0 else None)


def _follow_fit(shot: SkyState, misfit: float, handover: Handover, elapsed_s: float, rate: float) -> SkyState:
    """Decide when a sky is first seen whether it is painted. Only lasting, clear evidence changes that."""
    if shot.misfit is None:
        return replace(shot, misfit=misfit, fits=misfit < 1, painted=float(misfit < 1))
    if handover.content:
        fits = misfit < 1
    else:
        fits = shot.misfit < (_MISFIT_MARGIN if shot.fits else 1 / _MISFIT_MARGIN)
        fits |= bool(handover.light) and misfit < 1  # the light may have ended the gloom
    step = max(elapsed_s / _HOUR_S, handover.content_share(elapsed_s))
    painted = float(shot.painted + clamp(fits - shot.painted, -step, step))
    return replace(shot, misfit=float(lerp(shot.misfit, misfit, rate)), fits=fits, painted=painted)


def _follow_hour(shot: SkyState, seen: str, elapsed_s: float) -> SkyState:
    """Crossfade to the time of day that the footage has suggested for long enough."""
    assert shot.hours is not None
    if seen in _DAYTIME and shot.hour in _DAYTIME:
        seen = shot.hour  # the clouds of a shot stay, and so do their colours
    doubt_s = 0.0 if seen == shot.hour else shot.doubt_s + elapsed_s
    hour = seen if doubt_s > _HOUR_S else shot.hour
    gap = _only(hour) - shot.hours
    remaining = max(0.0, 1 - elapsed_s / _HOUR_S / max(float(gap.max()), 1e-6))
    return replace(shot, hour=hour, hours=_only(hour) - gap * remaining, doubt_s=doubt_s)


def _adopt(shot: SkyState, scene: Scene) -> SkyState:
    """Continue from the result of `SkyState.for_preview` for this frame, at the size of `scene`."""
    if tracking := shot.tracking:
        grey, valid = _tracked_image(scene)
        tracking = replace(start_tracking(grey, 0.0, valid), pose=tracking.pose, velocity=tracking.velocity)
    return replace(shot, presence=expand_presence(shot.presence, scene.small.shape[:2]), tracking=tracking)


def _only(hour: str) -> Plane:
    return np.asarray(np.eye(len(HOURS))[HOURS.index(hour)], np.float32)


def _inside(scene: Scene, size: tuple[int, ...], margin: int = 0) -> Grey:
    """1 in the image and 0 in letterbox bars and a margin, at any size."""
    rows, columns = scene.bars.content(scene.source.size, (size[0], size[1]))
    inside = np.zeros(size[:2], np.uint8)
    inside[rows.start + margin : rows.stop - margin, columns.start + margin : columns.stop - margin] = 1
    return inside


def _tracked_image(scene: Scene) -> tuple[Grey, Grey]:
    luma = resize(scene.reduced.luma, working_size(*scene.display_size, SIDE))
    smooth = cv.GaussianBlur(luma, (5, 5), _TRACKING_BLUR_PX)
    return cv.convertScaleAbs(smooth, alpha=255), _inside(scene, luma.shape, _TRACKING_MARGIN_PX)

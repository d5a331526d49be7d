"""Computes the `ShotState` of each frame with the stages of a run, but without stylizing anything."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from scenivid.effects.layers import face_models, sky_layer
from scenivid.effects.scene import Scene
from scenivid.engine.analysis.later_frames import read_later_frames
from scenivid.engine.build import Request, plan_on_host
from scenivid.engine.resume.model_files import allow_face_models
from scenivid.engine.stage_list import analysis_stages, host_scene, persons_stage
from scenivid.imaging.canvas import Canvas
from scenivid.motion.dis import Dis
from scenivid.pixels import Clip, StoredClip
from scenivid.stages.frame import Frame, with_decided
from scenivid.stages.plane_backend import PlaneBackend
from scenivid.stages.shots import ShotTracker


class ShotAnalyser:
    """Follows the light, the people and the sky through consecutive frames, as a run on the CPU does."""

    def __init__(self, request: Request) -> None:
        """The argument and the errors are those of `build`."""
        plan = plan_on_host(request)
        if drawing := plan.drawing:  # the light is metered, but no image is corrected
            plan = replace(plan, drawing=replace(drawing, options=replace(drawing.options, amount=0.0)))
        settings, source = request.settings, request.open_analysis()
        listed = source.watch().begins_shot if source else None
        shots = ShotTracker(request.segment_lengths, transitions=True, listed=listed)
        backend = PlaneBackend(plan.format, shots)
        models = face_models([], allow_face_models(settings)) if plan.effects.faces else None
        persons = persons_stage(request, plan, backend, models)
        self._stages = analysis_stages(request, plan, backend, Dis(), persons)
        scene_model = host_scene(request, plan, models) if models and plan.layered else None
        self._sky = sky_layer(settings.effects, read_later_frames(request.open_analysis()), scene_model)
        self._stateful: list[Any] = [shots, *self._stages, *filter(None, [self._sky])]
        self._skips_effects = plan.schedule.kind != "interpolation"
        self._pixel_aspect = request.pixel_aspect

    def step(self, clip: Clip | StoredClip) -> Frame:
        """Analyse the next frame, and return it with what was `decided`."""
        frame = Frame(clip, 0)
        for stage in self._stages:
            frame = stage(frame)
        if self._sky and not (frame.skipped and self._skips_effects):
            source = Canvas.of(frame.source)
            scene = Scene(
                source,
                source,
                cut=frame.cut,
                time_s=clip.pts[0],
                bars=frame.bars,
                motion=None if frame.cut else frame.tracking_motion,
                pixel_aspect=self._pixel_aspect,
                matte=frame.mattes[0] if frame.mattes else None,
                handover=frame.handover,
                overlays=frame.own_overlays.opacity if frame.own_overlays else None,
            )
            self._sky.follow(scene)
            frame = with_decided(frame, **scene.decided)
        return frame

    def state(self) -> list[object]:
        """A snapshot from which an analyser of the same request can continue."""
        return [part.state() for part in self._stateful]

    def restore(self, states: list[object]) -> None:
        for part, state in zip(self._stateful, states, strict=True):
            part.restore(state)

"""The layer of `--faces anime`."""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any

import numpy as np

from scenivid.effects.canvas import Canvas
from scenivid.effects.people.cast import Cast, Person, find_heads, locate_people, measure_cast
from scenivid.effects.people.cel import Cel
from scenivid.effects.people.character import draw_mouth_and_nose, draw_upper_face, observe
from scenivid.effects.people.face import Face
from scenivid.effects.people.fields import carry_fields, measure_shapes, plain_tones
from scenivid.effects.people.figure import Figures, shape_jaw
from scenivid.effects.people.geometry import Array, View, compose, invert, warp_affine
from scenivid.effects.people.head import Head
from scenivid.effects.people.history import filter_into
from scenivid.effects.people.landmarks import tiles_due
from scenivid.effects.people.paints import tones_of
from scenivid.effects.people.palette import FacePalette
from scenivid.effects.people.parsing import Parser, Parts, PartsUpdate, parse, upright
from scenivid.effects.people.shapes import Shapes, blend_shapes, carry_shapes, trace
from scenivid.effects.people.tracking import FaceTrack, follow
from scenivid.effects.people.visibility import SMALLEST_UNIT, check_visibility
from scenivid.effects.scene import Scene
from scenivid.imaging.filters import ramp
from scenivid.imaging.planes import cv
from scenivid.perception.people import PeopleModels
from scenivid.perception.people_parser import HAIR, SKIN

_FADE_IN, _FADE_OUT = 0.25, 0.34
"""Change of the opacity of a face's features per frame."""


@dataclass(frozen=True, eq=False)
class PeopleState:
    """What is carried from one frame with people to the next."""

    parts: Parts
    fields: Array
    cast: Cast
    tracks: list[FaceTrack]
    traced: Shapes
    """The shapes of the last observation."""
    start: Shapes | None = None
    """`traced` as the frames before that observation predicted it."""
    interval: int = 1
    """Frames between the last two observations."""

    @cached_property
    def shapes(self) -> Shapes:
        """What is drawn. It moves from `start` to `traced`, so that an observation causes no jump."""
        share = 1 - (self.parts.skipped + 1) / (self.interval + 1)
        return (
            self.traced if self.start is None or share <= 0 else blend_shapes(self.traced, self.start, share)
        )


@dataclass(frozen=True, eq=False)
class _Sighting:
    """The parts and faces of a frame that has people."""

    update: PartsUpdate
    tracks: list[FaceTrack]
    heads: list[Person]
    """Empty if the frame was not observed."""


class People:
    """Draws the people in a frame as anime characters."""

    def __init__(self, parser: Parser, models: PeopleModels | None, strength: float = 1.0) -> None:
        """Without `models`, faces keep their filmed features as lines.

        `strength` scales anime's proportions; below one half, the drawing also becomes transparent.
        """
        self._parser, self._models, self._strength = parser, models, strength
        self.drawing: PeopleState | None = None
        self._sighting: _Sighting | None = None
        self._frames = 0

    def __call__(self, scene: Scene, /) -> None:
        source = scene.displayed
        frame = Cel(scene.result, invert(View.over((0, 0, *source.size[::-1]), scene.result.size).matrix))
        # Two steps, so that the next frame is parsed while this one's shapes are traced.
        with scene.turn.in_order("people"):
            sighting = self._track(scene, source)
        with scene.turn.in_order("shapes"):
            self.drawing = drawing = _advance(self.drawing, sighting, frame) if sighting else None
        scene.detections["people"] = drawing and drawing.parts
        if drawing is None:
            scene.skipped("faces", "No face was drawn: no person was found.")
            return
        self._draw(drawing, replace(frame, saturation=drawing.cast.saturation))
        self._report(scene, drawing.tracks)

    def state(self) -> object:
        return self.drawing, self._frames

    def restore(self, state: Any, /) -> None:
        drawing, self._frames = state
        self.drawing = drawing
        self._sighting = drawing and _Sighting(PartsUpdate(drawing.parts), drawing.tracks, [])

    def _track(self, scene: Scene, source: Canvas) -> _Sighting | None:
        if scene.cut:
            self._sighting, self._frames = None, 0
        before = self._sighting
        parts, tracks = (before.update.parts, before.tracks) if before else (None, [])
        for _ in range(2):
            quarters = _quarters(self._sighting)
            update = parse(upright(self._parser, quarters), source, scene.motion, parts, self._frames)
            self._sighting = self._find_faces(tracks, update, source) if update else None
            # People who have just appeared lying or upside down are parsed once more, turned upright.
            if before is not None or _quarters(self._sighting) == quarters:
                break
        self._frames += 1
        return self._sighting

    def _find_faces(self, tracks: list[FaceTrack], update: PartsUpdate, source: Canvas) -> _Sighting | None:
        if update.rgb is None:
            return _Sighting(update, self._tracks(tracks, update, source, []), [])
        parts, heads = update.parts, find_heads(update.parts)
        places = [(one.centre, one.unit) for one in heads]
        tiles = tiles_due(places, _faces(tracks), parts.grid, parts.observations - 1)
        tracks = self._tracks(tracks, update, source, tiles)
        return _Sighting(update, tracks, heads) if heads or _faces(tracks) else None

    def _tracks(
        self, tracks: list[FaceTrack], update: PartsUpdate, source: Canvas, tiles: list[View]
    ) -> list[FaceTrack]:
        if self._models is None:
            return []
        observed = []
        for track in follow(self._models, source, tracks, tiles, update):
            head = Head(track.face, track.face.view.read(source), update.parts)
            clear, appearance = np.zeros(2, bool), track.appearance
            if not track.missed:
                clear, appearance = check_visibility(head, appearance, track.clear)
            character = observe(track.character, head, source) if clear[0] else track.character
            opacity = np.clip(
                track.opacity + np.where(clear, _FADE_IN if self._frames else 1, -_FADE_OUT), 0, 1
            )
            observed.append(
                replace(track, character=character, appearance=appearance, clear=clear, opacity=opacity)
            )
        return observed

    def _draw(self, drawing: PeopleState, frame: Cel) -> None:
        parts, cast = drawing.parts, drawing.cast
        opacity = ramp(self._strength, 0, 0.5)
        plain = frame.canvas.copy() if opacity < 1 or parts.fading else None
        # Smaller faces are farther away, and are drawn first.
        shown = [track for track in reversed(drawing.tracks) if track.opacity[0]]
        masks = Figures(frame, parts, drawing.shapes).draw(
            [(one.face, float(one.opacity[0]), float(one.opacity[1])) for one in shown]
        )
        for track in shown:
            place = parts.origins(track.face.matrix[None, :, 2])
            person = min(cast.people, key=lambda one: float(np.linalg.norm(one.centre - place)))
            if track.character is None or SKIN not in person.paints:
                continue
            skin = person.colour(SKIN, cast.white)
            palette = FacePalette(
                skin, person.colour(HAIR, cast.white) if HAIR in person.paints else 0.4 * skin, cast.white
            )
            upper, lower = (
                replace(frame.through(track.face.matrix), opacity=float(one)) for one in track.opacity
            )
            draw_mouth_and_nose(lower, track.face, track.character, palette, self._strength, *masks)
            draw_upper_face(upper, track.face, track.character, palette, self._strength, masks[0])
            shape_jaw(lower, track.face, self._strength * lower.opacity)
        if plain is not None:
            hidden = parts.current(1 - np.float32(opacity) * np.where(parts.opacity > 0, parts.opacity, 1))
            to_grid = invert(compose(frame.matrix, parts.current_grid.matrix))
            frame.canvas.mix(plain, warp_affine(hidden, to_grid, plain.size))

    def _report(self, scene: Scene, tracks: list[FaceTrack]) -> None:
        """Tell the scene whether a face was drawn. Missing models have a note of their own."""
        if self._models is None or any(track.opacity[0] for track in tracks):
            scene.applied("faces")
        elif not tracks:
            scene.skipped("faces", "No face was drawn: people were drawn, but none shows their face.", 1)
        elif tracks[0].face.unit < SMALLEST_UNIT:
            scene.skipped("faces", "No face was drawn: people were drawn, but their faces are too small.", 2)
        else:
            scene.skipped(
                "faces",
                "No face was drawn: people were drawn, but their faces are covered or turned away.",
                3,
            )


def _advance(before: PeopleState | None, sighting: _Sighting, frame: Cel) -> PeopleState:
    """Update the colours and the shapes that are drawn."""
    update, parts, tracks = sighting.update, sighting.update.parts, sighting.tracks
    before = before if update.before else None
    if update.rgb is None or update.weight is None:
        assert before is not None
        return replace(before, parts=parts, tracks=tracks)
    people = locate_people(update, _faces(tracks), sighting.heads, before.cast.people if before else ())
    raw = cv.split(tones_of(update.rgb))
    tones = plain_tones(raw, people[0].unit / parts.grid.scale)
    styled = frame.read(View.over(parts.grid.extent, (parts.grid.size[0] // 3, parts.grid.size[1] // 3)))
    cast = measure_cast(before.cast if before else None, people, update, update.rgb, tones, styled)
    fields = np.concatenate([tones, measure_shapes(parts, cast, raw[0], tones)])
    if before is None or update.warp is None:
        return PeopleState(parts, fields, cast, tracks, trace(parts, fields, cast))
    fields, seen = carry_fields(before.fields, update), fields
    filter_into(fields, seen, update.weight)
    traced = trace(parts, fields, cast)
    start = carry_shapes(before.shapes, update.warp, traced)
    return PeopleState(parts, fields, cast, tracks, traced, start, before.parts.skipped + 1)


def _faces(tracks: list[FaceTrack]) -> list[Face]:
    return [track.face for track in tracks if not track.missed]


def _quarters(sighting: _Sighting | None) -> int:
    """The roll of the largest face in right angles, with a bias towards upright."""
    roll = sighting.tracks[0].face.roll if sighting and sighting.tracks else 0.0
    return round(roll / (np.pi / 2)) if abs(roll) > 1 else 0

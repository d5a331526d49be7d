"""The layer of `--faces anime`. docs/design.md lists its steps."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import Any

from scenivid.effects.people.cel import Cel
from scenivid.effects.people.character import Character, Observation, observe, update_character
from scenivid.effects.people.detection import is_worth_searching, search_frame
from scenivid.effects.people.eyes import draw_eyes
from scenivid.effects.people.face import Face
from scenivid.effects.people.fader import HANDOVER_S
from scenivid.effects.people.features import draw_cheeks, draw_creases, draw_nose
from scenivid.effects.people.geometry import View, invert
from scenivid.effects.people.hair import draw_hair_shine
from scenivid.effects.people.head import parse_head
from scenivid.effects.people.jaw import taper_jaw
from scenivid.effects.people.mouth import draw_mouth
from scenivid.effects.people.palette import measure_palette
from scenivid.effects.people.skin import paint_skin
from scenivid.effects.people.tracking import SMALLEST_UNIT, FaceTrack, Tracker
from scenivid.effects.scene import Scene
from scenivid.perception.people import PeopleModels
from scenivid.perception.people_parser import Parser

_USUAL_INTERVAL_S = 1 / 25  # between frames whose timestamps don't advance
_LARGEST_STEP = 0.5  # of a `Fader` within a shot, however low the frame rate


class People:
    """Redraws each face as an anime character's, over what the style drew."""

    def __init__(
        self,
        parser: Parser,
        models: PeopleModels,
        strength: float = 1.0,
        select: Callable[[Scene, list[FaceTrack]], list[FaceTrack]] = lambda scene, tracks: tracks,
        line_width: float = 1.0,
    ) -> None:
        """`strength` goes from the filmed proportions, 0, to anime's, 1. `select` may drop tracks."""
        self._select = select
        self._line_width = line_width
        self._parser = parser
        self._models = models
        self._strength = strength
        self.tracks: list[FaceTrack] = []
        self.seen: dict[int, Observation] = {}
        self.characters: dict[int, Character] = {}
        self._frames = 0
        self._time_s = 0.0

    def __call__(self, scene: Scene, /) -> None:
        to_source = View.over((0, 0, *scene.displayed.size[::-1]), scene.result.size).matrix
        frame = Cel(scene.result, invert(to_source), line_width=self._line_width)
        for face, character in reversed(self._analyse(scene)):  # smaller faces are farther away
            if character.visibility.skin.level:
                self._draw(frame.through(face.matrix), face, character)
                scene.applied("faces")

    def state(self) -> object:
        return self.tracks, self.seen, self.characters, self._frames, self._time_s

    def restore(self, state: Any, /) -> None:
        self.tracks, self.seen, self.characters, self._frames, self._time_s = state

    def _analyse(self, scene: Scene) -> list[tuple[Face, Character]]:
        """Each step has its own state, so consecutive frames pass through them as through a pipeline."""
        source = scene.displayed
        with scene.turn.in_order("face clock"):
            frames, step = self._advance_clock(scene)
        detections = (
            search_frame(self._models, source, frames) if is_worth_searching(scene.matte, frames) else []
        )
        with scene.turn.in_order("face tracking"):
            tracker = Tracker(self._models, source, scene.motion, step)
            tracks = tracker.follow(self.tracks if frames else [], detections)
            self.tracks = tracks = self._select(scene, tracks)
        due = [track for track in tracks if track.needs_parsing]
        parts = {track.number: parse_head(self._parser, source, track.face, track.grid) for track in due}
        with scene.turn.in_order("face observation"):
            earlier = self.seen if frames else {}
            observed = {
                one: observe(earlier.get(one.number), one, parts.get(one.number), source, step)
                for one in tracks
            }
            self.seen = {track.number: seen for track, (seen, _) in observed.items()}
        with scene.turn.in_order("face character"):
            characters = {}
            for track, (seen, head) in observed.items():
                before = self.characters.get(track.number) if frames else None
                if seen.visibility.skin.level:
                    characters[track.number] = update_character(before, track, head, seen.visibility, step)
                elif before is not None:
                    characters[track.number] = replace(before, visibility=seen.visibility)
            self.characters = characters

        # A note is shown only if no face is drawn in any frame.
        if tracks:
            scene.skipped("faces", "No face was drawn: the faces are covered, or are not a person's.", 2)
        elif any(one.unit < SMALLEST_UNIT for one in detections):
            scene.skipped("faces", "No face was drawn: the faces are too small.", 1)
        else:
            scene.skipped("faces", "No face was drawn: no person was found who faces the camera.")
        return [(track.face, characters[track.number]) for track in tracks if track.number in characters]

    def _advance_clock(self, scene: Scene) -> tuple[int, float]:
        """The frame's number in its shot, and how far a `Fader` moves in it: all the way at a cut."""
        frames = 0 if scene.cut else self._frames
        elapsed_s = float(scene.time_s) - self._time_s
        self._frames = frames + 1
        self._time_s = float(scene.time_s)
        step = (elapsed_s if elapsed_s > 0 else _USUAL_INTERVAL_S) / HANDOVER_S
        return frames, min(step, _LARGEST_STEP) if frames else 1.0

    def _draw(self, cel: Cel, face: Face, character: Character) -> None:
        """Draw one face on a cel in its head coordinates."""
        matte = character.matte
        grid = cel.through(matte.grid.view.matrix)
        styled = cel.read(matte.grid.view)
        palette = measure_palette(styled, face, matte)
        cel = replace(cel, saturation=palette.saturation, prominence=character.prominence)
        skin = paint_skin(cel, face, character, styled, palette)
        if not any(part.level for part in character.visibility.features):
            return
        draw_hair_shine(cel, face, character, palette)
        draw_cheeks(skin, face, character)
        draw_creases(skin, face, character, palette)
        draw_nose(skin, face, character, palette, self._strength)
        uncovered = cel.clipped(grid.region(matte.visible_edge))
        draw_mouth(uncovered, face, character, palette, self._strength)
        draw_eyes(uncovered, face, character, palette, self._strength)
        taper_jaw(cel, face, character.jaw, character.traits, self._strength * character.visibility.jaw_level)

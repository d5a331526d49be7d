"""The layer of `--faces anime`."""

from __future__ import annotations

from typing import Any

from scenivid.effects.people.cel import Cel
from scenivid.effects.people.character import Character, Observation, update_character
from scenivid.effects.people.eyes import draw_brows, draw_eyes
from scenivid.effects.people.face import HEAD_GRID, Face
from scenivid.effects.people.features import draw_cheeks, draw_creases, draw_mouth, draw_nose
from scenivid.effects.people.geometry import View, invert
from scenivid.effects.people.hair import draw_sheen
from scenivid.effects.people.head import parse_head
from scenivid.effects.people.landmarks import detect, tiles_due
from scenivid.effects.people.palette import measure_palette
from scenivid.effects.people.parsing import Parser
from scenivid.effects.people.skin import paint_skin
from scenivid.effects.people.tracking import FaceTrack, Tracker
from scenivid.effects.people.visibility import smallest_unit
from scenivid.effects.scene import Scene
from scenivid.perception.people import PeopleModels


class People:
    """Redraws the inside of each clearly seen face as an anime character's, over what the style drew."""

    def __init__(self, parser: Parser, models: PeopleModels, strength: float = 1.0) -> None:
        """`strength` goes from the filmed proportions, 0, to anime's, 1."""
        self._parser, self._models, self._strength = parser, models, strength
        self.tracks: list[FaceTrack] = []
        self.seen: dict[int, Observation] = {}
        self.characters: dict[int, Character] = {}
        self._frames = 0

    def __call__(self, scene: Scene, /) -> None:
        tracks, seen, characters = self._analyse(scene)
        source = scene.displayed
        frame = Cel(scene.result, invert(View.over((0, 0, *source.size[::-1]), scene.result.size).matrix))
        shown = [track for track in tracks if seen[track.number].visibility.eyes]
        for track in reversed(shown):  # smaller faces are farther away, and are drawn first
            cel, mouth = frame.through(track.face.matrix), seen[track.number].visibility.mouth
            self._draw(cel, track.face, characters[track.number], mouth)
        if shown:
            scene.applied("faces")
        elif not tracks:
            scene.skipped("faces", "No face was drawn: no person was found who faces the camera.")
        elif tracks[0].face.unit < smallest_unit(source.size):
            scene.skipped("faces", "No face was drawn: the faces are too small.", 1)
        else:
            scene.skipped("faces", "No face was drawn: the faces are covered, blurred or turned away.", 2)

    def state(self) -> object:
        return self.tracks, self.seen, self.characters, self._frames

    def restore(self, state: Any, /) -> None:
        self.tracks, self.seen, self.characters, self._frames = state

    def _analyse(self, scene: Scene) -> tuple[list[FaceTrack], dict[int, Observation], dict[int, Character]]:
        """Each step has its own state, so consecutive frames pass through them as through a pipeline."""
        source = scene.displayed
        with scene.turn.in_order("face detection"):
            frames = 0 if scene.cut else self._frames
            views, self._frames = detect(self._models, source, tiles_due(source.size, frames)), frames + 1
        with scene.turn.in_order("face tracking"):
            tracker = Tracker(self._models, source, scene.motion)
            self.tracks = tracks = tracker.follow(self.tracks if frames else [], views)
        due = [track for track in tracks if track.drawable and not (track.held or track.staleness)]
        parts = {track.number: parse_head(self._parser, source, track.face) for track in due}
        with scene.turn.in_order("face observation"):
            before = {one.number: Observation() for one in tracks} | (self.seen if frames else {})
            seen, heads = {}, {}
            for track in tracks:
                update = before[track.number].update(track, parts.get(track.number), source, not frames)
                seen[track.number], heads[track.number] = update
            self.seen = seen
        with scene.turn.in_order("face character"):
            known = {number: one for number, one in self.characters.items() if frames and number in seen}
            for number, head in heads.items():
                if head is not None:
                    was_drawn = before[number].visibility.eyes
                    known[number] = update_character(known.get(number), head, source, was_drawn)
            self.characters = known
        return tracks, seen, known

    def _draw(self, cel: Cel, face: Face, character: Character, mouth: bool) -> None:
        """Draw one face on a cel in its head coordinates; without `mouth`, only its upper half."""
        styled = cel.read(HEAD_GRID)
        palette = measure_palette(styled, character.matte)
        draw_sheen(cel, face, character.matte.sheen, character.matte.hair, palette.highlight)
        cel = paint_skin(cel, face, character, styled, palette, mouth)
        draw_cheeks(cel, face, character)
        if mouth:
            draw_creases(cel, face, character, palette)
            draw_nose(cel, face, character, palette, self._strength)
            if not character.bearded:  # the style's mouth stays, because paint would be a hole in the beard
                draw_mouth(cel, face, character, palette, self._strength)
        if not character.glasses:  # the style's brows stay, because they can't be told from the rims
            draw_brows(cel, face, character, palette)
        draw_eyes(cel, face, character, palette, self._strength)

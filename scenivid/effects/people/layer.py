"""The layer of `--faces anime`."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from scenivid.effects.people.cel import Cel
from scenivid.effects.people.eyes import draw_brows, draw_eyes
from scenivid.effects.people.face import HEAD_GRID
from scenivid.effects.people.features import draw_age, draw_cheeks, draw_mouth, draw_nose
from scenivid.effects.people.geometry import View, invert
from scenivid.effects.people.landmarks import tiles_due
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
        self._frames = 0

    def __call__(self, scene: Scene, /) -> None:
        source = scene.displayed
        with scene.turn.in_order("people"):
            if scene.cut:
                self.tracks, self._frames = [], 0
            tracker = Tracker(self._models, self._parser, source, scene.motion, self._frames == 0)
            self.tracks = tracks = tracker.follow(self.tracks, tiles_due(source.size, self._frames))
            self._frames += 1
        frame = Cel(scene.result, invert(View.over((0, 0, *source.size[::-1]), scene.result.size).matrix))
        shown = [track for track in tracks if track.visibility.eyes]
        for track in reversed(shown):  # smaller faces are farther away, and are drawn first
            self._draw(frame.through(track.face.matrix), track)
        if shown:
            scene.applied("faces")
        elif not tracks:
            scene.skipped("faces", "No face was drawn: no person was found who faces the camera.")
        elif tracks[0].face.unit < smallest_unit(source.size):
            scene.skipped("faces", "No face was drawn: the faces are too small.", 1)
        else:
            scene.skipped("faces", "No face was drawn: the faces are covered, blurred or turned away.", 2)

    def state(self) -> object:
        return self.tracks, self._frames

    def restore(self, state: Any, /) -> None:
        self.tracks, self._frames = state

    def _draw(self, cel: Cel, track: FaceTrack) -> None:
        """Draw one face on a cel in its head coordinates."""
        face, character, mouth = track.face, track.character, track.visibility.mouth
        assert character is not None
        styled = cel.read(HEAD_GRID)
        palette = measure_palette(styled, character.matte)
        skin = paint_skin(cel, face, character.matte, styled, palette, mouth)
        cel = replace(cel, saturation=palette.saturation)
        draw_cheeks(cel, face, character, skin)
        if mouth:
            draw_age(cel, face, character, palette, skin)
            draw_nose(cel, face, character, palette, skin)
            draw_mouth(cel, face, character, palette, self._strength, skin)
        if not character.glasses:  # the style's brows stay, because they can't be told from the rims
            draw_brows(cel, face, character, palette, skin)
        draw_eyes(cel, face, character, palette, self._strength, skin)

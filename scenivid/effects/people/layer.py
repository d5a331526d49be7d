"""The layer of `--faces anime`. docs/design.md lists its steps."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import Any

from scenivid.effects.character_choices import CharacterChoices
from scenivid.effects.people.cel import Cel
from scenivid.effects.people.character import Character, Observation, observe, update_character
from scenivid.effects.people.eyes import draw_eyes
from scenivid.effects.people.features import draw_cheeks, draw_creases, draw_nose
from scenivid.effects.people.hair import draw_hair_shine
from scenivid.effects.people.jaw import taper_jaw
from scenivid.effects.people.mouth import draw_mouth
from scenivid.effects.people.palette import filter_skin, measure_skin, mix_palette
from scenivid.effects.people.skin import choose_boldness, paint_skin
from scenivid.effects.scene import Scene
from scenivid.imaging.geometry import Array, View, invert
from scenivid.motion.handover import USUAL_INTERVAL_S
from scenivid.perception.faces.detection import is_worth_searching, search_frame
from scenivid.perception.faces.face import Face
from scenivid.perception.faces.fader import HANDOVER_S
from scenivid.perception.faces.head import parse_head
from scenivid.perception.faces.tracking import SMALLEST_UNIT, FaceTrack, FaceTracker
from scenivid.perception.people import PeopleModels
from scenivid.perception.people_parser import Parser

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
        choose: Callable[[Scene, FaceTrack], CharacterChoices] = lambda scene, track: CharacterChoices(),
    ) -> None:
        """Begin without any face.

        Args:
            strength: from the filmed proportions, 0, to anime's, 1.
            select: may drop tracks.
            choose: returns the user's choices for a face. It is called in the order of the frames.
        """
        self._choose = choose
        self._select = select
        self._line_width = line_width
        self._parser = parser
        self._models = models
        self._strength = strength
        self.tracks: list[FaceTrack] = []
        self.seen: dict[int, Observation] = {}
        self.characters: dict[int, Character] = {}
        self._skins: dict[int, Array] = {}
        self._frames = 0
        self._time_s = 0.0

    def __call__(self, scene: Scene, /) -> None:
        to_source = View.over((0, 0, *scene.displayed.size[::-1]), scene.result.size).matrix
        frame = Cel(scene.result, invert(to_source), line_width=self._line_width)
        faces = self._analyse(scene)
        styled = {}
        skins = {}
        for number, (face, character) in faces.items():
            styled[number] = frame.through(face.matrix).read(character.matte.grid.view)
            skins[number] = measure_skin(styled[number], character.matte)
        with scene.turn.in_order("face paint"):
            before = {} if scene.cut else self._skins
            skins = {number: filter_skin(before.get(number), skin) for number, skin in skins.items()}
            if not scene.handover.flash:
                self._skins = skins
        for number, (face, character) in reversed(faces.items()):  # smaller faces are farther away
            self._draw(frame.through(face.matrix), face, character, styled[number], skins[number])
            if character.visibility.has_features:
                scene.applied("faces")

    def state(self) -> object:
        return self.tracks, self.seen, self.characters, self._skins, self._frames, self._time_s

    def restore(self, state: Any, /) -> None:
        self.tracks, self.seen, self.characters, self._skins, self._frames, self._time_s = state

    def _analyse(self, scene: Scene) -> dict[int, tuple[Face, Character]]:
        """The faces to draw by the number of their track, largest first.

        Each step has its own state, so consecutive frames pass through them as through a pipeline.
        """
        source = scene.displayed
        with scene.turn.in_order("face clock"):
            frames, elapsed_s = self._advance_clock(scene)
        step = min(elapsed_s / HANDOVER_S, _LARGEST_STEP) if frames else 1.0  # of a `Fader`
        detections = (
            search_frame(self._models, source, frames) if is_worth_searching(scene.matte, frames) else []
        )
        with scene.turn.in_order("face tracking"):
            tracker = FaceTracker(self._models, source, scene.motion, step)
            tracks = [track.expire() if scene.handover.content else track for track in self.tracks]
            tracks = tracker.follow(tracks if frames else [], detections)
            self.tracks = tracks = self._select(scene, tracks)
            choices = {track.number: self._choose(scene, track) for track in tracks}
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
                shown = seen.visibility.shown
                if shown.skin.level:
                    character = update_character(before, track, head, shown, step, scene.handover, elapsed_s)
                    characters[track.number] = replace(character, choices=choices[track.number])
                elif before is not None:
                    characters[track.number] = replace(before, visibility=shown)
            self.characters = characters

        # A note is shown only if no face is drawn in any frame.
        if tracks:
            scene.skipped(
                "faces", "No face was drawn: the faces are covered, turned away, or not a person's.", 2
            )
        elif any(one.unit < SMALLEST_UNIT for one in detections):
            scene.skipped("faces", "No face was drawn: the faces are too small.", 1)
        else:
            scene.skipped("faces", "No face was drawn: no person was found who faces the camera.")
        visible = [track for track, (seen, _) in observed.items() if seen.visibility.skin.level]
        return {track.number: (track.face, characters[track.number]) for track in visible}

    def _advance_clock(self, scene: Scene) -> tuple[int, float]:
        """The frame's number in its shot, and the seconds since the previous frame."""
        frames = 0 if scene.cut else self._frames
        elapsed_s = float(scene.time_s) - self._time_s
        self._frames = frames + 1
        self._time_s = float(scene.time_s)
        return frames, elapsed_s if elapsed_s > 0 else USUAL_INTERVAL_S

    def _draw(self, cel: Cel, face: Face, character: Character, styled: Array, paint: Array) -> None:
        """Draw one face on a cel in its head coordinates, given that cel on its grid and its skin's RGB."""
        matte = character.matte
        grid = cel.through(matte.grid.view.matrix)
        palette = mix_palette(paint, styled, matte)
        cel = replace(
            cel,
            saturation=palette.saturation,
            prominence=character.prominence,
            boldness=choose_boldness(palette),
        )
        skin = paint_skin(cel, face, character, styled, palette)
        if not character.visibility.has_features:
            return
        draw_hair_shine(cel, face, character, palette)
        draw_cheeks(skin, face, character)
        draw_creases(skin, face, character, palette)
        draw_nose(skin, face, character, palette, self._strength)
        uncovered = cel.clipped(grid.region(matte.visible_edge))
        draw_mouth(uncovered, face, character, palette, self._strength)
        draw_eyes(uncovered, face, character, palette, self._strength)
        taper_jaw(cel, face, character.jaw, character.traits, self._strength * character.visibility.jaw_level)

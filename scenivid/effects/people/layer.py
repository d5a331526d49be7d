"""The layer of `--faces anime`. scenivid/README.md lists its steps."""

from __future__ import annotations

from contextlib import nullcontext
from dataclasses import replace
from typing import Any

import numpy as np

from scenivid.anime.faces.beard import shape_overhang
from scenivid.anime.faces.cast import Cast
from scenivid.anime.faces.cel import Cel, Mask
from scenivid.anime.faces.character import Character, update_character
from scenivid.anime.faces.eyes import draw_eyes
from scenivid.anime.faces.features import draw_cheeks, draw_creases, draw_nose
from scenivid.anime.faces.glasses import draw_glasses
from scenivid.anime.faces.hair import draw_hair_shine
from scenivid.anime.faces.hands import keep_hands
from scenivid.anime.faces.jaw import pin_jaw, taper_jaw
from scenivid.anime.faces.mouth import draw_mouth, draw_profile_grin
from scenivid.anime.faces.palette import FacePalette, filter_skin, measure_skin, mix_palette
from scenivid.anime.faces.skin import choose_boldness, paint_skin
from scenivid.effects.scene import Scene
from scenivid.imaging.geometry import Array, View, invert
from scenivid.notes import Note
from scenivid.perception.faces.face import Face
from scenivid.perception.faces.head import Head

_NO_MODELS = f"Faces are not redrawn, because {Note.NO_FACE_MODELS}: run `scenivid weights fetch faces`"
_FEATURE_REACH = 1.5
"""Head units beyond the mesh within which glasses and the shine of the hair lie."""


class Faces:
    """Redraws each face of `Scene.cast` as an anime character's, over what the style drew."""

    def __init__(
        self, strength: float = 1.0, line_width: float = 1.0, face_models_note: str | None = None
    ) -> None:
        """
        Args:
            strength: goes from the filmed proportions, 0, to anime's, 1.
            face_models_note: why the face models are missing, which is told only if a face is seen.
        """
        self._face_models_note = face_models_note or _NO_MODELS
        self._line_width = line_width
        self._strength = strength
        self.characters: dict[int, Character] = {}
        """By the number of their track."""
        self._skins: dict[int, Array] = {}

    def __call__(self, scene: Scene, /) -> None:
        if scene.cast is None:
            if "faces" in scene.optional and scene.matte and scene.matte.shows_face:
                scene.skipped("face models", self._face_models_note)
            return
        _report_absence(scene, scene.cast)
        with scene.on_host() if scene.cast.people.faces else nullcontext(scene) as local:
            self._redraw(local, scene.cast)

    def state(self) -> object:
        return self.characters, self._skins

    def restore(self, state: Any, /) -> None:
        self.characters, self._skins = state

    def _redraw(self, scene: Scene, cast: Cast) -> None:
        with scene.turn.in_order("face character"):
            faces = self._update(scene, cast)
        box = 0, 0, *scene.display_size[::-1]
        to_source = View.over(box, scene.result.size).matrix
        frame = Cel(scene.result, invert(to_source), line_width=self._line_width)
        styled = {}
        skins = {}
        for number, (head, character) in faces.items():
            styled[number] = frame.through(head.face.matrix).read(character.matte.grid.view)
            skins[number] = measure_skin(styled[number], character.matte, cast.has_paints)
        with scene.turn.in_order("face paint"):
            before = {} if scene.cut else self._skins
            skins = {number: filter_skin(before.get(number), skin) for number, skin in skins.items()}
            if not scene.handover.flash:
                self._skins = skins
        colour = 1.0 if scene.light is None else np.asarray(scene.light.colour).item()
        cover = Mask()
        if cast.cover is not None:
            cover = frame.through(View.over(box, cast.cover.shape).matrix).image(cast.cover)
        for number, (head, character) in reversed(faces.items()):  # smaller faces are farther away
            if cast.cover is not None:
                character = replace(character, jaw=pin_jaw(character.jaw, head, cast.cover))
            cel = frame.through(head.face.matrix)
            seen = cast.people.faces[number]
            opacity = seen.feature_opacity
            hands = keep_hands(
                cel, head, cast.labels.maps[number], cast.labels.hands, seen.visibility.skin.level
            )
            with cel.protect(cover), hands:
                self._draw(cel, head.face, character, styled[number], skins[number], colour, opacity)
            if character.visibility.has_features:
                scene.applied("faces")

    def _update(self, scene: Scene, cast: Cast) -> dict[int, tuple[Head, Character]]:
        """The faces to draw by the number of their track, largest first. A hidden one keeps its character."""
        people = cast.people
        characters = (
            {} if scene.cut else {key: one for key, one in self.characters.items() if key in people.faces}
        )
        faces = {}
        for person, seen in people.with_faces:
            if not seen.visibility.skin.level:
                continue
            number = seen.track.number
            choices = cast.choices[person.number]
            role = cast.role(person.number)
            head = people.head(number, scene.displayed)
            labels = cast.labels.maps[number]
            characters[number] = character = update_character(
                characters.get(number),
                seen,
                person.accessories,
                choices,
                head,
                labels,
                scene.motion,
                people.step,
                role,
            )
            if character.redrawn.level:
                faces[number] = head, character
        self.characters = characters
        return faces

    def _draw(
        self,
        cel: Cel,
        face: Face,
        character: Character,
        styled: Array,
        paint: Array,
        colour: float,
        opacity: float,
    ) -> None:
        """Draw one face on a cel in its head coordinates.

        `styled`, `paint` and `colour` are as in `mix_palette`. Only the features get `opacity`.
        """
        palette = mix_palette(paint, styled, character.matte, colour)
        cel = replace(
            cel,
            saturation=palette.saturation,
            prominence=character.prominence,
            boldness=choose_boldness(palette),
        )
        skin = paint_skin(cel, face, character, styled, palette)
        if not character.visibility.has_features:
            return
        with cel.within(face.mesh, _FEATURE_REACH).group(opacity) if opacity < 1 else nullcontext():
            self._draw_features(cel, skin, face, character, palette)
        taper_jaw(cel, face, character.jaw, character.traits, self._strength * character.visibility.jaw_level)

    def _draw_features(
        self, cel: Cel, skin: Cel, face: Face, character: Character, palette: FacePalette
    ) -> None:
        """`skin` is the same cel, clipped to the skin."""
        matte = character.matte
        grid = cel.through(matte.grid.view.matrix)
        draw_hair_shine(cel, face, character, palette)
        draw_cheeks(skin, face, character)
        draw_creases(skin, face, character, palette)
        draw_nose(skin, face, character, palette, self._strength)
        uncovered = cel.behind(grid.region_stencil(matte.visible_edge))
        with cel.protect(shape_overhang(cel, face, character)):
            draw_mouth(uncovered, face, character, palette, self._strength)
        draw_profile_grin(cel, character, palette)
        draw_eyes(uncovered, face, character, palette, self._strength)
        draw_glasses(cel, face, character, palette)


def _report_absence(scene: Scene, cast: Cast) -> None:
    """Say why nothing may be drawn. The note is shown only if no face is drawn, or kept, in any frame."""
    if None in cast.choices.values():
        scene.applied("faces")
    elif cast.people.faces:
        scene.skipped("faces", "No face was drawn: the faces are covered, turned away, or not a person's.", 2)
    elif cast.people.has_small_faces:
        scene.skipped("faces", "No face was drawn: the faces are too small.", 1)
    else:
        scene.skipped("faces", "No face was drawn: no person was found who faces the camera.")

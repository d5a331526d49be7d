"""Tracks and draws faces outside a run, for measurements and tests."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from scenivid.anime.character_choices import CharacterChoices
from scenivid.anime.faces.cast import Cast
from scenivid.anime.faces.character import Character
from scenivid.effects.people.layer import Faces
from scenivid.effects.scene import Scene
from scenivid.perception.faces.tracking import FaceTrack
from scenivid.perception.labels.labeller import Labeller, Labels
from scenivid.perception.people import PeopleModels
from scenivid.perception.people_parser import Parser
from scenivid.perception.people_tracker import People, PeopleTracker


class FaceRig:
    """The tracker and the layer of `--faces anime`, as one layer."""

    def __init__(
        self, parser: Parser, models: PeopleModels, strength: float = 1.0, line_width: float = 1.0
    ) -> None:
        self._tracker = PeopleTracker(models, parser)
        self._layer = Faces(strength, line_width)
        self._labeller = Labeller(hand_models=models if models.has_hands else None)
        self.people = People()
        self.labels = Labels()
        self.choices: CharacterChoices | None = CharacterChoices()
        """For everyone, as in `Cast`."""

    def __call__(self, scene: Scene) -> None:
        before = People() if scene.cut else self.people
        self.people = self._tracker.track(
            before, scene.displayed, float(scene.time_s), scene.motion, scene.matte, scene.handover
        )
        choices = {person.number: self.choices for person in self.people.persons}
        self.labels, _ = self._labeller.label(
            Labels() if scene.cut else self.labels,
            self.people,
            scene.displayed,
            scene.matte,
            scene.motion,
        )
        self._layer(replace(scene, cast=Cast(self.people, choices, has_paints=True, labels=self.labels)))

    @property
    def tracks(self) -> list[FaceTrack]:
        """Those of the latest frame, largest first."""
        return [seen.track for seen in self.people.faces.values()]

    @property
    def characters(self) -> dict[int, Character]:
        """Those that were drawn in it, by the number of their track and largest first."""
        drawn = (seen.track.number for _, seen in self.people.with_faces if seen.visibility.skin.level)
        return {number: self._layer.characters[number] for number in drawn}

    def state(self) -> object:
        return self.people.without_heads(), self.labels, self._layer.state()

    def restore(self, state: Any) -> None:
        self.people, self.labels, layer = state
        self._layer.restore(layer)

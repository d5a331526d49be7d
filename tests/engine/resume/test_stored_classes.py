"""The classes that earlier releases stored under their module paths are still found."""

import pytest

from scenivid.engine.resume import states

STORED_BY_PATH = {
    "effects.people": "character.Character character.Observation expression.Expression face.Face fader.Fader"
    " head.HeadGrid jaw.Jaw matte.SkinMatte tracking.FaceTrack traits.FaceTraits visibility.Visibility",
    "imaging.drawing": "colours.Hue exposure.Adaptation exposure.Light exposure.Reading pen.Pen"
    " surfaces.Surfaces",
    "effects": "character_choices.CharacterChoices people.cast.Cast",
    "stages.persons": "painting.PaintState stage.PersonsState",
    "stages.matte": "tracking.MatteTrack",
}


def test_states_that_name_a_former_module_find_their_class():
    assert states._class("scenivid.temporal.planes:Planes") is states._class("Planes")


@pytest.mark.parametrize("package", STORED_BY_PATH)
def test_the_classes_in_stopped_runs_of_anime_are_found(package):
    """If one of them moves or is renamed, add its former path to `states._CLASSES`."""
    assert all(states._class(f"scenivid.{package}.{name}") for name in STORED_BY_PATH[package].split())

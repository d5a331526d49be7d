"""Every name that the manual of any release documented still works."""

import subprocess
import sys
import warnings
from importlib import import_module
from pathlib import Path

import pytest

from scenivid.aliases import ALIASES, load
from scenivid.engine.resume import states

PACKAGE = Path(__file__).parents[1] / "scenivid"
DOCUMENTED = {
    "batch.jobs": "find_jobs run_jobs",
    "batch.sources": "PassedOver",
    "colour": "Matrix",
    "engine.painted_film.film": "settings_for steady_film",
    "engine.run": "Report stylize",
    "engine.settings": "StylizeSettings",
    "engine.sheet": "SheetSettings contact_sheet sheet",
    "engine.stream": "FrameStylizer StyledFrame frames",
    "errors": "foreseen listed one_line",
    "evaluation.flicker": "FlickerSettings evaluate_flicker",
    "evaluation.images": "ImagesSettings evaluate_images",
    "flow.consistency": "Motion estimate_motion",
    "flow.estimators": "FlowEstimator open_estimator",
    "keyframes.rendering.coverage": "Doubt Keyframes",
    "learn.run": "learn_style",
    "nets.checkpoint": "ModelCard read_card load_checkpoint save_checkpoint",
    "painted.film": "painted_settings",
    "painted.suggest": "suggest",
    "pixels": "Clip to_float to_pixels",
    "stages.composite.effects": "Effects SKIES",
    "stages.composite.textures.parameters": "Film Paper Pen Posterize Screentone Textures Wash",
    "stages.deflicker.tensors": "Memory steady",
    "stages.steady.tensors": "Memory steady",
    "stages.stylize.keyframes": "Doubt Keyframe Keyframes",
    "styles.card": "ModelCard",
    "styles.checkpoint": "ModelCard load_checkpoint save_checkpoint",
    "styles.interface": "Stylizer",
    "styles.onnx.options": "OnnxOptions",
    "styles.stylizer": "Stylizer",
    "styles.zoo": "embedded entries installed load_style",
    "temporal.steady": "Memory steady",
    "training.programs": "program_of",
    "training.recipe": "load_recipe",
    "video.info": "VideoInfo",
    "video.open": "open_video probe",
    "video.reading.settings": "ReadSettings",
    "video.side_data": "SideData",
    "video.writing.picture.pieces": "Piece WorkPlace",
    "video.writing.writer": "WriterSettings open_writer",
}
STORED_BY_PATH = {
    "effects.people": "character.Character character.Observation expression.Expression face.Face fader.Fader"
    " head.HeadGrid jaw.Jaw matte.SkinMatte tracking.FaceTrack traits.FaceTraits visibility.Visibility",
    "imaging.drawing": "colours.Hue exposure.Adaptation exposure.Light exposure.Reading pen.Pen"
    " surfaces.Surfaces",
    "effects": "character_choices.CharacterChoices people.cast.Cast",
    "stages.persons": "painting.PaintState stage.PersonsState",
    "stages.matte": "tracking.MatteTrack",
}
"""The classes that earlier releases stored under their path."""
former_modules = pytest.mark.filterwarnings("ignore:scenivid.* is deprecated:DeprecationWarning")


@former_modules
@pytest.mark.parametrize("module", DOCUMENTED)
@pytest.mark.torch
def test_a_documented_name_is_found_where_it_was_documented(module):
    imported = import_module(f"scenivid.{module}")
    assert [name for name in DOCUMENTED[module].split() if not hasattr(imported, name)] == []
    assert not hasattr(imported, "nothing")


@former_modules
@pytest.mark.torch
def test_each_alias_is_the_current_object():
    for old, new in ALIASES.items():
        module, _, name = f"scenivid.{old}".partition(":")
        if name:
            assert load(f"{module}.{new}")
            continue
        assert not (PACKAGE / f"{old.replace('.', '/')}.py").exists(), "the alias hides a module"
        former = import_module(module)
        for current in new.split()[:1]:
            contents = vars(import_module(f"scenivid.{current}"))
            assert all(getattr(former, key) is contents[key] for key in contents.keys() & former.__all__)


@former_modules
def test_moved_packages_and_former_arguments_work():
    from scenivid.flow import estimators
    from scenivid.temporal import steady

    from scenivid.errors import listed

    assert listed(["a", "b", "c"], most=1) == "a and 2 more"
    assert estimators.open_estimator is load("scenivid.open_estimator")
    assert steady is load("scenivid.deflicker")


def test_a_former_module_warns_in_the_program_that_imports_it():
    code = "import sys; sys.modules['torch'] = None; "
    code += "from scenivid.nets.checkpoint import ModelCard; print(ModelCard.__module__)"
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert done.stdout == "scenivid.styles.card\n"
    assert done.stderr.count("<string>:1: DeprecationWarning: scenivid.nets.checkpoint is deprecated") == 1


def test_states_that_name_a_former_module_find_their_class():
    assert states._class("scenivid.temporal.planes:Planes") is states._class("Planes")


@pytest.mark.parametrize("package", STORED_BY_PATH)
def test_the_classes_in_stopped_runs_of_anime_are_found(package):
    """If one of them moves or is renamed, add its former path to `states._CLASSES`."""
    assert all(states._class(f"scenivid.{package}.{name}") for name in STORED_BY_PATH[package].split())


@pytest.mark.parametrize("module", ["stages.plane_tools", "stages.look", "nets.brush", "engine.pipeline"])
def test_an_internal_module_has_no_alias(module):
    with warnings.catch_warnings(action="ignore"), pytest.raises(ModuleNotFoundError, match=module):
        import_module(f"scenivid.{module}")


@former_modules
@pytest.mark.torch
def test_networks_return_the_features_of_the_requested_layers():
    import torch
    from scenivid.nets.lite import Lite
    from scenivid.nets.translator import Translator, TranslatorParams

    image = torch.rand(1, 3, 32, 32)
    for network in Translator(TranslatorParams(4, 1)), Lite():
        _, features = network.forward_with_features(image, layers=(1, 0))
        torch.testing.assert_close(features, [network.encode(image, [layer])[0] for layer in (1, 0)])

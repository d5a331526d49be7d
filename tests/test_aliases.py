"""Every name that the manual of any release documented still works."""

import subprocess
import sys
from importlib import import_module

import pytest

from scenivid.aliases import ALIASES, MODULES, load
from scenivid.engine.segments import states

DOCUMENTED = {
    "batch.jobs": "find_jobs run_jobs",
    "engine.painted_film.film": "settings_for steady_film",
    "engine.run": "Report stylize",
    "engine.settings": "StylizeSettings",
    "engine.sheet": "SheetSettings contact_sheet sheet",
    "engine.stream": "FrameStylizer StyledFrame frames",
    "evaluation.flicker": "FlickerSettings evaluate_flicker",
    "evaluation.images": "ImagesSettings evaluate_images",
    "flow.consistency": "Motion estimate_motion",
    "flow.estimators": "open_estimator",
    "learn.run": "learn_style",
    "nets.checkpoint": "ModelCard load_checkpoint save_checkpoint",
    "painted.film": "painted_settings",
    "painted.suggest": "suggest",
    "pixels": "Clip to_float to_pixels",
    "stages.composite.effects": "SKIES",
    "stages.deflicker.tensors": "Memory steady",
    "stages.steady.tensors": "Memory steady",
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
    "video.writing.writer": "WriterSettings open_writer",
}
former_modules = pytest.mark.filterwarnings("ignore:scenivid.* is deprecated:DeprecationWarning")


@former_modules
@pytest.mark.parametrize("module", DOCUMENTED)
def test_a_documented_name_is_found_where_it_was_documented(module):
    imported = import_module(f"scenivid.{module}")
    assert [name for name in DOCUMENTED[module].split() if not hasattr(imported, name)] == []
    assert not hasattr(imported, "nothing")


@former_modules
def test_each_alias_is_the_current_object():
    assert [old for old, new in ALIASES.items() if old == new or load(old) is not load(new)] == []
    assert all(import_module(new) for new in MODULES.values())


def test_a_former_module_warns_in_the_program_that_imports_it():
    code = "from scenivid.nets.checkpoint import ModelCard; print(ModelCard.__module__)"
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert done.stdout == "scenivid.styles.card\n"
    assert done.stderr.count("<string>:1: DeprecationWarning: scenivid.nets.checkpoint is deprecated") == 1


def test_states_that_name_a_former_module_find_their_class():
    assert states._class("scenivid.temporal.planes:Planes") is states._class("Planes")


def test_an_internal_module_has_no_alias():
    with pytest.raises(ModuleNotFoundError, match="plane_tools"):
        import_module("scenivid.stages.plane_tools")

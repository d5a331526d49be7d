"""Settings that an earlier release pickled get the defaults of the fields that were added since."""

import pickle
from dataclasses import fields, replace

import pytest

import scenivid
from scenivid import StylizeSettings


def _pickled_by_1_3(style):
    settings = StylizeSettings(style, crf=20)
    names = [item.name for item in fields(settings)]
    for name in names[names.index("character") + 1 :]:
        del vars(settings)[name]
    for name in vars(settings.look).keys() - {"style", "file", "options", "grade", "textures", "inherited"}:
        del vars(settings.look)[name]
    return pickle.loads(pickle.dumps(settings))  # noqa: S301 (our own bytes)


@pytest.mark.parametrize("style", ["aozora", "anime"])
def test_they_can_be_replaced(style):
    assert replace(_pickled_by_1_3(style), strength=0.5) == StylizeSettings(style, crf=20, strength=0.5)
    assert replace(_pickled_by_1_3(style), style="retro") == StylizeSettings("retro", crf=20)


def test_they_run(clip, tmp_path):
    assert scenivid.stylize(clip, tmp_path / "out.mp4", _pickled_by_1_3("none"), overwrite=True).frames


@pytest.mark.filterwarnings("ignore:scenivid.engine.look is deprecated")
def test_the_style_loads_under_its_former_class_name():
    settings = StylizeSettings("retro", crf=20)
    pickled = pickle.dumps(settings, 0).replace(b"resolved_style\nResolvedStyle", b"look\nLook")
    assert b"Look" in pickled
    assert pickle.loads(pickled) == settings  # noqa: S301 (our own bytes)

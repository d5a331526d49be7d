"""The table of effects decides which layers a run has."""

from dataclasses import fields
from inspect import signature
from pkgutil import resolve_name

import pytest

from scenivid.effects.layers import LayerContext
from scenivid.effects.settings import EFFECTS, Effects
from scenivid.options import OPTIONS

FIELDS = {item.name for item in fields(Effects)} - {"optional"}


def test_every_field_reaches_a_layer():
    used = {name for effect in EFFECTS for name in (effect.name, *effect.arguments)}
    assert used - {item.name for item in fields(LayerContext)} == FIELDS - {"mask"}


def test_every_field_is_named_like_an_option_or_converted():
    assert FIELDS - OPTIONS.keys() == {"textures", "grade", "sky_eager"}


@pytest.mark.parametrize("effect", EFFECTS, ids=lambda effect: effect.name)
def test_an_effect_is_off_by_default_and_its_layer_takes_its_arguments(effect):
    assert not getattr(Effects(), effect.name)
    signature(resolve_name(f"scenivid.effects.{effect.layer}")).bind(effect.name, *effect.arguments)


def test_released_effects_keep_the_order_in_which_journals_store_them():
    released = ["sky", "faces", "glow", "grade", "textures", "only"]
    ordered = sorted(EFFECTS, key=lambda effect: effect.phase.value)
    names = dict.fromkeys(effect.name for effect in ordered)  # `faces` turns on two layers
    assert [name for name in names if name in released] == released

"""Chooses the style of a run that names none."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from scenivid.engine.settings import StylizeSettings, merge_settings
from scenivid.errors import DependencyError
from scenivid.objects.selection import has_only
from scenivid.options import DEFAULT_STYLE, PLAIN_STYLE, SCENE_STYLE
from scenivid.styles.paths import unshadow_preset

if TYPE_CHECKING:
    from scenivid.styles.interface import Stylizer

_HIDDEN_BY_ONLY: dict[str | None, str] = {"people": "sky", "subjects": "sky", "background": "faces"}
"""The effect that lies in the part that `--only` leaves as filmed, unless a thing of `only` is added."""


def default_style() -> str:
    """The default of this installation. Without OpenVINO, neither faces nor skies can be found."""
    from scenivid.perception.segmenter import require_openvino

    try:
        require_openvino(DEFAULT_STYLE)
    except DependencyError:
        return SCENE_STYLE
    return DEFAULT_STYLE


def with_default(settings: StylizeSettings, style: str) -> StylizeSettings:
    """Return the settings with a built-in style, unless they name one."""
    return replace(settings, style=unshadow_preset(style)) if settings.look.is_default else settings


def resolve_default(settings: StylizeSettings, stylizer: Stylizer | None = None) -> StylizeSettings:
    """Replace the default style where it can't do what the other settings ask for."""
    if not settings.look.is_default:
        return settings
    if stylizer is not None or settings.painted_film is not None:  # these get no drawing and no grade
        return with_default(settings, PLAIN_STYLE)
    if default_style() != DEFAULT_STYLE:
        return with_default(settings, SCENE_STYLE)
    unwanted = find_unwanted_effects(settings.only, settings.hdr, settings.like is not None, settings.object)
    kept = {effect: "keep" for effect in unwanted if effect in settings.look.inherited}
    return merge_settings(settings, kept) if kept else settings


def find_unwanted_effects(
    only: str | None, hdr: str | None, has_palette: bool, objects: Sequence[str] | None
) -> set[str]:
    """The effects that the default style leaves out with these options."""
    hidden = {_HIDDEN_BY_ONLY[only]} if only in _HIDDEN_BY_ONLY and not has_only(objects) else set()
    # The source's highlights would show through a painted sky, which doesn't follow another palette either.
    return hidden | {"sky"} if hdr == "keep" or has_palette else hidden

"""Combines the settings of a run with those of an entry of `--shots`."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

from scenivid.engine.default_style import resolve_default
from scenivid.engine.people.face_point import add_time
from scenivid.engine.settings import StylizeSettings, merge_settings, shot_entries, with_keyframes
from scenivid.engine.shots.entries import KEYFRAME_KEYS, ShotEntry, errors_at
from scenivid.engine.style_source import KeyframeSource, find_style_source
from scenivid.errors import ConfigError
from scenivid.keyframe_rendering.coverage import read_keyframes
from scenivid.notes import Note
from scenivid.objects.selection import CEL_ACTIONS, read_action


def settings_for_entry(settings: StylizeSettings, entry: ShotEntry) -> StylizeSettings:
    """Return the settings of an entry's shot, or raise `ConfigError` with the entry's place.

    Its characters and objects are added to those of the run, so that the others stay as in other shots.
    """
    options = {name: value for name, value in entry.options.items() if name not in KEYFRAME_KEYS}
    objects = [add_time(value, entry.time_text) for value in options.pop("object", None) or ()]
    if points := options.get("keep_face"):
        options["keep_face"] = [add_time(point, entry.time_text) for point in points]
    if characters := options.get("character"):
        own = (add_time(value, entry.time_text) for value in characters)
        options["character"] = [*(settings.character or ()), *own]
    whole_file = {"shots": None, "face_recognition": settings.face_recognition}  # a style file may set it
    with errors_at(entry.place):
        shot = resolve_default(merge_settings(settings, options | whole_file))
        shot = _choose_keyframes(shot, settings, entry)
    if objects or settings.object:
        has_cels = shot.layers == "on"
        inherited = (one for one in settings.object or () if has_cels or read_action(one) not in CEL_ACTIONS)
        shot = replace(shot, object=(*inherited, *objects))
    if shot.faces == "anime" or points or characters:
        return shot
    return replace(
        shot, keep_face=None, character=shot.character if keeps_faces(settings, entry, shot) else None
    )


def note_omitted_objects(settings: StylizeSettings, entry: ShotEntry) -> list[str]:
    """A note for each object of the run whose action the entry's style can't draw."""
    drawn = settings.object and settings_for_entry(settings, entry).object
    return [
        f"{entry.place}: --object {value} is left out of this shot, because {Note.NO_CELS}:"
        " use the style anime or scene there"
        for value in settings.object or ()
        if value not in (drawn or ())
    ]


def keeps_faces(run: StylizeSettings, entry: ShotEntry, shot: StylizeSettings) -> bool:
    """Whether an entry leaves the run's characters undrawn in a shot with cels, which keeps their paints."""
    return entry.options.get("faces") == "keep" and run.effects.faces > 0 and shot.layers == "on"


def changes_any_shot(settings: StylizeSettings) -> bool:
    """As `StylizeSettings.changes_image`, but with the entries."""
    entries = (entry for entry in shot_entries(settings) if entry.options)
    return settings.changes_image or any(settings_for_entry(settings, one).changes_image for one in entries)


def _choose_keyframes(shot: StylizeSettings, run: StylizeSettings, entry: ShotEntry) -> StylizeSettings:
    """An entry's keyframes replace those of the run, and its style replaces opaque ones."""
    has_own_style = "style" in entry.options
    source = find_style_source(run)
    is_painted = isinstance(source, KeyframeSource) and source.background is None  # the run has no style
    is_covered = run.carried is not None and is_painted and not _is_layer(run.carried)
    has_style = has_own_style or not is_painted
    if entry.index is None:
        if "painted" in entry.options or (is_covered and has_own_style):
            return replace(shot, carried=None, style=shot.style if has_style else "none")
        return shot
    if not _is_layer(entry.index):
        if has_own_style:
            raise ConfigError("style would be hidden by painted, whose keyframes have no transparency")
        return with_keyframes(shot, entry.index)
    if is_covered and not has_own_style:
        raise ConfigError(
            "a transparent layer can't lie on the run's opaque keyframes:"
            " merge it into them, or add a style to this entry"
        )
    return with_keyframes(shot, entry.index, shot.style if has_style else None)


def _is_layer(index: Path) -> bool:
    keyframes = read_keyframes(index)
    return keyframes is not None and keyframes.transparent

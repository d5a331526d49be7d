"""Combines the settings of a run with those of an entry of `--shots`."""

from __future__ import annotations

from dataclasses import replace

from scenivid.engine.default_style import resolve_default
from scenivid.engine.people.face_point import add_time
from scenivid.engine.settings import StylizeSettings, merge_settings, shot_entries
from scenivid.engine.shots.entries import ShotEntry, errors_at


def settings_for_entry(settings: StylizeSettings, entry: ShotEntry) -> StylizeSettings:
    """Return the settings of an entry's shot, or raise `ConfigError` with the entry's place.

    Its characters are added to those of the run, so that the other people stay as they are in other shots.
    """
    options = dict(entry.options)
    if points := options.get("keep_face"):
        options["keep_face"] = [add_time(point, entry.time_text) for point in points]
    if characters := options.get("character"):
        own = (add_time(value, entry.time_text) for value in characters)
        options["character"] = [*(settings.character or ()), *own]
    whole_file = {"shots": None, "face_recognition": settings.face_recognition}  # a style file may set it
    with errors_at(entry.place):
        shot = resolve_default(merge_settings(settings, options | whole_file))
    if shot.faces == "anime" or points or characters:
        return shot
    return replace(shot, keep_face=None, character=None)


def changes_any_shot(settings: StylizeSettings) -> bool:
    """As `StylizeSettings.changes_image`, but with the entries."""
    entries = (entry for entry in shot_entries(settings) if entry.options)
    return settings.changes_image or any(settings_for_entry(settings, one).changes_image for one in entries)

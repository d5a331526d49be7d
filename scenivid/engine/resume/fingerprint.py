"""Fingerprints of a run's source, settings and weights, which show later whether any of them has changed."""

from __future__ import annotations

import hashlib
import json
import os
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cache
from pathlib import Path
from typing import Any

from scenivid.engine.people.face_point import split_namings
from scenivid.engine.people.lineup import Lineup
from scenivid.engine.settings import StylizeSettings, field_values, shot_entries
from scenivid.engine.shots.entries import ShotEntry, errors_at
from scenivid.engine.shots.looks import keeps_faces, settings_for_entry
from scenivid.errors import InputError, ScenividError
from scenivid.styles.paths import find_weights, resolve_style_file
from scenivid.styles.plugins import Plugin, find_plugin
from scenivid.styles.zoo import card_of
from scenivid.video.container import is_pipe
from scenivid.video.digests import (
    content_digest,
    file_digest,
    identify_by_samples,
    sample_digest,
    stamp_digest,
    stat_digest,
)
from scenivid.video.open import probe
from scenivid.video.patterns import is_pattern
from scenivid.video.reading.settings import ReadSettings

DRAWING_VERSION = 16
"""Raise this when a feature's drawing or saved state changes, and enter the feature in `migration`."""
_IGNORED_SETTINGS = frozenset(
    (
        "agreed",
        "batch",
        "decoder",
        "device",
        "face_strength",
        "max_pixels",
        "overwrite",
        "resume",
        "serial",
        "strict",
        "tile",
        "update",
        "workers",
    )
)
"""Settings that don't affect the result, or that are recorded as part of another."""
LOCAL_SETTINGS = ("object", "carried", "named_faces")
"""Stored settings that change only some shots; see `shots.local_inputs`."""
_INPUT_SETTINGS = ("mask", "painted_film", "shots")
"""Settings that hold results of `content_digest`."""
_CHANGE_MESSAGES = {
    "network": "the style's weights have changed",
    "grade": "the style's colour grade or LUT has changed",
    "textures": "the style's textures have changed",
    "cast": "--one-cast or its characters have changed",
    "shots": "the entries of --shots have changed",
    "named_faces": "the faces that --character names with is= have changed",
    "object": "the values of --object have changed",
    "mask": "the mask has changed",
    "painted_film": "the stylized frames have changed",
}
"""Messages for changed settings whose stored values, such as digests, would mean nothing to a user."""


@dataclass(frozen=True)
class Fingerprint:
    """Identifies the source and the settings of an output. Journals and batch records store its fields."""

    source: str
    state: str
    """The source's `stat_digest`."""
    settings: Mapping[str, Any]
    content: str = ""
    """Digest of the source's bytes; empty if they weren't read."""
    drawing: int = DRAWING_VERSION
    equivalents: Mapping[str, Sequence[Any]] = field(default_factory=dict)
    """For some settings, other values that this output satisfies as well, or their former spelling."""
    stamp: str = ""
    """The source's `stamp_digest`; empty up to release 2.1, whose `content` is a `sample_digest`."""
    has_foreign_code: bool = False
    """Whether a caller's stylizer or a plug-in draws any frames. No fingerprint shows that it has changed."""

    @classmethod
    def of(
        cls, source: Path, settings: StylizeSettings, weights: str | None, lineup: Lineup | None = None
    ) -> Fingerprint:
        """Fingerprint a run whose model has the digest `weights`. A missing source raises `OSError`."""
        cast = lineup.digest if lineup else None
        stored = _stored_with_shots(source, settings, weights, _identify_wholly, cast)
        equivalents: dict[str, list[Any]] = {}
        for identify in stat_digest, identify_by_samples:  # as up to releases 2.0 and 2.1
            for name, value in _stored_with_shots(source, settings, weights, identify, cast).items():
                if value != stored[name]:
                    equivalents.setdefault(name, []).append(value)
        styles = {settings_for_entry(settings, entry).style for entry in shot_entries(settings)}
        foreign = is_foreign_model(weights) or any(map(_find_style_plugin, styles))
        state = stat_digest(source)
        return cls(_path_text(source), state, stored, equivalents=equivalents, has_foreign_code=foreign)

    def with_content(self, source: Path, quick: bool = False) -> Fingerprint:
        """Add a digest of the source's bytes, which identifies it whatever its size and mtime say.

        Args:
            quick: don't read a large source. It then counts as changed once its `stamp_digest` does.

        Raises:
            OSError: the source can't be read.
        """
        return replace(self, stamp=stamp_digest(source), content=content_digest(source, quick))

    @property
    def reads_pipe(self) -> bool:
        """Whether an input is a pipe, whose content can't be recognized."""
        return "pipe" in (self.state, self.settings.get("painted_film"), self.settings.get("mask"))

    @property
    def flats(self) -> float | None:
        """`ModelCard.flats` of the style as it is today; None if it has no card, or no longer exists."""
        try:
            return card_of(str(self.settings.get("style"))).flats
        except ScenividError:
            return None

    def has_weights(self, digest: str | None) -> bool:
        """Whether the output was made with this model. A caller's own may be recorded by its class alone."""
        return self.settings.get("network") in (digest, digest and digest.partition(" ")[0])

    def differences(self, current: Fingerprint, ignored: Iterable[str] = ()) -> list[str]:
        """Describe each change that affects the output. Renaming the source or the style doesn't."""
        changes = []
        if not self._has_same_source(current):
            same = self.source == current.source
            changes.append("the source has changed" if same else f"it was made from {self.source}")
        names = (self.settings.keys() | current.settings.keys()) - set(ignored)
        if (weights := current.settings.get("network")) and self.has_weights(weights):
            names -= {"style", "network"}
        unstyled = field_values(StylizeSettings("none"))  # for options that were added after the output
        defaults = {name: _stored_value(value) for name, value in unstyled.items()}
        for name in sorted(names):
            before, after = (side.settings.get(name, defaults.get(name)) for side in (self, current))
            if after in (before, *self.equivalents.get(name, ())) or _is_unused(name, self, current):
                continue
            if name in _INPUT_SETTINGS and before in current.equivalents.get(name, ()):
                continue
            if name == "network" and is_foreign_model(after):
                changes.append("the model, its version or its card has changed")
            else:
                changes.append(_CHANGE_MESSAGES.get(name) or describe_change(name, before, after))
        return changes

    def _has_same_source(self, current: Fingerprint) -> bool:
        if self.content and self.content == current.content:
            return True
        if self.stamp:
            return not (self.content and current.content) and self.stamp == current.stamp
        if self.state != current.state:
            return False
        return not self.content or self.content == _try_sample_digest(Path(current.source))


def _identify_wholly(path: Path) -> str:
    return content_digest(path) or stat_digest(path)


def stored_settings(
    source: Path,
    settings: StylizeSettings,
    weights: str | None,
    identify: Callable[[Path], str] = _identify_wholly,
    cast: str | None = None,
) -> dict[str, Any]:
    """`Fingerprint.settings`, apart from the entries of `--shots`."""
    values = field_values(settings)
    del values["shots"]
    values["painted_film"] = settings.painted_film and identify(settings.painted_film)
    effects, grade = settings.effects, settings.look.grade
    values |= {"grade": grade and grade.digest, "textures": effects.textures or None}
    values |= {"sky": effects.sky, "glow": effects.glow or None, "faces": effects.faces or None}
    values["sky_drift"] = effects.sky_drift  # its default follows the filmed clouds, unlike a given 1
    values["captions"] = "keep" if settings.captions == "keep" else None
    values["mask"] = effects.mask and identify(effects.mask)
    inputs = filter(None, (source, settings.painted_film, effects.mask))
    if not any(path.is_dir() or is_pattern(path) for path in inputs):
        values["order"] = "auto"  # it has no effect, as for the videos of a batch
    if settings.onnx.output_range != "auto":  # it isn't part of the text that is stored as "onnx"
        values["onnx_output_range"] = settings.onnx.output_range
    choices, namings = split_namings(settings.character)
    values["character"] = choices or None
    if namings:
        values["named_faces"] = namings
    if cast:
        values["cast"] = cast
    stored = {key: _stored_value(value) for key, value in values.items() if key not in _IGNORED_SETTINGS}
    return {**stored, "network": weights}


def digest_look(stored: Mapping[str, Any]) -> str:
    """Digest those of the `Fingerprint.settings` that determine the frames of every shot without an entry."""
    ignored = "shots", "audio", *LOCAL_SETTINGS
    look = {name: value for name, value in stored.items() if name not in ignored}
    look["carried"] = None  # journals and records have stored digests with this key
    if stored.get("carried") and str(look["style"]).endswith(".npz"):  # the index stands in for a style
        look |= {"style": "painted", "network": None}
    return digest_json(look)


def digest_looks(
    source: Path,
    settings: StylizeSettings,
    weights: str | None,
    entries: Iterable[ShotEntry],
    identify: Callable[[Path], str] = _identify_wholly,
    cast: str | None = None,
) -> list[str]:
    """The same for the shot of each entry. `weights` are those of the run."""
    digest_weights = cache(weights_digest)
    digests = []
    for entry in entries:
        shot = settings_for_entry(settings, entry)
        with errors_at(entry.place):
            is_own = "style" in entry.options or shot.style != settings.style
            try:
                shot_weights = digest_weights(shot.style) if is_own else weights
                stored = stored_settings(source, shot, shot_weights, identify, cast)
            except OSError as exc:
                raise InputError(f"{exc.filename} can't be read: {exc.strerror}") from exc
        if namings := split_namings(entry.options.get("character"))[1]:
            stored["own_named_faces"] = [entry.time_text, *namings]
        if objects := entry.options.get("object"):
            stored["own_objects"] = [entry.time_text, *objects]
        if keeps_faces(settings, entry, shot):
            stored["keeps_faces"] = True
        if shot.carried != settings.carried:
            stored["own_keyframes"] = stored["carried"]
        digests.append(digest_look(stored))
    return digests


def digest_json(values: object) -> str:
    return hashlib.sha256(json.dumps(values, sort_keys=True).encode()).hexdigest()[:20]


def known_orders(recorded: str | None) -> tuple[str, ...]:
    """The `ReadSettings.known_orders` for a recorded order of images, which may be "time or name"."""
    return tuple(recorded.split(" or ")) if recorded else ()


def describe_change(name: str, before: object, after: object) -> str:
    """Describe a changed setting."""
    return f"{name} was {before}, is now {after}"


def weights_digest(style: str) -> str | None:
    """Return a digest of a style's weights file or plug-in; None if it has neither on this machine."""
    if plugin := _find_style_plugin(style):
        return plugin.identify()
    path = find_weights(resolve_style_file(style).base)
    return file_digest(path) if path else None


def is_foreign_model(weights: object) -> bool:
    """Whether a stored model is a caller's or a plug-in's, which has a name and a card in place of a file."""
    return " " in str(weights)


def _find_style_plugin(style: str) -> Plugin | None:
    return find_plugin(resolve_style_file(style).base)


def _stored_with_shots(
    source: Path,
    settings: StylizeSettings,
    weights: str | None,
    identify: Callable[[Path], str],
    cast: str | None,
) -> dict[str, Any]:
    stored = stored_settings(source, settings, weights, identify, cast)
    if entries := [entry for entry in shot_entries(settings) if entry.has_effect]:
        looks = digest_looks(source, settings, weights, entries, identify, cast)
        cuts = ({None: False, True: True, False: -1}[entry.cut] for entry in entries)  # stored as in 2.0
        shots = ([entry.time_text, cut, look] for entry, cut, look in zip(entries, cuts, looks, strict=True))
        stored["shots"] = digest_json(sorted(shots))
    return stored


def _is_unused(name: str, previous: Fingerprint, current: Fingerprint) -> bool:
    """Whether a setting had no effect on a recorded run, so that its current value is no change."""
    before = previous.settings
    has_only_source = not (before.get("painted_film") or before.get("mask"))
    match name:
        case "face_recognition":
            return not before.get("faces") or not _has_face_embedding()
        case "character" | "keep_face" | "named_faces":
            return not before.get("faces")
        case "sky_seed" | "sky_drift" | "sky_detect":
            return not before.get("sky")
        case "line_width" | "auto_exposure" | "layers":
            is_plain = current.flats == 0 and current.has_weights(weights_digest(current.settings["style"]))
            return is_plain and not before.get("faces")
        case "tone_map":
            return has_only_source and _is_sdr(Path(current.source))
        case "hdr":
            return _is_sdr(Path(current.source))
        case "order":
            return has_only_source and _has_same_order(previous, current)
        case "strip_location":  # a stopped run removes it at its end, and a batch reports it
            return bool(current.settings.get(name, True))
    return False


def _has_face_embedding() -> bool:
    from scenivid.weights.extras import EMBEDDING_GRAPH
    from scenivid.weights.wheel import FACES, find_extras  # slow to import

    return bool(find_extras(FACES, [EMBEDDING_GRAPH.name]))


def _has_same_order(previous: Fingerprint, current: Fingerprint) -> bool:
    """Whether both runs put the images of their source in the same order."""
    orders = (known_orders(run.settings.get("order")) for run in (previous, current))
    try:
        before, now = (probe(current.source, ReadSettings(known_orders=order)).names for order in orders)
    except ScenividError:  # the run reports it
        return False
    return before == now


def _is_sdr(source: Path) -> bool:
    try:
        return not is_pipe(source) and not probe(source).color.hdr
    except ScenividError:  # the run reports it
        return False


def _try_sample_digest(path: Path) -> str:
    try:
        return sample_digest(path)
    except OSError:  # the run reports it
        return ""


def _path_text(path: Path) -> str:
    return os.fsencode(path).decode(errors="backslashreplace")


def _stored_value(value: Any) -> Any:
    if value is None or isinstance(value, bool | int | float | str):
        return value
    if isinstance(value, Path):
        return file_digest(value) if value.is_file() else _path_text(value)
    return str(value)

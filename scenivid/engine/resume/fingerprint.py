"""Fingerprints of a run's source, settings and weights, which show later whether any of them has changed."""

from __future__ import annotations

import hashlib
import json
import os
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cache, lru_cache
from pathlib import Path
from typing import Any

from scenivid.engine.people.face_point import split_namings
from scenivid.engine.people.lineup import Lineup
from scenivid.engine.settings import StylizeSettings, field_values, shot_entries
from scenivid.engine.shots.entries import ShotEntry, errors_at
from scenivid.engine.shots.looks import keeps_faces, settings_for_entry
from scenivid.errors import InputError, ScenividError
from scenivid.machine.compiled_cache import entry_name, file_sha256, model_cache
from scenivid.machine.file_version import file_version
from scenivid.machine.hidden import is_hidden
from scenivid.styles.paths import find_weights, resolve_style_file
from scenivid.styles.plugins import Plugin, find_plugin
from scenivid.styles.zoo import card_of
from scenivid.video.container import is_pipe
from scenivid.video.formats import STILL_SUFFIXES
from scenivid.video.open import probe
from scenivid.video.patterns import is_pattern, match_pattern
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
_BLOCK_BYTES = 2**18
_SAMPLED_BLOCKS = 1024
"""Number of evenly spread blocks that releases up to 2.1 read of a file. They cover up to 256 MiB."""
_MAX_QUICK_BYTES = 2**30
"""Size above which a quick `content_digest` skips an input, since an excerpt must start at once."""
_CACHED_BYTES = 2**25
"""Size from which a content digest is kept on disk, so that a repeated batch reads no source again."""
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


def identify_input(path: Path) -> str:
    """Return a key for cached results of a file or an image sequence, which changes whenever its bytes do.

    Up to 1 GiB, that is the `content_digest`, so it survives renaming and copying. A larger input isn't read,
    and has its `stamp_digest`. A repeated call reads only metadata.

    Raises:
        OSError: it can't be read.
    """
    return content_digest(path, quick=True) or f"{stat_digest(path)} {stamp_digest(path)}"


def content_digest(path: Path, quick: bool = False) -> str:
    """Hash all bytes of a file or an image sequence; empty for a pipe, and with `quick` for a large input.

    Raises:
        OSError: it can't be read.
    """
    if quick and _count_bytes(path) > _MAX_QUICK_BYTES:
        return ""
    return _digest_files(path, samples=False)


def stamp_digest(path: Path) -> str:
    """Summarize the `file_version` of a file, or of each image of a sequence."""
    return entry_name([(file.name, file_version(file)) for file in input_files(path)])


def sample_digest(path: Path) -> str:
    """The `content_digest` of releases up to 2.1. If it is unchanged, a large file may still have changed."""
    sizes = (file.stat().st_size for file in input_files(path))
    return _digest_files(path, samples=any(size > _SAMPLED_BLOCKS * _BLOCK_BYTES for size in sizes))


def identify_by_samples(path: Path) -> str:
    """What release 2.1 has stored for a mask, for stylized frames, and for the source of keyframes."""
    size, state = _count_bytes(path), stat_digest(path)
    if path.is_file() and size > _SAMPLED_BLOCKS * _BLOCK_BYTES:
        return f"{state} {sample_digest(path)}"
    return state if size > _MAX_QUICK_BYTES else sample_digest(path) or state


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


def file_digest(path: Path) -> str:
    return file_sha256(path)[:20]


def list_images(folder: Path) -> list[os.DirEntry[str]]:
    """List the image files that are directly in a folder, except for hidden ones."""
    with os.scandir(folder) as entries:
        return [
            entry
            for entry in entries
            if not is_hidden(entry) and Path(entry.name).suffix.lower() in STILL_SUFFIXES
        ]


def stat_digest(path: Path) -> str:
    """Summarize the size and mtime of a file, or of each image of a sequence. All pipes give "pipe"."""
    if is_pipe(path):
        return "pipe"
    if not path.is_dir() and not is_pattern(path):
        stat = path.stat() if path.exists() else path.lstat()
        return f"{stat.st_size} {stat.st_mtime_ns}"
    digest = hashlib.sha256()
    for entry in _sequence_files(path):
        stat = entry.stat()
        digest.update(os.fsencode(f"{entry.name} {stat.st_size} {stat.st_mtime_ns}\n"))
    return digest.hexdigest()[:20]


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


def _sequence_files(path: Path) -> list[os.DirEntry[str]]:
    """List the images in a folder, or those that match a file name pattern, sorted by name."""
    if not is_pattern(path):
        return sorted(list_images(path), key=lambda entry: entry.name)
    frames = {entry.name: entry for entry in list_images(path.parent)}
    return [frames[name] for name in sorted(match_pattern(path, list(frames)))]


def input_files(path: Path) -> tuple[Path, ...]:
    """A file, or the images of a sequence; none for a pipe or a missing input."""
    if is_pipe(path) or not (path.exists() or is_pattern(path)):
        return ()
    path = path.absolute()
    return (path,) if path.is_file() else tuple(map(Path, _sequence_files(path)))


def _count_bytes(path: Path) -> int:
    return sum(file.stat().st_size for file in input_files(path))


def _try_sample_digest(path: Path) -> str:
    try:
        return sample_digest(path)
    except OSError:  # the run reports it
        return ""


def _digest_files(path: Path, samples: bool) -> str:
    if not (files := input_files(path)):
        return ""
    key = entry_name("samples" if samples else "all bytes", files, stamp_digest(path))
    return _cached_digest(path.absolute(), files, key, samples)


@lru_cache(maxsize=64)
def _cached_digest(path: Path, files: tuple[Path, ...], key: str, samples: bool) -> str:
    is_large = _count_bytes(path) >= _CACHED_BYTES
    if is_large and (stored := model_cache().read(key)):
        return stored.decode()
    digest = _hash_files(path, files, samples)
    if is_large:
        model_cache().write(key, digest.encode())
    return digest


def _hash_files(path: Path, files: Iterable[Path], samples: bool) -> str:
    digest = hashlib.sha256()
    for item in files:
        size = item.stat().st_size
        digest.update(os.fsencode(f"{'' if item == path else item.name} {size}\n"))
        step = max(_BLOCK_BYTES, size // _SAMPLED_BLOCKS) if samples else _BLOCK_BYTES
        with item.open("rb") as file:
            for offset in (*range(0, size, step), max(size - _BLOCK_BYTES, 0)):
                file.seek(offset)
                digest.update(file.read(_BLOCK_BYTES))
    return digest.hexdigest()[:20]


def _path_text(path: Path) -> str:
    return os.fsencode(path).decode(errors="backslashreplace")


def _stored_value(value: Any) -> Any:
    if value is None or isinstance(value, bool | int | float | str):
        return value
    if isinstance(value, Path):
        return file_digest(value) if value.is_file() else _path_text(value)
    return str(value)

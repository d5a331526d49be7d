"""The options of a web UI job, its settings, and the equivalent command line."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from dataclasses import field, fields, make_dataclass, replace
from fractions import Fraction
from functools import lru_cache
from pathlib import Path
from types import MappingProxyType
from typing import TYPE_CHECKING, Annotated, Any

import pydantic
from pydantic import Field, StrictBool

from scenivid.effects.settings import SKIES
from scenivid.engine import resolved_style
from scenivid.engine.default_style import default_style, find_unwanted_effects
from scenivid.engine.people.face_point import add_time, list_points, split_namings
from scenivid.engine.settings import StylizeSettings, merge_settings, resolve_times
from scenivid.engine.shots.entries import POINT_CHECKS, errors_at, read_entries
from scenivid.errors import ConfigError
from scenivid.machine.arguments import is_number
from scenivid.machine.shell import format_command
from scenivid.options import LOOK_OPTIONS, OPTIONS, PROPAGATIONS
from scenivid.styles.paths import installed_files
from scenivid.styles.plugins import plugin_names
from scenivid.styles.zoo import entries
from scenivid.ui.shots import SHOTS_FILE, Entries, check_entries, upload_key
from scenivid.ui.storage import UPLOAD
from scenivid.video.reading.settings import ReadSettings

FORMATS: Mapping[str, tuple[str, str | None]] = {
    "mp4": (".mp4", None),
    "mp4-hevc": (".mp4", "hevc"),
    "webm": (".webm", None),
    "mov-prores": (".mov", "prores"),
    "mkv-ffv1": (".mkv", "ffv1"),
    "gif": (".gif", None),
    "png": (".png", None),
    "jpg": (".jpg", None),
}
"""Output formats, each with its suffix, and its codec unless that is the suffix's default."""
IMAGE_FORMATS = ("png", "jpg")
STYLE_OPTIONS = ("style", *(name for name in resolved_style.STYLE_OPTIONS if name != "style_image"))
"""The options that make up a saved style: those of a style file, without the one that has no upload."""
PAINTED = "painted"
"""The style name of jobs with painted keyframes, and the name of the folder that holds those."""
_ALWAYS_SET = ("strength", "consistency", "inference_size")
"""The options of a style that can't be None."""
_UPLOAD_OPTIONS = ("sky", "mask", "like")
_MAX_KEYFRAMES = 200
_Keyframe = Annotated[str, Field(pattern=rf"^{UPLOAD}[^@]*(@[0-9]{{1,6}}(\.[0-9]{{1,20}})?s?)?$")]
_Upload = Annotated[str | None, Field(pattern=f"^{UPLOAD}", description="an upload")]
_Keyframes = Annotated[
    tuple[_Keyframe, ...] | None,
    Field(min_length=1, max_length=_MAX_KEYFRAMES, description=f"a list of 1 to {_MAX_KEYFRAMES} uploads"),
]
_Sky = Annotated[
    str | None,
    Field(pattern=f"^({'|'.join(SKIES)})$|^{UPLOAD}", description=f"one of {', '.join(SKIES)}, or an upload"),
]
_VIDEO = Path("video.mp4")
"""Stands for a source or an output where only its kind matters."""
Files = Mapping[str, Path]
"""Maps an option's name to the file of its upload; see `Choices.uploads`."""
NO_FILES: Files = MappingProxyType({})
# Each style option is a field. `Choices` repeats those with another default, and those that code reads.
if TYPE_CHECKING:
    _StyleOptions = object
else:
    _StyleOptions = make_dataclass(
        "_StyleOptions", [(name, Any, None) for name in STYLE_OPTIONS], frozen=True
    )


def _one_of(words: Collection[str]) -> Any:
    return Field(pattern=f"^({'|'.join(words)})$", description=f"one of {', '.join(words)}")


@pydantic.dataclasses.dataclass(frozen=True, config={"extra": "forbid"})
class Choices(_StyleOptions):
    """The options of a job. Those named like a field of `StylizeSettings` have its meaning and range.

    An invalid one raises `ConfigError`, in which the field's description completes "… must be".
    """

    style: str = StylizeSettings.style
    strength: float = StylizeSettings.strength
    ink: float | None = StylizeSettings.ink
    consistency: float = StylizeSettings.consistency
    inference_size: int | str = StylizeSettings.inference_size
    start: float | None = None
    duration: float | None = None
    format: Annotated[str | None, _one_of(FORMATS)] = None
    """None means mp4 for a video and png for an image. See `SourceFile.with_format`."""
    on_error: str = StylizeSettings.on_error
    painted: _Keyframes = None
    """Upload names of painted keyframes, which replace `style`. `NAME@SECONDS` binds one to a frame."""
    hdr: str | None = None
    sky: _Sky = None
    """Here and below, None uses the style's value."""
    glow: float | None = None
    faces: str | None = None
    only: str | None = None
    mask: _Upload = None
    twos: Annotated[StrictBool | None, Field(description="true or false")] = None
    like: _Upload = None
    quality: str | None = None
    size: str | None = None
    keep_face: tuple[str, ...] | None = None
    over: Annotated[str | None, Field(description="the name of a style")] = None
    """The style that shows through transparent keyframes; None shows the source."""
    propagation: Annotated[str | None, _one_of(PROPAGATIONS)] = None
    """For painted keyframes; None is auto."""
    character: tuple[str, ...] | None = None
    audio: str | None = None
    tone_map: str | None = None
    face_recognition: str | None = None
    order: str = StylizeSettings.order
    shots: Annotated[Entries | None, Field(description='a list such as [{"at": 4.9, "style": "scene"}]')] = (
        field(default=None, hash=False)
    )
    """The entries of `--shots`. Their options are limited like the job's own."""
    outside: str | None = None
    object: tuple[str, ...] | None = None

    @pydantic.model_validator(mode="wrap")
    @classmethod
    def _explain_errors(cls, values: Any, validate: Callable[[Any], Choices]) -> Choices:
        try:
            return validate(values)
        except pydantic.ValidationError as exc:
            (name, *index), value = exc.errors()[0]["loc"], exc.errors()[0]["input"]
            known = cls.__pydantic_fields__  # type: ignore[attr-defined]
            if name not in known:
                raise ConfigError(f"unknown option {name!r}; known options: {', '.join(known)}") from exc
            message = f"{name} must be {known[name].description}"
            if name == "painted" and index and _is_upload(value):
                message = "a keyframe's time must be in seconds, as in upload:…@1.5"
            raise ConfigError(f"{message}, got {value!r}") from exc

    @pydantic.field_validator(*OPTIONS.keys() - {*_UPLOAD_OPTIONS, "twos"}, mode="plain", check_fields=False)
    @classmethod
    def _check_option(cls, value: Any, info: pydantic.ValidationInfo) -> Any:
        name = str(info.field_name)
        return None if value is None is getattr(cls, name) else OPTIONS[name].check(name, value)

    @pydantic.field_validator(*POINT_CHECKS, mode="plain")
    @classmethod
    def _check_points(cls, value: Any, info: pydantic.ValidationInfo) -> tuple[str, ...] | None:
        return POINT_CHECKS[str(info.field_name)](value)

    def __post_init__(self) -> None:
        if self.painted:
            vars(self).update(style=PAINTED)
        elif self.over is not None:
            raise ConfigError("over names the style below transparent keyframes, so it needs painted")
        elif self.propagation:
            raise ConfigError("propagation says how keyframes are moved, so it needs painted")
        if self.duration == 0:
            raise ConfigError("duration must be more than 0 seconds")
        points = {name: self._add_times(getattr(self, name)) for name in POINT_CHECKS}
        vars(self).update(points, shots=check_entries(self.shots or ()))

    def _add_times(self, values: tuple[str, ...] | None) -> tuple[str, ...] | None:
        """Give each point a time, because previews have no `start` to default to."""
        time = format_value(self.start or 0)
        return values and tuple(add_time(value, time) for value in values)

    @classmethod
    def from_json(cls, values: Mapping[str, Any], is_job: bool = False) -> Choices:
        """Build the options from a request's JSON values; missing ones are as on the command line.

        Raises:
            ConfigError: an option is unknown or out of range, a style is not installed, or a request
                that is for no job has `shots` with options.
        """
        choices = _CHOICES.validate_python(values)
        if not is_job and any(entry.options for entry in read_entries(choices.shots) or ()):
            raise ConfigError(
                "only a job takes shots with options: to preview a shot, send them as the request's own"
            )
        choices._check_shots()
        if "style" not in values:
            choices = choices._with_default_style()
        style = choices.over or ("none" if choices.painted else choices.style)
        check_style(style)
        if missing := [name for name in _ALWAYS_SET if name not in values]:
            defaults = configured_settings(style)
            return replace(choices, **{name: getattr(defaults, name) for name in missing})
        return choices

    def _check_shots(self) -> None:
        """Validate each entry like a request of its own, so that it can name no other files."""
        plain = {"style": "none", **{name: getattr(self, name) for name in _ALWAYS_SET}}
        for given, entry in zip(self.shots or (), read_entries(self.shots) or (), strict=True):
            options = {name: given[name] for name, value in entry.options.items() if value is not None}
            with errors_at(entry.place):
                self.from_json(plain | options)

    def _with_default_style(self) -> Choices:
        """Use the style that the command line would use with these options."""
        if style := configured_style():
            return replace(self, style=style)
        unwanted = find_unwanted_effects(self.only, self.hdr, bool(self.like), self.object)
        changes: dict[str, Any] = {effect: "keep" for effect in unwanted if getattr(self, effect) is None}
        return replace(self, style=default_style(), **changes)

    @property
    def uploads(self) -> dict[str, str]:
        """The options whose value is an upload name, with those names. A shot's have an `upload_key`."""
        values = {name: getattr(self, name) for name in _UPLOAD_OPTIONS}
        for index, entry in enumerate(self.shots or ()):
            values |= {upload_key(index, name): entry.get(name) for name in _UPLOAD_OPTIONS}
            for number, image in enumerate(entry.get("painted") or ()):
                values[upload_key(index, f"painted.{number}")] = image.partition("@")[0]
        return {key: value for key, value in values.items() if _is_upload(value)}

    @property
    def of_whole_file(self) -> Choices:
        """Without the options that a shot can have."""
        return replace(self, shots=None, **{name: getattr(Choices, name) for name in SHOT_OPTIONS})

    @property
    def has_local_edits(self) -> bool:
        """Whether any choice changes only some shots."""
        return bool(self.shots or self.object or split_namings(self.character)[1])

    @property
    def face_points(self) -> list[str]:
        """The points in `keep_face` and `character`."""
        return list_points(self.keep_face, self.character)

    @property
    def keyframe_uploads(self) -> list[str]:
        """The upload names in `painted`, without their times."""
        return [entry.partition("@")[0] for entry in self.painted or ()]

    @property
    def keyframe_times(self) -> list[Fraction | None]:
        """The time in seconds to which each entry of `painted` is bound, if it is."""
        times = (entry.partition("@")[2].removesuffix("s") for entry in self.painted or ())
        return [exact_time(float(time)) if time else None for time in times]

    def output_format(self, still: bool) -> str:
        """Return the output format's name, such as 'mp4' or 'png'; `still` says that the source is an image.

        Raises:
            ConfigError: a video format or keyframes were requested for an image, or an image format for a
                video.
        """
        if still and self.painted:
            raise ConfigError("painted keyframes need a video, and this is an image: choose a style")
        output_format = self.format or ("png" if still else "mp4")
        if still != (output_format in IMAGE_FORMATS):
            suitable = [name for name in FORMATS if (name in IMAGE_FORMATS) == still]
            raise ConfigError(
                f"{output_format} doesn't suit this source: choose one of {', '.join(suitable)}"
            )
        return output_format

    def options(self, files: Files = NO_FILES) -> dict[str, Any]:
        """The settings that these choices set, as precise as the command, and with `files` for uploads."""
        style = self.over if self.painted else self.style
        options: dict[str, Any] = {"style": style} if style else {}
        for item in fields(self)[1:]:
            name, value = item.name, getattr(self, item.name)
            if is_number(value):
                value = exact_time(value) if OPTIONS[name].kind == "time" else round(value, 6)
            is_set = value is not None and (name in STYLE_OPTIONS or value != item.default)
            if is_set and name in (*OPTIONS, *POINT_CHECKS):
                options[name] = files.get(name, value)
        return options

    def arguments(self, still: bool, files: Files = NO_FILES) -> list[str]:
        """The options of the equivalent `scenivid stylize`; `still` says that the source is an image."""
        options = self.options(files)
        first = {
            "painted": self.painted and PAINTED,
            "style": options.pop("style", None),
            "propagation": self.propagation,
            "shots": self.shots and SHOTS_FILE,
        }
        arguments = []
        for name, value in (first | options | {"codec": FORMATS[self.output_format(still)][1]}).items():
            flag = name.replace("_", "-")
            if isinstance(value, bool):
                arguments.append(f"--{flag}" if value else f"--no-{flag}")
            elif value is not None:
                for item in value if isinstance(value, tuple) else [value]:
                    arguments += [f"--{flag}", format_value(item)]
        return arguments

    def command(self, source: str, output: str, still: bool, files: Files = NO_FILES) -> str:
        """Return the shell command that gives the same result in a terminal."""
        names = [f"./{name}" if name.startswith("-") else name for name in (source, output)]
        return format_command(["stylize", *names, *self.arguments(still, files=without_folders(files))])

    def job_settings(
        self, device: str = "auto", files: Files = NO_FILES, source: Path = _VIDEO, output: Path = _VIDEO
    ) -> StylizeSettings:
        """Resolve the settings as a job does, but without `shots`, and for an SDR `output`.

        Raises:
            ConfigError: config.toml or an environment variable is invalid.
        """
        fixed = {"style": self.over or self.style, "device": device, "hdr": "sdr", "outside": "keep"}
        settings = merge_settings(None, self.options(files) | fixed, (source, output))
        return settings if source is _VIDEO else resolve_times(source, settings)

    def settings(
        self, device: str = "auto", files: Files = NO_FILES, source: Path = _VIDEO
    ) -> StylizeSettings:
        """As `job_settings`, with the cuts of `shots`. A preview chooses its own time range and size."""
        settings = self.job_settings(device, files, source)
        cuts = [{"at": entry["at"], "cut": entry["cut"]} for entry in self.shots or () if "cut" in entry]
        return replace(settings, start=None, duration=None, end=None, size=None, shots=cuts)

    def resolve_reading(self, source: Path) -> ReadSettings:
        """As `job_settings`, for reading `source` alone, which needs no style and no uploads."""
        choices = Choices(style="none", on_error=self.on_error, tone_map=self.tone_map, order=self.order)
        return choices.job_settings(source=source).reading


_CHOICES = pydantic.TypeAdapter(Choices)
SHOT_OPTIONS = tuple(field.name for field in fields(Choices) if field.name in LOOK_OPTIONS)
"""The options that an entry of `shots` takes."""


def configured_settings(style: str | None = None) -> StylizeSettings:
    """The settings of a job with no option but its style; `ConfigError` if the configuration is invalid."""
    return merge_settings(None, {"style": style} if style else {}, (_VIDEO, _VIDEO))


def configured_style() -> str | None:
    """The style that config.toml or the environment names, which may be a file."""
    settings = configured_settings()
    return None if settings.look.is_default else settings.style


def check_style(name: object) -> None:
    """Raise `ConfigError` unless a style is installed or configured, so that a request can't open files."""
    available = _installed_styles(_styles_version())
    if name not in available and not (name and name == configured_style()):
        raise ConfigError(f"no style {name!r}; available: {', '.join(available)}")


def _styles_version() -> tuple[object, ...]:
    """A value that changes when a style is installed, edited or removed."""
    try:
        return tuple((path, path.lstat().st_mtime_ns) for path in installed_files(""))
    except OSError:
        return ()


@lru_cache(maxsize=1)
def _installed_styles(version: tuple[object, ...]) -> tuple[str, ...]:
    """Listing the styles is slower than a thumbnail, hence the cache."""
    return (*(entry.name for entry in entries(plugins=False) if entry.is_ready), *plugin_names(), "none")


def without_folders(files: Files) -> Files:
    """The names that the files have for the user."""
    return {name: Path(path.name) for name, path in files.items()}


def as_paths(files: Mapping[str, str]) -> dict[str, Path]:
    """Convert the path strings of a mapping, as read from JSON, to `Path` objects."""
    return {name: Path(path) for name, path in files.items()}


def format_value(value: float | Fraction | str | Path) -> str:
    """Format a value as a command-line argument; numbers get six decimals, so times keep microseconds."""
    return str(value) if isinstance(value, str | Path) else f"{float(value):.6f}".rstrip("0").rstrip(".")


def exact_time(value: float | None) -> Fraction | None:
    """Round seconds to microseconds, as a Fraction, to match the time in a job's equivalent command."""
    return None if value is None else Fraction(format_value(value))


def _is_upload(value: object) -> bool:
    return isinstance(value, str) and value.startswith(UPLOAD)

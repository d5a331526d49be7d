"""The settings of a run: the fields of `scenivid.options`, validated and completed from the style."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import KW_ONLY, InitVar, dataclass, fields, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, Self, cast

from scenivid.effects.settings import SKIES, Effects, collect_effects
from scenivid.engine.configuration import add_configured
from scenivid.engine.keywords import check_keywords, check_toml_value, convert_rates, convert_times
from scenivid.engine.people.face_point import resolve_points
from scenivid.engine.resolved_style import STYLE_OPTIONS, ResolvedStyle, resolve_style
from scenivid.engine.shots.entries import POINT_CHECKS, ShotEntry, read_entries
from scenivid.errors import ArgumentTypeError, ConfigError
from scenivid.machine.arguments import convert_flag_fields, convert_path_fields, describe_value
from scenivid.options import DEFAULT_STYLE, OPTIONS, SettingsFields
from scenivid.styles.names import canonical_name
from scenivid.styles.paths import unshadow_preset
from scenivid.styles.style_file import StyleFile
from scenivid.video.frame_clock import FrameClock
from scenivid.video.reading.settings import ReadSettings

if TYPE_CHECKING:
    from scenivid.styles.colour_grade import ColourGrade

_UNRESOLVED = ResolvedStyle("", StyleFile("none"))


@dataclass(frozen=True)
class StylizeSettings(SettingsFields):
    """Everything that determines the output, apart from the source.

    Options that aren't passed, or are None, take their values from the style file, and follow a change of
    `style` through `dataclasses.replace`.
    """

    _: KW_ONLY
    # The style as read from its file. It is not a field, but `dataclasses.replace` carries it over.
    if TYPE_CHECKING:
        look: ResolvedStyle = _UNRESOLVED
    else:
        look: InitVar[ResolvedStyle] = _UNRESOLVED

    def __new__(cls, *args: Any, **kwargs: Any) -> Self:
        # A value that is passed wins over the style file even if it equals the default.
        settings = super().__new__(cls)
        positional = (item.name for item in fields(cls)[: len(args)])
        vars(settings)["_passed"] = {*kwargs, *positional}
        return settings

    def __post_init__(self, look: ResolvedStyle = _UNRESOLVED) -> None:  # noqa: RUF033 (no InitVar for mypy)
        self._inherit(look)
        convert_times(self)
        convert_rates(self)
        check_options(self)
        for name, check in POINT_CHECKS.items():
            object.__setattr__(self, name, check(getattr(self, name)))
        object.__setattr__(self, "shots", read_entries(self.shots))
        convert_flag_fields(self, SettingsFields)
        if self.sky is not None:
            word = self.sky.lower() if isinstance(self.sky, str) else None
            object.__setattr__(self, "sky", word if word in SKIES else Path(self.sky))
        convert_path_fields(self, SettingsFields)
        if self.twos and self.hdr == "keep":
            raise ConfigError(
                "--twos can't be combined with --hdr keep: each HDR frame has its own brightness"
            )
        if self.painted_fps is not None and not 0 < self.painted_fps <= 1000:
            raise ConfigError(f"painted_fps must be in (0, 1000], got {float(self.painted_fps):g}")
        _ = self.reading  # `ReadSettings` validates its own fields

    def _inherit(self, previous: ResolvedStyle) -> None:
        """Fill in the options that weren't passed from the style. A subclass's defaults count as passed."""
        object.__setattr__(self, "style", canonical_name(self.style))
        passed = vars(self).pop("_passed", STYLE_OPTIONS)
        if previous is _UNRESOLVED:
            is_default = "style" not in passed and self.style == DEFAULT_STYLE
        else:
            is_default = previous.is_default and self.style == previous.style
        if is_default and previous is _UNRESOLVED:
            object.__setattr__(self, "style", unshadow_preset(DEFAULT_STYLE))
        style = previous if previous.style == self.style else resolve_style(self.style, check_toml_value)
        inherited = {}
        for name in STYLE_OPTIONS:
            value, default = getattr(self, name), getattr(StylizeSettings, name)
            was_inherited = name in previous.inherited and value == previous.inherited[name]
            if (name not in passed and value == default) or value is None is default or was_inherited:
                inherited[name] = style.options.get(name, default)
        look = replace(style, inherited=inherited, is_default=is_default, keyframe_s=previous.keyframe_s)
        vars(self).update(inherited, look=look)

    @property
    def model(self) -> str:
        """The name or the path of the style's weights; 'none' if it has none."""
        return self.look.file.base

    @property
    def model_grade(self) -> Any:
        """The part of the style's colour grade that its model applies, as an opaque value; None if none."""
        return self._grades[0]

    @property
    def has_keyframes(self) -> bool:
        return self.painted_film is None and self.carried is not None

    @property
    def _grades(self) -> tuple[ColourGrade | None, ColourGrade | None]:
        """The grade split between the model and compositing, which is slower but covers skies and faces."""
        grade = self.look.grade
        if is_adjusted := self.exposure != 0 or self.saturation != 1:
            from scenivid.styles.colour_grade import ColourGrade

            grade = (grade or ColourGrade()).adjust(self.exposure, self.saturation)
        if grade is None or self.model == "none":
            return None, grade
        is_composited = is_adjusted or self.sky not in (None, "keep") or self.faces == "anime"
        return grade.split() if is_composited or grade.drawing else (grade, None)

    @property
    def changes_image(self) -> bool:
        """Whether these settings change the image at all."""
        has_style = self.model != "none" or any((self.like, self.painted_film, self.carried))
        return (has_style or self.effects.draws) and self.strength > 0

    @property
    def effects(self) -> Effects:
        """The compositing options."""
        _, grade = self._grades
        effects = collect_effects(
            self, self.look.textures, None if grade is None else grade.combine_with(None)
        )
        if "sky_drift" in self.look.inherited.keys() - self.look.options.keys():
            effects = replace(effects, sky_drift=None)
        return replace(effects, optional=self.look.optional.intersection(self.look.inherited))

    @property
    def reading(self) -> ReadSettings:
        """The settings for reading the source."""
        return ReadSettings(
            self.max_pixels,
            self.deinterlace,
            self.on_error,
            self.strict,
            self.fps,
            tone_map=self.tone_map,
            order=self.order,
        )


def merge_settings(
    settings: StylizeSettings | None, options: Mapping[str, Any], files: tuple[Path, Path] | None = None
) -> StylizeSettings:
    """Resolve the settings of any interface, or of a shot's entry. This is where their layers meet.

    Precedence: `options`, the environment, config.toml, `settings`, the style file, the defaults.

    Args:
        files: the source and the output of a job that gets the configured defaults. Python gets none, and the
            command line has added them to all its options.

    Raises:
        TypeError: `settings` is something else, or a keyword is no field or has the wrong type.
        ConfigError: a value is invalid.
    """
    given: object = settings
    if not isinstance(given, StylizeSettings | None):
        advice = 'name a style as style="anime"'
        raise ArgumentTypeError(f"settings must be StylizeSettings, got {describe_value(settings)}; {advice}")
    known = [item.name for item in fields(settings or StylizeSettings)]
    for name in options:
        if name in ("painted", "propagation") and name not in known:
            advice = "pass the result of scenivid.keyframe_settings as the settings"
            raise TypeError(f"unknown setting {name!r}; {advice}")
    check_keywords(options, known, "StylizeSettings")
    if files is not None:
        options = add_configured(options, *files)
    if settings is None:
        return StylizeSettings(**options)
    if not options:
        return settings
    # A keyword is the caller's choice even where it equals what the former style gave.
    inherited = {name: value for name, value in settings.look.inherited.items() if name not in options}
    is_default = settings.look.is_default and "style" not in options
    look = replace(settings.look, inherited=inherited, is_default=is_default)
    return replace(settings, look=look, **options)


def require_drawn_faces(settings: StylizeSettings) -> None:
    """Raise `ConfigError` if the settings have characters that wouldn't be drawn."""
    if settings.character and settings.faces != "anime":
        raise ConfigError("--character needs drawn faces: pass --faces anime, or use --style anime")


def resolve_times(source: Path, settings: StylizeSettings) -> StylizeSettings:
    """Return the settings with all their times in seconds, and with a `duration` in place of an `end`.

    Raises:
        InputError, ConfigError: as in `FrameClock`.
    """
    clock = FrameClock(source, settings.reading)
    start, duration = clock.span(settings.start, settings.duration, settings.end)
    times: dict[str, Any] = {"start": start, "duration": duration, "end": None}
    for name in POINT_CHECKS:
        times[name] = resolve_points(getattr(settings, name), clock) or None
    is_resolved = all(repr(getattr(settings, name)) == repr(times[name]) for name in times)  # also in type
    return settings if is_resolved else replace(settings, **times)


def with_keyframes(settings: StylizeSettings, cache: Path, background: str | None = None) -> StylizeSettings:
    """Return settings that render painted keyframes. Without a background, their style is `cache`."""
    return replace(settings, style=str(cache) if background is None else background, carried=cache)


def with_keyframe_time(settings: StylizeSettings, seconds: float) -> StylizeSettings:
    """Return equal settings, whose reports include the time that their keyframes took to track."""
    return replace(settings, look=replace(settings.look, keyframe_s=seconds))


def shot_entries(settings: StylizeSettings) -> tuple[ShotEntry, ...]:
    """The field `shots`, with the type that it has after validation."""
    return cast("tuple[ShotEntry, ...]", settings.shots or ())


def field_values(settings: StylizeSettings) -> dict[str, Any]:
    """Return the value of each field by name. Unlike `asdict`, this doesn't convert nested dataclasses."""
    return {item.name: getattr(settings, item.name) for item in fields(settings)}


def check_options(settings: Any) -> None:
    """Validate and convert the fields of any dataclass that are named like options, raising `ConfigError`.

    None is valid where it is the default. `codec` isn't checked, since some outputs, such as GIF, use a codec
    that isn't among its choices.
    """
    for item in fields(settings):
        value = getattr(settings, item.name)
        if item.name in OPTIONS and item.name != "codec" and not (value is None is item.default):
            checked = OPTIONS[item.name].check(item.name, value)
            object.__setattr__(settings, item.name, checked)

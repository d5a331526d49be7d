"""The settings of a run, with the help text and the valid values of each option.

To add an option, declare a field of `StylizeSettings` with `option`. `scenivid stylize`, `batch`,
config.toml, the environment variables and docs/cli.md all derive it from there. If it describes a style,
name it in `style_file.OPTION_KEYS`, and style files and the HTTP API accept it too.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Mapping
from dataclasses import KW_ONLY, InitVar, dataclass, field, fields, replace
from fractions import Fraction
from functools import wraps
from inspect import signature
from math import inf
from numbers import Real
from operator import attrgetter
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal, Self, TypeVar

from scenivid.effects.settings import SKIES, Effects
from scenivid.engine.face_point import check_face_points
from scenivid.engine.resolved_style import STYLE_OPTIONS, ResolvedStyle, resolve_style
from scenivid.errors import ConfigError
from scenivid.styles.names import canonical_name
from scenivid.styles.onnx.options import OnnxOptions
from scenivid.styles.style_file import StyleFile
from scenivid.video.reading.settings import DEINTERLACE, MAX_PIXELS, ON_ERROR, ReadSettings
from scenivid.video.size import OutputSize
from scenivid.video.writing.encoding.codecs import CODECS, ENCODERS

if TYPE_CHECKING:
    from scenivid.styles.colour_grade import ColourGrade

OptionKind = Literal["text", "flag", "file", "path", "number", "integer", "time", "rate", "size"]
T = TypeVar("T")
_NUMBERS = ("number", "integer", "time")
SPELLINGS = {
    "inference_size": "paint",
    "interpolate": "key_frames",
    "keyframe_cache": "carried",
    "prestylized": "painted_film",
    "prestylized_fps": "painted_fps",
    "shared_choices": "agreed",
}
"""The current names for the fields that keep a former name, under which reports and journals store them."""
_UNRESOLVED = ResolvedStyle("", StyleFile("none"))


@dataclass(frozen=True)
class Option:
    """The help text and the valid values of one setting."""

    heading: str
    """The section of `--help` in which the option is listed."""
    kind: OptionKind = "text"
    """The type of the value."""
    minimum: float = 0
    maximum: float = inf
    choices: tuple[str, ...] = ()
    """The valid values of a text option, or the words that a numeric option accepts besides numbers."""
    metavar: str | None = None
    """The placeholder for the value in `--help`, if that of its kind isn't specific enough."""
    help: str = ""

    def check(self, name: str, value: Any) -> Any:
        """Return `value`, with a number in the option's own type, whether it was written as 7 or 7.0.

        Raises:
            ConfigError: it is neither one of `choices` nor a number within the range.
        """
        if self.kind == "size":
            OutputSize.parse(value)
        choices = ", ".join(self.choices)
        if value in self.choices or not (choices or self.kind in _NUMBERS):
            return value
        allowed = f"one of {choices}"
        if self.kind in _NUMBERS:
            low, high = self.minimum, self.maximum
            if _is_number(value) and low <= value <= high and (self.kind != "integer" or value % 1 == 0):
                return (
                    int(value) if self.kind == "integer" else value if self.kind == "time" else float(value)
                )
            limits = f"{low:g} to {high:.10g}" if high < inf else f"at least {low:g}"
            allowed = f"{choices} or {limits}" if choices else limits
        raise ConfigError(f"{name} must be {allowed}, got {value if _is_number(value) else repr(value)}")


def _is_number(value: object) -> bool:
    return isinstance(value, Real) and not isinstance(value, bool)


def option(default: T, *args: Any, **kwargs: Any) -> T:
    """Declare a field that is also a command-line option. The other arguments are those of `Option`."""
    return field(default=default, metadata={"option": Option(*args, **kwargs)})


def with_field_names(values: Mapping[str, Any]) -> dict[str, Any]:
    """Rename the `SPELLINGS` among the keys. They take precedence, as `dataclasses.replace` passes both."""
    renamed = {SPELLINGS[name]: value for name, value in values.items() if name in SPELLINGS}
    return {name: value for name, value in values.items() if name not in SPELLINGS} | renamed


def _accept_spellings(cls: type[T]) -> type[T]:
    """Add `SPELLINGS` to a dataclass, as arguments and as properties."""
    original: Callable[..., None] = cls.__init__

    @wraps(original)
    def initialize(self: T, *args: Any, **kwargs: Any) -> None:
        original(self, *args, **with_field_names(kwargs))

    members = {new: property(attrgetter(old)) for new, old in SPELLINGS.items()} | {"__init__": initialize}
    for name, member in members.items():
        setattr(cls, name, member)
    return cls


# fmt: off
@_accept_spellings
@dataclass(frozen=True)
class StylizeSettings:
    """Everything that determines the output, apart from the source.

    Options that aren't passed, or are None, take their values from the style file, and follow a change of
    `style` through `dataclasses.replace`. `inference_size` is the same as `paint`, and `interpolate` the
    same as `key_frames`.
    """

    style: str = option("aozora", "Style", metavar="NAME|FILE",
        help="A name from `scenivid styles list`, none, or a .toml, .safetensors or .onnx file.")
    strength: float = option(1.0, "Style", "number", 0, 1,
        help="Style strength; 0 is the source, 1 the full style.")
    """A model with a strength input uses smaller brushes and gentler colour, down to 0.25. Below that, and
    for other models, frames are blended with the source in gamma-encoded RGB, which is perceptually even."""
    ink: float | None = option(None, "Style", "number", 0, 1,
        help="Darkness of the outlines. [default: from the style]")
    guard: str = option("off", "Style", choices=("off", "on"),
        help="Restore the source where a model hallucinates, such as foliage in the sky.")
    style_image: Path | None = option(None, "ONNX models", "file", metavar="IMAGE",
        help="Reference image for ONNX models that take one.")
    style_predictor: Path | None = option(None, "ONNX models", "file", metavar="FILE.onnx",
        help="ONNX model that encodes the reference image. [default: found next to the model]")
    like: Path | None = option(None, "Style", "file", metavar="IMAGE",
        help="Apply the palette and tone of this image on top of the style.")
    consistency: float = option(0.7, "Deflickering", "number", 0, 1,
        help="Amount of deflickering; 0 turns it off, 1 is the most stable.")
    flow: str = option("auto", "Deflickering", choices=("auto", "raft-large", "raft-small", "dis", "none"),
        help="Optical flow method; auto is RAFT on CUDA, downloaded at first use, and otherwise DIS.")
    flow_weights: Path | None = option(None, "Deflickering", "file",
        help="Load the RAFT weights from this file.")
    device: str = option("auto", "Performance", metavar="auto|cpu|cuda[:N]|mps|xpu[:N]",
        help="Device for inference; auto is a GPU if one is available.")
    precision: str = option("auto", "Performance", choices=("auto", "fp32", "bf16", "fp16", "int8"),
        help="Numeric precision of inference.")
    batch: int | Literal["auto"] = option("auto", "Performance", "integer", 1, choices=("auto",),
        help="Frames per batch on a GPU. It does not affect the output.")
    tile: int | Literal["auto", "none"] = option("auto", "Performance", "integer", 1,
        choices=("auto", "none"),
        help="Run inference in tiles of N pixels to save memory; none disables tiling.")
    engine: str = option("auto", "Performance", choices=("auto", "torch", "openvino", "onnx"),
        metavar="[auto|torch|openvino]",  # onnx is still accepted, and means auto
        help="Inference backend on the CPU; auto prefers OpenVINO.")
    paint: int | Literal["auto", "full"] = option("auto", "Time and size", "integer", 64,
        choices=("auto", "full"),
        help="Inference resolution, as the shorter side in pixels, or full. It does not change the output"
             " size; auto is set by the style.")
    codec: str | None = option(None, "Output", choices=tuple(CODECS),
        help="Video codec. [default: h264, or vp9 for .webm]")
    crf: float | None = option(None, "Output", "number", 0, 63,
        help="Encoder quality; lower is better and larger. [default: 17 for h264]")
    preset: str | None = option(None, "Output", metavar="NAME",
        help="Encoder speed preset, by its x264 name. [default: veryfast for h264]")
    pixel_format: str | None = option(None, "Output", metavar="NAME",
        help="FFmpeg pixel format, such as yuv420p10. [default: the most compatible one]")
    stream: str | None = option(None, "Output", choices=("y4m", "png", "ppm", "jpeg"),
        help="Format written to stdout when OUTPUT is -. [default: y4m]")
    start: Fraction | None = option(None, "Time and size", "time", maximum=1e8,
        help="Start at this time, such as 12.5 or 1:30.")
    duration: Fraction | None = option(None, "Time and size", "time", maximum=1e8,
        help="Stop after this duration.")
    decoder: str = option("auto", "Input", choices=("auto", "decord", "pyav"),
        help="Video decoder; auto is PyAV on a CPU, and decord on CUDA unless its frames differ from"
             " PyAV's.")
    max_pixels: int = option(MAX_PIXELS, "Input", "integer", 1,
        help="Refuse frames with more pixels than this.")
    deinterlace: str = option("auto", "Input", choices=DEINTERLACE,
        help="Deinterlace interlaced video.")
    on_error: str = option("stop", "Damaged files", choices=ON_ERROR,
        help="stop: end with an error. skip (or keep, a synonym): omit damaged frames, and pass a frame"
             " through unstylized if the model fails on it.")
    """If the model returns NaN or infinity, 'stop' ends the run too, while 'skip' and 'keep' both output the
    source frame."""
    strict: bool = option(False, "Damaged files", "flag",
        help="Treat any damage in the source as an error.")
    fps: Fraction | None = option(None, "Input", "rate",
        help="Frame rate of an image sequence. [default: 24]")
    overwrite: bool = option(False, "Output", "flag",
        help="Replace existing output.")
    resume: bool = option(False, "Long videos and clusters", "flag",
        help="Save progress, and continue an interrupted run that also used --resume.")
    agreed: Path | None = None
    """Shared folder through which the jobs of a batch resolve 'auto' settings to the same values."""
    serial: bool = False
    """Run all stages in one thread, for debugging; the output is the same."""
    onnx: OnnxOptions = field(default_factory=OnnxOptions)
    _: KW_ONLY
    hdr: str = option("sdr", "Output", choices=("sdr", "keep"),
        help="Tone-map HDR to SDR, or keep it as 10-bit HEVC or AV1.")
    lut: Path | None = option(None, "Input", "file", metavar="FILE.cube",
        help="Apply this LUT before stylizing, for example to convert log footage.")
    painted_film: Path | None = None
    """The source as stylized by another program, used instead of a model (`deflicker_video`)."""
    painted_fps: Fraction | None = None
    """Frame rate of `painted_film`; None takes its own rate, or the source's if it has none."""
    carried: Path | None = None
    """Cache file of the painted keyframes that are propagated through the video (`keyframe_settings`)."""
    key_frames: int | Literal["auto"] = option(1, "Performance", "integer", 1, 4, ("auto",), "auto|1..4",
        help="Frame interpolation: run the model on about every Nth frame only; saves time with slow models.")
    twos: bool = option(False, "Style", "flag",
        help="Animate on twos: hold each drawing for two or three frames while the camera moves smoothly.")
    encoder: str = option("auto", "Performance", choices=ENCODERS,
        help="gpu uses a hardware encoder (NVENC, Quick Sync, AMF, VideoToolbox); auto uses one only if"
             " inference runs on that GPU.")
    strip_location: bool = option(False, "Output", "flag",
        help="Remove the GPS location from tags, metadata tracks, subtitles and EXIF data.")
    sky: str | Path | None = option(None, "Style", metavar="keep|auto|day|dusk|night|FILE",
        help="Replace the sky with a painted one or your own image. [default: from the style]")
    glow: float | None = option(None, "Style", "number", 0, 1,
        help="Bloom around bright areas. [default: from the style]")
    faces: str | None = option(None, "Style", choices=("keep", "anime"),
        help="Redraw faces in anime style; downloads face models at first use. [default: from the"
             " style]")
    face_strength: float = option(1.0, "Style", "number", 0, 1,
        help="Strength of --faces anime.")
    only: str | None = option(None, "Style", choices=("people", "subjects", "background"),
        help="Stylize only this part and leave the rest as filmed. Subjects are people, animals, and what "
             "they hold or ride.")
    mask: Path | None = option(None, "Style", "path", metavar="FILE|DIR",
        help="Matte as an image, image sequence or video; white, opaque or any class but 0 is stylized.")
    quality: str = option("standard", "Time and size", choices=("draft", "standard", "best"),
        help="draft is fastest and at most 540p; standard reuses what has not changed; best reuses nothing.")
    size: str | None = option(None, "Time and size", "size", metavar="720p|WxH|50%|source",
        help="Output size, as the shorter side, a bounding box or a percentage; the aspect ratio is kept."
             " [default: source; at most 540p for video with --quality draft]")
    sky_seed: int = option(0, "Style", "integer", 0, 2**31,
        help="0 paints the source's weather; every other number gives another composition of clouds.")
    sky_drift: float = option(1.0, "Style", "number", 0, 20,
        help="Speed of the painted clouds; 0 stops them, and the twinkling of stars.")
    sky_detect: str = option("careful", "Style", choices=("careful", "eager"),
        help="eager also replaces a sky that the model is unsure of.")
    line_width: float = option(1.0, "Style", "number", 0.25, 3,
        help="Factor on the width of the lines of ink and anime.")
    layers: str | None = option(None, "Style", choices=("off", "on"),
        help="Draw people and animals as cels in front of a painted background; for ink and anime. [default:"
             " from the style]")
    exposure: float = option(0.0, "Style", "number", -4, 4,
        help="Brightness of the result, in stops; it is added to that of the style's grade.")
    saturation: float = option(1.0, "Style", "number", 0, 4,
        help="Factor on the saturation of the result; 0 is black and white.")
    keep_face: tuple[str, ...] | None = None
    """Faces that `faces="anime"` leaves undrawn, each as `X%,Y%[@TIME]`."""
    # The style as read from its file. It is not a field, but `dataclasses.replace` carries it over.
    if TYPE_CHECKING:
        look: ResolvedStyle = _UNRESOLVED
        inference_size: int | Literal["auto", "full"] = "auto"
        interpolate: int | Literal["auto"] = 1
        keyframe_cache: Path | None = None
        prestylized: Path | None = None
        prestylized_fps: Fraction | None = None
        shared_choices: Path | None = None
    else:
        look: InitVar[ResolvedStyle] = _UNRESOLVED
    # fmt: on

    def __new__(cls, *args: Any, **kwargs: Any) -> Self:
        # A value that is passed wins over the style file even if it equals the default.
        settings = super().__new__(cls)
        positional = (item.name for item in fields(cls)[: len(args)])
        vars(settings)["_passed"] = {*with_field_names(kwargs), *positional}
        return settings

    def __init_subclass__(cls, **options: Any) -> None:
        """Let a subclass define `__post_init__(self)`, although `__init__` passes `look` to it."""
        super().__init_subclass__(**options)
        original = cls.__post_init__

        def post_init(self: Self, *values: Any) -> None:
            if values and isinstance(values[0], ResolvedStyle):
                self._inherit(values[0])
                values = values[1:]
            original(self, *values)

        if "look" not in signature(original).parameters:
            cls.__post_init__ = post_init  # type: ignore[method-assign,assignment]

    def __post_init__(self, look: ResolvedStyle = _UNRESOLVED) -> None:  # noqa: RUF033 (no InitVar for mypy)
        self._inherit(self.look if look is _UNRESOLVED else look)
        if self.sky is not None:
            word = self.sky.lower() if isinstance(self.sky, str) else None
            object.__setattr__(self, "sky", word if word in SKIES else Path(self.sky))
        for name, declared in OPTIONS.items():
            if declared.kind in ("file", "path") and (path := getattr(self, name)):
                object.__setattr__(self, name, Path(path))
        check_options(self)
        object.__setattr__(self, "keep_face", check_face_points(self.keep_face))
        if self.twos and self.hdr == "keep":
            raise ConfigError(
                "--twos can't be combined with --hdr keep: each HDR frame has its own brightness"
            )
        if self.prestylized_fps is not None and not 0 < self.prestylized_fps <= 1000:
            raise ConfigError(f"painted_fps must be in (0, 1000], got {float(self.prestylized_fps):g}")
        if self.duration == 0:
            raise ConfigError("duration must be more than 0 seconds")
        _ = self.reading  # `ReadSettings` validates its own fields

    def _inherit(self, previous: ResolvedStyle) -> None:
        """Fill in the options that weren't passed from the style. A subclass's defaults count as passed."""
        object.__setattr__(self, "style", canonical_name(os.fspath(self.style)))
        passed = vars(self).pop("_passed", STYLE_OPTIONS)
        style = previous if previous.style == self.style else resolve_style(self.style, _check_toml_value)
        inherited = {}
        for name in STYLE_OPTIONS:
            value, default = getattr(self, name), getattr(StylizeSettings, name)
            was_inherited = name in previous.inherited and value == previous.inherited[name]
            if (name not in passed and value == default) or value is None is default or was_inherited:
                inherited[name] = style.options.get(name, default)
        vars(self).update(inherited, look=replace(style, inherited=inherited))

    @property
    def model(self) -> str:
        """The name or the path of the style's weights; 'none' if it has none."""
        return self.look.file.base

    @property
    def model_grade(self) -> Any:
        """The part of the style's colour grade that its model applies, as an opaque value; None if none."""
        return self._grades[0]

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
        return grade.split() if is_composited else (grade, None)

    @property
    def paints(self) -> bool:
        """Whether these settings change the image at all."""
        has_style = self.model != "none" or any((self.like, self.prestylized, self.keyframe_cache))
        return (has_style or self.effects.draws) and self.strength > 0

    @property
    def effects(self) -> Effects:
        """The compositing options."""
        _, grade = self._grades
        return Effects(
            sky=None if self.sky == "keep" else self.sky,
            sky_seed=self.sky_seed,
            sky_drift=self.sky_drift,
            sky_eager=self.sky_detect == "eager",
            glow=self.glow or 0.0,
            faces=self.face_strength if self.faces == "anime" else 0.0,
            only=self.only,
            mask=self.mask,
            textures=self.look.textures,
            grade=None if grade is None else grade.combine_with(None),
        )

    @property
    def reading(self) -> ReadSettings:
        """The settings for reading the source."""
        return ReadSettings(self.max_pixels, self.deinterlace, self.on_error, self.strict, self.fps)


OPTIONS: Mapping[str, Option] = {
    item.name: item.metadata["option"] for item in fields(StylizeSettings) if item.metadata
}
"""The `Option` of each setting that has one, by field name."""


def field_values(settings: StylizeSettings) -> dict[str, Any]:
    """Return the value of each field by name. Unlike `asdict`, this doesn't convert nested dataclasses."""
    return {item.name: getattr(settings, item.name) for item in fields(settings)}


def _check_toml_value(name: str, value: Any) -> Any:
    """Validate an option in a style file, with specific messages for values that are wrongly quoted."""
    key = name.replace("_", "-")
    if OPTIONS[name].kind == "flag" and not isinstance(value, bool):
        raise ConfigError(f"{key} must be true or false, without quotes, got {value!r}")
    if isinstance(value, str) and OPTIONS[name].kind in _NUMBERS and value.replace(".", "", 1).isdecimal():
        raise ConfigError(f"write {key} = {value} without quotes")
    return OPTIONS[name].check(key, value)


def check_options(settings: Any) -> None:
    """Validate and convert the fields of any dataclass that are named like options, raising `ConfigError`.

    None is valid where it is the default. `codec` isn't checked, since some outputs, such as GIF, use a codec
    that isn't among its choices.
    """
    for item in fields(settings):
        value = getattr(settings, item.name)
        if item.name in OPTIONS and item.name != "codec" and not (value is None is item.default):
            object.__setattr__(settings, item.name, OPTIONS[item.name].check(item.name, value))

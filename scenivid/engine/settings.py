"""The settings of a run, as one value, and what people are told of each wherever they choose it.

A new option is a field of `StylizeSettings`, made by `option`: `scenivid stylize`, `batch`, config.toml, the
environment and docs/cli.md have it from here. The window offers those that `ui.choices.Choices` names.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import KW_ONLY, dataclass, field, fields
from fractions import Fraction
from math import inf
from numbers import Real
from pathlib import Path
from typing import Any, Literal, TypeVar

from scenivid.errors import ConfigError
from scenivid.stages.composite.effects import SKIES, Effects
from scenivid.styles.offered import spelled
from scenivid.styles.onnx.options import OnnxOptions
from scenivid.styles.places import preset_of
from scenivid.video.reading.settings import DEINTERLACE, MAX_PIXELS, ON_ERROR, ReadSettings
from scenivid.video.writing.encoding.codecs import CODECS, ENCODERS

Kind = Literal["text", "flag", "file", "path", "number", "whole", "time", "rate"]
T = TypeVar("T")
_NUMBERS = ("number", "whole", "time")


@dataclass(frozen=True)
class Option:
    """What people are told of a setting wherever they choose it, and what it may be."""

    heading: str
    """In the help."""
    kind: Kind = "text"
    least: float = 0
    most: float = inf
    words: tuple[str, ...] = ()
    """All that a text may be; what a number may be besides."""
    metavar: str | None = None
    """What stands for the value in the help, where its kind doesn't say enough."""
    help: str = ""

    def check(self, name: str, value: Any) -> None:
        """Make sure that a number is in the range, and a word one of `words`.

        Raises:
            ConfigError: it isn't.
        """
        words = ", ".join(self.words)
        if value in self.words or not (words or self.kind in _NUMBERS):
            return
        if self.kind in _NUMBERS:
            right = _is_number(value) and self.least <= value <= self.most
            if right and (self.kind != "whole" or value % 1 == 0):
                return
            span = f"{self.least:g} to {self.most:.9g}" if self.most < inf else f"at least {self.least:g}"
            allowed = f"{words} or {span}" if words else span
        else:
            allowed = f"one of {words}"
        raise ConfigError(f"{name} must be {allowed}, got {value if _is_number(value) else repr(value)}")


def _is_number(value: object) -> bool:
    return isinstance(value, Real) and not isinstance(value, bool)


def option(
    default: T,
    heading: str,
    kind: Kind = "text",
    least: float = 0,
    most: float = inf,
    words: tuple[str, ...] = (),
    metavar: str | None = None,
    help: str = "",
) -> T:
    """A field that is an option, too."""
    told = Option(heading, kind, least, most, words, metavar, help)
    return field(default=default, metadata={"option": told})


# fmt: off
@dataclass(frozen=True)
class StylizeSettings:
    """Everything that decides the output, besides the input."""

    style: str = option("aozora", "Look", metavar="NAME|FILE",
        help="A style's name, a .safetensors or .onnx file, or none (identity).")
    strength: float = option(1.0, "Look", "number", 0, 1,
        help="0 is the source, 1 the full style.")
    """A style with a dial paints with smaller brushes and gentler colour, down to 0.25; below that, and for
    other styles, frames are blended with the source in the encoded (perceptually even) RGB."""
    ink: float | None = option(None, "Look", "number", 0, 1,
        help="Darkness of the lines of styles that draw them. [default: the style's own]")
    guard: str = option("off", "Look", words=("off", "on"),
        help="on: let the source through where the style paints something else, such as leaves into a sky.")
    style_image: Path | None = option(None, "Networks of others", "file", metavar="PICTURE",
        help="The style's picture, for ONNX networks that take one beside the content.")
    style_predictor: Path | None = option(None, "Networks of others", "file", metavar="FILE.onnx",
        help="What makes a vector of it, for networks that want that. [default: found beside FILE]")
    like: Path | None = option(None, "Look", "file", metavar="PICTURE",
        help="Take the palette and tone of this picture, on top of the style.")
    consistency: float = option(0.7, "Steadiness", "number", 0, 1,
        help="0 treats each frame alone, 1 is the steadiest.")
    flow: str = option("auto", "Steadiness", words=("auto", "raft-large", "raft-small", "dis", "none"),
        help="Optical flow; auto is DIS, and on CUDA RAFT if its published weights are here (see scenivid"
             " weights).")
    flow_weights: Path | None = option(None, "Steadiness", "file",
        help="RAFT weights from a file.")
    device: str = option("auto", "Speed", metavar="auto|cpu|cuda[:N]|mps|xpu[:N]")
    precision: str = option("auto", "Speed", words=("auto", "fp32", "bf16", "fp16", "int8"))
    batch: int | Literal["auto"] = option("auto", "Speed", "whole", 1, words=("auto",),
        help="Frames translated at once; never changes the result.")
    tile: int | Literal["auto", "none"] = option("auto", "Speed", "whole", 1, words=("auto", "none"),
        help="Translate in tiles of N pixels to save memory (OpenVINO, fp32: same bytes).")
    engine: str = option("auto", "Speed", words=("auto", "torch", "openvino", "onnx"),
        help="What runs a style on the CPU: auto takes OpenVINO if it is there, onnx means auto.")
    paint: int | Literal["auto", "full"] = option("auto", "Time and size", "whole", 64,
        words=("auto", "full"),
        help="Shorter side at which larger frames are painted before they are finished at full size; auto:"
             " what the style was trained for.")
    codec: str | None = option(None, "Output", words=tuple(CODECS),
        help="[default: by the output's suffix; h264 for .mp4]")
    crf: float | None = option(None, "Output", "number", 0, 63,
        help="Quality of the encoder: lower is better.")
    preset: str | None = option(None, "Output", metavar="NAME",
        help="How hard the encoder tries, by x264's names. [default: the codec's; h264 veryfast]")
    pixel_format: str | None = option(None, "Output", metavar="NAME",
        help="What is stored, by FFmpeg's name: yuv420p10, yuv422p, … [default: what players show]")
    stream: str | None = option(None, "Output", words=("y4m", "png", "ppm", "jpeg"),
        help="What goes to the standard output if OUTPUT is -. [default: y4m]")
    start: Fraction | None = option(None, "Time and size", "time", most=1e8,
        help="Begin this long after the first frame.")
    duration: Fraction | None = option(None, "Time and size", "time", most=1e8,
        help="Stop after this long.")
    decoder: str = option("auto", "Footage", words=("auto", "decord", "pyav"),
        help="auto takes decord for CUDA, as long as it agrees with PyAV.")
    max_pixels: int = option(MAX_PIXELS, "Footage", "whole", 1,
        help="Refuse larger pictures (width x height), by what their header says.")
    deinterlace: str = option("auto", "Footage", words=DEINTERLACE,
        help="Make whole frames of interlaced footage.")
    on_error: str = option("stop", "Damaged files", words=ON_ERROR,
        help="What a damaged frame does: stop, skip it with a note, or keep the source's.")
    """Where the network returns NaN or infinity, 'stop' stops the run too; 'skip' and 'keep' both keep the
    source's frame."""
    strict: bool = option(False, "Damaged files", "flag",
        help="Any damage of the source is an error.")
    fps: Fraction | None = option(None, "Footage", "rate",
        help="Frames a second of a folder of frames. [default: 24]")
    overwrite: bool = option(False, "Output", "flag",
        help="Replace what is there.")
    resume: bool = option(False, "Long films, many machines", "flag",
        help="Go on with what a run that was stopped or killed has left; and leave it, if stopped.")
    agreed: Path | None = None
    """Folder through which several runs agree on the values of 'auto' (see `engine.agreed`)."""
    serial: bool = False
    """Run without threads between the stages, for debugging; the result is the same."""
    onnx: OnnxOptions = field(default_factory=OnnxOptions)
    _: KW_ONLY
    hdr: str = option("sdr", "Output", words=("sdr", "keep"),
        help="keep: HDR stays HDR (10 bits, HEVC or AV1) instead of being tone-mapped.")
    lut: Path | None = option(None, "Footage", "file", metavar="FILE.cube",
        help="Send log footage through this colour table before it is painted.")
    painted_film: Path | None = None
    """A video or a folder of frames that shows the source, every frame painted elsewhere: takes the place of
    the style."""
    painted_fps: Fraction | None = None
    """Frames a second of `painted_film`; None takes its own rate, or the source's if it has none."""
    carried: Path | None = None
    """Painted frames of this film, whose strokes are carried into those around them."""
    key_frames: int | Literal["auto"] = option(1, "Speed", "whole", 1, 4, ("auto",), "auto|1..4",
        help="Paint every Nth frame or more, and draw those between from both sides by the source's motion:"
             " faster.")
    twos: bool = option(False, "Look", "flag",
        help="Hold each drawing for two or three frames, as anime does, while the camera moves on.")
    encoder: str = option("auto", "Speed", words=ENCODERS,
        help="gpu: encode on whatever graphics card is here (NVENC, Quick Sync, AMF, VideoToolbox); auto: on"
             " the one that paints.")
    strip_location: bool = option(False, "Output", "flag",
        help="Leave out the GPS location: tags, timed metadata tracks, GPS subtitles and EXIF data.")
    sky: str | Path | None = option(None, "Look", metavar="keep|auto|day|dusk|night|FILE",
        help="Replace the sky with a painted one or with your own image; auto follows the time of day in the"
             " footage. [default: the style's own]")
    glow: float | None = option(None, "Look", "number", 0, 1,
        help="Bloom and diffusion around bright areas. [default: the style's own]")
    faces: str | None = option(None, "Look", words=("keep", "anime"),
        help="anime: draw people as anime characters; downloads face models at first use. [default: the"
             " style's own]")
    face_strength: float = option(1.0, "Look", "number", 0, 1,
        help="How far --faces anime departs from the filmed face.")
    only: str | None = option(None, "Look", words=("people", "background"),
        help="Stylize only this part, and leave the rest as filmed.")
    mask: Path | None = option(None, "Look", "path", metavar="FILE|DIR",
        help="Your own matte (image, image sequence or video): white is stylized, black stays as filmed.")
    # fmt: on

    def __post_init__(self) -> None:
        object.__setattr__(self, "style", spelled(self.style))
        if self.sky is not None:
            word = self.sky.lower() if isinstance(self.sky, str) else None
            object.__setattr__(self, "sky", word if word in SKIES else Path(self.sky))
        check(self)
        if self.twos and self.hdr == "keep":
            raise ConfigError(
                "--twos can't be combined with --hdr keep: each HDR frame has its own brightness"
            )
        if self.painted_fps is not None and not 0 < self.painted_fps <= 1000:
            raise ConfigError(f"painted_fps must be in (0, 1000], got {float(self.painted_fps):g}")
        if self.duration == 0:
            raise ConfigError("duration must be more than 0 seconds")
        _ = self.reading

    @property
    def paints(self) -> bool:
        """Whether these settings change the picture at all."""
        something = self.style != "none" or self.like is not None or self.painted_film is not None
        return (something or self.effects.draws) and self.strength > 0

    @property
    def effects(self) -> Effects:
        """The compositing options; those that aren't set are the style's own."""
        preset = preset_of(self.style)
        sky = self.sky or preset.sky
        return Effects(
            sky=None if sky == "keep" else sky,
            glow=preset.glow if self.glow is None else self.glow,
            faces=self.face_strength if (self.faces or preset.faces) == "anime" else 0.0,
            only=self.only,
            mask=self.mask and Path(self.mask),
        )

    @property
    def reading(self) -> ReadSettings:
        """The settings that say how the source is read.

        Raises:
            ConfigError: one is out of range.
        """
        return ReadSettings(self.max_pixels, self.deinterlace, self.on_error, self.strict, self.fps)


OPTIONS: Mapping[str, Option] = {
    one.name: one.metadata["option"] for one in fields(StylizeSettings) if one.metadata
}
"""What is said of those settings that are options."""


def check(settings: Any) -> None:
    """Check the fields of a dataclass that are called like options; None is right where it is the default.

    But `codec`, as some outputs have one that isn't offered: gif, say.

    Raises:
        ConfigError: one can't be what it is.
    """
    for one in fields(settings):
        value = getattr(settings, one.name)
        if one.name in OPTIONS and one.name != "codec" and not (value is None is one.default):
            OPTIONS[one.name].check(one.name, value)

"""Declares each option once, with its default, its valid values, its help text and where it is offered.

The command line, config.toml, the environment variables, style files, the HTTP API, the ComfyUI nodes and the
web UI's sliders all derive from it. `engine.settings` validates the values and fills in the style's.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import KW_ONLY, dataclass, field, fields
from enum import Flag, auto
from fractions import Fraction
from math import inf
from pathlib import Path
from typing import Any, Literal, TypeVar

from scenivid.errors import ArgumentTypeError, ConfigError
from scenivid.machine.arguments import describe_value, is_number
from scenivid.machine.times import FrameCount
from scenivid.styles.onnx.options import OnnxOptions
from scenivid.video.formats import AUDIO_MODES
from scenivid.video.reading.settings import DEINTERLACE, MAX_PIXELS, ON_ERROR, ORDERS, TONE_MAPS
from scenivid.video.size import OutputSize
from scenivid.video.writing.encoding.codecs import CODECS, ENCODERS

OptionKind = Literal["text", "flag", "file", "path", "number", "integer", "time", "rate", "size"]
T = TypeVar("T")
EMPTY_STYLE = "the style is empty: name one from `scenivid styles list`, or write none for no style"
DEFAULT_STYLE = "anime"
SCENE_STYLE = "scene"
"""The default where `anime` can't serve. It was the default in releases 1.5 and 1.6."""
PLAIN_STYLE = "aozora"
"""The default where nothing is drawn, as in `live`. It was the default everywhere up to release 1.4."""
MAX_SUGGESTED = 100
"""Key poses that `frame --suggest` and the web UI export at most."""
PROPAGATIONS = "auto", "cels", "flow"
"""The values of `--propagation`."""


class Use(Flag):
    """Where an option is offered besides `stylize`, `batch` and their configuration."""

    STYLE_FILES = auto()
    """It describes a style, rather than a source, an output or a machine. The HTTP API accepts it too."""
    LIVE = auto()
    """`scenivid live` has it. With `STYLE_FILES`, so have the ComfyUI nodes, unless it is a file."""


STYLE_FILES, LIVE = Use.STYLE_FILES, Use.LIVE
NOWHERE_ELSE = Use(0)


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
    opposite: str | None = None
    """The name of the command-line flag that turns a flag off."""
    used_in: Use = NOWHERE_ELSE
    slider: tuple[float, float] | None = None
    """The ends of the web UI's slider, if the valid range is too wide for it."""
    affects_analysis: bool = True
    """If not, the web UI doesn't analyse a preview's earlier frames again when the value changes."""

    @property
    def is_numeric(self) -> bool:
        return self.kind in ("number", "integer", "time")

    def check(self, name: str, value: Any) -> Any:
        """Return `value`, with a number in the option's own type, whether it was written as 7 or 7.0.

        Raises:
            ConfigError: it is neither one of `choices` nor a number within the range.
        """
        if self.kind == "size":
            OutputSize.parse(value)
        if self.kind == "time" and isinstance(value, FrameCount):
            return value
        choices = ", ".join(self.choices)
        is_word = isinstance(value, str) and bool(choices)
        if (is_word and value in self.choices) or not (choices or self.is_numeric):
            return value
        allowed = f"one of {choices}"
        if self.is_numeric:
            low, high = self.minimum, self.maximum
            if is_number(value) and low <= value <= high and (self.kind != "integer" or value % 1 == 0):
                return (
                    int(value) if self.kind == "integer" else value if self.kind == "time" else float(value)
                )
            limits = f"{low:g} to {high:.10g}" if high < inf else f"at least {low:g}"
            allowed = f"{choices} or {limits}" if choices else limits
            if is_number(value):
                raise ConfigError(f"{name} must be {allowed}, got {value}")
        if is_word:
            raise ConfigError(f"{name} must be {allowed}, got {value!r}")
        raise ArgumentTypeError(f"{name} must be {allowed}, got {describe_value(value)}")


def option(default: T, *args: Any, **kwargs: Any) -> T:
    """Declare a field that is also a command-line option. The other arguments are those of `Option`."""
    return field(default=default, metadata={"option": Option(*args, **kwargs)})


# fmt: off
@dataclass(frozen=True)
class SettingsFields:
    """The fields of `StylizeSettings`. New ones go last, since callers and workflows rely on the order."""

    style: str = option(DEFAULT_STYLE, "Style", metavar="NAME|FILE", used_in=LIVE,
        help="A name from `scenivid styles list`, none, or a .toml, .safetensors or .onnx file.")
    strength: float = option(1.0, "Style", "number", 0, 1, used_in=STYLE_FILES | LIVE, affects_analysis=False,
        help="Style strength; 0 is the source, 1 the full style.")
    """A model with a strength input uses smaller brushes and gentler colour, down to 0.25. Below that, and
    for other models, frames are blended with the source in gamma-encoded RGB, which is perceptually even."""
    ink: float | None = option(None, "Style", "number", 0, 1,
        used_in=STYLE_FILES | LIVE, affects_analysis=False,
        help="Darkness of the outlines. [default: from the style]")
    guard: str = option("off", "Style", choices=("off", "on"), used_in=STYLE_FILES,
        help="Restore the source where a model hallucinates, such as foliage in the sky.")
    style_image: Path | None = option(None, "ONNX models", "file", metavar="IMAGE",
        used_in=STYLE_FILES | LIVE,
        help="Reference image for ONNX models that take one.")
    style_predictor: Path | None = option(None, "ONNX models", "file", metavar="FILE.onnx", used_in=LIVE,
        help="ONNX model that encodes the reference image. [default: found next to the model]")
    like: Path | None = option(None, "Style", "file", metavar="IMAGE", used_in=STYLE_FILES | LIVE,
        help="Apply the palette and tone of this image on top of the style.")
    consistency: float = option(0.7, "Deflickering", "number", 0, 1, used_in=STYLE_FILES | LIVE,
        help="Amount of deflickering; 0 turns it off, 1 is the most stable.")
    flow: str = option("auto", "Deflickering", choices=("auto", "raft-large", "raft-small", "dis", "none"),
        used_in=LIVE,
        help="Optical flow method; auto is RAFT on CUDA, downloaded at first use, and otherwise DIS.")
    flow_weights: Path | None = option(None, "Deflickering", "file", used_in=LIVE,
        help="Load the RAFT weights from this file.")
    device: str = option("auto", "Performance", metavar="auto|cpu|cuda[:N]|mps|xpu[:N]", used_in=LIVE,
        help="Device for inference; auto is a CUDA GPU if PyTorch can use one, and otherwise the CPU."
        " Apple (mps) and Intel (xpu) GPUs are used only on request.")
    precision: str = option("auto", "Performance", choices=("auto", "fp32", "bf16", "fp16", "int8"),
        used_in=LIVE,
        help="Numeric precision of inference.")
    batch: int | Literal["auto"] = option("auto", "Performance", "integer", 1, choices=("auto",),
        help="Frames per batch on a GPU. It changes a pixel by at most one level of 255.")
    tile: int | Literal["auto", "none"] = option("auto", "Performance", "integer", 1,
        choices=("auto", "none"), used_in=LIVE,
        help="Run inference in tiles of N pixels to save memory; none disables tiling.")
    engine: str = option("auto", "Performance", choices=("auto", "torch", "openvino"), used_in=LIVE,
        help="Inference backend on the CPU; auto prefers OpenVINO.")
    inference_size: int | Literal["auto", "full"] = option("auto", "Time and size", "integer", 64,
        choices=("auto", "full"), used_in=STYLE_FILES | LIVE,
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
        help="Start at 12.5, 1:30, 98f or 0:00:04:09.")
    """Like `duration` and `end`, it may hold a `FrameCount` until `resolve_times` has seen the source."""
    duration: Fraction | None = option(None, "Time and size", "time", maximum=1e8,
        help="Stop after this duration.")
    decoder: str = option("auto", "Input", choices=("auto", "decord", "pyav"),
        help="Video decoder; auto is PyAV on a CPU, and decord on CUDA unless its frames differ from"
             " PyAV's.")
    max_pixels: int = option(MAX_PIXELS, "Input", "integer", 1, used_in=LIVE,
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
        help="Replace existing output, or a stopped run.")
    resume: bool = option(False, "Long videos and clusters", "flag",
        help="Continue a stopped run; never replace it.")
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
    interpolate: int | Literal["auto"] = option(1, "Performance", "integer", 1, 4, ("auto",), "auto|1..4",
        used_in=LIVE,
        help="Frame interpolation: run the model on about every Nth frame only; saves time with slow models.")
    twos: bool = option(False, "Style", "flag", opposite="no-twos", used_in=STYLE_FILES,
        help="Animate on twos: hold each drawing for two or three frames while the camera moves smoothly.")
    encoder: str = option("auto", "Performance", choices=ENCODERS,
        help="gpu uses a hardware encoder (NVENC, Quick Sync, AMF, VideoToolbox); auto uses one only if"
             " inference runs on that GPU.")
    strip_location: bool = option(True, "Output", "flag", opposite="keep-location",
        help="Remove the GPS location from tags, metadata tracks, subtitles and EXIF data, or keep it."
             " [default: remove]")
    sky: str | Path | None = option(None, "Style", metavar="keep|auto|day|dusk|night|FILE",
        used_in=STYLE_FILES | LIVE,
        help="Replace the sky with a painted one or your own image. [default: from the style]")
    glow: float | None = option(None, "Style", "number", 0, 1,
        used_in=STYLE_FILES | LIVE, affects_analysis=False,
        help="Bloom around bright areas. [default: from the style]")
    faces: str | None = option(None, "Style", choices=("keep", "anime"), used_in=STYLE_FILES | LIVE,
        help="Redraw faces in anime style, with downloaded models. [default: from the"
             " style]")
    face_strength: float = option(1.0, "Style", "number", 0, 1,
        used_in=STYLE_FILES | LIVE, affects_analysis=False,
        help="Strength of --faces anime.")
    only: str | None = option(None, "Style", choices=("all", "people", "subjects", "background"),
        used_in=STYLE_FILES | LIVE, affects_analysis=False,
        help="Stylize only this part and leave the rest as filmed. Subjects are people, animals, and what "
             "they hold or ride.")
    mask: Path | None = option(None, "Style", "path", metavar="FILE|DIR",
        used_in=LIVE, affects_analysis=False,
        help="Matte as an image, image sequence or video; white, opaque or any class but 0 is stylized.")
    quality: str = option("standard", "Time and size", choices=("draft", "standard", "best"),
        help="draft is fastest and at most 540p; with best, scene and anime draw every frame, at up to"
             " 1080p.")
    size: str | None = option(None, "Time and size", "size", metavar="720p|WxH|50%|source",
        help="Output size, as the shorter side, a bounding box or a percentage; the aspect ratio is kept."
             " [default: source; at most 540p for video with --quality draft]")
    sky_seed: int = option(0, "Style", "integer", 0, 2**31, used_in=STYLE_FILES | LIVE,
        help="0 paints the source's weather; every other number gives another composition of clouds.")
    sky_drift: float = option(1.0, "Style", "number", 0, 20, used_in=STYLE_FILES | LIVE,
        help="Speed of the painted clouds, which otherwise follow the filmed ones;"
             " 0 stops them, and the twinkling of stars.")
    sky_detect: str = option("careful", "Style", choices=("careful", "eager"), used_in=STYLE_FILES | LIVE,
        help="eager also replaces a sky that the model is unsure of.")
    line_width: float = option(1.0, "Style", "number", 0.25, 3,
        used_in=STYLE_FILES | LIVE, affects_analysis=False,
        help="Factor on the width of the lines of scene, ink and anime.")
    layers: str | None = option(None, "Style", choices=("off", "on"), used_in=STYLE_FILES | LIVE,
        help="Draw people and animals as cels in front of a painted background; for scene, ink and anime."
             " [default: from the style]")
    exposure: float = option(0.0, "Style", "number", -4, 4,
        used_in=STYLE_FILES | LIVE, affects_analysis=False, slider=(-1.5, 1.5),
        help="Brightness of the result, in stops; it is added to that of the style's grade.")
    saturation: float = option(1.0, "Style", "number", 0, 4,
        used_in=STYLE_FILES | LIVE, affects_analysis=False, slider=(0, 2),
        help="Factor on the saturation of the result; 0 is black and white.")
    keep_face: tuple[str, ...] | None = None
    """Faces that `faces="anime"` leaves undrawn, each as `X%,Y%[@TIME]`."""
    auto_exposure: str = option("on", "Style", choices=("on", "off"), used_in=STYLE_FILES | LIVE,
        help="Let scene, ink and anime correct dull light and colour casts; off keeps the filmed light and"
             " people's filmed colours, for graded footage.")
    character: tuple[str, ...] | None = None
    """Colours, eyes, lips, beards and glasses for `faces="anime"`, each as `[X%,Y%[@TIME]:]KEY=VALUE,...`."""
    audio: str = option("auto", "Output", choices=AUDIO_MODES,
        help="auto converts the audio of an .mp4 to AAC unless it is AAC or MP3, so that it plays everywhere;"
             " copy keeps every codec that the container can store.")
    tone_map: str = option("auto", "Input", choices=TONE_MAPS,
        help="Curve from HDR to SDR. phone is darker and keeps more highlights; auto uses it for HLG with a"
             " phone's metadata.")
    face_recognition: str = option("on", "Style", choices=("on", "off"), used_in=STYLE_FILES | LIVE,
        help="Match people across shots by their faces, which are compared on this computer only; off matches"
             " them by their colours alone.")
    order: str = option("auto", "Input", choices=ORDERS, used_in=LIVE,
        help="Order of an image sequence: by name, by the time or the counter in the names, by a counter"
             " that wraps from 9999 to 0001, or by a value with a sign or decimals. If several are plausible,"
             " auto compares the images.")
    captions: str | None = option(None, "Style", choices=("keep", "stylize"),
        used_in=STYLE_FILES | LIVE, affects_analysis=False,
        help="keep shows burnt-in captions and logos as they were filmed. [default: from the style]")
    end: Fraction | None = option(None, "Time and size", "time", maximum=1e8,
        help="Stop before this time, in place of --duration.")
    shots: Path | str | Sequence[Any] | None = None
    """Settings for single shots: a TOML file, or its entries as mappings. They become `ShotEntry` objects."""
    update: bool = False
    """Replace an output that scenivid has written, and copy those of its shots that are unchanged."""
    outside: str = option("keep", "Output", choices=("keep", "transparent"),
        help="Keep what --only, --mask or --object leaves out as filmed, or write it as alpha, for"
             " compositing.")
    object: tuple[str, ...] | None = None
    """Things to follow, each as `POINTS[@TIME]:ACTION`: keep, draw, colour=COLOUR or only."""
# fmt: on


OPTIONS: Mapping[str, Option] = {
    item.name: item.metadata["option"] for item in fields(SettingsFields) if item.metadata
}
"""The `Option` of each setting that has one, by field name."""


def options_used_in(use: Use) -> tuple[str, ...]:
    """The field names of the options that have all of these uses."""
    return tuple(name for name, declared in OPTIONS.items() if use in declared.used_in)


LOOK_OPTIONS = (
    "style",
    *(name for name in options_used_in(STYLE_FILES) if name != "face_recognition"),  # it spans all shots
    "style_predictor",
    "mask",
    "keep_face",
    "character",
    "object",
)
"""The settings that affect only the look, which an entry of `--shots` can change."""

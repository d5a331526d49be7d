"""All options of `scenivid stylize`, which config.toml and the environment can also set for the web UI."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from scenivid.anime.character_choices import NAMED_VALUES
from scenivid.options import OPTIONS, PROPAGATIONS, Option, SettingsFields


@dataclass(frozen=True)
class CommandOption(Option):
    """An `Option` as a command takes it."""

    default: object = None
    repeats: bool = False
    is_shared: bool = True
    """Whether a top-level key of config.toml, or `SCENIVID_<OPTION>`, sets it for all commands."""


_SINGLE_VIDEO = ("start", "duration", "end", "stream")
_RANGES = ("auto", "signed", "unit", "byte")
_NAMED_VALUES = "; ".join(f"{key}, one of {', '.join(names)}" for key, names in NAMED_VALUES.items())

# fmt: off
COMMAND_OPTIONS: Mapping[str, CommandOption] = {
    name: CommandOption(
        **vars(option), default=getattr(SettingsFields, name), is_shared=name not in _SINGLE_VIDEO
    )
    for name, option in OPTIONS.items()
} | {
    "character": CommandOption("Style", metavar="[X%,Y%[@TIME]:]KEY=VALUE,...", repeats=True,
        help="Choose how --faces anime draws the person at this point in every shot, or everyone; repeatable."
             " The keys are skin, hair, eyes, lips and frames, each #RRGGBB, #RGB or a CSS colour name"
             f" (hair also takes words such as blonde, and lips takes none); {_NAMED_VALUES}."
             " POINT:is=POINT says that a face is, in its shot, the person at the second point, and"
             " POINT:is=other that it is somebody else."),
    "keep_face": CommandOption("Style", metavar="X%,Y%[@TIME]", repeats=True, is_shared=False,
        help="Leave the face at this point undrawn by --faces anime, for as long as it is tracked in its"
             " shot. TIME defaults to --start. Repeat the option for more faces."),
    "object": CommandOption("Style", metavar="POINTS[@TIME]:ACTION", repeats=True, is_shared=False,
        help="Follow the thing at a point such as 64%,20% through the video; repeatable. The action is keep"
             " (as filmed), draw (never as skin, hair, a face or sky), colour=COLOUR or only (stylize nothing"
             " else); begin it with part, or whole, to select less or more. Further points add (+X%,Y%) or"
             " subtract (-X%,Y%), and four numbers are a box. It needs the extra objects."),
    "shots": CommandOption("Style", "file", metavar="FILE", is_shared=False,
        help="Options for single shots, in a file such as `scenivid shots` prints."),
    "painted": CommandOption("Style", "path", metavar="IMAGE[@TIME]|DIR", repeats=True, is_shared=False,
        help="Animate painted keyframes or sheets (see `scenivid frame`); repeatable. @TIME, or a frame"
             " number in its name, places an image. Transparent areas show the style if you pass"
             " --style. Otherwise they show the source, or stay clear in ProRes and PNG."),
    "propagation": CommandOption("Style", choices=PROPAGATIONS, default="auto", is_shared=False,
        help="How --painted moves the paint: cels cuts out the figures and moves them stiffly over one"
             " background, and flow moves each pixel by optical flow. auto chooses for each shot."),
    "update": CommandOption("Output", "flag", default=False, is_shared=False,
        help="Replace an output of scenivid, and render only the shots that have changed."),
    "serial": CommandOption("Performance", "flag", default=False, help="No threads between the stages."),
    "workers": CommandOption("Long videos and clusters", "integer", 1, choices=("auto",), is_shared=False,
        help="Number of worker processes; auto is one per GPU or per four cores. A single video is split at"
             " scene cuts. The output is the same for any number. [default: 1; auto with --ray]"),
    "ray": CommandOption("Long videos and clusters", metavar="local|ADDRESS", is_shared=False,
        help="Run on a Ray cluster. All nodes need access to the input and output."),
    "onnx_layout": CommandOption("ONNX models", choices=("auto", "nchw", "nhwc"), default="auto",
        help="Tensor layout of an ONNX model."),
    "onnx_range": CommandOption("ONNX models", choices=_RANGES, default="auto",
        help="Value range of an ONNX model: -1..1, 0..1 or 0..255."),
    "onnx_output_range": CommandOption("ONNX models", choices=_RANGES, default="auto",
        help="Value range of its output, if that differs from the input's."),
    "onnx_channels": CommandOption("ONNX models", choices=("rgb", "bgr"), default="rgb",
        help="Channel order of an ONNX model."),
    "onnx_tensorrt": CommandOption("ONNX models", "flag", default=False,
        help="Compile an ONNX model with TensorRT (NVIDIA GPUs). The first run takes minutes."),
    "json": CommandOption("Logging", "flag", default=False, help="Print the result as JSON on stdout."),
    "progress": CommandOption("Logging", choices=("auto", "plain", "json"), default="auto",
        help="Progress format on stderr; auto is a bar on a terminal and plain lines elsewhere."),
    "quiet": CommandOption("Logging", "flag", default=False, help="Print only errors and warnings."),
    "log_file": CommandOption("Logging", "file", help="Append all messages to this file, with timestamps."),
    "verbose": CommandOption("Logging", "flag", is_shared=False, help="Print more details on stderr."),
    "debug": CommandOption("Logging", "flag", is_shared=False, help="Show the traceback of an error."),
}
"""By Python name: the `OPTIONS`, the settings that have no `Option`, and what the command itself acts on."""
# fmt: on

"""Ignores the defaults from config.toml and the environment that don't apply to a run.

A default serves many runs, so `crf = 20` must not prevent writing a PNG. On the command line, the same option
is a mistake, which the command or the engine reports.
"""

from __future__ import annotations

from collections.abc import Callable, Container, Mapping
from dataclasses import dataclass
from functools import cached_property
from typing import Any

from scenivid.engine.keywords import check_toml_value
from scenivid.engine.people.face_point import parse_character
from scenivid.engine.resolved_style import ResolvedStyle, resolve_style
from scenivid.objects.selection import has_only
from scenivid.options import SettingsFields
from scenivid.styles.names import canonical_name


@dataclass
class Arguments:
    """The values of a command's parameters, by their Python names."""

    values: dict[str, Any]
    given: Container[str]
    """The names of those that the user has set or configured."""

    def __getitem__(self, name: str) -> Any:
        """None if the command has no such parameter."""
        return self.values.get(name)

    @cached_property
    def style(self) -> ResolvedStyle:
        return resolve_style(canonical_name(self["style"] or "none"), check_toml_value)

    def style_option(self, name: str) -> Any:
        """The user's value of an option, or else the style's."""
        return (
            self[name] if name in self.given else self.style.options.get(name, getattr(SettingsFields, name))
        )

    def reset_inapplicable(self, rules: Rules, defaults: Mapping[str, Any]) -> dict[str, Any]:
        """Reset and return what doesn't apply. `defaults` are the built-in values of configured options."""
        ignored = {}
        for name, applies in rules.items():
            if name in defaults and self[name] != defaults[name] and not applies(self):
                ignored[name] = self.values[name] = defaults[name]
        return ignored


Rule = Callable[[Arguments], object]
"""Returns whether an option applies."""
Rules = Mapping[str, Rule]
"""By parameter name. Each rule sees the values that the earlier ones have left."""


def only_with(name: str) -> Rule:
    """The rule of an option that needs another parameter."""
    return lambda arguments: arguments[name]


def not_with(*names: str) -> Rule:
    """The rule of an option that conflicts with other parameters."""
    return lambda arguments: all(arguments[name] is False or arguments[name] in (None, ()) for name in names)


def has_images(*names: str) -> Rule:
    """The rule of `--fps`: one of these inputs is an image or an image sequence, or may be."""

    def applies(arguments: Arguments) -> bool:
        from scenivid.video.container import is_pipe
        from scenivid.video.open import is_image_source

        return any(is_pipe(arguments[name]) or is_image_source(arguments[name]) for name in names)

    return applies


def _is_onnx(arguments: Arguments) -> bool:
    return arguments.style.file.base.lower().endswith(".onnx")


def _draws_characters(arguments: Arguments) -> bool:
    has_paints = any(one.skin or one.hair for _, one in map(parse_character, arguments["character"]))
    has_cels = arguments.style_option("layers") == "on"
    return bool(arguments.style_option("faces") == "anime" and (has_cels or not has_paints))


def _has_cut_out(arguments: Arguments) -> bool:
    has_mask = arguments["mask"] or arguments["shots"] or has_only(arguments["object"])
    return bool(has_mask) or arguments.style_option("only") not in (None, "all")


def _has_no_pipe(arguments: Arguments) -> bool:
    return all(str(arguments[name]) != "-" for name in ("source", "stylized", "output"))


def _is_moving(arguments: Arguments) -> bool:
    from scenivid.video.open import is_image_source

    return not (arguments["source"].is_file() and is_image_source(arguments["source"]))


def _output_takes(name: str) -> Rule:
    def applies(arguments: Arguments) -> bool:
        from scenivid.video.patterns import default_output
        from scenivid.video.writing.writer import supported_options

        codec = arguments["codec"]
        output = arguments["output"] or default_output(arguments["source"], "", codec)
        return name in supported_options(output, codec, arguments["stream"], _is_moving(arguments))

    return applies


STYLE_RULES: Rules = {
    "onnx_layout": _is_onnx,
    "onnx_range": _is_onnx,
    "onnx_output_range": _is_onnx,
    "onnx_channels": _is_onnx,
    "onnx_tensorrt": _is_onnx,
    "style_image": _is_onnx,
    "style_predictor": _is_onnx,
    "character": _draws_characters,
    "outside": _has_cut_out,
    "propagation": only_with("painted"),
    "flow_weights": lambda arguments: arguments["flow"].startswith("raft"),
    "hdr": lambda arguments: not (arguments["lut"] or arguments.style_option("twos")),
    "twos": lambda arguments: arguments["hdr"] != "keep",
    "lut": lambda arguments: arguments["hdr"] != "keep",
}
"""The options of the commands that stylize, as far as they depend on other options."""
SPAN_RULES: Rules = {"duration": not_with("end"), "end": not_with("duration")}
FILE_RULES: Rules = {
    **SPAN_RULES,
    "fps": has_images("source"),
    "start": _is_moving,
    "decoder": lambda arguments: str(arguments["source"]) != "-",
    "resume": _has_no_pipe,
    "update": _has_no_pipe,
    "workers": _has_no_pipe,
    "ray": _has_no_pipe,
    "as_json": lambda arguments: str(arguments["output"]) != "-",
    "stream": lambda arguments: str(arguments["output"]) == "-",
    **{name: _output_takes(name) for name in ("codec", "crf", "preset", "pixel_format", "hdr")},
}
"""The same as far as they depend on the input and the output."""

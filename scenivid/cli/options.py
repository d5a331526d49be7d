"""Options that several commands share, and their help headings. Most are generated from `options`."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

import click
from click.core import ParameterSource

from scenivid.anime.character_choices import NAMED_VALUES
from scenivid.cli import terminal
from scenivid.cli.parameters import (
    CheckedText,
    CountOrWord,
    FiniteRange,
    FrameRate,
    NonEmptyPath,
    Seconds,
)
from scenivid.engine.configuration import SINGLE_VIDEO, group_onnx_options
from scenivid.engine.people.face_point import parse_character
from scenivid.engine.resolved_style import STYLE_OPTIONS
from scenivid.engine.settings import StylizeSettings, merge_settings
from scenivid.machine.filenames import resolve_unicode_form
from scenivid.options import LIVE, OPTIONS, PLAIN_STYLE, Option, options_used_in
from scenivid.video.size import OutputSize

Decorator = Callable[[Callable[..., Any]], Callable[..., Any]]

LOGGING_HEADINGS = {"Logging": "json progress quiet log-file verbose debug help help-all"}
_EXTRA_OPTIONS = {
    "Style": "character one-cast keep-face shots painted propagation",
    "Deflickering": "",
    "Time and size": "rate loop size",
    "Input": "as",
    "Output": "update",
    "Performance": "",
    "Long videos and clusters": "workers ray shard",
    "Damaged files": "",
    "ONNX models": "onnx-layout onnx-range onnx-output-range onnx-channels onnx-tensorrt",
}
"""The headings in order, each with its options that aren't declared in `scenivid.options`."""
_FLAGS = {name: name.replace("_", "-") for name in OPTIONS}
VIDEO_HEADINGS = {
    heading: " ".join([*(_FLAGS[name] for name in OPTIONS if OPTIONS[name].heading == heading), extra])
    for heading, extra in _EXTRA_OPTIONS.items()
} | LOGGING_HEADINGS
"""Help headings of the commands that render video."""
json_option = click.option("--json", "as_json", is_flag=True, help="Print the result as JSON on stdout.")


def progress_options(function: Callable[..., Any]) -> Callable[..., Any]:
    """Add --progress, --quiet and --log-file, which configure `terminal` and the progress display."""
    return _add_shared(function, _PROGRESS)


def stylize_options(function: Callable[..., Any]) -> Callable[..., Any]:
    """Add all options that `stylize` and `batch` share."""
    return _add_shared(function, _STYLIZE)


def live_options(function: Callable[..., Any]) -> Callable[..., Any]:
    """Add those of the `stylize_options` that apply to `live`."""
    names = [*(_FLAGS[name] for name in options_used_in(LIVE)), _EXTRA_OPTIONS["ONNX models"]]
    options = {name: _STYLIZE[name] for name in " ".join(names).split()}
    return _add_shared(function, options | {"style": setting_option("style", PLAIN_STYLE)})


def shared_options(names: str) -> Decorator:
    """Add some of the `stylize_options`; `names` are separated by spaces."""
    return lambda function: _add_shared(function, {name: _STYLIZE[name] for name in names.split()})


def setting_option(name: str, default: object = None) -> Decorator:
    """Add the option for a field of `StylizeSettings`, with the field's default unless one is given."""
    option, value = OPTIONS[name], default or getattr(StylizeSettings, name)
    return click.option(
        f"--{_FLAGS[name]}" + (f"/--{option.opposite}" if option.opposite else ""),
        name,
        type=_parameter_type(option),
        is_flag=option.kind == "flag",
        default=value,
        show_default=value is not None and option.kind != "flag",
        metavar=option.metavar,
        help=option.help,
    )


def build_settings(values: Mapping[str, Any]) -> StylizeSettings:
    """Resolve the values of options. The style fills in those of its own that the user hasn't set."""
    context = click.get_current_context(silent=True)
    sources = {name: context and context.get_parameter_source(name) for name in ("style", *STYLE_OPTIONS)}
    unset = [name for name in sources if sources[name] is ParameterSource.DEFAULT]
    return merge_settings(None, group_onnx_options({name: values[name] for name in values.keys() - unset}))


def _parameter_type(option: Option) -> click.ParamType[Any] | None:
    if option.kind == "number":
        return FiniteRange(option.minimum, option.maximum)
    if option.kind == "integer":
        return CountOrWord(*option.choices) if option.choices else click.IntRange(int(option.minimum))
    if option.choices:
        return click.Choice(option.choices)
    types = {
        "file": NonEmptyPath(dir_okay=False),
        "path": NonEmptyPath(),
        "time": Seconds(),
        "rate": FrameRate(),
        "size": CheckedText("size", OutputSize.parse),
    }
    return types.get(option.kind)


def _add_shared(function: Callable[..., Any], options: Mapping[str, Decorator]) -> Callable[..., Any]:
    """Add options that top-level keys of config.toml and `SCENIVID_<OPTION>` variables can also set."""
    for option in reversed([*options.values()]):
        function = option(function)
        function.__click_params__[-1].shared = True  # type: ignore[attr-defined]
    return function


def _progress(context: click.Context, parameter: click.Parameter, value: str) -> None:
    context.meta["scenivid.progress"] = value
    if value == "json":
        terminal.use_json()


def _quiet(context: click.Context, parameter: click.Parameter, value: bool) -> None:
    if value:
        terminal.quiet()


def _log_file(context: click.Context, parameter: click.Parameter, value: Path | None) -> None:
    if value is not None and not context.resilient_parsing:
        terminal.add_log_file(resolve_unicode_form(value))


_PROGRESS = {
    "progress": click.option(
        "--progress", type=click.Choice(["auto", "plain", "json"]), default="auto", show_default=True,
        expose_value=False, callback=_progress,
        help="Progress format on stderr; auto is a bar on a terminal and plain lines elsewhere."),
    "quiet": click.option("--quiet", "-q", is_flag=True, expose_value=False, callback=_quiet,
                          help="Print errors only."),
    "log-file": click.option(
        "--log-file", type=click.Path(path_type=Path, dir_okay=False), expose_value=False,
        callback=_log_file, help="Append all messages to this file, with timestamps."),
}  # fmt: skip
_STYLIZE = {_FLAGS[name]: setting_option(name) for name in OPTIONS if name not in SINGLE_VIDEO} | {
    "character": click.option(
        "--character", type=CheckedText("choices", parse_character), multiple=True,
        metavar="[X%,Y%[@TIME]:]KEY=VALUE,...",
        help="Choose how --faces anime draws the person at this point in every shot, or everyone;"
             " repeatable. The keys are"
             " skin, hair, eyes and lips, each #RRGGBB, #RGB or a CSS colour name (hair also takes words"
             " such as blonde, and lips takes none); "
             + "; ".join(f"{key}, one of {', '.join(names)}" for key, names in NAMED_VALUES.items()) + "."),
    "serial": click.option("--serial", is_flag=True, hidden=True, help="No threads between the stages."),
    "onnx-layout": click.option("--onnx-layout", type=click.Choice(["auto", "nchw", "nhwc"]), default="auto",
                                help="Tensor layout of an ONNX model."),
    "onnx-range": click.option("--onnx-range", type=click.Choice(["auto", "signed", "unit", "byte"]),
                               default="auto",
                               help="Value range of an ONNX model: -1..1, 0..1 or 0..255."),
    "onnx-output-range": click.option(
        "--onnx-output-range", type=click.Choice(["auto", "signed", "unit", "byte"]), default="auto",
        help="Value range of its output, if that differs from the input's."),
    "onnx-channels": click.option("--onnx-channels", type=click.Choice(["rgb", "bgr"]), default="rgb",
                                  show_default=True,
                                  help="Channel order of an ONNX model."),
    "onnx-tensorrt": click.option(
        "--onnx-tensorrt", is_flag=True,
        help="Compile an ONNX model with TensorRT (NVIDIA GPUs). The first run takes minutes."),
    "json": json_option,
}  # fmt: skip
SHARED = {*_STYLIZE, *_PROGRESS}
"""Names of the options that the stylizing commands share."""

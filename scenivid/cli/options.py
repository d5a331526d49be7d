"""Options that several commands share, and their help headings. They are generated from `COMMAND_OPTIONS`."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from pathlib import Path
from typing import Any

import click
from click.core import ParameterSource

from scenivid.cli import terminal
from scenivid.cli.parameters import CheckedText, CountOrWord, FiniteRange, FrameRate, NonEmptyPath, Seconds
from scenivid.engine.command_options import COMMAND_OPTIONS
from scenivid.engine.configuration import group_onnx_options
from scenivid.engine.people.face_point import parse_character
from scenivid.engine.resolved_style import STYLE_OPTIONS
from scenivid.engine.settings import StylizeSettings, merge_settings
from scenivid.machine.filenames import resolve_unicode_form
from scenivid.options import LIVE, PLAIN_STYLE, Option, options_used_in
from scenivid.video.size import OutputSize

Decorator = Callable[[Callable[..., Any]], Callable[..., Any]]

_FLAGS = {name: name.replace("_", "-") for name in COMMAND_OPTIONS}
_EXTRA_OPTIONS = {
    "Style": "one-cast",
    "Deflickering": "",
    "Time and size": "rate loop",
    "Input": "as",
    "Output": "",
    "Performance": "",
    "Long videos and clusters": "shard",
    "Damaged files": "",
    "ONNX models": "",
    "Logging": "help help-all",
}
"""The headings in order, each with its options that `stylize` doesn't have."""
VIDEO_HEADINGS = {
    heading: " ".join([*(_FLAGS[name] for name in _FLAGS if COMMAND_OPTIONS[name].heading == heading), extra])
    for heading, extra in _EXTRA_OPTIONS.items()
}
"""Help headings of the commands that render video."""
LOGGING_HEADINGS = {"Logging": VIDEO_HEADINGS["Logging"]}
_PROGRESS = ("progress", "quiet", "log_file")
_OTHER_NAMES = {"json": "as_json", "quiet": "-q"}
"""What click gets after the long flag: the name of the parameter, or a short flag."""


def json_option(function: Callable[..., Any]) -> Callable[..., Any]:
    """Add a --json that only the command's own table configures."""
    return setting_option("json")(function)


def progress_options(function: Callable[..., Any]) -> Callable[..., Any]:
    """Add --progress, --quiet and --log-file, which configure `terminal` and the progress display."""
    return _add_options(function, _PROGRESS)


def stylize_options(function: Callable[..., Any]) -> Callable[..., Any]:
    """Add all options that `stylize` and `batch` share."""
    shared = (name for name, option in COMMAND_OPTIONS.items() if option.is_shared)
    return _add_options(function, (name for name in shared if name not in _PROGRESS))


def live_options(function: Callable[..., Any]) -> Callable[..., Any]:
    """Add those of the `stylize_options` that apply to `live`."""
    onnx = (name for name in COMMAND_OPTIONS if name.startswith("onnx_"))
    return _add_options(function, (*options_used_in(LIVE), *onnx), style=PLAIN_STYLE)


def shared_options(names: str) -> Decorator:
    """Add some of the `COMMAND_OPTIONS`, configured as for `stylize`; `names` are separated by spaces."""
    return lambda function: _add_options(function, names.replace("-", "_").split())


def setting_option(name: str, default: object = None) -> Decorator:
    """Add one of the `COMMAND_OPTIONS`, with its default unless one is given. No top-level key sets it."""
    option = COMMAND_OPTIONS[name]
    value = default or option.default
    callback = {"progress": _progress, "quiet": _quiet, "log_file": _log_file}.get(name)
    return click.option(
        f"--{_FLAGS[name]}" + (f"/--{option.opposite}" if option.opposite else ""),
        _OTHER_NAMES.get(name, name),
        type=CheckedText("choices", parse_character) if name == "character" else _parameter_type(option),
        is_flag=option.kind == "flag",
        multiple=option.repeats,
        default=() if option.repeats else value,
        show_default=value is not None and option.kind != "flag",
        metavar=option.metavar,
        hidden=name == "serial",
        expose_value=callback is None,
        callback=callback,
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


def _add_options(
    function: Callable[..., Any], names: Iterable[str], **defaults: object
) -> Callable[..., Any]:
    for name in reversed([*names]):
        function = setting_option(name, defaults.get(name))(function)
        function.__click_params__[-1].shared = COMMAND_OPTIONS[name].is_shared  # type: ignore[attr-defined]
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

"""The base class of all commands: examples and headings in the help, and the user's defaults."""

from __future__ import annotations

import re
import textwrap
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Any

import click
from click.core import ParameterSource

from scenivid.cli import terminal
from scenivid.engine.applicability import Arguments, Rules
from scenivid.engine.command_options import COMMAND_OPTIONS, CommandOption
from scenivid.engine.configuration import Configuration, Default
from scenivid.errors import ConfigError
from scenivid.machine.filenames import resolve_unicode_form
from scenivid.options import OptionKind

BROKEN_PIPE = 141
"""Exit status if the reader of stdout closed the pipe, as if SIGPIPE had ended the process."""
_TERM_WIDTH = 30
"""Width of the option column in the help, so that the descriptions of all sections line up."""
_HELP_ALL = "scenivid.help_all"
"""Key in the context's `meta` that records --help-all."""
_NOTED = "scenivid.ignored"
"""The same for the ignored options that need no further note."""
HELP_OPTIONS = {"-h", "--help", "--help-all", "--version"}
"""Options that work even if the user's defaults are broken."""


class Command(click.Command):
    """A command with --debug and --verbose, whose help begins with examples that a test runs.

    Args:
        headings: maps each help heading to the names of its options, separated by spaces.
        common: names of the options that --help explains, separated by spaces. It only names the others,
            which --help-all explains. If empty, --help explains every option.
        rules: say when a default from config.toml or the environment applies.
    """

    def __init__(
        self,
        *args: Any,
        examples: tuple[str, ...] = (),
        headings: Mapping[str, str] | None = None,
        common: str = "",
        rules: tuple[Rules, ...] = (),
        **kwargs: Any,
    ) -> None:
        self.examples = examples
        self.headings = headings or {}
        self.common = common.split()
        self.rules = rules
        super().__init__(*args, **kwargs)
        self.params += [_flag("verbose", "-v"), _flag("debug")]
        self._help_all = click.Option(
            ["--help-all"],
            is_flag=True,
            is_eager=True,
            expose_value=False,
            hidden=not common,
            callback=_show_all,
            help="Show all options and exit.",
        )

    def get_params(self, context: click.Context) -> list[click.Parameter]:
        """Add --help-all, which like --help can't be set by config.toml or the environment."""
        return [*super().get_params(context), self._help_all]

    def find_defaults(
        self, configuration: Configuration, names: Sequence[str]
    ) -> dict[str, Callable[[], Any]]:
        """Return click's `default_map`. A default is validated only when it is used.

        Args:
            names: that of this command, after that of its group.
        """
        options = {option_name(one): one for one in self.params if isinstance(one, click.Option)}
        defaults = configuration.look_up(names, {key: _describe(one) for key, one in options.items()})
        return {str(options[key].name): partial(_convert, options[key], defaults[key]) for key in defaults}

    def parse_args(self, context: click.Context, args: list[str]) -> list[str]:
        """Parse `args` over the `Configuration` in `context.obj`. Paths get their on-disk spelling."""
        if not (HELP_OPTIONS & {*args} or context.resilient_parsing):
            group = [context.parent.command.name] if context.parent and context.parent.parent else []
            names = [str(name) for name in (*group, self.name)]
            context.default_map = self.find_defaults(context.ensure_object(Configuration), names)
        try:
            rest = super().parse_args(context, args)
        except ConfigError as error:  # of a variable, since the file has been checked
            raise click.UsageError(str(error), context) from error
        context.params = {name: _resolve_paths(value) for name, value in context.params.items()}
        return rest

    def invoke(self, context: click.Context) -> Any:
        for rules in self.rules:
            context.params |= find_inapplicable(context, rules)
        try:
            return super().invoke(context)
        except BrokenPipeError:  # exit quietly; click would report it like any other error
            context.exit(BROKEN_PIPE)

    def sections(self, context: click.Context) -> list[tuple[str, list[tuple[str, str]]]]:
        """Return each help heading with the (usage, description) rows of its options."""
        options = [each for each in self.get_params(context) if isinstance(each, click.Option)]
        records = {option_name(option): option.get_help_record(context) for option in options}
        unlisted = {name: record for name, record in records.items() if record is not None}
        grouped = [
            (heading, [unlisted.pop(name) for name in names.split() if name in unlisted])
            for heading, names in self.headings.items()
        ]
        return [(heading, rows) for heading, rows in [("Options", [*unlisted.values()]), *grouped] if rows]

    def format_options(self, context: click.Context, formatter: click.HelpFormatter) -> None:
        """Write the examples, then the options below their headings."""
        title = "Example" if len(self.examples) == 1 else "Examples"
        if any("examples/" in example for example in self.examples):
            title += " (`scenivid demo` writes the sample clip)"
        with formatter.section(title):
            for example in self.examples:
                formatter.write(f"  {example}\n")
        sections, others = self.sections(context), []
        if self.common and not context.meta.get(_HELP_ALL):
            by_name = {_long_names(row[0])[0]: row for _, rows in sections for row in rows}
            sections = [("Common options", [by_name.pop(f"--{name}") for name in self.common])]
            names = sorted(by_name.keys() - {"--help", "--help-all"})
            others = [", ".join(_long_names(by_name[name][0])) for name in names]
        for heading, rows in sections:
            with formatter.section(heading):
                formatter.write_dl(
                    [(term.ljust(_TERM_WIDTH) if text else term, text) for term, text in rows], _TERM_WIDTH
                )
        if others:
            with formatter.section("More options, explained by --help-all"):
                for line in textwrap.wrap(" ".join(others), formatter.width - 2, break_on_hyphens=False):
                    formatter.write(f"  {line}\n")


def _show_all(context: click.Context, parameter: click.Parameter, value: bool) -> None:
    if value and not context.resilient_parsing:
        context.meta[_HELP_ALL] = True
        click.echo(context.get_help(), color=context.color)
        context.exit()


def _long_names(term: str) -> list[str]:
    """Return the long names in a help term: `--quiet` for "-q, --quiet". A `--no-` form is left out."""
    return re.findall(r"--[\w-]+", term.partition(" / --no-")[0])


def _resolve_paths(value: Any) -> Any:
    if isinstance(value, tuple):
        return tuple(_resolve_paths(each) for each in value)
    return resolve_unicode_form(value) if isinstance(value, Path) else value


def option_name(option: click.Option) -> str:
    """Return an option's long name without the leading dashes."""
    return next(name.removeprefix("--") for name in option.opts if name.startswith("--"))


def find_inapplicable(context: click.Context, rules: Rules, **files: Path) -> dict[str, Any]:
    """Return the built-in default of each configured option that doesn't apply, and note it once.

    `files` replace the parameters of those names, for one job of a batch.
    """
    sources = {name: context.get_parameter_source(name) for name in context.params}
    given = [name for name in sources if sources[name] is not ParameterSource.DEFAULT]
    configured = [name for name in sources if sources[name] is ParameterSource.DEFAULT_MAP]
    options = {one.name: one for one in context.command.params if one.name in configured}
    defaults = {name: () if one.multiple else one.to_info_dict()["default"] for name, one in options.items()}
    ignored = Arguments(context.params | files, given).reset_inapplicable(rules, defaults)
    noted = context.meta.setdefault(_NOTED, set())
    target = files.get("source", "this run")
    for name in ignored:
        if name not in noted:
            terminal.say(f"the configured {options[name].opts[0]} is ignored: it doesn't apply to {target}")
    noted.update(ignored)
    return ignored


def _flag(name: str, *short: str) -> click.Option:
    return click.Option(
        [f"--{name}", *short], is_flag=True, expose_value=False, help=COMMAND_OPTIONS[name].help
    )


def _describe(option: click.Option) -> CommandOption:
    """What the lookup needs to know. A command may have an unrelated option with the name of a shared one."""
    kind: OptionKind = "flag" if option.is_flag else "path" if isinstance(option.type, click.Path) else "text"
    return CommandOption("", kind, repeats=option.multiple, is_shared=getattr(option, "shared", False))


def _convert(option: click.Option, default: Default) -> Any:
    """Return a default as an argument, or raise `ConfigError` if its option would refuse that."""
    argument = default.as_argument()
    try:
        option.type_cast_value(click.Context(click.Command(default.key), resilient_parsing=True), argument)
    except click.UsageError as exc:
        raise default.error(exc.message) from exc
    return argument

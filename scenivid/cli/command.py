"""The base class of all commands: examples and headings in the help, and options from the environment."""

from __future__ import annotations

import os
import re
import textwrap
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import click
from click.core import ParameterSource

from scenivid.cli import terminal
from scenivid.engine.applicability import Arguments, Rules
from scenivid.engine.configuration import environment_names
from scenivid.machine.filenames import resolve_unicode_form

BROKEN_PIPE = 141
"""Exit status if the reader of stdout closed the pipe, as if SIGPIPE had ended the process."""
_TERM_WIDTH = 30
"""Width of the option column in the help, so that the descriptions of all sections line up."""
_HELP_ALL = "scenivid.help_all"
"""Key in the context's `meta` that records --help-all."""
_NOTED = "scenivid.ignored"
"""The same for the ignored options that need no further note."""
_CONFIGURED = ParameterSource.DEFAULT_MAP, ParameterSource.ENVIRONMENT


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
        self.params.append(_flag("--verbose", "-v", help="Print more details on stderr."))
        self.params.append(_flag("--debug", help="Show the traceback of an error."))
        for option in self.params:
            if isinstance(option, click.Option) and option.envvar is None and option.name is not None:
                is_shared = getattr(option, "shared", False)
                option.envvar = environment_names(self.name or "", option_name(option), is_shared)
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

    def parse_args(self, context: click.Context, args: list[str]) -> list[str]:
        """Parse `args`. Errors name the environment variable at fault; paths get their on-disk spelling."""
        try:
            rest = super().parse_args(context, args)
        except click.BadParameter as error:
            name = error.param.name if error.param is not None else None
            source = context.get_parameter_source(name) if name else None
            if source is ParameterSource.ENVIRONMENT and isinstance(error.param, click.Option):
                variable = next(each for each in error.param.envvar or () if os.environ.get(each))
                text = f"{error.message} (from the environment: {variable})"
                raise click.BadParameter(text, context, error.param) from error
            raise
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
    options = {one.name: one for one in context.command.params if sources.get(one.name) in _CONFIGURED}
    defaults = {name: () if one.multiple else one.to_info_dict()["default"] for name, one in options.items()}
    ignored = Arguments(context.params | files, given).reset_inapplicable(rules, defaults)
    noted = context.meta.setdefault(_NOTED, set())
    target = files.get("source", "this run")
    for name in ignored:
        if name not in noted:
            terminal.say(f"the configured {options[name].opts[0]} is ignored: it doesn't apply to {target}")
    noted.update(ignored)
    return ignored


def _flag(*names: str, help: str) -> click.Option:
    return click.Option(names, is_flag=True, expose_value=False, help=help)

"""The command class of all commands: headings and examples in the help, options from the environment."""

from __future__ import annotations

import os
import textwrap
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import click
from click.core import ParameterSource

from scenivid.machine.filenames import resolve_unicode_form

BROKEN_PIPE = 141
"""Exit status when nobody reads the output any more: as if SIGPIPE had ended the process."""
_TERM_WIDTH = 30
"""Width of the column of options in the help, so that all descriptions begin at the same one."""
_HELP_ALL = "scenivid.help_all"
"""Key in the context's `meta`: --help-all was given."""


class Command(click.Command):
    """A command whose help begins with examples that a test runs, and that knows --debug and --verbose.

    Args:
        headings: of its options, each with the names below it; without any, they are one list.
        common: names of the options that --help explains, separated by spaces. It only names the others,
            which --help-all explains. If empty, --help explains every option.
    """

    def __init__(
        self,
        *args: Any,
        examples: tuple[str, ...] = (),
        headings: Mapping[str, str] | None = None,
        common: str = "",
        **kwargs: Any,
    ) -> None:
        self.examples = examples
        self.headings = headings or {}
        self.common = common.split()
        super().__init__(*args, **kwargs)
        self.params.append(_flag("--verbose", "-v", help="Print more details on stderr."))
        self.params.append(_flag("--debug", help="Show the traceback of an error."))
        for option in self.params:
            if isinstance(option, click.Option) and option.envvar is None and option.name is not None:
                option.envvar = _environment_names(self.name or "", option)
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
        """All parameters. Like --help, --help-all can't be set by config.toml or the environment."""
        return [*super().get_params(context), self._help_all]

    def parse_args(self, context: click.Context, args: list[str]) -> list[str]:
        """Parse; a word that came from the environment is named as such, and files are found by names whose
        accents are stored in another form.
        """
        try:
            rest = super().parse_args(context, args)
        except click.BadParameter as error:
            name = error.param.name if error.param is not None else None
            source = context.get_parameter_source(name) if name else None
            if source is ParameterSource.ENVIRONMENT and isinstance(error.param, click.Option):
                used = next(each for each in error.param.envvar or () if os.environ.get(each))
                text = f"{error.message} (from the environment: {used})"
                raise click.BadParameter(text, context, error.param) from error
            raise
        context.params = {name: _resolve_paths(value) for name, value in context.params.items()}
        return rest

    def invoke(self, context: click.Context) -> Any:
        """Run; end quietly if the reader of the output has gone."""
        try:
            return super().invoke(context)
        except BrokenPipeError:  # click would make it an error like any other
            context.exit(BROKEN_PIPE)

    def sections(self, context: click.Context) -> list[tuple[str, list[tuple[str, str]]]]:
        """Headings, each with its options: how they are written, and what they do."""
        options = [each for each in self.get_params(context) if isinstance(each, click.Option)]
        records = {option_name(option): option.get_help_record(context) for option in options}
        left = {name: record for name, record in records.items() if record is not None}
        found = [
            (heading, [left.pop(name) for name in names.split() if name in left])
            for heading, names in self.headings.items()
        ]
        return [(heading, rows) for heading, rows in [("Options", [*left.values()]), *found] if rows]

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
            named = {_long_name(row[0]): row for _, rows in sections for row in rows}
            sections = [("Common options", [named.pop(f"--{name}") for name in self.common])]
            others = sorted(named.keys() - {"--help", "--help-all"})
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


def _long_name(term: str) -> str:
    """The option in a term of the help: `--quiet` for "-q, --quiet"."""
    return next(word for word in term.split() if word.startswith("--"))


def _resolve_paths(value: Any) -> Any:
    """A value with the paths in it as they are stored."""
    if isinstance(value, tuple):
        return tuple(_resolve_paths(each) for each in value)
    return resolve_unicode_form(value) if isinstance(value, Path) else value


def option_name(option: click.Option) -> str:
    """An option's name as people write it, without dashes before it."""
    return max(option.opts, key=len).lstrip("-")


def _environment_names(command: str, option: click.Option) -> list[str]:
    """Names in the environment that set an option: SCENIVID_BATCH_STYLE before SCENIVID_STYLE.

    The short ones are for what the commands that stylize share.
    """
    names = [f"SCENIVID_{command}_{option_name(option)}"]
    if getattr(option, "shared", False):
        names.append(f"SCENIVID_{option_name(option)}")
    return [name.upper().replace("-", "_") for name in names]


def _flag(*names: str, help: str) -> click.Option:
    return click.Option(names, is_flag=True, expose_value=False, help=help)

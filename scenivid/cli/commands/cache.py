"""scenivid cache: show the size of the cache, or empty it."""

from __future__ import annotations

import json
from dataclasses import asdict

import click

from scenivid.cli import terminal
from scenivid.cli.command import Command
from scenivid.cli.options import json_option
from scenivid.engine.applicability import only_with
from scenivid.machine.paths import cache_dir


@click.command(
    "cache",
    cls=Command,
    examples=("scenivid cache", "scenivid cache clear"),
    rules=({"weights": only_with("action")},),
)
@click.argument("action", type=click.Choice(["clear"]), required=False)
@click.option("--weights", is_flag=True, help="Also delete the downloaded models.")
@json_option
@click.pass_context
def command(context: click.Context, action: str | None, weights: bool, as_json: bool) -> None:
    """Show the size of each part of the cache, or empty it with `clear`.

    Settings, styles and jobs always stay. The exit status is 1 if something can't be deleted.
    """
    from scenivid.cli.cache_parts import visit_cache

    clears = action == "clear"
    if weights and not clears:
        raise click.UsageError("--weights needs `clear`: run `scenivid cache clear --weights`")
    parts = visit_cache(clears, weights)
    size, freed = sum(part.bytes for part in parts), sum(part.freed_bytes for part in parts)
    if as_json:
        result = {"parts": [asdict(part) for part in parts], "bytes": size, "freed_bytes": freed}
        terminal.out(json.dumps(result, default=str))
    elif clears:
        terminal.out(f"deleted {_format_size(freed)}, and kept {_format_size(size)}")
    else:
        rows = [(part.name, _format_size(part.bytes), part.about) for part in parts]
        terminal.table(("part", "size", "content"), [*rows, ("total", _format_size(size), "")])
        terminal.out(f"The cache is in {cache_dir()}")
    for part in filter(lambda part: part.errors, parts):
        others = len(part.errors) - 1
        report = terminal.fail if clears else terminal.note
        report(part.errors[0] + (f" (and {others} more, which --json lists)" if others else ""))
    if clears and any(part.errors for part in parts):
        context.exit(1)


def _format_size(size: int) -> str:
    return f"{size / 1e6:.1f} MB" if size >= 1e5 else f"{size / 1e3:.1f} kB"

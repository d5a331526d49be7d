"""scenivid doctor: check the installation."""

from __future__ import annotations

from contextlib import nullcontext
from pathlib import Path
from typing import TYPE_CHECKING

import click

from scenivid.cli import terminal
from scenivid.cli.command import Command

if TYPE_CHECKING:
    from scenivid.doctor import Finding

_COLOURS = {"ok": "green", "missing": "yellow", "fix": "red"}


@click.command("doctor", cls=Command, examples=("scenivid doctor",))
@click.argument("folders", metavar="[FOLDER]...", nargs=-1, type=click.Path(path_type=Path))
@click.option("--thorough", is_flag=True, help="Also import torch and all optional packages (slow).")
@click.pass_context
def command(context: click.Context, folders: tuple[Path, ...], thorough: bool) -> None:
    """Check packages, devices, codecs and weights. The exit status is 1 if something is broken.

    Also lists temporary files that killed runs have left under each FOLDER (default: the current one).
    """
    from scenivid.doctor import run_checks

    with terminal.spinner("importing every package") if thorough else nullcontext():
        findings = list(run_checks(folders or (Path(),), thorough))
    terminal.table(
        ("", "what", "found"),
        [(_status(finding), finding.subject, finding.text) for finding in findings],
        [_COLOURS[_status(finding)] for finding in findings],
    )
    if not all(finding.ok for finding in findings):
        context.exit(1)


def _status(finding: Finding) -> str:
    return "missing" if finding.missing else "ok" if finding.ok else "fix"

"""scenivid doctor: check the installation, or test the GPU."""

from __future__ import annotations

from contextlib import closing, nullcontext
from pathlib import Path
from typing import TYPE_CHECKING

import click

from scenivid.cli import terminal
from scenivid.cli.command import Command
from scenivid.cli.parameters import NonEmptyPath

if TYPE_CHECKING:
    from scenivid.cli.doctor import Finding

_COLOURS = {"ok": "green", "missing": "yellow", "fix": "red"}


@click.command("doctor", cls=Command, examples=("scenivid doctor",))
@click.argument("folders", metavar="[FOLDER]...", nargs=-1, type=NonEmptyPath())
@click.option("--thorough", is_flag=True, help="Also import torch and all optional packages (slow).")
@click.option(
    "--gpu",
    is_flag=True,
    help="Test the CUDA GPU instead: compare its frames with the CPU's, measure speed and memory, and take"
    " two steps of each training stage. The exit status is 1 unless every check passes.",
)
@click.pass_context
def command(context: click.Context, folders: tuple[Path, ...], thorough: bool, gpu: bool) -> None:
    """Check packages, devices, codecs and weights. The exit status is 1 if something is broken.

    Also lists temporary files that killed runs have left under each FOLDER (default: the current one).
    """
    from scenivid.cli.doctor import run_checks

    if gpu:
        if folders:
            raise click.UsageError("--gpu uses the built-in sample clip: omit FOLDER")
        context.exit(0 if _test_gpu() else 1)
    with terminal.spinner("importing every package") if thorough else nullcontext():
        findings = list(run_checks(folders or (Path(),), thorough))
    terminal.table(
        ("", "what", "found"),
        [(_status(finding), finding.subject, finding.text) for finding in findings],
        [_COLOURS[_status(finding)] for finding in findings],
    )
    if not all(finding.ok for finding in findings):
        context.exit(1)


def _test_gpu() -> bool:
    """Print each result as soon as it is known, and return whether all checks have passed."""
    from scenivid.cli.doctor.gpu import describe_system, run_gpu_checks
    from scenivid.cli.doctor.gpu_checks import list_checks
    from scenivid.weights.catalogue import RAFT_LARGE, RAFT_SMALL

    system = describe_system()
    checks = list_checks()
    terminal.say(f"Running {len(checks)} checks. Paste the text below into a bug report.", "begun")
    if not (RAFT_LARGE.is_cached or RAFT_SMALL.is_cached):  # the worker's own announcement isn't shown
        terminal.say(f"{RAFT_LARGE.name} will be downloaded from {RAFT_LARGE.url} ({RAFT_LARGE.licence})")
    for name, value in system.items():
        terminal.out(f"{name}: {value}")
    terminal.out("")
    passed = 0
    with closing(run_gpu_checks(checks)) as results:
        for result in results:
            terminal.out(str(result))
            passed += result.status == "passed"
    terminal.out(f"\n{passed} of {len(checks)} checks passed")
    return passed == len(checks)


def _status(finding: Finding) -> str:
    return "missing" if finding.missing else "ok" if finding.ok else "fix"

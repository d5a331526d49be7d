"""Every page: its commands have the options that they use, and its links lead somewhere."""

from __future__ import annotations

import pkgutil
import re
import shlex
import tomllib
from pathlib import Path

import click
import pytest

from scenivid.cli import cli

ROOT = Path(__file__).resolve().parents[2]
PAGES = sorted(
    path
    for pattern in (
        "*.md",
        "docs/*.md",
        "train/**/README.md",
        "eval/*.md",
        "scenivid/README.md",
        "media/*.md",
        "integrations/*/*.md",
    )
    for path in ROOT.glob(pattern)
)
BLOCK = re.compile(r"^```(\w*)\n(.*?)^```", re.DOTALL | re.MULTILINE)
FENCED = re.compile(r"^```.*?^```", re.DOTALL | re.MULTILINE)
LINK = re.compile(r"\]\(([^)\s]+)\)")


def commands(page: Path) -> list[list[str]]:
    """The words after `scenivid` of each command in a page's blocks, pipelines taken apart."""
    blocks = BLOCK.findall(page.read_text(encoding="utf-8"))
    text = "\n".join(block for kind, block in blocks if kind in ("", "sh")).replace("\\\n", " ")
    parts = [part for line in text.splitlines() for part in re.sub(r"\s#.*| &$", "", line).split(" | ")]
    return [shlex.split(part)[1:] for part in parts if part.startswith("scenivid ") and "…" not in part]


def parse(words: list[str]) -> None:
    """Find the command and read its options, without looking at files.

    Raises:
        click.UsageError: there is no such command, option or choice.
    """
    command: click.Command = cli
    context = click.Context(cli)
    while isinstance(command, click.Group):
        name, *words = words
        found = command.get_command(context, name)
        if found is None:
            raise click.UsageError(f"no command {name}")
        command, context = found, click.Context(found, parent=context)
    values, left, _ = command.make_parser(context).parse_args(words)
    if left:
        raise click.UsageError(f"too many words: {left}")
    for option in command.params:
        if isinstance(option.type, click.Choice) and isinstance(values.get(option.name or ""), str):
            option.type.convert(values[option.name or ""], option, context)


@pytest.mark.parametrize("page", PAGES, ids=[str(page.relative_to(ROOT)) for page in PAGES])
def test_commands_are_understood(page: Path) -> None:
    for words in commands(page):
        try:
            parse(words)
        except click.ClickException as error:
            pytest.fail(f"scenivid {shlex.join(words)}: {error.format_message()}")


def anchors(page: Path) -> set[str]:
    """What a page's headings are called in addresses."""
    titles = re.findall(r"^#+ (.*)$", FENCED.sub("", page.read_text(encoding="utf-8")), re.MULTILINE)
    return {re.sub(r"[\s-]+", "-", re.sub(r"[^\w\s-]", "", title).strip().lower()) for title in titles}


@pytest.mark.parametrize("page", PAGES, ids=[str(page.relative_to(ROOT)) for page in PAGES])
def test_links_lead_somewhere(page: Path) -> None:
    for address in LINK.findall(FENCED.sub("", page.read_text(encoding="utf-8"))):
        if "://" in address:
            continue
        name, _, anchor = address.partition("#")
        target = page.parent / name if name else page
        assert target.exists(), address
        assert not anchor or anchor in anchors(target), address


def test_the_changelog_begins_with_this_version() -> None:
    version = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]["version"]
    sections = re.findall(r"^## (\d\S*)$", (ROOT / "CHANGELOG.md").read_text(encoding="utf-8"), re.MULTILINE)
    assert sections[0] == version  # a heading such as "2.0.0 (unreleased)" may precede it


@pytest.mark.torch
def test_the_python_reference_names_what_there_is() -> None:
    page = ROOT / "docs" / "python-reference.md"
    names = re.findall(r"^::: (\S+)", page.read_text(encoding="utf-8"), re.MULTILINE)
    assert len(names) > 10
    assert [name for name in names if _missing(name)] == []


def _missing(name: str) -> bool:
    try:
        return pkgutil.resolve_name(name) is None
    except (ImportError, AttributeError):
        return True

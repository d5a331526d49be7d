"""The command opens the browser only where somebody can see it."""

from __future__ import annotations

from types import SimpleNamespace

import pytest
from click.testing import CliRunner

from scenivid.cli.commands import ui


@pytest.mark.parametrize(
    ("options", "terminal", "desktop", "opened"),
    [([], True, True, True), ([], False, True, False), ([], True, False, False),
     (["--open"], False, False, True), (["--no-open"], True, True, False)],
)  # fmt: skip
def test_the_browser_opens_only_on_a_desktop_terminal(
    options: list[str], terminal: bool, desktop: bool, opened: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    launched: list[str] = []
    monkeypatch.setattr("scenivid.ui.server.serve", lambda settings, ready: ready("http://127.0.0.1:1/"))
    monkeypatch.setattr(ui, "sys", SimpleNamespace(stderr=SimpleNamespace(isatty=lambda: terminal)))
    monkeypatch.setattr(ui, "has_desktop", lambda: desktop)
    monkeypatch.setattr(ui.click, "launch", launched.append)
    assert CliRunner().invoke(ui.command, options).exit_code == 0
    assert bool(launched) == opened

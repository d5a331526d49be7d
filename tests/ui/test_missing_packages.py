"""The command: where a package is missing, it says what to install; else it opens the browser."""

from __future__ import annotations

import sys
from pathlib import Path
from types import SimpleNamespace

import pytest
from click.testing import CliRunner

from scenivid.cli.commands import ui
from scenivid.errors import DependencyError
from scenivid.ui.server import ServerSettings, serve


@pytest.mark.parametrize("missing", ["uvicorn", "fastapi"])
def test_a_missing_package_is_named_with_its_extra(
    missing: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setitem(sys.modules, missing, None)
    monkeypatch.delitem(sys.modules, "scenivid.machine.serving", raising=False)
    with pytest.raises(DependencyError, match=r"scenivid\[ui\]"):
        serve(ServerSettings(home=tmp_path), lambda address: None)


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

"""The documentation's quoted messages are the program's, and its site can be built."""

from __future__ import annotations

import ast
import importlib.util
import re
import runpy
import subprocess
import sys
from collections.abc import Iterator
from functools import lru_cache, partial
from itertools import pairwise
from pathlib import Path

import pytest
from PIL import Image

ROOT = Path(__file__).resolve().parents[2]
DOCS = ROOT / "docs"


def texts_of(tree: ast.AST) -> Iterator[str]:
    """Every string of a program; what is filled in becomes `\\0`."""
    for node in ast.walk(tree):
        if isinstance(node, ast.JoinedStr):
            yield "".join(
                part.value if isinstance(part, ast.Constant) and isinstance(part.value, str) else "\0"
                for part in node.values
            )
        elif isinstance(node, ast.Constant) and isinstance(node.value, str):
            yield node.value


@lru_cache
def messages() -> list[str]:
    """What the program can say, read once."""
    return [
        text
        for path in (ROOT / "scenivid").rglob("*.py")
        for text in texts_of(ast.parse(path.read_text("utf-8")))
    ]


def quoted() -> list[str]:
    """The messages in the first column of the page of troubles."""
    return re.findall(r"^\| `(.*?)` \|", (DOCS / "troubleshooting.md").read_text("utf-8"), re.MULTILINE)


@pytest.mark.parametrize("message", quoted())
def test_a_quoted_message_exists_in_the_code(message: str) -> None:
    pieces = [chunk.strip(" ()'") for chunk in message.split("…")]
    pieces = [chunk for chunk in pieces if len(chunk) > 3]
    assert pieces
    texts = messages()
    for chunk in pieces:
        assert any(chunk in text for text in texts), chunk


def test_no_shell_takes_a_part_of_a_command_for_a_pattern() -> None:
    """zsh refuses a command with an unquoted pattern that fits no file: `-map 1:a?`, `.[torch]`."""
    for page in (ROOT / "README.md", *DOCS.glob("*.md")):
        for block in re.findall(r"^```[a-z]*\n(.*?)^```$", page.read_text("utf-8"), re.DOTALL | re.MULTILINE):
            for line in block.splitlines():
                if re.match(r"(scenivid|pip|ffmpeg|curl) ", line):
                    bare = re.sub(r"\"[^\"]*\"|'[^']*'|\s#.*", "", line)
                    assert not re.search(r"[?\[]", bare), f"{page.name}: {line}"


def test_the_page_of_commands_is_what_their_help_says() -> None:
    written = runpy.run_path(str(DOCS / "cli.py"))["page"]()
    assert (DOCS / "cli.md").read_text(encoding="utf-8") == written, "run `python docs/cli.py`"


def test_the_licence_table_is_what_styles_info_says() -> None:
    table = runpy.run_path(str(DOCS / "licences.py"))["table"]()
    assert f"\n{table}\n" in (DOCS / "faq.md").read_text(encoding="utf-8"), "run `python docs/licences.py`"
    assert re.search(r"`scene`.*ImageNet", table)


@pytest.mark.torch
@pytest.mark.usefixtures("fixed_memory_estimate")
def test_the_python_example_of_training_plans_its_stages(tmp_path, monkeypatch, caplog) -> None:
    """A dry run suffices, because test_readme.py trains the same preset."""
    from scenivid.training.chain import run as chain

    blocks = re.findall(r"```python\n(.*?)```", (DOCS / "python.md").read_text(encoding="utf-8"), re.DOTALL)
    (example,) = (block for block in blocks if "scenivid.training" in block)
    for folder in tmp_path / "shots", tmp_path / "posters":
        folder.mkdir()
        Image.radial_gradient("L").convert("RGB").save(folder / "image.png")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(chain, "run", partial(chain.run, dry_run=True))
    with caplog.at_level("INFO", logger="scenivid"):
        exec(example, {"__name__": "__main__"})
    assert {"finetune:", "pairs:", "translator:", "lite:"} <= set(caplog.messages)


def test_pages_name_only_images_that_exist() -> None:
    for page in DOCS.rglob("*.md"):
        for name in re.findall(r"!\[[^\]]*\]\(([^)]+)\)", page.read_text("utf-8")):
            image = page.parent / name
            assert image.is_file(), f"{page.name}: {name}"
            with Image.open(image) as opened:
                assert min(opened.size) > 50
            assert image.stat().st_size < 1_500_001


@pytest.mark.slow
@pytest.mark.skipif(importlib.util.find_spec("mkdocs") is None, reason="needs the extra docs")
def test_the_site_builds_without_a_warning(tmp_path: Path) -> None:
    words = [
        sys.executable,
        "-m",
        "mkdocs",
        "build",
        "--strict",
        "--quiet",
        "--site-dir",
        str(tmp_path / "site"),
    ]
    done = subprocess.run(words, cwd=ROOT, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    assert "StylizeSettings" in (tmp_path / "site" / "python-reference" / "index.html").read_text("utf-8")
    for one, other in pairwise(("index.html", "repository/train/index.html", "search/search_index.json")):
        assert (tmp_path / "site" / one).is_file() and (tmp_path / "site" / other).is_file()

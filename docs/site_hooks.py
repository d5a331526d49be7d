"""Hooks for mkdocs: the site also gets the Markdown files outside docs/, and the browser app."""

from __future__ import annotations

import posixpath
import re
import shutil
from pathlib import Path
from typing import Any

from mkdocs.structure.files import File
from mkdocs.structure.nav import Link

_ROOT = Path(__file__).resolve().parents[1]
_APP = _ROOT / "build" / "web"
"""Written by `make web`."""
_OUTSIDE = (
    "CHANGELOG.md",
    "CONTRIBUTING.md",
    "eval/*.md",
    "media/README.md",
    "train/**/README.md",
    "integrations/*/README.md",
    "scenivid/README.md",
    "scenivid/weights/*.md",
)
_PREFIX = "repository/"
"""Folder of the site that holds the files of `_OUTSIDE`."""
_LINK = re.compile(r"\[([^\]]+)\]\((?!\w+://|#)([^)#]+)(#[^)]*)?\)")


def on_files(files: Any, config: Any) -> Any:
    """Add the pages outside docs/."""
    for path in (path for pattern in _OUTSIDE for path in sorted(_ROOT.glob(pattern))):
        name = _PREFIX + path.relative_to(_ROOT).as_posix()
        files.append(File.generated(config, name, abs_src_path=str(path)))
    return files


def on_page_markdown(markdown: str, page: Any, files: Any, **others: Any) -> str:
    """Translate links from the repository's layout to the site's; those to source files become plain text."""
    here = page.file.src_uri
    folder = posixpath.dirname(here.removeprefix(_PREFIX) if here.startswith(_PREFIX) else f"docs/{here}")

    def translated(link: re.Match[str]) -> str:
        target = posixpath.normpath(posixpath.join(folder, link[2]))
        name = target.removeprefix("docs/") if target.startswith("docs/") else _PREFIX + target
        if name.startswith(_PREFIX) and files.get_file_from_path(name) is None:
            return link[1]
        return f"[{link[1]}]({posixpath.relpath(name, posixpath.dirname(here) or '.')}{link[3] or ''})"

    return _LINK.sub(translated, markdown)


def on_nav(nav: Any, **others: Any) -> Any:
    """Add "Try it" to the menu if the browser app has been built."""
    if _APP.exists():
        nav.items.insert(1, Link("Try it", "try/"))
    return nav


def on_post_build(config: Any, **others: Any) -> None:
    """Copy the browser app into the site."""
    if _APP.exists():
        shutil.copytree(_APP, Path(config.site_dir) / "try", dirs_exist_ok=True)

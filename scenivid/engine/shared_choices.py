"""Gives an automatic setting one value in all jobs of a batch, on any number of machines.

The first job to choose writes its choice atomically to a small file, in a folder that all jobs can read.
"""

from __future__ import annotations

import hashlib
import json
import logging
import os
import secrets
from pathlib import Path

_log = logging.getLogger(__name__)


def share_choice(folder: Path | None, name: str, proposal: str) -> str:
    """Return the value that the first job proposed for the choice `name`.

    The result is `proposal` itself if there is no `folder`, or if it can't be read or written.
    """
    if folder is None:
        return proposal
    path = _choice_file(folder, name)
    try:
        if not path.exists():
            _write_unless_exists(path, json.dumps({"what": name, "is": proposal}))
    except OSError as exc:
        _log.debug("%s: can't share settings with other processes: %s", path, exc)
    return read_choice(folder, name) or proposal


def read_choice(folder: Path | None, name: str) -> str | None:
    """Return the value of the choice `name`; None if no job has proposed one, or if it can't be read."""
    if folder is None:
        return None
    path = _choice_file(folder, name)
    try:
        return str(json.loads(path.read_text(encoding="utf-8"))["is"])
    except FileNotFoundError:
        return None
    except (OSError, ValueError, KeyError, TypeError) as exc:
        _log.debug("%s: can't read the setting of other processes: %s", path, exc)
        return None


def _choice_file(folder: Path, name: str) -> Path:
    return folder / f"{hashlib.sha256(name.encode(errors='replace')).hexdigest()[:20]}.auto.json"


def _write_unless_exists(path: Path, text: str) -> None:
    temporary = path.with_name(f".{secrets.token_hex(8)}.part")
    try:
        temporary.parent.mkdir(parents=True, exist_ok=True)
        temporary.write_text(text, encoding="utf-8")
        try:
            os.link(temporary, path)
        except FileExistsError:
            pass
        except OSError:  # the file system has no hard links
            temporary.replace(path)
    finally:
        temporary.unlink(missing_ok=True)

"""Marks for the tests whose subject exists only on some systems."""

import os
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

IS_WINDOWS = os.name == "nt"


def windows_lacks(subject):
    return pytest.mark.skipif(IS_WINDOWS, reason=f"Windows has no {subject}")


def only_windows_has(subject):
    return pytest.mark.skipif(not IS_WINDOWS, reason=f"only Windows has {subject}")


def _can_link():
    """Windows needs a privilege. Wine reports success, but creates nothing."""
    with TemporaryDirectory() as folder:
        try:
            (link := Path(folder, "link")).symlink_to("target")
        except OSError:
            return False
        return link.is_symlink()


HAS_LINKS = _can_link()
needs_links = pytest.mark.skipif(not HAS_LINKS, reason="this Windows has no symbolic links")
needs_fifos = windows_lacks("FIFOs")

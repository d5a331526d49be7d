"""The browser app, built once for all tests."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]


@pytest.fixture(scope="session")
def built(tmp_path_factory):
    """The folder that `make web` writes; $SCENIVID_PAGE names one that is already built."""
    if "SCENIVID_PAGE" in os.environ:
        return Path(os.environ["SCENIVID_PAGE"])
    folder = tmp_path_factory.mktemp("page")
    subprocess.run(["npm", "ci", "--prefix", "web", "--silent"], cwd=ROOT, check=True)
    subprocess.run([sys.executable, "web/export_styles.py", folder], cwd=ROOT, check=True)
    subprocess.run(["node", "web/build.mjs", folder], cwd=ROOT, check=True)
    return folder

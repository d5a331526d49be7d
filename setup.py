"""Keeps the files of earlier builds out of the package. Everything else is declared in pyproject.toml."""

import shutil
from pathlib import Path

from setuptools import setup
from setuptools.command.build_py import build_py


class CleanBuild(build_py):
    """setuptools installs all of build/lib, including modules and weights that an update has removed."""

    def run(self) -> None:
        previous = Path(self.build_lib, "scenivid")
        if previous.exists() and not previous.samefile("scenivid"):
            shutil.rmtree(previous)
        super().run()


setup(cmdclass={"build_py": CleanBuild})

"""A folder that runs without Python: pyinstaller portable/scenivid.spec, in an environment with the base install."""

import runpy
import sys
from pathlib import Path

from PyInstaller.utils.hooks import collect_all, copy_metadata

from scenivid.weights.wheel import FACES, bundle

libraries = runpy.run_path(str(Path(SPECPATH, "libraries.py")))  # noqa: F821
PACKAGES = "scenivid", "openvino", "uvicorn", "rich"

data, programs, modules = [], [], []
for package in PACKAGES:  # with their .py files, in which `--resume` looks up the classes of a saved state
    for found, more in zip((data, programs, modules), collect_all(package), strict=True):
        found += more

face_models = bundle(FACES, Path(workpath))  # noqa: F821
data.append((str(face_models), f"scenivid/weights/bundled/{face_models.name}"))

analysis = Analysis(  # noqa: F821
    ["start.py"],
    datas=data + copy_metadata("scenivid", recursive=True),
    binaries=programs,
    hiddenimports=modules,
    excludes=["torch", "tkinter", "setuptools", "pip"],
)
binaries, data = libraries["used"](analysis.binaries), libraries["used"](analysis.datas)
program = EXE(PYZ(analysis.pure), analysis.scripts, exclude_binaries=True, name="scenivid")  # noqa: F821
COLLECT(program, binaries, data, name="scenivid")  # noqa: F821
if sys.platform == "darwin":
    libraries["restore_vendored"](binaries, Path(DISTPATH, "scenivid", "_internal"))  # noqa: F821

"""A base installation with the required face models, and a process in it that runs the jobs of all tests."""

import json
import shutil
import subprocess
from pathlib import Path

import pytest
from base_installation import create_base_installation, find_program
from footage import write_inputs

from scenivid.weights.wheel import FACES, find_optional

pytest.register_assert_rewrite("combinations")


@pytest.fixture(scope="session")
def base_environment(tmp_path_factory):
    """The models from other hosts are left out, so that results don't depend on what could be downloaded."""
    environment = create_base_installation(tmp_path_factory.mktemp("base"))
    models = Path(environment["SCENIVID_HOME"], "weights", FACES.folder.name)
    if FACES.is_cached:
        models.mkdir(parents=True)
        for name in (Path(file).name for file in (*FACES.files, *find_optional(FACES).values())):
            shutil.copy(FACES.folder / name, models)
    return environment


@pytest.fixture(scope="session")
def run_in_base(base_environment):
    """`entry_points.run`, in the base installation."""
    command = [find_program("python", base_environment), Path(__file__).with_name("entry_points.py")]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen(command, env=base_environment, text=True, **pipes) as process:

        def run(*arguments):
            process.stdin.write(json.dumps(arguments, default=str) + "\n")
            process.stdin.flush()
            return json.loads(process.stdout.readline())

        yield run
        process.terminate()  # a process that a later test has forked may keep its stdin open


@pytest.fixture(scope="session")
def inputs(tmp_path_factory):
    return write_inputs(tmp_path_factory.mktemp("inputs"))

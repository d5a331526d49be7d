"""EAGER_IMPORT, which is set for other packages that use lazy-loader, doesn't affect a base installation."""

import subprocess

import pytest
from base_installation import find_program


@pytest.mark.parametrize("value", ["1", "true"])
def test_the_package_starts_and_leaves_the_variable_to_others(value, base_environment):
    code = "import os, scenivid; print(scenivid.StylizeSettings().style, os.environ['EAGER_IMPORT'])"
    environment = base_environment | {"EAGER_IMPORT": value}
    python, scenivid = (find_program(name, environment) for name in ("python", "scenivid"))
    printed = subprocess.check_output([python, "-c", code], env=environment, text=True)
    assert printed.split() == ["anime", value]
    assert subprocess.check_output([scenivid, "--version"], env=environment).startswith(b"scenivid")

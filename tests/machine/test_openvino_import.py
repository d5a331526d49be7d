"""OpenVINO's model converter is imported only on first use."""

from __future__ import annotations

import subprocess
import sys
from importlib.util import find_spec

import pytest

pytestmark = pytest.mark.skipif(find_spec("openvino") is None, reason="no OpenVINO for this machine")
LEAN = (
    "import sys; from scenivid.machine.openvino_import import import_openvino;openvino = import_openvino();"
)


@pytest.mark.parametrize(
    "code",
    [
        "assert 'openvino.tools.ovc' not in sys.modules; openvino.Core();"
        "assert not hasattr(openvino, 'nonsense') and import_openvino() is openvino;"
        "openvino.convert_model; assert 'openvino_telemetry' not in sys.modules",
        "from openvino import convert_model as c; assert c is openvino.tools.ovc.convert_model",
        "import openvino; assert openvino.convert_model is openvino.tools.ovc.convert_model",
        "import openvino; assert openvino.tools.ovc.convert_model is openvino.convert_model",
        "import openvino.tools.ovc; assert openvino.tools.ovc.convert_model is openvino.convert_model",
    ],
)
def test_the_converter_is_imported_on_first_use(code: str) -> None:
    assert subprocess.run([sys.executable, "-c", LEAN + code]).returncode == 0


def test_what_is_imported_already_stays_as_it_is() -> None:
    code = "import openvino; before = dict(vars(openvino));" + LEAN + "assert vars(openvino) == before"
    assert subprocess.run([sys.executable, "-c", code]).returncode == 0

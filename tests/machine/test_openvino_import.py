"""How OpenVINO is imported and used."""

from __future__ import annotations

import subprocess
import sys
from importlib.util import find_spec
from types import SimpleNamespace

import pytest

from scenivid.machine import openvino_import
from scenivid.perception.segmenter import Graph
from scenivid.styles.openvino_stylizer import upsample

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


@pytest.mark.parametrize("default", ["bf16", "f32", "f16"], ids=["Sapphire Rapids", "Lunar Lake", "ARM"])
def test_bf16_is_used_only_where_it_is_the_default(monkeypatch: pytest.MonkeyPatch, default: str) -> None:
    properties = {
        "OPTIMIZATION_CAPABILITIES": ["BF16", "FP32", "FP16"],
        "INFERENCE_PRECISION_HINT": getattr(openvino_import.import_openvino().Type, default),
    }
    core = SimpleNamespace(get_property=lambda _, name: properties[name])
    monkeypatch.setattr(openvino_import, "core", lambda: core)
    assert openvino_import.has_bf16() == (default == "bf16")


def test_upsampling_gives_sizes_as_the_arm_compute_library_requires() -> None:
    image = openvino_import.import_openvino().opset13.parameter([1, 2, 3, 5])
    for node in upsample(image), Graph({}).upsample(image):
        assert node.get_attributes()["shape_calculation_mode"] == "sizes"
        assert list(node.shape) == [1, 2, 6, 10]

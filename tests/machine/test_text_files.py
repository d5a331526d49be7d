"""Every text file that users write means the same, however their editor has saved it."""

import json

import pytest

from scenivid.errors import ConfigError, DataError
from scenivid.machine.text import read_json
from scenivid.machine.toml import read_toml
from scenivid.styles.licensing import PAIRS_KEY, _restricted_sources
from scenivid.video.cube import read_cube

EDITORS = [("utf-8", "\r"), ("utf-8-sig", "\r\n"), ("utf-16", "\r\n")]


@pytest.fixture(params=EDITORS, ids=lambda editor: editor[0])
def save(request, tmp_path):
    def write(name, text):
        encoding, newline = request.param
        (tmp_path / name).write_text(f"\n{text}\n\n", encoding, newline=newline)
        return tmp_path / name

    return write


def test_toml_and_luts_are_read(save):
    assert read_toml(save("a.toml", 'style = "空"\nink = 1')) == {"style": "空", "ink": 1}
    assert read_cube(save("a.cube", "LUT_1D_SIZE 2\n0 0 0\n1 0.5 1")).curve[-1].tolist() == [1, 0.5, 1]


def test_a_frame_list_is_read(save):
    from scenivid.training.prepare.sources import read_frame_list

    assert read_frame_list(save("frames.json", '{"空":\n[3, 1]}')) == {"空": (1, 3)}


@pytest.mark.torch
def test_an_edited_manifest_keeps_its_pairs_and_its_licence(save, tmp_path):
    from scenivid.training.data.datasets import _from_manifest
    from scenivid.training.pairs.program import models_in, read_manifest

    (tmp_path / "x").mkdir()
    (image := tmp_path / "x" / "a.png").touch()
    record = {"source": "x\\a.png", "target": "x/a.png", "models": ["m"], PAIRS_KEY: ["restricted"]}
    save("manifest.jsonl", json.dumps(record))
    assert [[entry.path for entry in pair] for pair in _from_manifest(tmp_path)] == [[image, image]]
    assert read_manifest(tmp_path) == [record] and models_in(tmp_path) == ("m",)
    assert _restricted_sources(tmp_path) == ["restricted"]
    save("manifest.jsonl", json.dumps(record | {"kept": "false"}))
    with pytest.raises(DataError, match=r"line 2: .* without quotes"):
        _from_manifest(tmp_path)


@pytest.mark.parametrize(
    ("data", "advice"),
    [
        ('{"é": [1]}'.encode("cp1252"), "save as UTF-8"),
        ('{"a": [1]}'.encode("utf-16-le"), "save as UTF-8"),
        (b'{\n"a": [1,]}', "line 2.* trailing commas"),
        (b'{"a": [1], "a": [2]}', "'a' twice"),
        (b"\r\n", "is empty"),
    ],
)
def test_what_cannot_be_read_gets_advice(tmp_path, data, advice):
    (tmp_path / "a.json").write_bytes(data)
    with pytest.raises(ConfigError, match=advice):
        read_json(tmp_path / "a.json")

"""A run records every model that it loads, and doesn't resume with others."""

import hashlib
from dataclasses import asdict, replace

import pytest

from scenivid.engine.build import Request, build
from scenivid.engine.resume.fingerprint import Fingerprint
from scenivid.engine.resume.journal import Journal, read_journal
from scenivid.engine.resume.migration import migrate_journal
from scenivid.engine.resume.model_files import identify_models
from scenivid.engine.settings import StylizeSettings
from scenivid.errors import ConfigError
from scenivid.perception import overlays
from scenivid.styles.interface import Stylizer
from scenivid.video.digests import file_digest
from scenivid.weights import wheel


@pytest.mark.parametrize(
    ("options", "names"),
    [
        ({}, set()),
        ({"style": "ink", "layers": "on"}, {"overlay-matte", "people-parser"}),
        ({"sky": "day", "only": "people"}, {"sky-segmenter", "overlay-matte", "people-parser"}),
    ],
)
def test_a_chain_names_its_models(options, names):
    assert (
        set(build(Request(StylizeSettings(**{"style": "aozora"} | options), (64, 96))).resolved["models"])
        == names
    )


def test_a_run_that_began_before_the_overlay_network_found_print_can_keep_its_captions():
    stored = {
        "made": asdict(Fingerprint("a", "b", {})),
        "settled": {"models": {"matte": "61dda942a4cc403d0f79"}},
    }
    assert migrate_journal(stored)["settled"]["models"] == {"matte": file_digest(overlays.WEIGHTS)}


@pytest.mark.parametrize("name", wheel.FACES.extras)
@pytest.mark.parametrize(("at_first", "message"), [(False, "without the model {}"), (True, "{} is missing")])
def test_an_optional_face_model_cannot_come_or_go_unnoticed(tmp_path, monkeypatch, name, at_first, message):
    (file := tmp_path / "model").write_text(name)

    def resolve(installed):
        monkeypatch.setattr(wheel, "find_extras", lambda *_: {name: file} if installed else {})
        loaded = {"flow": "dis", "face_models": "loaded"}
        return {"models": identify_models(StylizeSettings("aozora", faces="anime"), Stylizer(), loaded, True)}

    fingerprint = Fingerprint("a", "b", {"order": "auto"})
    Journal(tmp_path, fingerprint, resolved=resolve(at_first)).write()
    read_journal(tmp_path, fingerprint).record_resolved(resolve(at_first))
    with pytest.raises(ConfigError, match=message.format(name)):
        read_journal(tmp_path, fingerprint).record_resolved(resolve(not at_first))


def test_a_resumed_run_ignores_an_optional_model_that_has_arrived_since(tmp_path, monkeypatch):
    monkeypatch.setenv("TORCH_HOME", str(tmp_path))
    monkeypatch.setenv("SCENIVID_HOME", str(tmp_path))
    extra = replace(wheel.EXTRAS["yunet"], sha256=hashlib.sha256(b"1").hexdigest())
    monkeypatch.setitem(wheel.EXTRAS, "yunet", extra)
    settings = StylizeSettings("aozora", faces="anime")
    run = settings, Stylizer(), {"flow": "dis", "face_models": "loaded"}, True
    at_first = identify_models(*run)
    extra.path.parent.mkdir(parents=True)
    extra.path.write_bytes(b"1")
    assert "yunet" in identify_models(*run)
    assert identify_models(*run, at_first) == at_first

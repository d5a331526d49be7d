"""A run that an earlier release started never finishes with frames that were rendered differently."""

import json
from dataclasses import replace

import pytest

from scenivid.engine.fingerprint import weights_digest
from scenivid.engine.run import fingerprint_of, settings_for_resume
from scenivid.engine.segments.journal import open_journal, work_folder
from scenivid.engine.settings import StylizeSettings
from scenivid.errors import ConfigError

DIGEST = "0123456789abcdef01234567"


def _settings(folder, style, carried=None):
    for name in (style, carried or style):
        (folder / name).write_text(name)
    return StylizeSettings(style=str(folder / style), carried=folder / (carried or style), resume=True)


def _stop(folder, settings):
    (folder / "in.mp4").write_bytes(b"a video")
    fingerprint = fingerprint_of(folder / "in.mp4", settings)
    with (
        pytest.raises(KeyboardInterrupt),
        open_journal(folder / "out.mp4", fingerprint, resume=True) as journal,
    ):
        journal.started, journal.resolved = True, {"begun": "earlier"}
        journal.write()
        raise KeyboardInterrupt


def _continues(folder, settings):
    fingerprint = fingerprint_of(folder / "in.mp4", settings_for_resume(folder / "out.mp4", settings))
    with open_journal(folder / "out.mp4", fingerprint, resume=True) as journal:
        return bool(journal.resolved)


def test_a_run_with_a_learnt_network_starts_again_and_says_so(tmp_path, caplog):
    _stop(tmp_path, _settings(tmp_path, f"{DIGEST}.safetensors", f"{DIGEST}.npz"))
    assert not _continues(tmp_path, _settings(tmp_path, f"{'f' * 24}.v8.npz"))
    assert "rendering again from the start" in caplog.text


@pytest.mark.parametrize("evicted", [False, True])
def test_a_run_continues_with_its_cache_file_while_that_is_there(tmp_path, caplog, evicted):
    _stop(tmp_path, _settings(tmp_path, f"{DIGEST}.npz"))
    if evicted:
        (tmp_path / f"{DIGEST}.npz").unlink()
    assert _continues(tmp_path, _settings(tmp_path, f"{DIGEST}.v8.npz")) != evicted
    assert ("rendering again from the start" in caplog.text) == evicted


def test_other_keyframes_or_none_are_refused_and_cost_no_work(tmp_path):
    begun = _settings(tmp_path, f"{DIGEST}.npz")
    _stop(tmp_path, begun)
    for other in (_settings(tmp_path, f"{'f' * 24}.v8.npz"), replace(begun, style="cel", carried=None)):
        with pytest.raises(ConfigError, match="resumed"):
            _continues(tmp_path, other)
    assert _continues(tmp_path, begun)


@pytest.mark.parametrize("effect", [{"faces": "anime"}, {"only": "people"}, {"sky": "day"}, {"glow": 0.5}])
@pytest.mark.parametrize("earlier", [False, True])
def test_people_and_skies_that_an_earlier_release_drew_are_rendered_again(tmp_path, caplog, effect, earlier):
    settings = StylizeSettings(resume=True, **effect)
    _stop(tmp_path, settings)
    path = work_folder(tmp_path / "out.mp4") / "journal.json"
    if earlier:
        path.write_text(json.dumps({k: v for k, v in json.loads(path.read_text()).items() if k != "drawing"}))
    again = earlier and "glow" not in effect
    assert _continues(tmp_path, settings) != again
    assert ("rendering again from the start" in caplog.text) == again


@pytest.mark.parametrize(
    "effect", [{"style": "anime"}, {"faces": "anime"}, {"only": "people"}, {"sky": "day"}]
)
def test_of_the_third_drawing_version_only_faces_and_skies_are_rendered_again(tmp_path, caplog, effect):
    settings = StylizeSettings(resume=True, **effect)
    _stop(tmp_path, settings)
    path = work_folder(tmp_path / "out.mp4") / "journal.json"
    values = json.loads(path.read_text()) | {"drawing": 3}
    if "style" in effect:
        values["made"]["settings"]["network"] = weights_digest("aozora")
    path.write_text(json.dumps(values))
    again = "only" not in effect
    assert _continues(tmp_path, settings) != again
    assert ("rendering again from the start" in caplog.text) == again

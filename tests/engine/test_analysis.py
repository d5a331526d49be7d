"""The networks of perception see a source once, and the store of their results changes no byte."""

import os
import sqlite3
import stat
import sys
import time
from collections import Counter
from contextlib import closing
from dataclasses import is_dataclass

import av
import numpy as np
import pytest
from safetensors.numpy import load

from scenivid.anime.survey import Survey
from scenivid.engine import stylize
from scenivid.engine.analysis import store as analysis
from scenivid.engine.analysis.store import forget_source
from scenivid.engine.people.surveyor import Surveyor
from scenivid.engine.resume.states import deserialize
from scenivid.engine.shots.detection import list_shots
from scenivid.machine import compiled_cache
from scenivid.machine.compiled_cache import analysis_cache, cut_cache
from scenivid.machine.paths import SAMPLE_CLIP
from scenivid.machine.result_store import ResultStore
from scenivid.perception.faces.face import Face
from scenivid.perception.faces.head_network import HeadNetwork
from scenivid.perception.overlays import CompiledOverlayNetwork
from scenivid.perception.people import PeopleModels
from scenivid.perception.recall import recall, recall_probabilities, use_store
from scenivid.perception.scene_graph import SceneRequest
from scenivid.perception.segmenter import Segmenter
from scenivid.weights.extras import EMBEDDING_GRAPH
from scenivid.weights.wheel import FACES

OPTIONS = {"style": "scene", "device": "cpu", "codec": "ffv1", "duration": 0.16, "overwrite": True}
IMAGE = np.arange(12, dtype=np.float32).reshape(3, 4)


@pytest.fixture(autouse=True)
def folder(monkeypatch, tmp_path):
    """The store is on, and it and the cuts have their own folders."""
    private_dir = compiled_cache.private_dir
    own = {"analyses": tmp_path / "analyses", "cuts": tmp_path / "cuts"}
    monkeypatch.setattr(compiled_cache, "private_dir", lambda name: own.get(name) or private_dir(name))
    monkeypatch.setattr(analysis, "use_store", use_store)
    return own["analyses"]


@pytest.fixture
def calls(monkeypatch):
    """The number of calls of each network."""
    counts = Counter()

    def count(kind, method):
        run = getattr(kind, method)

        def counted(network, *arguments):
            counts[arguments[0] if kind is PeopleModels else kind.__name__] += 1
            return run(network, *arguments)

        monkeypatch.setattr(kind, method, counted)

    count(Segmenter, "predict")
    count(CompiledOverlayNetwork, "__call__")
    count(SceneRequest, "__call__")
    count(HeadNetwork, "_infer")
    count(PeopleModels, "_run")
    return counts


def render(source, output, **options):
    stylize(source, output, **OPTIONS | options)
    with av.open(str(output)) as file:
        return np.array([frame.to_ndarray(format="rgb24") for frame in file.decode(video=0)])


def ask(name="source", image=IMAGE, result=IMAGE):
    """Return whether a result had to be computed."""
    ran = []
    with use_store(ResultStore(lambda: name)):
        (found,) = recall("network", image, lambda: ran.append(1) or [result])
    np.testing.assert_array_equal(found, result)
    return bool(ran)


def test_another_look_runs_no_network_and_equals_a_render_without_the_store(clip, tmp_path, calls):
    render(clip, tmp_path / "first.mkv", sky="day")
    assert calls["Segmenter"] and calls["CompiledOverlayNetwork"]
    calls.clear()
    look = {"sky": "dusk", "strength": 0.7, "auto_exposure": "off"}
    stored = render(clip.rename(tmp_path / "renamed.mkv"), tmp_path / "second.mkv", **look)
    assert not calls
    forget_source(tmp_path / "renamed.mkv")
    assert np.array_equal(render(tmp_path / "renamed.mkv", tmp_path / "third.mkv", **look), stored)
    assert calls and len(stored) == 4


@pytest.mark.slow
@pytest.mark.skipif(not FACES.is_cached, reason="needs the face models")
def test_another_hair_colour_only_embeds_faces_again_and_no_embedding_is_stored(
    tmp_path, folder, calls, monkeypatch
):
    source = tmp_path / "in.mkv"
    demo = SAMPLE_CLIP.parents[3] / "examples" / "demo.mp4"
    stylize(demo, source, style="none", codec="ffv1", size="360p", start=1.2, duration=0.2)
    first = render(source, tmp_path / "first.mkv", style="anime")
    assert calls["blazeface"] and calls["HeadNetwork"]
    calls.clear()
    monkeypatch.delattr(Surveyor, "_view_frame")
    assert np.array_equal(render(source, tmp_path / "second.mkv", style="anime"), first)
    assert not np.array_equal(
        render(source, tmp_path / "pink.mkv", style="anime", character="hair=pink"), first
    )
    assert calls.keys() <= {EMBEDDING_GRAPH.name}
    (path,) = folder.iterdir()
    with closing(sqlite3.connect(path)) as connection:
        keys = [key for (key,) in connection.execute("SELECT key FROM results")]
    with closing(ResultStore(lambda: path.name)) as store:
        contents = [store.read(key) for key in keys]
    assert not any(array.size == 256 for content in contents for array in load(content).values())
    values = [deserialize(content) for content in contents if b'"structure"' in content[:100]]
    (survey,) = (value for value, _ in values if isinstance(value, Survey))
    assert survey.roster and len(values) == 1 + len(first)
    assert set(list_images(values)) <= {"shown", "things", "scenes"}


def list_images(value, name=None):
    """The names of the fields that hold an array of more than a few colours, apart from landmarks."""
    if isinstance(value, np.ndarray):
        yield from [name] * (value.size > 64)
    elif is_dataclass(value) and not isinstance(value, Face):
        for field, item in vars(value).items():
            yield from list_images(item, field)
    elif isinstance(value, tuple | list | dict):
        for item in value.values() if isinstance(value, dict) else value:
            yield from list_images(item, name)


def test_the_store_of_a_source_that_is_replaced_meanwhile_is_dropped(tmp_path, folder):
    (source := tmp_path / "in.mp4").write_bytes(b"first")
    with analysis.reuse_analysis(source):
        recall("network", IMAGE, lambda: [IMAGE])
        assert any(folder.iterdir())
        source.write_bytes(b"another")
    assert not any(folder.iterdir())


def test_a_result_is_found_only_for_the_same_image():
    changed = IMAGE.copy()
    changed[2, 3] += 1
    assert [ask(), ask(), ask(image=changed), ask(image=IMAGE.reshape(4, 3))] == [True, False, True, True]


def test_probabilities_are_rounded_alike_with_and_without_a_store():
    exact = np.random.default_rng(0).random((2, 9, 7), np.float32) ** 4
    (alone,) = recall_probabilities("network", IMAGE, lambda: [exact])
    assert np.abs(alone - exact).max() < 0.004
    for run in (lambda: [exact]), None:
        with use_store(ResultStore(lambda: "source")):
            assert np.array_equal(recall_probabilities("network", IMAGE, run)[0], alone)


@pytest.mark.parametrize("start", [0, 100, 4096, 8192, -2000])
def test_a_damaged_store_costs_one_or_two_runs(folder, start):
    noise = np.random.default_rng(0).random(3000)
    ask(result=noise)
    content = bytearray((folder / "source").read_bytes())
    content[start : start + 64] = bytes(range(64))
    (folder / "source").write_bytes(content)
    assert not [ask(result=noise) for _ in range(3)][-1]


def test_a_store_that_is_unwritable_or_locked_costs_only_time(folder):
    folder.touch()
    assert ask() and ask()
    folder.unlink()
    ask()
    with closing(sqlite3.connect(folder / "source")) as other:
        other.execute("BEGIN EXCLUSIVE")
        assert ask()
    assert not ask()


def test_a_long_source_keeps_its_beginning_and_evicts_only_other_analyses(folder, monkeypatch):
    monkeypatch.setattr(compiled_cache, "_MAX_ANALYSIS_BYTES", 64 << 10)
    noise = np.random.default_rng(0).random(2000)
    ask("short")
    os.utime(folder / "short", (time.time() - 60,) * 2)
    for number in range(8):
        ask("long", IMAGE + number, noise)
    assert not ask("long", IMAGE, noise) and ask("long", IMAGE + 7, noise)
    assert [path.name for path in folder.iterdir()] == ["long"]
    assert (folder / "long").stat().st_size <= 64 << 10


def test_an_analysis_expires_a_month_after_its_last_use(folder):
    for name in "unused", "used":
        ask(name)
    for path in folder.iterdir():
        os.utime(path, (time.time() - 31 * 86400,) * 2)
    assert not ask("used")
    assert [path.name for path in folder.iterdir()] == ["used"]


@pytest.mark.skipif(sys.platform == "win32", reason="Windows has no such modes")
def test_only_the_user_can_read_the_store(folder):
    ask()
    assert stat.S_IMODE(folder.stat().st_mode) == 0o700


def test_forgetting_a_source_leaves_the_entries_of_others(clip, folder):
    for source in clip, SAMPLE_CLIP:
        list_shots(source)
        with analysis.reuse_analysis(source):
            recall("network", IMAGE, lambda: [IMAGE])
    forget_source(clip)
    left = [path.name for cache in (analysis_cache(), cut_cache()) for path in cache.folders[0].iterdir()]
    assert len(left) == 2 and all(name.startswith(analysis.cache_prefix(SAMPLE_CLIP)) for name in left)

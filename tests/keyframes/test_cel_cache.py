"""What planning keeps for an added keyframe, and the disk space that it needs."""

import shutil
from types import SimpleNamespace
from unittest.mock import Mock

import numpy as np
import pytest
from keyframes.puppets import Puppet, draw_source, paint

from scenivid.errors import OutputError
from scenivid.keyframes.cels import footage, keys
from scenivid.keyframes.step_cache import StepCache

pytestmark = pytest.mark.usefixtures("own_home")

WALK = [Puppet(60 + 7 * step) for step in range(9)]


@pytest.mark.slow
def test_an_added_keyframe_reuses_the_flow_and_the_other_cuts_and_gives_the_same_frames(animate, monkeypatch):
    frames = [draw_source(one) for one in WALK]
    first = animate(frames, {0: paint(WALK[0]), 8: paint(WALK[8])})
    monkeypatch.setattr("keyframes.puppets.sequence", lambda *_: first.source)  # keeps the files' dates
    monkeypatch.setattr(footage, "register", flow := Mock(wraps=footage.register))
    monkeypatch.setattr(keys, "cut_figures", cut := Mock(wraps=keys.cut_figures))
    added = animate(frames, {4: paint(WALK[4])})
    assert (flow.call_count, cut.call_count) == (0, 1)
    shutil.rmtree(added.settings.carried.parent)
    assert np.array_equal(animate(frames, {}).frames, added.frames)


def test_a_damaged_step_is_computed_again(tmp_path):
    cache, compute = StepCache(tmp_path / "steps"), Mock(return_value=[np.arange(99), np.eye(2)])
    cache.get(["flow", 1], compute)
    (file,) = tmp_path.glob("*/*")
    file.write_bytes(file.read_bytes()[:-3])
    for _ in range(2):
        assert np.array_equal(cache.get(["flow", 1], compute)[1], np.eye(2))
    assert compute.call_count == 2


def test_a_full_disk_is_reported_before_planning(animate, monkeypatch):
    monkeypatch.setattr(shutil, "disk_usage", lambda _: SimpleNamespace(free=1000))
    with pytest.raises(OutputError, match=r"needs about 2 MB, but .* has 0 MB free: make room"):
        animate([draw_source(one) for one in WALK[:2]], {0: paint(WALK[0])})

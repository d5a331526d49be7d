from dataclasses import replace
from functools import partial

import pytest
from things import ColourSam

from scenivid.engine.objects import store
from scenivid.machine.compiled_cache import matte_cache
from scenivid.objects import sam


@pytest.fixture(autouse=True)
def cache(tmp_path, monkeypatch):
    """The folder of this test's mattes."""
    folder = tmp_path / "mattes"
    monkeypatch.setattr(store, "matte_cache", partial(replace, matte_cache(), folders=(folder,)))
    return folder


@pytest.fixture
def model(monkeypatch):
    stub = ColourSam()
    monkeypatch.setattr(sam, "load_sam", lambda device: stub)
    return stub

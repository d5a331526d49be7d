"""What the tests of reading and writing share."""

from __future__ import annotations

from collections.abc import Callable, Iterator

import pytest
from clip_cache import ClipCache

from scenivid.video.reading import decord_reader
from scenivid.video.reading.decord_process import DecordProcess


@pytest.fixture(scope="session")
def clip_cache(tmp_path_factory: pytest.TempPathFactory) -> ClipCache:
    """Fingerprint clips, to be read only."""
    return ClipCache(tmp_path_factory.mktemp("clips"))


@pytest.fixture(scope="session")
def _lasting() -> Iterator[Callable[[int], DecordProcess]]:
    """Reuses decord's processes: starting one takes longer than a small clip."""
    idle: list[DecordProcess] = []
    capacity = decord_reader.GROUP_BYTES

    class Lasting(DecordProcess):
        def close(self) -> None:
            if self.resident_bytes():
                idle.append(self)
            else:
                super().close()

    yield lambda _: idle.pop() if idle else Lasting(capacity)
    for process in idle:
        DecordProcess.close(process)


@pytest.fixture(autouse=True)
def _few_processes(
    request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch, _lasting: Callable[[int], DecordProcess]
) -> None:
    """But for tests about processes, and about names in the folder in which one was started."""
    if request.path.name not in ("test_decord.py", "test_names.py"):
        monkeypatch.setattr(decord_reader, "DecordProcess", _lasting)

"""What the tests of reading and writing share."""

from __future__ import annotations

import subprocess
from collections.abc import Iterator
from types import TracebackType

import pytest
from clip_cache import ClipCache

from scenivid.video.reading import decord_reader


@pytest.fixture(scope="session")
def clip_cache(tmp_path_factory: pytest.TempPathFactory) -> ClipCache:
    """Fingerprint clips, to be read only."""
    return ClipCache(tmp_path_factory.mktemp("clips"))


class Lasting(decord_reader._Decord):
    """Hands its process on to the next reading: starting one takes longer than a small clip."""

    at_rest: list[subprocess.Popen[bytes]] = []  # noqa: RUF012 (shared on purpose)

    def __enter__(self) -> Lasting:
        if not self.at_rest:
            super().__enter__()
        else:
            self._process = self.at_rest.pop()
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        if kind in (None, GeneratorExit):  # and not in the middle of an answer
            self.at_rest.append(self._process)
        else:
            super().__exit__(kind, error, trace)


@pytest.fixture(scope="session")
def _lasting() -> Iterator[type[Lasting]]:
    yield Lasting
    for process in Lasting.at_rest:
        process.communicate()  # ends with its input


@pytest.fixture(autouse=True)
def _few_processes(
    request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch, _lasting: type[Lasting]
) -> None:
    """But for tests about processes, and about names in the folder in which one was started."""
    if request.path.name not in ("test_decord.py", "test_names.py"):
        monkeypatch.setattr(decord_reader, "_Decord", _lasting)

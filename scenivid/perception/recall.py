"""Runs a network of perception only on the images that it hasn't seen for this source.

A result is found by the network and by every byte of its input. It is therefore valid for any look, range
or pass that asks the same, and needs no list of what it depends on. Only results are stored, and no inputs.
Face embeddings must not pass through here.
"""

from __future__ import annotations

import hashlib
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing, contextmanager
from contextvars import ContextVar
from typing import Any

import numpy as np
from numpy.typing import NDArray
from safetensors.numpy import load, save

from scenivid.imaging.planes import Plane, cv
from scenivid.machine.result_store import ResultStore

Array = NDArray[Any]
_PROBABILITIES = np.linspace(0, 1, 256, dtype=np.float32) ** 2
"""Of each stored level. Small ones are finer, since the scene model can multiply a class's odds."""
_NOISE_LEVEL = 7
"""The levels up to this one, a probability of 0.0008, become 0. They would double the size of the store."""
_store: ContextVar[ResultStore | None] = ContextVar("result_store", default=None)


@contextmanager
def use_store(store: ResultStore) -> Iterator[None]:
    """Use and finally close a store, in this thread and in the pipelines that it starts."""
    token = _store.set(store)
    try:
        with closing(store):
            yield
    finally:
        _store.reset(token)


def active_store() -> ResultStore | None:
    return _store.get()


def recall(network: str, image: Array, run: Callable[[], Sequence[Array]]) -> list[Array]:
    """The arrays that `run` computes from `image`. `network` names all else that determines them."""
    if (store := active_store()) is None:
        return _run(run)
    digest = hashlib.sha256(f"{network} {image.dtype} {image.shape}".encode())
    digest.update(np.ascontiguousarray(image).data)
    if content := store.read(key := digest.digest()):
        arrays = load(content)
        return [arrays[str(index)] for index in range(len(arrays))]
    results = _run(run)
    store.write(key, save({str(index): array for index, array in enumerate(results)}))
    return results


def recall_probabilities(network: str, image: Array, run: Callable[[], Sequence[Plane]]) -> list[Plane]:
    """The same for maps of probabilities. They are rounded to 8 bits, also where nothing is stored."""
    levels = recall(network, image, lambda: list(map(_quantize, run())))
    return [cv.LUT(one.reshape(-1, one.shape[-1]), _PROBABILITIES).reshape(one.shape) for one in levels]


def _run(run: Callable[[], Sequence[Array]]) -> list[Array]:
    """A stored array is contiguous, and the order of a sum can depend on that."""
    return [np.asarray(array, order="C") for array in run()]


def _quantize(probabilities: Plane) -> Array:
    levels = cv.convertScaleAbs(cv.sqrt(probabilities.reshape(-1, probabilities.shape[-1])), alpha=255)
    return np.asarray(levels * (levels > _NOISE_LEVEL)).reshape(probabilities.shape)

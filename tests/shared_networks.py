"""Keeps compiled networks between the runs of a process. On small clips, compiling is the larger cost."""

import hashlib
import pickle
from contextlib import contextmanager
from functools import lru_cache
from unittest.mock import patch

from scenivid.perception.segmenter import Segmenter
from scenivid.styles.openvino_stylizer import OpenVinoStylizer
from scenivid.styles.pyramid.params import PyramidParams

_MAX_STYLES = 32
_MAX_SEGMENTERS = 12
"""Each takes about 50 MB."""
_compile_segmenter = lru_cache(_MAX_SEGMENTERS)(Segmenter._compile)


@contextmanager
def share_networks():
    """In this block, a style or a segmenter is compiled once for each size."""
    with (
        patch.object(OpenVinoStylizer, "compile", _compile_style),
        patch.object(Segmenter, "_compile", _compile_segmenter),
    ):
        yield


def _compile_style(model, size, threads, tile=None):
    params = model.params
    if isinstance(params, PyramidParams):
        params = vars(params) | {"look": None}  # a kernel applies the colour grade
    content = pickle.dumps((params, sorted(model.arrays.items())))
    network = _slot(type(model), hashlib.sha256(content).digest(), model.precision, size, threads)
    if not network:
        network.append(model.compile_graph(model.graph(size), threads))
    return model.compiled_type(model, size, network[0])


@lru_cache(_MAX_STYLES)
def _slot(*key):
    """The list that holds the network of a key, once that is compiled."""
    return []

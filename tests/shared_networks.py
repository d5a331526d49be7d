"""Keeps compiled networks and their results between the runs of a process.

On small clips, compiling a style costs more than running it. The networks of perception cost the same at any
size. They and the optical flow see the same images again and again, since shots are stills and runs are
compared.
"""

import hashlib
import pickle
import weakref
from contextlib import contextmanager
from copy import deepcopy
from functools import lru_cache
from math import inf
from unittest.mock import patch

from scenivid.motion.dis import Dis
from scenivid.perception.faces.head_network import HeadNetwork
from scenivid.perception.overlays import CompiledOverlayNetwork
from scenivid.perception.people import PeopleModels
from scenivid.perception.scene_graph import SceneRequest
from scenivid.perception.segmenter import Segmenter
from scenivid.styles.openvino_stylizer import OpenVinoStylizer
from scenivid.styles.pyramid.params import PyramidParams

_MAX_STYLES = 32
_MAX_SEGMENTERS = 12
"""Each takes about 50 MB."""
_MAX_RESULTS = 400
"""Of each kind of network. The largest take about 1 MB."""
_MAX_FLOW_VALUES, _MAX_LETTERING_VALUES = 2**17, 3 * 2**18
"""The results for images of more values would take more than that."""


def remember(method, identify, max_values=inf):
    """Wrap a method that runs a network on its last argument, so that it sees each image once.

    `identify` returns what else the result depends on, given the other arguments. The result for an image of
    more than `max_values` isn't kept.
    """
    slot = lru_cache(_MAX_RESULTS)(lambda *key: [])

    def call(*arguments):
        *others, image = arguments
        if image.size > max_values:
            return method(*arguments)
        result = slot(identify(*others), _identify_image(image))
        if not result:
            result.append(method(*arguments))
        return deepcopy(result[0])

    return call


def _identify_image(image):
    return image.shape, image.dtype, hash(image.tobytes())  # 64 bits, in a quarter of the time of SHA-1


_compile_segmenter = lru_cache(_MAX_SEGMENTERS)(Segmenter._compile)
_segment = remember(Segmenter.predict, weakref.ref)
_classify_scene = remember(SceneRequest.__call__, weakref.ref)
_run_people_model = remember(PeopleModels._run, lambda models, name: models.files[name])
_describe_head = remember(HeadNetwork.__call__, weakref.ref)
_find_lettering = remember(CompiledOverlayNetwork.__call__, weakref.ref, _MAX_LETTERING_VALUES)
_find_flow = remember(Dis.between, lambda dis, first: (dis._effort, _identify_image(first)), _MAX_FLOW_VALUES)


@contextmanager
def share_networks():
    """In this block, a style or a segmenter is compiled once for each size, and perception is remembered."""
    with (
        patch.object(OpenVinoStylizer, "compile", _compile_style),
        patch.object(Segmenter, "_compile", _compile_segmenter),
        patch.object(Segmenter, "predict", _segment),
        patch.object(SceneRequest, "__call__", _classify_scene),
        patch.object(PeopleModels, "_run", _run_people_model),
        patch.object(HeadNetwork, "__call__", _describe_head),
        patch.object(CompiledOverlayNetwork, "__call__", _find_lettering),
        patch.object(Dis, "between", _find_flow),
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

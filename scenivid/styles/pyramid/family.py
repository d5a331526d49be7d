"""The network of the built-in styles, from model version 5 on."""

from __future__ import annotations

import copy
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from scenivid.machine.lazy import torch
from scenivid.styles.colour_grade import ColourGrade
from scenivid.styles.families import Family
from scenivid.styles.openvino_stylizer import OpenVinoStylizer
from scenivid.styles.pyramid.compiled import CompiledPyramid, pyramid_graph
from scenivid.styles.pyramid.params import PyramidParams


class _Graph(OpenVinoStylizer):
    params_type, graph, compiled_type = PyramidParams, pyramid_graph, CompiledPyramid


def _network(params: Mapping[str, Any]) -> torch.nn.Module:
    from scenivid.styles.pyramid.network import Pyramid

    return Pyramid(PyramidParams(**params))


def _graded(style: Any, grade: ColourGrade) -> Any:
    """Merge a grade into the network's final 3D LUT, so that it costs nothing per frame."""
    combined = grade.combine_with(PyramidParams(**style.card.params).look).attenuate(style.strength)
    graded = copy.copy(style)
    if isinstance(style, OpenVinoStylizer):
        graded.params = replace(style.params, look=combined)
    else:  # `with_strength` builds a new module from the params
        network = copy.copy(style.network)
        network.params = replace(network.params, look=combined)
        network = network.with_strength(1.0).requires_grad_(False)
        graded.network = network.to(memory_format=torch.channels_last)
    return graded


FAMILY = Family(_network, _Graph.load, graded=_graded)

"""The network of model version 4."""

from typing import Any

from scenivid.styles.families import Family
from scenivid.styles.legacy.abstraction.painter import AbstractionPainter, abstraction_graph
from scenivid.styles.legacy.abstraction.shape import AbstractionParams
from scenivid.styles.openvino_stylizer import OpenVinoStylizer


class _Graph(OpenVinoStylizer):
    params_type, graph, compiled_type = AbstractionParams, staticmethod(abstraction_graph), AbstractionPainter
    faster_in_int8 = True


def _network(params: Any) -> Any:
    from scenivid.styles.legacy.abstraction.network import Abstraction

    return Abstraction(AbstractionParams(**params))


FAMILY = Family(_network, _Graph.load)

"""The network of the built-in styles, from model version 5 on."""

from typing import Any

from scenivid.styles.card import ModelCard
from scenivid.styles.families import Family
from scenivid.styles.graph_style import GraphStyle
from scenivid.styles.pyramid.painter import PyramidPainter, pyramid_graph
from scenivid.styles.pyramid.shape import PyramidParams


class _Graph(GraphStyle):
    params_type, graph, painter_type = PyramidParams, staticmethod(pyramid_graph), PyramidPainter

    def __init__(self, card: ModelCard, weights: Any, strength: float, precision: str) -> None:
        super().__init__(card, weights, strength, precision)
        self.context = weights.params.context


def _network(params: Any) -> Any:
    from scenivid.styles.pyramid.network import Pyramid

    return Pyramid(PyramidParams(**params))


FAMILY = Family(_network, _Graph.load)

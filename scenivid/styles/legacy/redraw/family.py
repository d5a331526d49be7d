"""The network of model versions 2 and 3."""

from typing import Any

from scenivid.styles.families import Family
from scenivid.styles.legacy.redraw.painter import RedrawPainter, redraw_graph
from scenivid.styles.legacy.redraw.shape import RedrawParams
from scenivid.styles.openvino_stylizer import OpenVinoStylizer

MOST = 2.0
"""The network finds shapes at a quarter of the frame's size, so small frames are enlarged, by up to this."""


class _Graph(OpenVinoStylizer):
    params_type, graph, compiled_type = RedrawParams, staticmethod(redraw_graph), RedrawPainter
    faster_in_int8 = True


def _network(params: Any) -> Any:
    from scenivid.styles.legacy.redraw.network import Redraw

    return Redraw(RedrawParams(**params))


FAMILY = Family(_network, _Graph.load, enlarge=MOST)

"""The charts of all reports."""

from xml.etree import ElementTree

import pytest

from scenivid.reports import Axis, svg_chart


@pytest.mark.parametrize("logarithmic", [False, True])
@pytest.mark.parametrize("values", [[0], [3], [-2, -2], [-5, 0], [-1, 4], [0.998, 0.999], [0, 1e-9, 1e6]])
def test_every_point_lies_inside_a_well_formed_chart(values, logarithmic):
    chart = svg_chart('"<', {"a&b": list(enumerate(values))}, (Axis(), Axis("<", logarithmic)), (300, 200))
    points = ElementTree.fromstring(chart).find(".//{*}polyline").get("points").split()
    assert len(points) == len(values)
    assert all(0 < float(x) < 300 and 0 < float(y) < 200 for x, y in (one.split(",") for one in points))

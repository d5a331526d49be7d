"""Gives a loaded model the colour grade of a style file."""

from __future__ import annotations

import copy
from collections.abc import Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Any, cast

import numpy as np

from scenivid.machine.lazy import torch
from scenivid.pixels import Picture
from scenivid.styles.colour_table import (
    Array,
    apply_to_planes,
    apply_to_tensor,
    table_image,
    table_tensor,
    tabulate,
)
from scenivid.styles.graph_style import GraphStyle
from scenivid.styles.interface import StyleState, Stylizer, Wrapper
from scenivid.styles.pyramid.shape import PyramidParams

if TYPE_CHECKING:
    from torch import Tensor

    from scenivid.styles.colour_grade import ColourGrade


def with_grade(style: Stylizer, grade: ColourGrade | None) -> Stylizer:
    """`style`, fresh from loading, with a grade. It is weakened along with the model's strength.

    A pyramid network ends in a 3D LUT anyway, which takes the grade at no cost. Others get a LUT after them.
    """
    if grade is None:
        return style
    if style.card.architecture != "pyramid":
        return Graded(style, tabulate(grade.over(None).softened(style.strength)))
    look = grade.over(PyramidParams(**style.card.params).look).softened(style.strength)
    graded: Any = copy.copy(style)
    if isinstance(style, GraphStyle):
        graded.weights = replace(style.weights, params=replace(style.weights.params, look=look))
    else:  # `at` builds a new module from the params
        network = copy.copy(graded.network)
        network.params = replace(network.params, look=look)
        graded.network = network.at(1.0).requires_grad_(False).to(memory_format=torch.channels_last)
    return cast(Stylizer, graded)


class Graded(Wrapper):
    """A stylizer followed by a 3D LUT. Lines pass through, and so do NaNs, which the caller must notice."""

    def __init__(self, stylizer: Stylizer, table: Array) -> None:
        """`table`: as `tabulate` gives it."""
        super().__init__(stylizer)
        self._table, self._image = table, table_image(table)
        self._tensors: dict[torch.device, Tensor] = {}

    def for_size(self, *arguments: Any, **keywords: Any) -> Stylizer:
        return Graded(self.stylizer.for_size(*arguments, **keywords), self._table)

    def paint(self, rgb: Picture, cut: bool, state: StyleState | None) -> tuple[Picture, StyleState | None]:
        painted, state = self.stylizer.paint(rgb, cut, state)
        if not np.isfinite(painted.sum()):
            return painted, state
        planes = np.empty((4, *painted.shape[1:]), np.float32)
        np.clip(painted[:3], 0, 1, out=planes[:3])
        apply_to_planes(self._image, planes)
        planes[3 : len(painted)] = painted[3:]
        return planes[: len(painted)], state

    def translate(
        self, image: Tensor, cuts: Sequence[bool], state: StyleState | None, tile: int | None
    ) -> tuple[Tensor, StyleState | None]:
        painted, state = self.stylizer.translate(image, cuts, state, tile)
        if painted.device not in self._tensors:
            self._tensors[painted.device] = table_tensor(self._table).to(painted.device)
        flat, line = painted[:, :3].float(), painted[:, 3:].float()
        graded = apply_to_tensor(self._tensors[painted.device], flat.nan_to_num().clamp(0, 1))
        return torch.cat([graded.where(flat.isfinite(), flat), line], 1), state

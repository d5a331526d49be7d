"""Gives a loaded model the colour grade of a style file."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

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
from scenivid.styles.families import family_of
from scenivid.styles.interface import StyleState, Stylizer, Wrapper

if TYPE_CHECKING:
    from torch import Tensor

    from scenivid.styles.colour_grade import ColourGrade


def with_grade(style: Stylizer, grade: ColourGrade | None) -> Stylizer:
    """A loaded model with a grade, which is weakened along with the model's strength."""
    if grade is None:
        return style
    if merge := family_of(style.card.architecture).graded:
        return merge(style, grade)
    return Graded(style, tabulate(grade.over(None).softened(style.strength)))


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

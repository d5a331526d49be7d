"""Gives a loaded model the colour grade of a style file."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

import numpy as np

from scenivid.machine.lazy import torch
from scenivid.pixels import PlanarImage
from scenivid.styles.colour_lut import (
    Array,
    apply_to_planes,
    apply_to_tensor,
    bake_lut,
    lut_to_image,
    lut_to_tensor,
)
from scenivid.styles.families import family_of
from scenivid.styles.interface import StyleState, Stylizer, StylizerWrapper

if TYPE_CHECKING:
    from torch import Tensor

    from scenivid.styles.colour_grade import ColourGrade


def with_grade(style: Stylizer, grade: ColourGrade | None) -> Stylizer:
    """A loaded model with a grade, which is weakened along with the model's strength."""
    if grade is None:
        return style
    if merge := family_of(style.card.architecture).graded:
        return merge(style, grade)
    return GradedStylizer(style, bake_lut(grade.combine_with(None).attenuate(style.strength)))


class GradedStylizer(StylizerWrapper):
    """A stylizer followed by a 3D LUT. Lines pass through, and so do NaNs, which the caller must notice."""

    def __init__(self, stylizer: Stylizer, table: Array) -> None:
        """`table`: as `bake_lut` gives it."""
        super().__init__(stylizer)
        self._table, self._image = table, lut_to_image(table)
        self._tensors: dict[torch.device, Tensor] = {}

    def for_size(self, *arguments: Any, **keywords: Any) -> Stylizer:
        return GradedStylizer(self.stylizer.for_size(*arguments, **keywords), self._table)

    def paint(
        self, rgb: PlanarImage, cut: bool, state: StyleState | None
    ) -> tuple[PlanarImage, StyleState | None]:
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
            self._tensors[painted.device] = lut_to_tensor(self._table).to(painted.device)
        flat, line = painted[:, :3].float(), painted[:, 3:].float()
        graded = apply_to_tensor(self._tensors[painted.device], flat.nan_to_num().clamp(0, 1))
        return torch.cat([graded.where(flat.isfinite(), flat), line], 1), state

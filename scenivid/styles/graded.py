"""Applies the colour grade of a style file to a loaded model."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

import numpy as np

from scenivid.machine.lazy import torch
from scenivid.pixels import PlanarImage
from scenivid.styles import colour_lut
from scenivid.styles.families import family_of
from scenivid.styles.interface import StyleState, Stylizer, StylizerWrapper

if TYPE_CHECKING:
    from torch import Tensor

    from scenivid.styles.colour_grade import ColourGrade


def with_grade(style: Stylizer, grade: ColourGrade | None) -> Stylizer:
    """Add a colour grade to a loaded model. The grade is scaled by the model's strength."""
    if grade is None:
        return style
    if merge := family_of(style.card.architecture).graded:
        return merge(style, grade)
    lut = colour_lut.bake_lut_cached(grade.combine_with(None).attenuate(style.strength))
    return GradedStylizer(style, lut)


class GradedStylizer(StylizerWrapper):
    """A stylizer followed by a 3D LUT. The outline map is unchanged, and NaNs stay for callers to see."""

    def __init__(self, stylizer: Stylizer, lut: colour_lut.Array) -> None:
        """`lut` is a 33-point 3D LUT, as `colour_lut.bake_lut` returns it."""
        super().__init__(stylizer)
        self._lut, self._packed = lut, colour_lut.pack_lut(lut)
        self._lut_tensors: dict[torch.device, Tensor] = {}

    def for_size(self, *arguments: Any, **keywords: Any) -> Stylizer:
        return GradedStylizer(self.stylizer.for_size(*arguments, **keywords), self._lut)

    def paint(
        self, rgb: PlanarImage, cut: bool, state: StyleState | None
    ) -> tuple[PlanarImage, StyleState | None]:
        styled, state = self.stylizer.paint(rgb, cut, state)
        if not np.isfinite(styled.sum()):
            return styled, state
        planes = np.array(styled, np.float32, order="C")
        colour_lut.apply_to_planes(self._packed, planes)
        return planes, state

    def translate(
        self, image: Tensor, cuts: Sequence[bool], state: StyleState | None, tile: int | None
    ) -> tuple[Tensor, StyleState | None]:
        styled, state = self.stylizer.translate(image, cuts, state, tile)
        if styled.device not in self._lut_tensors:
            self._lut_tensors[styled.device] = colour_lut.lut_to_tensor(self._lut).to(styled.device)
        colours, line = styled[:, :3].float(), styled[:, 3:].float()
        lut = self._lut_tensors[styled.device]
        graded = colour_lut.apply_to_tensor(lut, colours.nan_to_num().clamp(0, 1))
        return torch.cat([graded.where(colours.isfinite(), colours), line], 1), state

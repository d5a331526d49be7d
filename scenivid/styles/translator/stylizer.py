"""The translator as a stylizer for video."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

import torch
from torch import Tensor

from scenivid.pixels import from_signed, pad, to_signed, unpad
from scenivid.styles.card import ModelCard
from scenivid.styles.interface import StyleState, Stylizer, precision_name
from scenivid.styles.tiling import check_tile
from scenivid.styles.translator.layerwise import translate_tiled, translate_whole
from scenivid.styles.translator.network import Translator
from scenivid.styles.translator.norms import Moments, smooth


@dataclass(frozen=True, eq=False)
class _SmoothedMoments:
    """The InstanceNorm means and variances that the translator carries from one frame to the next."""

    moments: tuple[Moments, ...]
    """Smoothed moments of every normalisation layer after the last frame, each [1, C]."""


@dataclass(eq=False)
class TranslatorStylizer(Stylizer):
    """Runs Scenimefy's generator on video; InstanceNorm statistics span tiles and are smoothed in time."""

    card: ModelCard
    network: Translator
    dtype: torch.dtype
    smoothing: float
    """Time constant in frames; 0 normalises each frame on its own, as in training."""

    def __post_init__(self) -> None:
        self.multiple, self.paint_size = self.network.multiple, self.card.inference_size
        self.precision, self.bytes_per_pixel = precision_name(self.dtype), 1200.0 * self.dtype.itemsize
        # The last convolution is 1 % of the work, and running it in float32 prevents banding.
        self.network.model[-2].float()

    @torch.inference_mode()
    def translate(
        self, image: Tensor, cuts: Sequence[bool], state: StyleState | None, tile: int | None
    ) -> tuple[Tensor, StyleState | None]:
        if tile is not None:
            check_tile(tile)
        padded, padding = pad(image, self.multiple if min(image.shape[-2:]) >= 8 else 8)
        signed = to_signed(padded).to(self.dtype).contiguous(memory_format=torch.channels_last)
        step = 1 if tile is not None or image.device.type == "cpu" else len(signed)
        styled = []
        for start in range(0, len(signed), step):
            part = slice(start, start + step)
            result, state = self._run(signed[part], cuts[part], state, tile)
            styled.append(from_signed(result.float()))
        return unpad(torch.cat(styled), padding), state

    def _run(
        self, image: Tensor, cuts: Sequence[bool], state: StyleState | None, tile: int | None
    ) -> tuple[Tensor, _SmoothedMoments]:
        assert state is None or isinstance(state, _SmoothedMoments), "a state of another stylizer"
        latest: list[Moments] = []

        def adapt(measured: Moments) -> Moments:
            previous = None if state is None else state.moments[len(latest)]
            used, last = smooth(measured, previous, cuts, self.smoothing)
            latest.append(last)
            return used

        if tile is None:
            styled = translate_whole(self.network, image, adapt)
        else:
            styled = translate_tiled(self.network, image, adapt, tile)
        return styled, _SmoothedMoments(tuple(latest))

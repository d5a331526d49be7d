"""A cheap model with a state, for tests of the tensor backend."""

from collections.abc import Sequence

import torch
from torch import Tensor

from scenivid import ModelCard, Stylizer


class Flickering(Stylizer):
    """Brightens every other frame, and draws lines where the source is dark."""

    card = ModelCard(name="flickering", architecture="own")

    def translate(
        self, image: Tensor, cuts: Sequence[bool], state: object, tile: int | None
    ) -> tuple[Tensor, object]:
        first = state if isinstance(state, int) else 0
        offsets = (first + torch.arange(len(image), device=image.device)) % 2 * 0.1
        colours = 0.8 * image + offsets.view(-1, 1, 1, 1)
        return torch.cat([colours, (image.mean(1, keepdim=True) < 0.2).float()], 1), first + len(image)

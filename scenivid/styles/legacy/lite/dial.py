"""A dial for networks, to paint at less than full strength: it scales and shifts the convolutions'
outputs."""

from __future__ import annotations

from abc import ABC, abstractmethod
from dataclasses import replace
from typing import Any, Self

from torch import Tensor, nn, no_grad, zeros


class Dialled(nn.Module, ABC):
    """A network that adds the output of convolutions to the image; its `params` say whether it has a
    `dial`."""

    params: Any
    """A frozen dataclass."""

    def add_dial(self) -> None:
        """Create the dial; call this after all convolutions were made."""
        widths = [conv.out_channels for _, conv in self._convolutions()] if self.params.dial else []
        self.dial_gain = nn.ParameterList(nn.Parameter(zeros(width)) for width in widths)
        self.dial_shift = nn.ParameterList(nn.Parameter(zeros(width)) for width in widths)

    @abstractmethod
    def last(self) -> list[nn.Conv2d]:
        """The last convolutions, whose output is added to the image."""

    def with_strength(self, strength: float) -> Self:
        """A network without a dial that paints at this strength.

        Args:
            strength: `MIN_MODEL_STRENGTH` to 1, where 1 is what `forward` gives.

        Returns:
            A copy; the network itself if it has no dial.
        """
        if not self.params.dial:
            return self
        fixed = type(self)(replace(self.params, dial=False)).to(next(self.parameters()))
        with no_grad():
            for name, value in self.weights_at(strength).items():
                fixed.get_parameter(name).copy_(value)
        return fixed.train(self.training)

    def weights_at(self, strength: float) -> dict[str, Tensor]:
        """The convolutions' weights and biases at a strength, by name, with a graph to the dial.

        The dial acts in proportion to 1 − strength; the output of `last` is scaled by the strength.
        """
        last, restraint, weights = self.last(), 1 - strength, {}
        dial = zip(self._convolutions(), self.dial_gain, self.dial_shift, strict=True)
        for (name, conv), gain, shift in dial:
            scale = (1 + restraint * gain) * (strength if conv in last else 1)
            weights[f"{name}.weight"] = conv.weight * scale[:, None, None, None]
            weights[f"{name}.bias"] = conv.bias * scale + restraint * shift
        return weights

    def _convolutions(self) -> list[tuple[str, nn.Conv2d]]:
        return [(name, module) for name, module in self.named_modules() if isinstance(module, nn.Conv2d)]

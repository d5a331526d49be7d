"""How many operations the drawing launches for a batch. These are counts on the CPU, not GPU timings."""

from collections import Counter
from fractions import Fraction

import pytest
from scenes import pan
from torch.utils._python_dispatch import TorchDispatchMode

from scenivid import StylizeSettings
from scenivid.engine.build import Request, build
from scenivid.pixels import Clip, to_pixels

BATCH = 8
SIZE = (96, 128)


class Operations(TorchDispatchMode):
    """Counts PyTorch's operations, except for views, which launch nothing."""

    def __init__(self):
        super().__init__()
        self.counts = Counter()

    def __torch_dispatch__(self, function, types, args=(), kwargs=None):
        self.counts[function.__name__] += not function.is_view
        return function(*args, **kwargs or {})


def count_operations(layers, batch):
    """The operations of the drawing for the second batch, which has a history."""
    settings = StylizeSettings(style="ink", layers=layers, batch=batch, inference_size=64, engine="torch")
    chain = build(Request(settings, SIZE, "cpu", tensors=True))
    clip = Clip(to_pixels(pan(2 * batch, *SIZE, 2)), tuple(Fraction(n, 25) for n in range(2 * batch)))
    counts = {}
    for part in chain.parts([clip]):
        for stage in chain.stages:
            with Operations() as operations:
                part = stage(part)
            counts[stage.name] = operations.counts.total()
    return counts["surfaces"] + counts["flatten"] + counts["fill"]


@pytest.mark.parametrize("layers", ["off", "on"])
def test_flats_and_lines_are_drawn_for_a_whole_batch_at_once(layers):
    """Only the history is blended frame by frame, so eight frames take far less than eight times as many."""
    assert 0 < count_operations(layers, BATCH) < 2 * count_operations(layers, 1)

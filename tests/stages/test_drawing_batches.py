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


@pytest.mark.parametrize("layers", ["off", "on"])
def test_flats_and_lines_take_at_most_250_operations_a_frame(layers):
    settings = StylizeSettings(style="ink", layers=layers, batch=BATCH, paint=64, engine="torch")
    chain = build(Request(settings, SIZE, "cpu", tensors=True))
    clip = Clip(to_pixels(pan(2 * BATCH, *SIZE, 2)), tuple(Fraction(n, 25) for n in range(2 * BATCH)))
    per_frame = {}
    for part in chain.parts([clip]):  # the second batch counts, which has a history
        for stage in chain.stages:
            with Operations() as operations:
                part = stage(part)
            per_frame[stage.name] = operations.counts.total() / BATCH
    assert 0 < per_frame["surfaces"] + per_frame["flatten"] + per_frame["fill"] <= 250

"""What others do against flicker, in our own versions of the published ideas, to be measured beside `steady`.

Each takes the frames before and after they were painted, and the flow of the former; all are causal.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from functools import partial

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.evaluation.warping import Frames, PairFlow, warp_backward

Image = NDArray[np.float32]
"""RGB in [0, 1], [3, H, W]."""
Method = Callable[[Frames, Frames, Sequence[PairFlow]], Iterator[Image]]
"""`method(source, painted, back)`: frames and, for each but the first, the way to the one before it."""
_SEEN = 50.0
"""How fast trust in the past falls with the squared difference of the source's colours."""
_ROUNDS, _NEAR = 60, 5e-4
"""Steps of the solver at most, and the share of the right side at which it is near enough."""


def blended(source: Frames, painted: Frames, back: Sequence[PairFlow], share: float = 0.8) -> Iterator[Image]:
    """Exponential blending along the flow: `share` of the last result, moved, where the source agrees."""
    last = painted[0]
    yield last
    for t, pair in enumerate(back, 1):
        keep = share * _trust(source, t, pair)
        last = painted[t] + keep * (warp_backward(last, pair.flow) - painted[t])
        yield last


def clipped(source: Frames, painted: Frames, back: Sequence[PairFlow], share: float = 0.9) -> Iterator[Image]:
    """Temporal antialiasing, as renderers have it: the last result, moved, is held within the colours of 3×3
    pixels of the new frame, and then makes up nine tenths."""
    last, square = painted[0], np.ones((3, 3), np.uint8)
    yield last
    for t, pair in enumerate(back, 1):
        least = np.stack([cv2.erode(plane, square) for plane in painted[t]])
        most = np.stack([cv2.dilate(plane, square) for plane in painted[t]])
        past = np.clip(warp_backward(last, pair.flow), least, most)
        last = painted[t] + np.float32(share) * (past - painted[t])
        yield last


def gradients_kept(
    source: Frames, painted: Frames, back: Sequence[PairFlow], weight: float
) -> Iterator[Image]:
    """Blind video temporal consistency (Bonneel et al. 2015): the painting's gradients, the past's colours.

    Each result O minimises ∫ |∇O − ∇P|² + w |O − O'|², with the last result O' moved along the flow and
    w = `weight` · exp(−50 |V − V'|²) from the source V, 0 where it was hidden. With D = O − P that is
    (w − Δ) D = w (O' − P).
    """
    last = painted[0]
    yield last
    for t, pair in enumerate(back, 1):
        trust = np.float32(weight) * _trust(source, t, pair)
        past = warp_backward(last, pair.flow)
        last = painted[t] + np.stack(
            [solve(trust, trust * (before - now)) for before, now in zip(past, painted[t], strict=True)]
        )
        yield last


METHODS: dict[str, Method] = {
    "flow-guided blending": blended,
    "TAA with clipping": clipped,
    "Bonneel et al., λ = 0.05": partial(gradients_kept, weight=0.05),
    "Bonneel et al., λ = 1": partial(gradients_kept, weight=1.0),
}


def solve(trust: Image, wanted: Image) -> Image:
    """D of (trust − Δ) D = wanted, [H, W], even sides, no flow across the border.

    Conjugate gradients; what would be exact for the mean of `trust`, by cosine transform, goes before.
    """
    height, width = trust.shape
    waves = [2 - 2 * np.cos(np.pi * np.arange(side) / side) for side in (height, width)]
    inverse = (1 / (waves[0][:, None] + waves[1] + max(float(trust.mean()), 1e-6))).astype(np.float32)
    found, rest = np.zeros_like(wanted), wanted.copy()
    step = ready = cv2.idct(cv2.dct(rest) * inverse)
    size, enough = _dot(rest, ready), _NEAR * float(np.linalg.norm(wanted))
    for _ in range(_ROUNDS):
        if np.linalg.norm(rest) <= enough:
            break
        turned = trust * step - laplacian(step)
        length = size / _dot(step, turned)
        found += np.float32(length) * step
        rest -= np.float32(length) * turned
        ready = cv2.idct(cv2.dct(rest) * inverse)
        size, before = _dot(rest, ready), size
        step = ready + np.float32(size / before) * step
    return found


def laplacian(plane: Image) -> Image:
    """Sum of the four neighbours' differences; none beyond the border."""
    padded = cv2.copyMakeBorder(plane, 1, 1, 1, 1, cv2.BORDER_REPLICATE)
    around = padded[:-2, 1:-1] + padded[2:, 1:-1] + padded[1:-1, :-2] + padded[1:-1, 2:]
    return np.asarray(around - 4 * plane, np.float32)


def _trust(source: Frames, t: int, pair: PairFlow) -> Image:
    """1 where the source's last frame, moved, looks like this one, 0 where it doesn't show it, [H, W]."""
    off = np.square(warp_backward(source[t - 1], pair.flow) - source[t]).sum(0)
    return np.asarray(np.exp(-_SEEN * off) * pair.visible, np.float32)


def _dot(one: Image, other: Image) -> float:
    return float(np.vdot(one.astype(np.float64), other))

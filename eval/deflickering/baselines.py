"""Our implementations of published deflickering methods, as baselines for scenivid's own.

Each takes the source frames, the stylized frames and the source's optical flow. All are causal.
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
"""`method(source, stylized, backward)`; `backward` has the flow from each frame to the previous one."""
_FALLOFF = 50.0
"""How fast the weight of the history falls with the squared warping error of the source."""
_MAX_ITERATIONS = 60
"""The solver's iteration limit."""
_TOLERANCE = 5e-4
"""The relative residual at which the solver stops."""


def flow_blend(
    source: Frames, stylized: Frames, backward: Sequence[PairFlow], alpha: float = 0.8
) -> Iterator[Image]:
    """Blend exponentially along the flow, with weight `alpha` for the history where the source matches."""
    last = stylized[0]
    yield last
    for t, pair in enumerate(backward, 1):
        keep = alpha * _confidence(source, t, pair)
        last = stylized[t] + keep * (warp_backward(last, pair.flow) - stylized[t])
        yield last


def taa(
    source: Frames, stylized: Frames, backward: Sequence[PairFlow], alpha: float = 0.9
) -> Iterator[Image]:
    """Temporal anti-aliasing: clamp the warped history to the new frame's 3×3 range, then blend."""
    last, square = stylized[0], np.ones((3, 3), np.uint8)
    yield last
    for t, pair in enumerate(backward, 1):
        low = np.stack([cv2.erode(plane, square) for plane in stylized[t]])
        high = np.stack([cv2.dilate(plane, square) for plane in stylized[t]])
        history = np.clip(warp_backward(last, pair.flow), low, high)
        last = stylized[t] + np.float32(alpha) * (history - stylized[t])
        yield last


def bonneel(source: Frames, stylized: Frames, backward: Sequence[PairFlow], weight: float) -> Iterator[Image]:
    """Blind video temporal consistency (Bonneel et al. 2015): new gradients, with the history's colours.

    Each result O minimises ∫ |∇O − ∇P|² + w |O − O'|², with the last result O' warped along the flow and
    w = `weight` · exp(−50 |V − V'|²) from the source V, 0 where it was occluded. With D = O − P that is
    (w − Δ) D = w (O' − P).
    """
    last = stylized[0]
    yield last
    for t, pair in enumerate(backward, 1):
        weights = np.float32(weight) * _confidence(source, t, pair)
        history = warp_backward(last, pair.flow)
        last = stylized[t] + np.stack(
            [
                solve(weights, weights * (before - now))
                for before, now in zip(history, stylized[t], strict=True)
            ]
        )
        yield last


METHODS: dict[str, Method] = {
    "flow-guided blending": flow_blend,
    "TAA with clipping": taa,
    "Bonneel et al., λ = 0.05": partial(bonneel, weight=0.05),
    "Bonneel et al., λ = 1": partial(bonneel, weight=1.0),
}


def solve(weight: Image, rhs: Image) -> Image:
    """Solve (weight − Δ) D = rhs for D, [H, W] with even sides, with Neumann boundary conditions.

    It uses conjugate gradients, preconditioned by the exact DCT solution for the mean of `weight`.
    """
    height, width = weight.shape
    eigenvalues = [2 - 2 * np.cos(np.pi * np.arange(side) / side) for side in (height, width)]
    inverse = (1 / (eigenvalues[0][:, None] + eigenvalues[1] + max(float(weight.mean()), 1e-6))).astype(
        np.float32
    )
    solution, residual = np.zeros_like(rhs), rhs.copy()
    direction = preconditioned = cv2.idct(cv2.dct(residual) * inverse)
    rho, threshold = _dot(residual, preconditioned), _TOLERANCE * float(np.linalg.norm(rhs))
    for _ in range(_MAX_ITERATIONS):
        if np.linalg.norm(residual) <= threshold:
            break
        product = weight * direction - laplacian(direction)
        step_size = rho / _dot(direction, product)
        solution += np.float32(step_size) * direction
        residual -= np.float32(step_size) * product
        preconditioned = cv2.idct(cv2.dct(residual) * inverse)
        rho, before = _dot(residual, preconditioned), rho
        direction = preconditioned + np.float32(rho / before) * direction
    return solution


def laplacian(plane: Image) -> Image:
    """Apply the five-point Laplacian, with a replicated border."""
    padded = cv2.copyMakeBorder(plane, 1, 1, 1, 1, cv2.BORDER_REPLICATE)
    neighbours = padded[:-2, 1:-1] + padded[2:, 1:-1] + padded[1:-1, :-2] + padded[1:-1, 2:]
    return np.asarray(neighbours - 4 * plane, np.float32)


def _confidence(source: Frames, t: int, pair: PairFlow) -> Image:
    """Return 1 where the warped previous source frame matches frame `t`, down to 0 if not, [H, W]."""
    error = np.square(warp_backward(source[t - 1], pair.flow) - source[t]).sum(0)
    return np.asarray(np.exp(-_FALLOFF * error) * pair.visible, np.float32)


def _dot(first: Image, second: Image) -> float:
    return float(np.vdot(first.astype(np.float64), second))

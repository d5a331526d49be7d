"""Distances between two sets of feature vectors: the Fréchet distance (FID), and two MMDs (KID and CMMD)."""

from __future__ import annotations

import torch
from torch import Tensor

from scenivid.errors import DataError

_BANDWIDTH = 10.0
"""σ of CMMD's Gaussian kernel."""
_CMMD_SCALE = 1000
"""Factor by which CMMD is published."""
_ROWS = 1024
"""Rows of a kernel matrix that are computed at a time, which bounds memory."""


def frechet_distance(first: Tensor, second: Tensor) -> float:
    """|μ₁ − μ₂|² + tr(C₁ + C₂ − 2(C₁C₂)^½), Heusel et al. 2017, equation 6.

    With C = A·Aᵀ, tr((C₁C₂)^½) is the sum of the singular values of A₁ᵀA₂: exact for singular covariances
    too (fewer samples than features), and no matrix square root is taken.

    Args:
        first, second: features [N, D] and [M, D]; N, M ≥ 2.

    Returns:
        The squared distance, ≥ 0. Biased upwards for small N and M: compare equal counts only.

    Raises:
        DataError: fewer than two vectors in a set.
    """
    if min(len(first), len(second)) < 2:
        raise DataError(
            f"a Fréchet distance needs two images in each set; got {len(first)} and {len(second)}"
        )
    a, b = first.double(), second.double()
    means = (a.mean(dim=0) - b.mean(dim=0)).square().sum()
    root_a, root_b = _covariance_root(a), _covariance_root(b)
    cross = torch.linalg.svdvals(root_a @ root_b.T).sum()
    spread = root_a.square().sum() + root_b.square().sum()
    return max(0.0, float(means + spread - 2 * cross))


def kernel_distance(first: Tensor, second: Tensor, subsets: int = 100, max_subset_size: int = 1000) -> float:
    """Unbiased squared MMD with the kernel (x·y/D + 1)³, mean over random subsets (Bińkowski et al. 2018).

    Args:
        first, second: [N, D] and [M, D] features, N, M ≥ 2.
        subsets, max_subset_size: the defaults are those of clean-fid.
    """
    generator = torch.Generator().manual_seed(0)
    size = min(len(first), len(second), max_subset_size)
    x_all, y_all = first.double().cpu(), second.double().cpu()
    total = 0.0
    for _ in range(subsets):
        x = x_all[torch.randperm(len(x_all), generator=generator)[:size]]
        y = y_all[torch.randperm(len(y_all), generator=generator)[:size]]
        within = _kernel(x, x) + _kernel(y, y)
        off_diagonal = within.sum() - within.trace()
        total += float(off_diagonal / (size * (size - 1)) - 2 * _kernel(x, y).mean())
    return total / subsets


def kernel_distance_error(first: Tensor, second: Tensor) -> float:
    """Standard error of `kernel_distance` on these vectors: its deviation over 50 random halves of each set.

    Args:
        first, second: [N, D] and [M, D] features, N, M ≥ 4.
    """
    generator = torch.Generator().manual_seed(0)
    distances = []
    for _ in range(50):
        x = first[torch.randperm(len(first), generator=generator)[: len(first) // 2]]
        y = second[torch.randperm(len(second), generator=generator)[: len(second) // 2]]
        distances.append(kernel_distance(x, y, subsets=1))
    return float(torch.tensor(distances, dtype=torch.float64).std())


def gaussian_mmd(first: Tensor, second: Tensor) -> float:
    """1000 × the unbiased squared MMD with the kernel exp(−|x − y|²/2σ²), σ = 10.

    On CLIP's embeddings, this is CMMD (Jayasumana et al. 2024, "Rethinking FID").

    Args:
        first, second: unit vectors [N, D] and [M, D]; N, M ≥ 2.

    Returns:
        0 on average for two samples of one distribution, whatever their sizes, so it can be negative.
    """
    x, y = first.double().cpu(), second.double().cpu()
    n, m = len(x), len(y)
    # A vector's kernel with itself is 1, and is left out.
    within_first = (_gaussian_sum(x, x) - n) / (n * (n - 1))
    within_second = (_gaussian_sum(y, y) - m) / (m * (m - 1))
    between = _gaussian_sum(x, y) / (n * m)
    return _CMMD_SCALE * (within_first + within_second - 2 * between)


def _gaussian_sum(x: Tensor, y: Tensor) -> float:
    """The sum of the Gaussian kernel over all pairs of a row of x and a row of y."""
    squares = (torch.cdist(rows, y).square() for rows in torch.split(x, _ROWS))
    return sum(float(torch.exp(-square / (2 * _BANDWIDTH**2)).sum()) for square in squares)


def _covariance_root(features: Tensor) -> Tensor:
    """R [min(N, D), D] with RᵀR the unbiased covariance."""
    centred: Tensor = (features - features.mean(dim=0)) / (len(features) - 1) ** 0.5
    if len(centred) <= centred.shape[1]:
        return centred
    values, vectors = torch.linalg.eigh(centred.T @ centred)
    root: Tensor = values.clamp(min=0).sqrt()[:, None] * vectors.T
    return root


def _kernel(x: Tensor, y: Tensor) -> Tensor:
    return (x @ y.T / x.shape[1] + 1) ** 3

"""Fidelity metrics. A blurred or frozen video wins every flicker metric, so these are reported with them.

All images are float32 RGB in [0, 1], [N, 3, H, W].
"""

from __future__ import annotations

from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.colour import LUMA_601

Values = NDArray[np.float64]
"""One value for each image, [N]."""
PSNR_CAP_DB = 100.0
"""PSNR of identical frames, since infinity can't be averaged or written as JSON."""
_NEIGHBOURS = (np.s_[1:, :], np.s_[:-1, :]), (np.s_[:, 1:], np.s_[:, :-1])
"""The two operands of the forward differences down and across a plane."""
_WINDOW = 11
"""Width of SSIM's Gaussian window, in pixels."""
_SIGMA = 1.5
"""Standard deviation of SSIM's Gaussian window, in pixels."""

# SSIM's constants (K·L)², for K of 0.01 and 0.03 and values in [0, 1].
_C1 = 0.01**2
_C2 = 0.03**2


def gradient_products(images: NDArray[Any]) -> Values:
    """Return Σ∇s·∇o for each image o, where s is the first image (forward differences, all channels).

    Divided by the first value, this is the contrast gain g that minimises Σ(∇o − g·∇s)². Unlike a ratio of
    standard deviations, it is not raised by noise that the source doesn't have.
    """
    products = np.zeros(len(images))
    for planes in images.swapaxes(0, 1):
        for later, earlier in _NEIGHBOURS:
            gradients = [cv2.subtract(plane[later], plane[earlier]) for plane in planes]
            products += [np.einsum("hw,hw->h", one, gradients[0]).sum(dtype=float) for one in gradients]
    return products


def sharpness(images: NDArray[Any]) -> Values:
    """Return the mean absolute gradient of luma (|∂x| + |∂y|, forward differences)."""
    return np.array([sum(mean_distance(one[a], one[b]) for a, b in _NEIGHBOURS) for one in _luma(images)])


def mean_distance(first: NDArray[Any], second: NDArray[Any]) -> float:
    """Return the mean absolute difference of two arrays."""
    width = first.shape[-1]
    return cv2.norm(first.reshape(-1, width), second.reshape(-1, width), cv2.NORM_L1) / first.size


def fine_energy(images: NDArray[Any]) -> Values:
    """Return the high-frequency energy: the mean squared difference of luma from its means over 4×4 pixels.

    The root of its ratio to a noise-free result measures how much detail is kept. Noise counts as detail.
    """
    luma = _luma(images)
    _, height, width = luma.shape
    small = (-(-width // 4), -(-height // 4))
    means = [cv2.resize(plane, small, interpolation=cv2.INTER_AREA) for plane in luma]
    return _means(np.square(luma - [cv2.resize(plane, (width, height)) for plane in means]))


def psnr(first: NDArray[Any], second: NDArray[Any]) -> Values:
    """Return the peak signal-to-noise ratio over RGB in dB, at most `PSNR_CAP_DB`."""
    error = _means(np.square(first - second).reshape(len(first), -1, first.shape[-1]))
    return np.asarray(-10 * np.log10(np.maximum(error, 10 ** (-PSNR_CAP_DB / 10))))


def ssim_luma(first: NDArray[Any], second: NDArray[Any]) -> Values:
    """Return the structural similarity of luma (Wang et al. 2004: Gaussian window 11, σ 1.5).

    `first` may be one image for all of `second`. Only windows inside the image count, so H and W must be at
    least 11.
    """
    references, scores = [(luma, *_moments(luma)) for luma in _luma(first)], []
    for index, y in enumerate(_luma(second)):
        (x, mean_x, var_x), (mean_y, var_y) = references[index % len(references)], _moments(y)
        covariance = _window_mean(x * y) - mean_x * mean_y
        numerator = (2 * mean_x * mean_y + _C1) * (2 * covariance + _C2)
        scores.append(numerator / ((mean_x**2 + mean_y**2 + _C1) * (var_x + var_y + _C2)))
    return _means(np.stack(scores))


def _moments(plane: NDArray[Any]) -> tuple[NDArray[Any], NDArray[Any]]:
    """Return the mean and the variance in each SSIM window."""
    mean = _window_mean(plane)
    return mean, _window_mean(plane * plane) - mean**2


def _window_mean(plane: NDArray[Any]) -> NDArray[Any]:
    margin = _WINDOW // 2
    return cv2.GaussianBlur(plane, (_WINDOW, _WINDOW), _SIGMA)[margin:-margin, margin:-margin]


def _luma(images: NDArray[Any]) -> NDArray[Any]:
    # Not BLAS, whose threads would spin beside those that measure other frames.
    return np.asarray(np.einsum("nchw,c->nhw", images, np.array(LUMA_601, images.dtype)))


def _means(planes: NDArray[Any]) -> Values:
    return np.array([cv2.mean(plane)[0] for plane in planes])

"""Kernels against the same formulas in NumPy and OpenCV."""

import cv2
import numpy as np
import pytest

from scenivid.anime.faces.cel import Mask
from scenivid.effects.sky import matte
from scenivid.effects.textures.anchors import Anchor
from scenivid.imaging import colour
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.filters import blend, median
from scenivid.imaging.placement import add, evaluate, scale_and_add, update
from scenivid.imaging.ramps import ramp, smoothstep
from scenivid.imaging.resampling import halve, resize_linear
from scenivid.styles.colour_lut import NODES, apply_to_planes, pack_lut, trilinear

SIZES = [(12, 20), (24, 40), (18, 30), (41, 67), (5, 9), (1, 1)]
"""From 12×20: the same, twice, one and a half times, any larger, and smaller."""


def noise(*shape):
    return np.random.default_rng(shape).random(shape, np.float32)


def close(actual, wanted, tolerance=1e-5):
    np.testing.assert_allclose(actual, wanted, atol=tolerance)


@pytest.mark.parametrize("small", [(12, 20), (1, 1), (2, 1), (1, 2)])
@pytest.mark.parametrize("size", SIZES)
def test_fields_are_resized_as_by_opencv(small, size):
    (plane, other), (offset, gain) = noise(2, *size), noise(2, *small)
    close(evaluate(add, plane, offset), plane + resize_linear(offset, size))
    close(blend(plane, other, gain, 0.5), plane + 0.5 * resize_linear(gain, size) * (other - plane))
    wanted = plane * resize_linear(gain, size) + resize_linear(offset, size)
    update(scale_and_add, plane, gain, offset)
    close(plane, wanted)


def test_ramps_run_in_either_direction():
    values = 3 * noise(7, 33) - 1
    share = ((values - 0.8) / -0.6).clip(0, 1)
    close(ramp(values, 0.8, 0.2), share)
    close(smoothstep(values, 0.8, 0.2), share * share * (3 - 2 * share))


@pytest.mark.parametrize("size", SIZES)
def test_colour_conversions_follow_the_matrix(size):
    rgb = noise(3, *size)
    luma, chroma = colour.to_planes(rgb, colour.RGB_MATRIX, whole=True)
    close([luma, *chroma], np.tensordot(colour.RGB_TO_YCBCR, rgb, 1))
    close(colour.to_rgb(luma, chroma, colour.RGB_MATRIX), rgb)
    half = colour.to_planes(rgb, colour.RGB_MATRIX)[1]
    large = [cv2.resize(plane, None, fx=2, fy=2)[: size[0], : size[1]] for plane in half]
    wanted = np.tensordot(colour.YCBCR_TO_RGB, [luma, *large], 1).clip(0, 1)
    close(colour.to_rgb(luma, half, colour.RGB_MATRIX, clamped=True), wanted)


def test_a_lut_is_applied_trilinearly_and_is_safe_from_nan():
    lut, planes = noise(NODES, NODES, NODES, 3), 1.2 * noise(4, 9, 37) - 0.1
    wanted = [*trilinear(lut, planes[:3]), planes[3].copy()]
    apply_to_planes(pack_lut(lut), planes)
    close(planes, wanted)
    apply_to_planes(pack_lut(lut), np.full_like(planes, np.nan))


@pytest.mark.parametrize("step", [1, 2])
def test_a_canvas_is_tinted_only_under_the_cover(step):
    canvas = Canvas(noise(20, 30), noise(2, 20 // step, 30 // step), colour.RGB_MATRIX)
    before, cover, matrix = canvas.copy(), noise(10, 22), noise(3, 3)
    canvas.tint(4, 6, cover, 0.7, matrix)
    share = 0.7 * np.pad(cover, ((6, 4), (4, 4)))
    planes = zip((canvas.luma, *canvas.chroma), (before.luma, *before.chroma), matrix, strict=True)
    for plane, old, (own, of_luma, constant) in planes:
        weight, luma = (one if one.shape == old.shape else halve(one) for one in (share, before.luma))
        close(plane, old + weight * (own * old + of_luma * luma + constant - old))


@pytest.mark.parametrize("corner", [(0, 0), (12, 9), (3, 14), (40, 2), (8, 40)])
def test_masks_are_combined_where_they_overlap(corner):
    def dense(mask):
        height, width = mask.values.shape
        return np.pad(mask.values, ((mask.top, 60 - mask.top - height), (mask.left, 60 - mask.left - width)))

    mine, other = Mask(8, 6, noise(12, 20)), Mask(*corner, noise(10, 14))
    own, theirs = dense(mine), dense(other) * (dense(mine) > 0)
    close(dense(mine * other), own * theirs)
    mine.add(other, 0.9)
    mine.erase(other, 0.5)
    close(dense(mine), np.maximum(own, 0.9 * theirs) * (1 - 0.5 * theirs))


def test_unmixing_recovers_the_foreground_of_partly_transparent_pixels():
    foreground, behind, alpha = noise(8, 20), noise(2, 5), np.clip(2 * noise(20, 8).T - 0.5, 0, 1)
    mixed = foreground + alpha * (resize_linear(behind, (8, 20)) - foreground)
    unmixed = evaluate(matte._unmix, mixed, alpha, behind, (0.0, 1.0))
    close(unmixed - mixed, (foreground - mixed) * np.minimum(5 * alpha, 1) * (alpha < 0.998), 1e-4)


@pytest.mark.parametrize("width", [20, 128, 130])
def test_a_plane_is_updated_once_whatever_its_width(width):
    plane = noise(4, width)
    wanted = plane + 1
    update(add, plane, 1.0)
    close(plane, wanted)


def test_noise_is_advected_as_by_a_periodic_remap():
    tile, drifts = noise(16, 16, 4), tuple(noise(2, 3, 5, 2) - 0.5)
    anchor, grid = Anchor((0.3, -0.2), drifts, 0.25), np.dstack(np.mgrid[:12, :20][::-1])
    maps = [np.float32(grid + 20 * resize_linear(drift, (12, 20)) + (6, -4)) % 16 for drift in drifts]
    padded = np.pad(tile, ((0, 1), (0, 1), (0, 0)), "wrap")
    old, new = (cv2.remap(padded, one, None, cv2.INTER_LINEAR) for one in maps)
    close(anchor.advected(padded, (12, 20)), np.moveaxis(0.75 * old + 0.25 * new, 2, 0), 1e-4)


@pytest.mark.parametrize("count", [1, 2, 7, 100])
def test_median_equals_that_of_numpy(count):
    samples = noise(count, 3)
    np.testing.assert_array_equal(median(samples), np.median(samples, 0), strict=True)

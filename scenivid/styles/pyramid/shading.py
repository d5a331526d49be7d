"""Cel shading: around outlines, the light of a surface falls into two or three flat tones.

Fixed levels of lightness say where tones meet, but each tone is the mean of what lies in its band nearby: a
bilateral grid (Chen et al. 2007), sliced in steps. So an even wall keeps its light at any exposure, and
doesn't break into blots where it lies at a level. Far from ink, as in a sky, light stays a slope.

    guide  = lightness, smoothed except at edges
    place  = the band of `guide`, stepping to the next within a pixel or two
    shaded = flat, brought to the lightness grid[place] along flat · (1 − flat)

That last curve leaves black and white as they are, and makes shade richer in colour rather than grey.

`Shading` is for planes, `shaded` the same for tensors.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import cv2
import numpy as np

from scenivid.machine.lazy import torch
from scenivid.pixels import luma
from scenivid.styles.colour_table import Array

if TYPE_CHECKING:
    from torch import Tensor

CELL = 16
"""Side of a cell of the grid, in pixels."""
RADIUS = 7 * CELL
"""Farthest pixel that the shading of one depends on."""
_TONES = 6
_LUMA, _FLARE = (0.299, 0.587, 0.114), 0.01
"""Lightness is the root of luma plus flare, which keeps the noise of black small."""
_DARKEST, _BAND = 0.225, 0.15
"""Lightness in the middle of the first band, and the width of each."""
_EDGE = 0.025
"""Slope, in bands a pixel, beyond which the guide isn't smoothed."""
_WIDTH = 1.5
"""Of a step, in pixels."""
_SOFT = 0.012
"""Added to that, in bands: on gentler slopes a crisp border would wander with the noise."""
_BORDER = 0.08
"""Slope, in bands a pixel, of a border between things: made steeper still, it would flicker."""
_MOST, _PALE = 0.05, 0.35
"""Largest change of lightness, and the same as a share of the way to white: things of one band stay apart."""
_ACCENT, _FAINT = 2.5, 0.004
"""Thin things come less near to their surroundings, by so many times their contrast beyond the faint."""
_INKED = 0.02
"""Share of the surroundings under ink from which on shading is full."""
_FINE, _WIDE = (3, 3), (5, 5)
"""Sides of the box filters over the guide, in pixels of the half, and over the grid, in cells."""
_EMPTY = 1e-4
"""Weight of a band's own middle, which is its tone where nothing lies in it."""


class Shading:
    """The tones of one frame."""

    def __init__(self, half: Array, line: Array, amount: float) -> None:
        """Args:
        half: the flat picture at half the size, [3, h, w]; h and w are multiples of 8.
        line: the line field at that size.
        amount: 0..1.
        """
        sharp = _lightness(half)
        smooth = _blurred(sharp, _FINE)
        plain = _plain(_slope(smooth))
        steepness = _steepness(_slope(sharp + plain * (smooth - sharp)))
        inked = np.minimum(_blurred(_pooled(line, CELL // 2), _WIDE) / _INKED, 1)
        self.fields = np.stack([smooth, plain, steepness, cv2.resize(amount * inked, smooth.shape[::-1])])
        """What `apply` needs, to be enlarged: [4, h, w]."""
        light, even = _pooled(smooth, 2), _pooled(steepness, 2)
        place, tones = _stepped(_place(light), even, np), []
        for tone in range(_TONES):
            weight = np.maximum(1 - np.abs(place - tone), 0) * even
            total, mass = (_blurred(_pooled(one, CELL // 4), _WIDE) for one in (weight * light, weight))
            tones.append((total + _EMPTY * (_DARKEST + tone * _BAND)) / (mass + _EMPTY))
        rows, columns = tones[0].shape
        # With a row for each of the frame's rows and tones, the grid can be sliced as a picture.
        self._grid = cv2.resize(np.hstack(tones), (_TONES * columns, CELL * rows)).reshape(-1, columns)

    def apply(self, flat: Array, top: int, fields: Array) -> None:
        """Shade rows of the flat picture, [3, rows, W], that begin at `top`, in place.

        Args:
            fields: the same rows of `self.fields`, enlarged.
        """
        (smooth, plain, steepness, amount), (_, rows, columns) = fields, flat.shape
        light = _lightness(flat)
        apart = smooth - light
        place = _stepped(_place(light + plain * apart), steepness, np)
        place += _TONES * np.arange(rows, dtype=np.float32)[:, None]
        across = np.tile((np.arange(columns, dtype=np.float32) + 0.5) / CELL - 0.5, (rows, 1))
        grid = self._grid[_TONES * top : _TONES * (top + rows)]
        tone = cv2.remap(grid, across, place, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)
        rooms = [cv2.max(plane * (1 - plane), 0.0) for plane in flat]
        change = _change(light, apart, tone, np) * amount / _luma(rooms)
        for plane, room in zip(flat, rooms, strict=True):
            cv2.accumulateProduct(room, change, plane)


def shaded(flat: Tensor, half: Tensor, line: Tensor, amount: float) -> Tensor:
    """The flat picture, [N, 3, H, W], shaded; the others as for `Shading`, [N, C, H / 2, W / 2]."""
    F = torch.nn.functional

    def lightness(rgb: Tensor) -> Tensor:
        return (luma(rgb) + _FLARE).clip(_FLARE).sqrt()

    def blurred(x: Tensor, sides: tuple[int, ...]) -> Tensor:
        for side in sides:
            x = F.avg_pool2d(F.pad(x, (side // 2,) * 4, mode="replicate"), side, 1)
        return x

    def enlarged(x: Tensor, *times: float) -> Tensor:
        return F.interpolate(x, scale_factor=times, mode="bilinear", align_corners=False)

    def slope(x: Tensor) -> Tensor:
        x = F.pad(x, (1,) * 4, mode="replicate") * (0.25 / _BAND)
        across, down = x[..., 1:-1, 2:] - x[..., 1:-1, :-2], x[..., 2:, 1:-1] - x[..., :-2, 1:-1]
        return (across * across + down * down).sqrt()

    sharp = lightness(half)
    smooth = blurred(sharp, _FINE)
    plain = _plain(slope(smooth))
    steepness = _steepness(slope(sharp + plain * (smooth - sharp)))
    inked = (blurred(F.avg_pool2d(line, CELL // 2), _WIDE) / _INKED).clip(max=1)
    light, even = F.avg_pool2d(smooth, 2), F.avg_pool2d(steepness, 2)
    tones = torch.arange(_TONES, device=flat.device)[:, None, None]
    weight = (1 - (_stepped(_place(light), even, torch) - tones).abs()).clip(0) * even
    total, mass = (blurred(F.avg_pool2d(one, CELL // 4), _WIDE) for one in (weight * light, weight))
    grid = (total + _EMPTY * (_DARKEST + tones * _BAND)) / (mass + _EMPTY)
    light = lightness(flat)
    apart = enlarged(smooth, 2, 2) - light
    place = _stepped(_place(light + enlarged(plain, 2, 2) * apart), enlarged(steepness, 2, 2), torch)
    tone = ((1 - (place - tones).abs()).clip(0) * enlarged(grid, CELL, CELL)).sum(1, keepdim=True)
    room = (flat * (1 - flat)).clip(0)
    change = _change(light, apart, tone, torch) * amount * enlarged(inked, CELL, CELL)
    result: Tensor = flat + room * (change / (luma(room) + _FLARE))
    return result


def _steepness(slope: Any) -> Any:
    """Of a step, over that of the slope which it replaces."""
    border = slope * (1 / _BORDER)
    return 1 / (_SOFT + _WIDTH * slope + border * border * border).clip(0, 1)


def _plain(slope: Any) -> Any:
    """Share of the smoothed lightness in the guide: beside an edge it would draw a second contour."""
    return _EDGE**2 / (_EDGE**2 + slope * slope)


def _place(light: Any) -> Any:
    """Among the tones, 0 to the last."""
    return ((light - _DARKEST) * (1 / _BAND)).clip(0, _TONES - 1)


def _stepped(place: Any, steepness: Any, library: Any) -> Any:
    middle = library.floor(place) + 0.5
    return middle + ((place - middle) * steepness).clip(-0.5, 0.5)


def _change(light: Any, apart: Any, tone: Any, library: Any) -> Any:
    """Of luma, from a lightness to its tone; the surroundings are lighter by `apart`."""
    most = (_PALE * (1 - light)).clip(0, _MOST)
    accent = _ACCENT * apart
    left = most + _ACCENT * _FAINT
    up, down = (library.minimum(most, (left + one).clip(0, 1)) for one in (-accent, accent))
    change = library.maximum(library.minimum(tone - light, up), -down)  # NumPy's `clip` is slow with arrays
    return change * (2 * light + change)


def _luma(rgb: Any) -> Any:
    """With flare."""
    return cv2.scaleAdd(rgb[2], _LUMA[2], cv2.addWeighted(rgb[0], _LUMA[0], rgb[1], _LUMA[1], _FLARE))


def _lightness(rgb: Array) -> Any:
    return np.sqrt(cv2.max(_luma(rgb), _FLARE))


def _slope(light: Any) -> Any:
    """In bands a pixel of the frame."""
    across, down = (
        cv2.Sobel(light, -1, *way, ksize=1, scale=0.25 / _BAND, borderType=cv2.BORDER_REPLICATE)
        for way in ((1, 0), (0, 1))
    )
    return np.sqrt(across * across + down * down)


def _blurred(plane: Any, sides: tuple[int, ...]) -> Any:
    for side in sides:
        plane = cv2.blur(plane, (side, side), borderType=cv2.BORDER_REPLICATE)
    return plane


def _pooled(plane: Any, side: int) -> Any:
    return cv2.resize(plane, None, fx=1 / side, fy=1 / side, interpolation=cv2.INTER_AREA)

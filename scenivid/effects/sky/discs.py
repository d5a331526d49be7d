"""Finds a filmed sun or moon, follows it, and draws it in front of the painted clouds.

Lengths are in units of the frame's long side, as in `pose`.
"""

from __future__ import annotations

import math
from collections.abc import Iterator
from dataclasses import dataclass, replace

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.effects.scene import Scene
from scenivid.effects.sky.daylight import value_of
from scenivid.effects.sky.matte import SkyMatte
from scenivid.effects.sky.pose import CameraPose, Points, image_points
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.colour import LUMA, luma_of
from scenivid.imaging.fields import Field
from scenivid.imaging.filters import gaussian_blur
from scenivid.imaging.placement import place, update
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.pointwise import Range, exp, maximum, pointwise
from scenivid.imaging.ramps import ramp
from scenivid.imaging.resampling import resize
from scenivid.imaging.trees import blend_leaves
from scenivid.jit.kernels import clamp, lerp
from scenivid.motion.handover import approach_share


@dataclass(frozen=True)
class _Shape:
    """What a bright spot must be like along rays from its middle."""

    sigmas_px: tuple[float, ...] = (1.2, 2.2, 4.0, 7.0, 12.0)
    """The sizes that are tried, in `Scene.small`."""
    rays: int = 16
    steps: int = 24
    reach: float = 4.5
    """The length of a ray, in sigmas."""
    clipped: float = 0.96
    """The brightest channel of a sun."""
    sun_contrast: float = 0.1
    moon_contrast: float = 0.06
    """The least fall along every ray."""
    sun_oval: float = 2.5
    moon_oval: float = 1.6
    """The ratio of the long radii to the short ones. Haze and clouds flatten a sun."""
    halo: float = 0.04
    """The share of the fall that most rays must have left beyond twice the radius. A cloud has no halo."""
    plain: float = 0.25
    """How much the sky around a moon may vary, as a share of its contrast."""
    rival: float = 0.75
    """The most that any other spot of its size may stand out, relative to it. Stars and lamps are several."""
    doubt_px: float = 4.0
    sky_share: float = 0.45
    """A blur of the sky's probability, since the segmenter doubts a sun, and the least that remains there."""
    possible: float = 0.25
    """The least probability at the spot itself, which rules out a lamp on the skyline."""


@dataclass(frozen=True)
class _Artwork:
    """Lengths are in radii of the disc."""

    smallest: float = 0.007
    """Its least radius, in long sides."""
    glow_reach: float = 9.0
    glow_falloff: float = 2.4
    glow_opacity: Range = (0.35, 0.85)
    """Of a moon and of a sun."""
    whitened: float = 0.6
    """The share of white in a sun's disc, since the painted sky is brighter than the filmed one."""
    vividness: float = 1.4
    """A factor of the saturation of its glow."""
    cleared: Range = (2.2, 1.6)
    """The distance within which the style's outline of the disc is painted over."""
    hidden: Range = (0.25, 0.12)
    """The luma by which the footage is darker than the sky, where something stands in front of the disc."""


_SHAPE = _Shape()
_ARTWORK = _Artwork()
_FADE_S = 0.5
"""The time in which a disc appears or vanishes."""
_LOST_S = 1.0
"""The time for which it stays where it isn't found, as behind a branch."""
_FOLLOW_S = 0.3
"""Time constant with which it follows the measurements."""
_SAME_PLACE = 0.05
"""The distance within which two measurements are of the same disc."""


@dataclass(frozen=True, eq=False)
class Disc:
    """A sun or a moon in one frame."""

    centre: Points
    """[2, 1]."""
    radius: float
    colour: Plane
    glow: Plane
    """RGB, as is `around`, the filmed sky beside it."""
    around: Plane
    sunlike: float
    """1 for a sun, and 0 for a moon."""


@dataclass(frozen=True, eq=False)
class DiscTrack:
    """The sun or the moon of a shot."""

    shown: Disc
    found: Disc
    """The latest measurement, moved with the camera."""
    opacity: float = 1.0
    unseen_s: float = 0.0


def find_disc(rgb: Plane, sky: Plane) -> Disc | None:
    """The sun or a rounded moon in `Scene.small`, given the probability of sky."""
    is_open = (gaussian_blur(sky, _SHAPE.doubt_px) > _SHAPE.sky_share) & (sky > _SHAPE.possible)
    spots = [*_find_spots(luma_of(rgb), rgb, is_open)]
    if (value_of(rgb)[is_open] > _SHAPE.clipped).any():  # a low sun may be only redder than the sky around it
        redness = (rgb[..., 0] - rgb[..., 2]).clip(0)
        spots += [spot for spot in _find_spots(redness, rgb, is_open) if spot[1].sunlike]
    return max(spots, key=lambda spot: spot[0])[1] if spots else None


def follow_disc(
    before: DiscTrack | None, found: Disc | None, poses: tuple[CameraPose, CameraPose], elapsed_s: float
) -> DiscTrack | None:
    """Move a disc from the previous frame's pose to this one's. `found` is None unless it was just found."""
    if before is None:
        return None if found is None else DiscTrack(found, found, opacity=0.0)
    shown, latest = (
        replace(one, centre=poses[1].project(poses[0].rays(one.centre)))
        for one in (before.shown, before.found)
    )
    unseen_s = before.unseen_s + elapsed_s
    if found is not None and np.linalg.norm(found.centre - latest.centre) < _SAME_PLACE:
        latest, unseen_s = found, 0.0
    opacity = clamp(before.opacity + math.copysign(elapsed_s / _FADE_S, _LOST_S - unseen_s), 0.0, 1.0)
    shown = blend_leaves(shown, latest, approach_share(elapsed_s, _FOLLOW_S))
    return DiscTrack(shown, latest, float(opacity), unseen_s) if opacity else None


def erase_disc(rgb: Plane, disc: Disc) -> Plane:
    """An image with the sky's colour in the disc's place, so that no cloud is traced there."""
    across, down = _locate(disc, (rgb.shape[0], rgb.shape[1]), 1.0)
    cleared = ramp(np.hypot(across, down[:, None]), *_ARTWORK.cleared)
    return np.asarray(lerp(rgb, disc.around, cleared[..., None]), np.float32)


def draw_disc(sky: Canvas, matte: SkyMatte, track: DiscTrack, scene: Scene, gain: float) -> None:
    """Draw the disc on the painted sky, and open the matte for it. `gain` is as in `Fade`."""
    disc = track.shown
    across, down = _locate(disc, scene.result.size, scene.pixel_aspect)
    reach = -_ARTWORK.glow_reach, _ARTWORK.glow_reach
    (left, right), (top, bottom) = (
        axis.searchsorted(reach).tolist() for axis in (across, down[: sky.size[0]])
    )
    if left == right or top == bottom:
        return
    left, top, right, bottom = sky.aligned((left, top, right, bottom))
    distances = (
        place(across[left:right], sky.luma) ** 2 + place(down[top:bottom, None], sky.luma) ** 2
    ) ** 0.5
    half_pixel = 0.5 / (max(disc.radius, _ARTWORK.smallest) * max(scene.display_size))
    glow_opacity = lerp(*_ARTWORK.glow_opacity, disc.sunlike)
    fine = np.s_[top:bottom, left:right]
    coarse = np.s_[top // sky.step : bottom // sky.step, left // sky.step : right // sky.step]
    planes = sky.luma[fine], *(plane[coarse] for plane in sky.chroma)
    for plane, weights in zip(planes, sky.from_rgb, strict=True):
        colours = weights @ disc.glow, weights @ disc.colour
        update(_paint_disc, plane, distances, colours, half_pixel, glow_opacity, track.opacity)

    alpha, coarse_alpha = matte.alphas
    if rows := len(alpha[fine]):
        filmed = scene.source.luma[fine][:rows]
        update(_open_matte, alpha[fine], distances[:rows], filmed, gain, disc.around @ LUMA, track.opacity)
        coarse_alpha[coarse] = resize(alpha[fine], coarse_alpha[coarse].shape)


@pointwise
def _paint_disc(
    plane: Field, distance: Field, colours: Range, half_pixel: float, glow_opacity: float, opacity: float
) -> Field:
    """`colours` are this plane's values of the glow and of the disc."""
    body = ramp(distance, 1 + half_pixel, 1 - half_pixel)
    glow = exp(maximum(distance - 1, 0) / -_ARTWORK.glow_falloff) * ramp(distance, _ARTWORK.glow_reach, 1)
    cover = opacity * maximum(body, glow * glow_opacity)
    painted: Field = lerp(plane, lerp(*colours, body), cover)
    return painted


@pointwise
def _open_matte(
    alpha: Field, distance: Field, luma: Field, gain: float, around: float, opacity: float
) -> Field:
    is_open = ramp(around - luma / gain, *_ARTWORK.hidden) * ramp(distance, *_ARTWORK.cleared)
    return maximum(alpha, opacity * is_open)


def _locate(disc: Disc, size: tuple[int, int], pixel_aspect: float) -> tuple[Plane, Plane]:
    """The distances of a frame's columns and rows from the disc's centre, in radii."""
    height, width = size
    unit = max(height, width * pixel_aspect)
    radius = max(disc.radius, _ARTWORK.smallest) * unit
    across = ((np.arange(width) + 0.5 - width / 2) * pixel_aspect - disc.centre[0] * unit) / radius
    down = (np.arange(height) + 0.5 - height / 2 - disc.centre[1] * unit) / radius
    return across.astype(np.float32), down.astype(np.float32)


def _find_spots(plane: Plane, rgb: Plane, is_open: NDArray[np.bool_]) -> Iterator[tuple[float, Disc]]:
    """The strongest spot of each size, with its contrast, if it is a sun or a moon."""
    blurs = [gaussian_blur(plane, sigma) for sigma in (*_SHAPE.sigmas_px, 2 * _SHAPE.sigmas_px[-1])]
    for sigma, fine, wide in zip(_SHAPE.sigmas_px, blurs, blurs[1:], strict=False):
        response = np.minimum(fine - wide, plane - wide) * is_open
        middle = cv.minMaxLoc(response)[3]
        peak = response[middle[::-1]]
        others = cv.circle(response, middle, round(_SHAPE.reach * sigma), 0, cv2.FILLED)
        if others.max() < _SHAPE.rival * peak and (spot := _check_spot(plane, rgb, middle, sigma)):
            yield spot


def _check_spot(plane: Plane, rgb: Plane, middle: tuple[int, int], sigma: float) -> tuple[float, Disc] | None:
    angles = np.linspace(0, math.tau, _SHAPE.rays, endpoint=False)
    directions = np.array([np.cos(angles), np.sin(angles)])
    lengths = np.linspace(0, _SHAPE.reach * sigma, _SHAPE.steps)
    x, y = (np.array(middle)[:, None, None] + directions[..., None] * lengths).astype(np.float32)
    profiles = cv.remap(plane, x, y, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)
    outer = np.s_[:, -_SHAPE.steps // 4 :]
    ends = np.median(profiles[outer], 1)
    falls = profiles[0, 0] - ends
    contrast = float(np.median(falls))
    if falls.min() < _SHAPE.moon_contrast:
        return None
    colours = cv.remap(rgb, x, y, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)
    excess = (profiles - ends[:, None]) / falls[:, None]
    edges = (excess < 0.5).argmax(1)
    radii = lengths[edges]
    shift = 2 * (directions * radii).mean(1)
    shortest, radius, longest = np.quantile(radii - shift @ directions, (0.1, 0.5, 0.9))
    beyond = np.minimum(2 * edges, _SHAPE.steps - 1)
    has_halo = np.median(excess[range(_SHAPE.rays), beyond]) > _SHAPE.halo
    is_sun = (
        value_of(colours[0, 0]) > _SHAPE.clipped
        and falls.min() > _SHAPE.sun_contrast
        and longest < _SHAPE.sun_oval * shortest
        and has_halo
    )
    is_moon = longest < _SHAPE.moon_oval * shortest and np.ptp(ends) < _SHAPE.plain * contrast
    if not (is_sun or is_moon):
        return None
    colour = glow = colours[:, : max(edges.min() // 2, 1)].mean((0, 1))
    if is_sun:
        colour = lerp(colour, 1, _ARTWORK.whitened)
        rim = np.median(colours[range(_SHAPE.rays), edges], 0)
        glow = lerp(rim @ LUMA, rim, _ARTWORK.vividness).clip(0, 1)
    disc = Disc(
        centre=image_points((middle + shift)[:, None], plane.shape),
        radius=float(radius) / max(plane.shape),
        colour=colour,
        glow=glow,
        around=np.median(colours[outer], (0, 1)),
        sunlike=float(is_sun),
    )
    return contrast, disc

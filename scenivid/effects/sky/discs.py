"""Finds a filmed sun or moon, follows it, and draws it in front of the painted clouds.

Lengths are in units of the frame's long side, as in `pose`.
"""

from __future__ import annotations

import math
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from itertools import pairwise

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.effects.scene import Scene
from scenivid.effects.sky.daylight import SKY_FROM
from scenivid.effects.sky.matte import SkyMatte
from scenivid.effects.sky.palettes import Colour
from scenivid.effects.sky.pose import CameraPose, Points, image_points
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.colour import LUMA, luma_of
from scenivid.imaging.fields import Field
from scenivid.imaging.filters import gaussian_blur, masked_mean
from scenivid.imaging.geometry import warp_affine
from scenivid.imaging.jit.kernels import clamp, lerp
from scenivid.imaging.placement import evaluate, place, update
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.pointwise import Range, exp, maximum, pointwise
from scenivid.imaging.ramps import ramp
from scenivid.imaging.resampling import resize
from scenivid.imaging.trees import blend_leaves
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
    """The red of a sun that no haze dims. A white cloud in a blue sky reaches it in blue first."""
    sun_contrast: float = 0.1
    moon_contrast: float = 0.06
    """The least fall along every ray."""
    sun_oval: float = 2.5
    moon_oval: float = 1.6
    """The ratio of the long radii to the short ones. Haze and clouds flatten a sun."""
    halo: float = 0.04
    halo_radii: tuple[int, int] = (2, 3)
    """The share of the fall that most rays must have left, and where: for a clipped sun, and for one that
    haze has dimmed and blurred. A cloud has no halo."""
    rim: tuple[float, ...] = (2 / 3, 1 / 2, 1 / 3)
    """The shares of the fall that are left at the start of its rim, at its radius, and at the rim's end."""
    sharp: float = 0.2
    sharp_px: float = 1.1
    """The widest rim of a spot without a halo, in radii, or the lens's blur. A cloud's rim is soft."""
    plain: float = 0.25
    """How much the sky around a moon may vary, as a share of its contrast."""
    rival: float = 0.75
    """The most that any other spot of its size may stand out, relative to it. Stars and lamps are several."""
    doubt_px: float = 4.0
    sky_share: float = 0.45
    """A blur of the sky's probability, since the segmenter doubts a sun, and the least that remains there."""
    possible: float = 0.25
    """The least probability at the spot itself, which rules out a lamp on the skyline."""
    warm: Range = (-0.08, 0.02)
    lit: Range = (0.3, 0.45)
    """Red minus blue, and red, of a sky in which any disc is the sun. A moon shows in a blue or dark one."""


@dataclass(frozen=True)
class _Artwork:
    """Lengths are in radii of the disc."""

    smallest: float = 0.007
    """Its least radius, in long sides."""
    glow_reach: float = 9.0
    glow_falloff: float = 2.4
    glow_opacity: Range = (0.35, 0.85)
    """Of a moon and of a sun."""
    sun_luma: float = 0.98
    """A sun is whitened to this, since the painted sky is brighter than the filmed one."""
    sky_luma: float = 0.86
    """The sky around it is at most this bright, which is 30 levels less."""
    deepened: Range = (9.0, 5.0)
    """The distance within which that holds."""
    amber: Colour = (0.0, 1.0, 3.0)
    """The proportions in which a brighter sky loses red, green and blue, so that it doesn't turn grey."""
    vividness: float = 1.4
    """A factor of the saturation of its glow."""
    cleared: Range = (2.2, 1.6)
    """The distance within which the style's outline of the disc is painted over."""
    hidden: Range = (0.25, 0.12)
    """The luma by which the footage is darker than the sky, where something stands in front of the disc."""
    ruled_out: Range = (0.1, 0.25)
    """The probability of sky where something pale does."""


_SHAPE = _Shape()
_ARTWORK = _Artwork()
_FADE_S = 0.25
"""The time in which a disc appears or vanishes."""
_LOST_S = 1.0
"""The time for which an opaque disc keeps its course while it is hidden, as behind a branch."""
_FOLLOW_S = 0.3
"""Time constant with which it follows the measurements."""
_MAX_LAG = 0.4
"""How far it may be from them, in radii. The style's outline of the filmed disc would otherwise show."""
_COURSE_S = 2.0
"""The time over which its velocity is averaged."""
_TRAVELLED = (0.5, 1.0)
"""The way, in radii, from which that velocity is no error of the measurements."""
_SAME_PLACE = 0.05
_SAME_SIZE = 1.5
_SAME_COLOUR = 0.1
"""Two measurements are of one disc if they are this near, or else if their radii and colours agree."""
_GLOW_RINGS = 16
_GLOW_REACH = 0.35
"""The rings in which a filmed glow is measured, and their largest radius."""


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
    """The latest measurement, moved with the camera and along its course."""
    opacity: float = 1.0
    unseen_s: float = 0.0
    velocity: Points = field(default_factory=lambda: np.zeros((2, 1)))
    """Its own motion in a second, as in a time-lapse, [2, 1]."""
    followed_s: float = 0.0
    """The time over which that is averaged so far."""


def find_disc(rgb: Plane, sky: Plane) -> Disc | None:
    """The sun or a rounded moon in `Scene.small`, given the probability of sky."""
    is_open = (gaussian_blur(sky, _SHAPE.doubt_px) > _SHAPE.sky_share) & (sky > _SHAPE.possible)
    luma = luma_of(rgb)
    # Next to dark ground, the sky itself would stand out more than a pale sun does.
    behind = masked_mean(luma, is_open.astype(np.float32), _SHAPE.sigmas_px[-1])
    spots = [*_find_spots(np.where(is_open, luma, np.maximum(luma, behind)), rgb, is_open)]
    # A low sun may be only redder than the sky around it. Around a brighter one, that would be its glow.
    if not spots and (rgb[..., 0][is_open] > _SHAPE.clipped).any():
        redness = (rgb[..., 0] - rgb[..., 2]).clip(0)
        spots = [spot for spot in _find_spots(redness, rgb, is_open) if spot[1].sunlike == 1]
    return max(spots, key=lambda spot: spot[0])[1] if spots else None


def follow_disc(
    before: DiscTrack | None,
    found: Disc | None,
    rgb: Plane,
    poses: tuple[CameraPose, CameraPose],
    elapsed_s: float,
) -> DiscTrack | None:
    """Move a disc from the previous frame's pose to this one's.

    It gains opacity only in frames in which it is found, so a stray detection is never drawn.

    Args:
        found: the result of `find_disc` for this frame, whose `Scene.small` is `rgb`.
    """
    if before is None:
        return None if found is None else DiscTrack(found, found, opacity=0.0)
    shown, latest = (
        replace(one, centre=poses[1].project(poses[0].rays(one.centre)))
        for one in (before.shown, before.found)
    )
    radius = _drawn_radius(shown)
    travelled = float(np.linalg.norm(before.velocity)) * before.followed_s / radius
    step = before.velocity * elapsed_s * ramp(travelled, *_TRAVELLED)
    if found is not None and _is_same(found, latest):
        unseen_s, change = 0.0, 1
    else:
        found = replace(latest, centre=latest.centre + step)
        unseen_s = before.unseen_s + elapsed_s
        change = -1 if unseen_s > _LOST_S * before.opacity or _is_gone(found, rgb) else 0
    opacity = clamp(before.opacity + change * elapsed_s / _FADE_S, 0.0, 1.0)
    followed_s = min(before.followed_s + elapsed_s, _COURSE_S)
    velocity = lerp(before.velocity, (found.centre - latest.centre) / elapsed_s, elapsed_s / followed_s)
    shown = replace(shown, centre=shown.centre + step)
    shown = blend_leaves(shown, found, approach_share(elapsed_s, _FOLLOW_S))
    lag = shown.centre - found.centre
    shown = replace(shown, centre=found.centre + lag / max(np.linalg.norm(lag) / (_MAX_LAG * radius), 1.0))
    return DiscTrack(shown, found, float(opacity), unseen_s, velocity, followed_s) if opacity else None


def erase_disc(rgb: Plane, sky: Plane, disc: Disc) -> Plane:
    """An image without the disc and its glow, so that no cloud is traced there. `sky` is its probability."""
    across, down = _locate(disc, sky.shape, 1.0)
    distances = np.hypot(across, down[:, None])
    rings = np.geomspace(_ARTWORK.cleared[0], _GLOW_REACH / _drawn_radius(disc), _GLOW_RINGS)
    samples = [
        (distances >= inner) & (distances < outer) & (sky > SKY_FROM) for inner, outer in pairwise(rings)
    ]
    samples = [ring for ring in samples if ring.any()]
    around = disc.around
    if samples:
        radii = [np.median(distances[ring]) for ring in samples]
        colours = np.array([np.median(rgb[ring], 0) for ring in samples])
        around = colours[-1]
        rgb = rgb - np.dstack([np.interp(distances, radii, glow) for glow in (colours - around).T])
    cleared = ramp(distances, *_ARTWORK.cleared)
    return np.asarray(lerp(rgb, around, cleared[..., None]).clip(0, 1), np.float32)


def draw_disc(
    sky: Canvas, matte: SkyMatte, track: DiscTrack, scene: Scene, probability: Plane, gain: float
) -> None:
    """Draw the disc on the painted sky, and open the matte for it.

    Args:
        probability: that of sky, at the size of `Scene.small`.
        gain: as in `Fade`.
    """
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
    half_pixel = 0.5 / (_drawn_radius(disc) * max(scene.display_size))
    glow_opacity = lerp(*_ARTWORK.glow_opacity, disc.sunlike)
    fine = np.s_[top:bottom, left:right]
    coarse = np.s_[top // sky.step : bottom // sky.step, left // sky.step : right // sky.step]
    planes = sky.luma[fine], *(plane[coarse] for plane in sky.chroma)
    for plane, glow in zip(planes, sky.from_rgb @ disc.glow, strict=True):
        update(_paint_glow, plane, distances, glow, track.opacity * glow_opacity)
    excess = evaluate(_measure_excess, planes[0], distances, track.opacity * disc.sunlike)
    amber = sky.from_rgb @ _ARTWORK.amber
    for plane, loss, colour in zip(planes, amber / amber[0], sky.from_rgb @ disc.colour, strict=True):
        update(_paint_disc, plane, distances, excess, loss, colour, half_pixel, track.opacity)

    alpha, coarse_alpha = matte.alphas
    if rows := len(alpha[fine]):
        filmed = scene.source.luma[fine][:rows]
        possible = ramp(probability, *_ARTWORK.ruled_out)
        opacity = _enlarge_part(track.opacity * possible, scene.result.size, (left, top, right, top + rows))
        update(_open_matte, alpha[fine], distances[:rows], filmed, gain, disc.around @ LUMA, opacity)
        coarse_alpha[coarse] = resize(alpha[fine], coarse_alpha[coarse].shape)


@pointwise
def _paint_glow(plane: Field, distance: Field, colour: float, opacity: float) -> Field:
    glow = exp(maximum(distance - 1, 0) / -_ARTWORK.glow_falloff) * ramp(distance, _ARTWORK.glow_reach, 1)
    return plane + opacity * glow * (colour - plane)


@pointwise
def _measure_excess(luma: Field, distance: Field, opacity: float) -> Field:
    """The luma that the sky must lose for a sun to stand out."""
    return opacity * maximum(luma - _ARTWORK.sky_luma, 0) * ramp(distance, *_ARTWORK.deepened)


@pointwise
def _paint_disc(
    plane: Field,
    distance: Field,
    excess: Field,
    loss: float,
    colour: float,
    half_pixel: float,
    opacity: float,
) -> Field:
    """`loss` is this plane's change for each unit of `excess`."""
    body = ramp(distance, 1 + half_pixel, 1 - half_pixel)
    painted: Field = lerp(plane - loss * excess, colour, opacity * body)
    return painted


@pointwise
def _open_matte(
    alpha: Field, distance: Field, luma: Field, gain: float, around: float, opacity: Field
) -> Field:
    is_open = ramp(around - luma / gain, *_ARTWORK.hidden) * ramp(distance, *_ARTWORK.cleared)
    return maximum(alpha, opacity * is_open)


def _enlarge_part(plane: Plane, size: tuple[int, int], box: tuple[int, int, int, int]) -> Plane:
    """What a box (left, top, right, bottom) would hold if the plane were resized to this height and width."""
    left, top, right, bottom = box
    down, across = np.divide(plane.shape, size)
    matrix = np.array([[across, 0, (left + 0.5) * across - 0.5], [0, down, (top + 0.5) * down - 0.5]])
    return warp_affine(plane, matrix, (bottom - top, right - left))


def _drawn_radius(disc: Disc) -> float:
    return max(disc.radius, _ARTWORK.smallest)


def _is_same(one: Disc, other: Disc) -> bool:
    is_alike = (
        max(one.radius, other.radius) < _SAME_SIZE * min(one.radius, other.radius)
        and np.abs([one.colour - other.colour, one.around - other.around]).max() < _SAME_COLOUR
    )
    return bool(is_alike or np.linalg.norm(one.centre - other.centre) < _SAME_PLACE)


def _is_gone(disc: Disc, rgb: Plane) -> bool:
    """Whether its place shows the plain sky, and so neither the disc nor anything that hides it."""
    across, down = _locate(disc, rgb.shape, 1.0)
    inside = rgb[np.ix_(abs(down) < 1, abs(across) < 1)]
    return bool(inside.size and np.abs(inside - disc.around).max() < _SHAPE.moon_contrast)


def _locate(disc: Disc, size: tuple[int, ...], pixel_aspect: float) -> tuple[Plane, Plane]:
    """The distances of a frame's columns and rows from the disc's centre, in radii."""
    height, width = size[:2]
    unit = max(height, width * pixel_aspect)
    radius = _drawn_radius(disc) * unit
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
    rim_start, radii, rim_end = (_find_crossings(excess, level) * lengths[1] for level in _SHAPE.rim)
    edges = lengths.searchsorted(radii)
    shift = 2 * (directions * radii).mean(1)
    shortest, radius, longest = np.quantile(radii - shift @ directions, (0.1, 0.5, 0.9))
    has_halo, has_wide_halo = (
        np.median(_sample_rays(excess, reach * edges)) > _SHAPE.halo for reach in _SHAPE.halo_radii
    )
    around = np.median(colours[outer], (0, 1))
    sunlit = ramp(around[0] - around[2], *_SHAPE.warm) * ramp(around[0], *_SHAPE.lit)
    is_glaring = (
        colours[0, 0, 0] > _SHAPE.clipped
        and falls.min() > _SHAPE.sun_contrast
        and longest < _SHAPE.sun_oval * shortest
        and has_halo
    )
    rim_px = np.median(rim_end - rim_start)
    is_round = longest < _SHAPE.moon_oval * shortest and np.ptp(ends) < _SHAPE.plain * contrast
    is_sharp = rim_px < max(_SHAPE.sharp * radius, _SHAPE.sharp_px)
    if not (is_glaring or (is_round and (is_sharp or (has_wide_halo and sunlit)))):
        return None
    sunlike = max(float(is_glaring), sunlit)
    filmed = colours[:, : max(edges.min() // 2, 1)].mean((0, 1))
    whitened = ramp(_ARTWORK.sun_luma, min(filmed @ LUMA, _ARTWORK.sun_luma), 1)
    rim = np.median(_sample_rays(colours, edges + 1), 0)
    glow = lerp(rim @ LUMA, rim, _ARTWORK.vividness).clip(0, 1)
    disc = Disc(
        centre=image_points((middle + shift)[:, None], plane.shape),
        radius=float(radius) / max(plane.shape),
        colour=lerp(filmed, 1, sunlike * whitened),
        glow=lerp(filmed, glow, sunlike),
        around=around,
        sunlike=sunlike,
    )
    return contrast, disc


def _find_crossings(profiles: Plane, level: float) -> Plane:
    """The fractional index at which each row first falls below a level. Each begins above it."""
    after = (profiles < level).argmax(1)
    high, low = _sample_rays(profiles, after - 1), _sample_rays(profiles, after)
    return np.asarray(after - (level - low) / (high - low))


def _sample_rays(profiles: Plane, indices: NDArray[np.intp]) -> Plane:
    """One value of each row; the last one for an index beyond it."""
    return profiles[range(len(profiles)), np.minimum(indices, profiles.shape[1] - 1)]

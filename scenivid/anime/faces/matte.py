"""Which pixels around a face are painted as its skin, and which of the style's lines are painted over.

The label map says where the face shows. Near its border, a pixel must also have the colour of this person's
skin, so the map's errors don't spread the paint. Lengths are in head units, and a pair of thresholds is a
ramp from 0 to 1.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import cached_property, reduce
from typing import Any

import numpy as np

from scenivid.anime.faces.attire import Attire
from scenivid.anime.faces.beard_matte import find_beard
from scenivid.anime.faces.cel import edge_distance
from scenivid.anime.faces.coverage import traced_share
from scenivid.anime.faces.jaw import Jaw, jaw_opacity, measure_jaw
from scenivid.anime.faces.zones import BORDER, Zones, border_of, find_visible, find_zones, trace_features
from scenivid.imaging.filters import blur_within, gaussian_blur, masked_mean, square_kernel
from scenivid.imaging.geometry import Array, ellipse, follow, lerp, map_points
from scenivid.imaging.planes import cv
from scenivid.imaging.ramps import ramp
from scenivid.imaging.trees import Tree, blend_leaves
from scenivid.perception.faces.ears import Ear, update_ears
from scenivid.perception.faces.face import LIPS
from scenivid.perception.faces.facial_hair import FacialHair, update_facial_hair
from scenivid.perception.faces.glasses import Rims, update_rims
from scenivid.perception.faces.head import FINE, Head, HeadGrid, measure_difference, regrid
from scenivid.perception.faces.make_up import find_make_up, split_patches
from scenivid.perception.faces.observation import Observation
from scenivid.perception.faces.skin_colour import rate_skin_colour
from scenivid.perception.faces.visibility import Visibility, erasure_of
from scenivid.perception.labels.label_map import Label, LabelMap

_INNER_EAR = ellipse((0, -0.1), 0.85, 0.85)  # on the unit circle of an `Ear`, clear of an earring
_STRAND = 0.05  # the width of a lock of hair
_CAPTION_RIM = 0.14  # how far around a caption no skin is recognized

_REACH = (1.8, 2.3)  # radii of the ellipse around a face in which there is paint
_BEARD_REACH = (2.2, 2.3)  # the same for a beard, which fades into the style's before the grid ends
_REACH_FADE = (1.0, 0.82)  # in those radii
_GRID_FADE = (2.0, 1.7)  # the x at which the paint ends before the grid does

# The shares of labels.
_POSSIBLE = (0.08, 0.3)
_SHOWS = (0.2, 0.6)  # a little below one half, because a hole in an eye is worse than a late edge
_LIKELY = (0.45, 0.8)
_SURE = (0.6, 0.9)
_FULL_HAIR = (0.035, 0.06)  # of hair, over the whole grid; a lone patch may be an error
_TRUST = (0.25, 1.0)  # to the share of `_TOLERANCE` that a pixel is allowed

# Colours, as differences of `Head.relative`.
_TOLERANCE = np.array([0.85, 0.24, 0.24], np.float32)  # between a pixel and the skin near it
_TOLERATED = (-0.2, 0.2)  # what is left of that tolerance
_BLEMISH = (3, 2)  # inside the face, a spot may differ by this many tolerances
_HUELESS = (-1.3, -1.6)  # the log brightness of a shadow under the chin whose colour says nothing
_EARPHONE = (0.6, 0.35)  # the log brightness of what is worn in an ear
_NEAR = 0.13  # wider than a strand or a letter, narrower than a cheek's shadow
_LIT_EXCESS = (0.16, 0.03)
"""Of the paint over `Head.skin`, with the style's shadows and with designed ones. Those are narrower, so the
same paint would lighten dark skin."""
_LIT = (0.24, 0.0)  # the difference in log brightness from that; it includes evenly lit skin
_KEY_SIGMA = 0.12  # a blur that joins the highlights on a lit edge
_PLAIN = (0.3, 0.1)  # the difference in log brightness from nearby skin; more is a feature or a reflection

_TRACE_REACH = (1.3, 1.3)  # radii of the ellipse in which features are traced

_DULLED_UNITS = (60, 40)  # a ramp of `Face.unit`; the style draws a larger face well

_SATURATED = (0.15, 0.7)  # a steadied label stops short of 1, which would leave ghosts of lines
_LIGHT_SLACK = 0.03  # a change of the log brightness that is only noise
_SLOW = 0.25  # weight of a new measurement in what must not flicker
_EASED = "opacity", "make_up", "glossy", "lit", "light", "key"
"""Fields of `SkinMatte`."""


@dataclass(frozen=True, eq=False)
class SkinMatte:
    """Where one face is painted. The planes are float32 on `grid`."""

    grid: HeadGrid
    mesh: Array
    """`Face.mesh` in the frame in which it was measured."""
    visible: Array
    """Above one half where nothing covers the face. It clips the eyes and the mouth."""
    bare: Array
    """Above one half on the face and the neck, away from the style's lines around them."""
    skin: Array
    """Above one half where they also have the colour of skin."""
    opacity: Array
    """1 on the face. The paint fades into the style's on the scalp and on the neck."""
    whiskers: Array
    """1 on facial hair that is redrawn, whatever its colour."""
    beard: Array
    """Above one half where the parser sees that hair and it is dense, and below that on stubble."""
    unhidden: Array
    """The same where drawn glasses may lie: on the face, and beside it."""
    make_up: Array
    """The same on bold face paint."""
    colours: Array
    """The source divided by the skin's colour, [h, w, 3]."""
    interior: Array
    """1 on the face's skin, away from its silhouette and from anything in front of it."""
    erased: Array
    """1 where the style's lines and features are painted over."""
    traced: Array
    """The darkness of the filmed features, 0..1, where no drawn ones replace them."""
    dulled: Array
    """1 on a small face with landmarks, where highlights would be blotches, and are painted over."""
    rims: Array
    """1 around filmed glasses that are not redrawn, where even faint lines stay."""
    hair: Array
    """Above one half on hair and hats, which cast a shadow."""
    glossy: Array
    """1 well inside the hair, where it may get highlights."""
    lit: Array
    """The share of each pixel in the paint, which is mixed from the lit side without its highlights."""
    light: Array
    """The skin's log brightness minus that of `lit`, without the features and the texture."""
    key: Array
    """The same out to the silhouette. It is 0 while the shadows are designed."""
    jaw: Jaw
    mouth: Array
    """As `Label.MOUTH`."""
    ears: tuple[Ear, ...] = ()
    """Empty until they are measured."""
    facial_hair: FacialHair | None = None
    glasses: Rims | None = None

    @cached_property
    def inner_beard(self) -> Array:
        """1 on the beard, away from the style's lines around it."""
        return np.asarray(ramp(cv.erode(self.beard, square_kernel(BORDER * self.grid.unit)), *_SHOWS))

    @cached_property
    def make_up_shapes(self) -> list[tuple[Array, Array, float]]:
        """The `edge_distance` of each patch of face paint, its `colours` and its opacity."""
        return [
            (edge_distance(plane), colour, opacity)
            for plane, colour, opacity in split_patches(self.make_up, self.colours)
        ]

    @cached_property
    def unhidden_edge(self) -> Array:
        return edge_distance(self.unhidden)

    @cached_property
    def visible_edge(self) -> Array:
        return edge_distance(self.visible)

    @cached_property
    def bare_edge(self) -> Array:
        return edge_distance(self.bare)

    @cached_property
    def hair_edge(self) -> Array:
        """Smoothed, because the shadow of hair shows no strands."""
        return edge_distance(gaussian_blur(self.hair, _STRAND * self.grid.unit))

    def moved(self, grid: HeadGrid, slip: Array | None) -> SkinMatte:
        """The matte with its eased planes on the next frame's grid. `slip` is that of the `FaceTrack`."""
        planes: dict[str, Any] = {
            name: regrid(getattr(self, name), self.grid.view, grid.view, slip) for name in _EASED
        }
        return replace(self, grid=grid, **planes)


def measure_matte(
    head: Head,
    labels: LabelMap,
    seen: Observation,
    visibility: Visibility,
    attire: Attire,
    before: SkinMatte | None,
) -> SkinMatte:
    """The matte of one frame, given that of the previous one. `visibility` is what is drawn."""
    jaw, ears = (before.jaw, before.ears) if before else (None, ())
    facial_hair = before.facial_hair if before and attire.filmed_beard else None
    glasses = before.glasses if before and attire.glasses else None
    if attire.filmed_beard and attire.role.facial_hair and attire.cut is None:
        facial_hair = _approach(facial_hair, attire.role.facial_hair)
    elif attire.filmed_beard:
        facial_hair = update_facial_hair(facial_hair, head, visibility.form.on, attire.cut, seen.replaced)
    if visibility.form.on:
        ears = update_ears(ears, head)
    if attire.glasses and attire.role.rims:
        glasses = _approach(glasses, attire.role.rims)
    elif attire.glasses and attire.spared_rims and visibility.form.on:
        glasses = update_rims(glasses, head, seen.replaced)
    if jaw is None or visibility.form.on:
        jaw = measure_jaw(head, labels, jaw, 1 - facial_hair.bulk if facial_hair else 0.0)
    zones = find_zones(head, labels, seen.eyes, visibility, attire)
    beard = whiskers = np.zeros_like(zones.inside)
    if facial_hair:
        reach = visibility.skin.level * _extent(head, _BEARD_REACH)
        beard, whiskers = find_beard(head, labels, facial_hair, attire, erasure_of(visibility.form), reach)
        whiskers *= attire.filmed_beard
    matte = _classify(head, labels, visibility, zones, whiskers, jaw, dark=attire.filmed_dark_lenses)
    matte = replace(matte, beard=beard, ears=ears, facial_hair=facial_hair, glasses=glasses)
    if before is not None:
        matte = _ease_light(before, matte)
    erased = _erase(head, labels, visibility, zones, matte)
    undrawn = (1 - erasure_of(visibility.drawn)) * (1 - zones.features) + zones.features - zones.replaced
    undrawn *= matte.opacity * (1 - erased) * (1 - matte.inner_beard)
    if not undrawn.any():
        return replace(matte, erased=erased)
    undrawn *= seen.visibility.skin.level * _extent(head, _TRACE_REACH) * ramp(matte.visible, *_LIKELY)
    return replace(
        matte,
        erased=erased,
        traced=undrawn
        * trace_features(head, labels, attire.spared_rims * (1 - attire.dark_lenses), traced_share(seen)),
    )


def _classify(
    head: Head, labels: LabelMap, visibility: Visibility, zones: Zones, whiskers: Array, jaw: Jaw, dark: float
) -> SkinMatte:
    """The matte of one frame alone, with nothing erased or traced yet. `dark` is 1 for sunglasses."""
    grid = head.grid
    border = square_kernel(BORDER * grid.unit)
    extent = _extent(head, _REACH)
    lenses = labels[Label.GLASSES]
    visible = find_visible(head, labels)
    # A lens may stand out from the face, so it counts only where the mesh has skin behind it.
    facial = labels[Label.FACE] + lenses * zones.inside * (1 - dark) * max(
        part.level for part in visibility.features
    )
    bare = (facial + labels[Label.NECK]) * (1 - head.thin_objects)

    in_gamut = rate_skin_colour(head)
    # Below the eyes, a lamp may give half of the face any colour.
    cheeks = zones.inside * facial * (grid.points[..., 1] > 0)
    sure = ramp(bare, *_SURE) * np.maximum(in_gamut, cheeks) * extent
    if visibility.form.level:
        sure *= 1 - visibility.form.level * reduce(np.maximum, [*head.eye_zones, head.lip_zone])
    nearby = masked_mean(head.relative, sure, _NEAR * grid.unit)
    unlike = measure_difference(head.relative - nearby, _TOLERANCE)
    skin = ramp(gaussian_blur(ramp(bare, *_TRUST) - unlike, FINE), *_TOLERATED) * ramp(bare, *_POSSIBLE)
    if undrawn := 1 - erasure_of(visibility.mouth):  # filmed lips and teeth stay
        skin *= 1 - undrawn * ramp(labels[Label.MOUTH], *_SHOWS)
    plausible = ramp(unlike, *_BLEMISH)
    interior = ramp(cv.erode(visible, border), *_LIKELY)
    interior *= reduce(np.maximum, [plausible * ramp(facial, *_LIKELY), zones.replaced, whiskers])
    bare *= reduce(np.maximum, [plausible, in_gamut, ramp(head.brightness, *_HUELESS)])
    bare = _continue_behind_captions(head, np.minimum(bare + whiskers, 1))
    bare = cv.erode(bare, square_kernel(BORDER * grid.unit / 2))
    light = nearby[..., 0]
    lit = sure * in_gamut * facial * ramp(abs(head.brightness - light), *_PLAIN)
    excess = float(lerp(*_LIT_EXCESS, visibility.form.level))
    lit *= ramp(abs(light - excess), *_LIT) + 1e-3
    lit *= cv.erode(interior, border) + 1e-3  # at the silhouette, a slip would mix the background in
    lit /= lit.sum() + 1e-6
    paint = (lit * light).sum()
    key = np.zeros_like(skin)
    if erasure_of(visibility.form) < 1:
        key = blur_within(head.brightness - paint + head.valleys, skin * in_gamut, _KEY_SIGMA * grid.unit)
    return SkinMatte(
        grid=grid,
        mesh=head.face.mesh,
        visible=ramp(visible, *_SHOWS),
        bare=gaussian_blur(bare, FINE),
        skin=skin,
        opacity=extent,
        whiskers=whiskers,
        beard=np.zeros_like(skin),
        unhidden=cv.dilate(ramp(visible + labels[Label.BACKGROUND], *_SHOWS), border),
        make_up=find_make_up(head) if visibility.mesh.on else np.zeros_like(skin),
        colours=head.divide_by_skin(head.source),
        interior=interior,
        erased=np.zeros_like(skin),
        traced=np.zeros_like(skin),
        dulled=_find_dulled_skin(head, labels, visibility, zones),
        rims=zones.rims,
        hair=ramp(labels[Label.HAIR, Label.HAT], *_POSSIBLE) * (1 - np.maximum(skin, interior)),
        glossy=ramp(cv.erode(labels[Label.HAIR], border), *_SURE)
        * ramp(labels[Label.HAIR].mean(), *_FULL_HAIR),
        lit=lit,
        light=light - paint,
        key=key,
        jaw=jaw,
        mouth=labels[Label.MOUTH].copy(),
    )


def _continue_behind_captions(head: Head, bare: Array) -> Array:
    """A caption that is kept lies in front of the drawing, so it cuts no hole into the jaw and its shadow."""
    if not (captions := head.find_overlays(head.view)).any():
        return bare
    covered = cv.dilate(captions.view(np.uint8), square_kernel(_CAPTION_RIM * head.grid.unit)) > 0
    behind = masked_mean(bare, (~covered).astype(np.float32), _NEAR * head.grid.unit)
    return np.where(covered, np.maximum(bare, behind), bare)


def _ease_light(before: SkinMatte, seen: SkinMatte) -> SkinMatte:
    """The label map has steadied the borders, but what is measured in colours must change slowly."""
    return replace(
        seen,
        opacity=lerp(before.opacity, seen.opacity, _SLOW),
        make_up=lerp(before.make_up, seen.make_up, _SLOW) * seen.visible,
        glossy=lerp(before.glossy, seen.glossy, _SLOW),
        lit=lerp(before.lit * seen.skin, seen.lit, _SLOW),  # what covers the skin must not tint the paint
        light=lerp(before.light, follow(before.light, seen.light, _LIGHT_SLACK), _SLOW),
        key=lerp(before.key, seen.key, _SLOW),
    )


def _erase(head: Head, labels: LabelMap, visibility: Visibility, zones: Zones, matte: SkinMatte) -> Array:
    """How far the style's drawing gives way to the parts that are drawn from landmarks."""
    if not visibility.has_features:
        return matte.erased
    interior = ramp(matte.interior, *_SATURATED)
    plain = erasure_of(visibility.drawn) * (1 - zones.features)
    erased = (zones.replaced + plain) * interior * (1 - matte.rims)
    erased = np.maximum(erased, zones.eyes * ramp(matte.visible, *_SATURATED))
    # The style's line along the jaw would double the drawn one.
    face = head.face
    chin = head.grid.zone(lerp(face.mesh[LIPS].mean(0), face.jaw + matte.jaw.offsets, matte.jaw.neck))
    chin *= (1 - zones.features) * (1 - zones.inside * (1 - matte.visible)) * ramp(matte.bare, *_LIKELY)
    erased = np.maximum(erased * zones.inside, chin * jaw_opacity(visibility))
    if any(ear.erasure for ear in matte.ears):
        erased = np.maximum(erased, _find_inner_ears(head, labels, matte) * erasure_of(visibility.form))
    return np.asarray(erased)


def _find_inner_ears(head: Head, labels: LabelMap, matte: SkinMatte) -> Array:
    grid = head.grid
    inner = sum(ear.erasure * grid.zone(map_points(ear.matrix(head.face), _INNER_EAR)) for ear in matte.ears)
    skin = cv.erode(labels[Label.NECK, Label.FACE], square_kernel(BORDER * grid.unit / 2))
    return np.asarray(inner * ramp(skin, *_LIKELY) * ramp(head.brightness, *_EARPHONE))


def _find_dulled_skin(head: Head, labels: LabelMap, visibility: Visibility, zones: Zones) -> Array:
    """It reaches the silhouette, and spares glasses, and the whites of filmed eyes and teeth."""
    if not (opacity := erasure_of(visibility.form) * ramp(head.face.unit, *_DULLED_UNITS)):
        return np.zeros_like(zones.inside)
    spared = reduce(np.maximum, [*head.eye_zones, head.lip_zone])
    within = cv.dilate(zones.inside, square_kernel(border_of(head) * head.grid.unit))
    skin = ramp(find_visible(head, labels), *_SURE) * ramp(labels[Label.FACE], *_LIKELY)
    return np.asarray(opacity * skin * within * (1 - spared))


def _extent(head: Head, radii: tuple[float, float]) -> Array:
    """An ellipse around the face, with a soft edge."""
    points = head.grid.points
    radius = head.grid.distances(head.probes.mean(0), radii)
    return np.asarray(ramp(radius, *_REACH_FADE) * ramp(abs(points[:1, :, 0]), *_GRID_FADE))


def _approach(before: Tree | None, known: Tree) -> Tree:
    """A role's shape, without a jump if the person is matched late in a shot."""
    return known if before is None else blend_leaves(before, known, _SLOW)

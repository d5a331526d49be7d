"""A beard and a moustache, as flat shapes on the landmarks or, in a turn, as the parser sees them.

Lists of integers are mesh points, lengths are in head units, and the widths of strokes are in pens.
"""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from scenivid.anime.faces.cel import Cel, Mask, between, edge_distance, stroke
from scenivid.anime.faces.character import Character
from scenivid.anime.faces.distance import detail_of
from scenivid.anime.faces.features import TAPER
from scenivid.anime.faces.jaw import jaw_opacity
from scenivid.anime.faces.matte import SkinMatte
from scenivid.anime.faces.palette import FacePalette
from scenivid.imaging.colour import LUMA
from scenivid.imaging.filters import gaussian_blur
from scenivid.imaging.geometry import Array, curve, lerp, profile
from scenivid.imaging.ramps import ramp
from scenivid.perception.faces.face import Face
from scenivid.perception.faces.facial_hair import ABOVE_LIP, BELOW_NOSE, FacialHair, beard_limits
from scenivid.perception.faces.visibility import erasure_of

# The beard.
_SMOOTHING = 3.0  # a blur along its upper edge, in points
_SHORT = 1.04  # a factor of the jaw's size within which a beard lies in front of the neck
_LONG = 2.5  # the same where the matte ends it
_HANGS = (0.1, 0.35)  # a ramp of its height on the face to that
_BELOW_EARS = (0, 0, 1, 1, 1, 1, 1, 1, 1, 0, 0)  # where it may be long, from ear to ear
_MARGIN = 0.06  # beyond the matte, so that no rim of skin remains
_TURNED = (0.1, 0.5)  # a ramp of the yaw to the parser's shape, because the mesh loses a turned jaw
_TEMPLES = [21, 251]
_STRANDS = [[135, 136], [211, 149], [208, 148], [428, 377], [431, 378], [364, 365]]
_STRAND_END = (0, 0.22)  # from the second of those points

# A goatee.
_CHIN_TIP = [149, 176, 148, 152, 377, 400, 378]
_GOATEE_WIDTH = 0.85  # a share of theirs, since the drawn chin is narrower
_GOATEE_TOP = (0, 0.09, 0.09, 0.19, 0.09, 0.09, 0)  # its height above those points
_GOATEE_LOCKS = (0, 0.4, 1.0, 0.9, 1.5, 1.2, 1.75, 1.2, 1.5, 0.9, 1.0, 0.4, 0)  # factors of its length
_GOATEE_LENGTH = 0.12
_TO_GOATEE = np.array([[1, 0, 0], [0, 1, 0.45]])  # affine map from the chin, which must be uncovered
_GOATEE_OUTLINE = (0.6, 1.0, 0.6)
_GOATEE_SHADE = 0.62  # a factor of its RGB, which is measured with the skin that shows through

# Each half of a moustache, from the middle outwards.
_TIPS = [[61, 43], [291, 273]]  # those of a wide one lie between these points and `_BESIDE_TIPS`
_BESIDE_TIPS = [57, 287]
_TO_BEARD = [[57, 202, 211, 170], [287, 422, 431, 395]]  # where it joins one
_JOINED = (0.35, 0.65)  # a ramp of `FacialHair.joined`
_JOINT_WIDTHS = np.array([(0.05, 0.05, 0.09, 0.1), (0.13, 0.15, 0.2, 0.15)])
"""Of the thinnest and of the thickest."""
_TOP = np.array([(0.35, 0.45, 0.36, 0.32, 0.25), (0.75, 0.95, 0.85, 0.75, 0.6)])[..., None]
_BOTTOM = np.array([(0.3, 0.05, 0.0, 0.0, 0.1), (0.15, -0.1, -0.05, 0.0, 0.1)])[..., None]
"""The edges of the thinnest and of the thickest, as shares of the way from the lip to the nose."""
_SPAN = (0.85, 1.0)  # factors of their widths; a thin one ends with the drawn mouth, which is narrower
_SMILE_LIFT = (0, 0, 0.01, 0.02, 0.03, 0.04)  # up to the tip, whose droop would turn a smile into a scowl
_UNDER_LIP = [[13, 82, 81, 191, 78], [13, 312, 311, 415, 308]]
_OVERHANG = (0, 0.02)  # of the longest, from there; more would hide the gap between the lips
_IN_FRONT = (0.0, 0.2)  # a ramp of `FacialHair.overhang`

_STUBBLE_OPACITY = 0.4  # of the beard's paint on sparse hair
_SPARSE = (0.0, 0.35)  # a ramp of `SkinMatte.beard` to that
_THIN_WIDTH = 0.3  # of a thin moustache, as `FacialHair.moustache_width`
_SPARSEST = 0.15  # the least share of the hair's paint in a beard's, of which the rest is the shadow tone
_PALEST = 0.74  # the luma of any but a white beard, divided by the skin's, so that it shows
_WHITE = (0.15, 0.45)  # a ramp of `FacialHair.whiteness`
_WHITENED = 0.4  # the share of white in the paint of a white beard
_CONTINUES = (0.6, 1.0)  # a ramp of `FacialHair.length`
_LINE = 0.5  # a factor of the beard's RGB
_OUTLINED = (0.6, 0.9)  # a ramp of `FacialHair.density`
_SOME_HAIR = (0.004, 0.02)  # a ramp of the share of the head grid from which `FacePalette.hair` is reliable


def shape_beard(cel: Cel, face: Face, character: Character) -> Mask:
    """The coverage of the beard and the moustache, on a cel in head coordinates."""
    matte = character.matte
    hair = matte.facial_hair
    if hair is None:
        return Mask()
    grid = cel.through(matte.grid.view.matrix)
    mask = grid.region(matte.visible_edge + _MARGIN * matte.grid.unit)
    shapes = replace(mask, values=np.zeros_like(mask.values))
    form = erasure_of(character.visibility.form)
    worn = character.attire.beard
    if parsed := parsed_share(face, character):
        shapes.add(grid.region(edge_distance(parsed * matte.beard)), worn)
        if form:  # the mesh keeps the cheeks and the mouth clear
            shapes.erase(cel.shape(_outline_bare_face(face)), form)
    if opacity := worn * form:
        shapes.add(cel.shape(_outline_beard(face, hair, hair.heights, character.jaw.neck)), opacity)
        moustache = _cover_moustache(cel, face, hair, character.expression.smile)
        shapes.add(moustache, opacity * hair.moustache)
    return shapes * mask


def shape_overhang(cel: Cel, face: Face, character: Character) -> Mask:
    """A moustache that is long enough to hang in front of the mouth."""
    hair = character.matte.facial_hair
    if hair is None or not (
        opacity := ramp(hair.overhang, *_IN_FRONT) * hair.moustache * character.attire.beard
    ):
        return Mask()
    mask = _cover_moustache(cel, face, hair, character.expression.smile)
    return replace(mask, values=opacity * mask.values)


def parsed_share(face: Face, character: Character) -> float:
    """How far the beard has the parser's shape, 0..1. A cut that the user has chosen follows the mesh."""
    turned = (character.attire.cut is None) * ramp(abs(face.yaw), *_TURNED)
    return max(1 - erasure_of(character.visibility.form) ** 2, turned)


def draw_known_beard(cel: Cel, character: Character, palette: FacePalette) -> None:
    """On a head that keeps its filmed features, whose skin's paint would thin a surveyed or chosen beard."""
    matte, attire = character.matte, character.attire
    if matte.facial_hair and character.undrawn and (attire.role.facial_hair or attire.cut):
        beard = cel.through(matte.grid.view.matrix).region(edge_distance(matte.beard))
        cel.paint(beard, mix_beard(matte.facial_hair, matte, palette), character.undrawn * attire.beard)


def draw_stubble(cel: Cel, face: Face, character: Character, palette: FacePalette) -> None:
    """Sparse hair as a translucent tone, on a cel that is clipped to the skin."""
    matte = character.matte
    hair = matte.facial_hair
    if hair is None:
        return
    form = erasure_of(character.visibility.form)
    paint = mix_beard(hair, matte, palette)
    opacity = _STUBBLE_OPACITY * character.attire.beard
    cel.fill(_outline_beard(face, hair, hair.stubble, character.jaw.neck), paint, opacity * form)
    if form < 1:
        parsed = cel.through(matte.grid.view.matrix).image(ramp(matte.beard, *_SPARSE))
        cel.paint(parsed, paint, opacity * (1 - form))


def mix_beard(hair: FacialHair, matte: SkinMatte, palette: FacePalette) -> Array:
    """The hair's paint, thinned with the skin's if it is sparse, or else the beard's own colour, RGB."""
    paint = (hair.colour * (palette.shade @ LUMA)).clip(0, palette.white)
    if palette.hair is not None:
        thinned = lerp(palette.shade, palette.hair, lerp(_SPARSEST, 1, hair.density))
        paint = lerp(paint, thinned, (1 - hair.is_distinct) * ramp(matte.glossy.mean(), *_SOME_HAIR))
    darkened = paint * min(_PALEST * (palette.skin @ LUMA) / (paint @ LUMA + 1e-3), 1)
    darkened = darkened * lerp(1, _GOATEE_SHADE, hair.goatee)
    if palette.beard is not None:  # a long beard continues in the style's paint
        paint, darkened = lerp([paint, darkened], palette.beard, ramp(hair.length, *_CONTINUES))
    return lerp(darkened, lerp(paint, palette.white, _WHITENED), ramp(hair.whiteness, *_WHITE))


def draw_whiskers(cel: Cel, face: Face, character: Character, palette: FacePalette) -> None:
    """The lines in dense or white facial hair."""
    matte = character.matte
    hair = matte.facial_hair
    opacity = erasure_of(character.visibility.mouth) * character.attire.beard * detail_of(cel)
    if hair is None or not (opacity := opacity * max(ramp(hair.density, *_OUTLINED), hair.whiteness)):
        return
    cel = cel.behind(cel.through(matte.grid.view.matrix).region_stencil(matte.visible_edge))
    ink = _LINE * mix_beard(hair, matte, palette)
    halves = _shape_moustache(face, hair, character.expression.smile)
    edges = [edge for half in halves for edge in half] if hair.joined < _JOINED[0] else list(halves[:, 1])
    strands = [curve([root, bend, bend + _STRAND_END]) for root, bend in face.mesh[_STRANDS]]
    for paths, share in (edges, hair.moustache), (strands, hair.bulk * hair.heights.mean()):
        cel.paint(cel.shape(*(stroke(path, TAPER, cel.pen) for path in paths)), ink, opacity * share)


def draw_goatee(cel: Cel, face: Face, character: Character, palette: FacePalette) -> None:
    """A tuft with pointed locks, which hangs in front of the jaw's line and of the neck."""
    matte = character.matte
    hair = matte.facial_hair
    if hair is None or not (
        opacity := hair.goatee * character.attire.beard * jaw_opacity(character.visibility)
    ):
        return
    chin = lerp(face.mesh[152], face.mesh[_CHIN_TIP], _GOATEE_WIDTH)
    top = curve(chin - np.outer(_GOATEE_TOP, (0, 1)))
    roots = np.hstack([profile(axis.tolist(), len(_GOATEE_LOCKS)) for axis in chin.T])
    locks = roots + np.outer(_GOATEE_LOCKS, (0, _GOATEE_LENGTH))
    lowered = cel.through(_TO_GOATEE).through(matte.grid.view.matrix)
    cel = cel.behind(lowered.region_stencil(matte.visible_edge))
    with cel.group(opacity):
        cel.fill(between(top, locks), mix_beard(hair, matte, palette))
        cel.line(locks, _GOATEE_OUTLINE, palette.line)


def _outline_beard(face: Face, hair: FacialHair, half: Array, neck: Array) -> Array:
    """`half` is as `FacialHair.heights`, and `neck` is that of the `Jaw`."""
    jaw, highest = (curve(_join(*halves)) for halves in beard_limits(face))
    heights = gaussian_blur(curve(_join(half, half)[:, None]), _SMOOTHING)
    centre = (jaw[0] + jaw[-1]) / 2
    upper = lerp(lerp(centre, jaw, _SHORT), highest, heights)
    is_free = np.maximum(hair.bulk, 1 - profile(neck[:, 0].tolist(), len(jaw)))
    hanging = is_free * ramp(heights, *_HANGS) * profile(_BELOW_EARS, len(jaw))
    return between(upper, lerp(centre, jaw, lerp(_SHORT, _LONG, hanging)))


def _outline_bare_face(face: Face) -> Array:
    """The part above the fullest beard."""
    return between(curve(_join(*beard_limits(face)[1])), face.mesh[_TEMPLES])


def _cover_moustache(cel: Cel, face: Face, hair: FacialHair, smile: float) -> Mask:
    halves = _shape_moustache(face, hair, smile)
    outlines = [between(*half) for half in halves]
    if joined := ramp(hair.joined, *_JOINED):
        thin, thick = _JOINT_WIDTHS
        widths = (joined * lerp(thin, thick, hair.moustache_thickness)).tolist()
        corners = halves[:, :, 3 * halves.shape[2] // 4].mean(1, keepdims=True)
        outlines += [stroke(curve(path), widths) for path in np.hstack([corners, face.mesh[_TO_BEARD]])]
    return cel.shape(*outlines)


def _shape_moustache(face: Face, hair: FacialHair, smile: float) -> Array:
    """The upper and the lower edge of each half, [2, 2, n, 2]."""
    mesh = face.mesh
    thickness, width = hair.moustache_thickness, hair.moustache_width
    top, bottom = (
        lerp(mesh[ABOVE_LIP], mesh[BELOW_NOSE], lerp(thin, thick, thickness))
        for thin, thick in (_TOP, _BOTTOM)
    )
    bottom = lerp(bottom, mesh[_UNDER_LIP] + _OVERHANG, hair.overhang)
    tips = lerp(mesh[_TIPS].mean(1), mesh[_BESIDE_TIPS], (1 + width) / 2)
    lift = smile * np.outer(_SMILE_LIFT, (0, 1))
    halves = [
        [curve(np.vstack([edge[side], tips[side]]) - lift) for edge in (top, bottom)] for side in (0, 1)
    ]
    span = lerp(*_SPAN, ramp(max(thickness, width), 0, _THIN_WIDTH))
    return lerp(mesh[0], np.array(halves), np.array([span, 1]))


def _join(left: Array, right: Array) -> Array:
    """One path from ear to ear, given two that end in the middle."""
    return np.concatenate([left, right[-2::-1]])

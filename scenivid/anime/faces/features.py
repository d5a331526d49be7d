"""The nose, the blush and the lines of the face.

Lists of integers are mesh points, lengths are in head units, and the widths of strokes are in pens.
"""

from __future__ import annotations

import numpy as np

from scenivid.anime.faces.cel import Cel
from scenivid.anime.faces.character import Character
from scenivid.anime.faces.distance import detail_of, finish_of
from scenivid.anime.faces.palette import FacePalette
from scenivid.imaging.filters import ramp, smoothstep
from scenivid.imaging.geometry import curve, lerp
from scenivid.perception.faces.face import OUTWARDS, Face
from scenivid.perception.faces.traits import FOLDS, FOREHEAD
from scenivid.perception.faces.visibility import growth_of, opacity_of

TAPER = (0.1, 1.1, 0.9, 0.1)
"""The widths of a short stroke."""
_IN_VIEW = (0.55, 0.28)  # the yaw at which a half of the face comes out from behind the nose

_BLUSH = (1, 0.85, 0.87)  # a factor of RGB
_BLUSH_AMOUNT = (0.25, 0.85)  # its opacity with bare eyes and with heavy lashes
_BLUSH_CENTRES = [[118, 50, 101], [347, 280, 330]]
_BLUSH_SPOT = smoothstep(np.hypot(*np.mgrid[-8:9, -8:9]), 8, 1)
_BLUSH_STEP = (0.04, 0.023)  # the size of a pixel of that spot

_ANIME_NOSE = 0.62  # a share of the filmed size
_RIDGE = [197, 5, 4, 1, 19]
_RIDGE_OFFSETS = np.array([0.04, 0.05, 0.085, 0.075, 0.0])  # towards the far cheek
_RIDGE_WIDTHS = (0.05, 0.4, 1.2, 0.3)
_RIDGE_TURN = (0.0, 0.15)  # a ramp of the yaw to its opacity
_TURNED_WIDTHS = (0.2, 0.9, 1.4, 0.8)  # in a three-quarter view
_TURNED = (0.2, 0.5)  # a ramp of the yaw to those
_DISTANT_NOSE = np.array([(-0.09, -0.01), (0, 0.02), (0.09, -0.01)])  # one stroke in place of the nostrils
_NOSTRILS = [[240, 60, 242], [460, 290, 462]]
_NOSTRIL_ARCH = np.array([(0, -0.01), (0, -0.04), (0, -0.005)])
_NOSE_WINGS = [[49, 129, 64, 98], [279, 358, 294, 327]]
_WING_OPACITY = (0.3, 1.1)  # a ramp of the age; a young nose has no wings
_NOSE_SHADOW = np.array(
    [(0, -0.3), (0.025, -0.12), (0.085, -0.02), (0, 0.06), (-0.02, -0.04)]
)  # from the tip
_SHADOW_TURN = 0.15  # the yaw within which it changes sides
_SHADOW_BIAS = 0.2  # added to the yaw for that, so that a frontal face has a shadow

_AGE_LINES = (  # on the left and on the right, the ages between which they appear, and what a smile adds
    (FOLDS, (0.35, 0.7), 0.1),
    ([[128, 121, 120, 119, 118], [357, 350, 349, 348, 347]], (0.45, 0.85), 0.0),
    ([[35, 143, 34], [265, 372, 264]], (0.5, 1.0), 0.2),
)
_FURROWS = ((0.08, slice(6, -6)), (-0.03, slice(2, -2)))  # the offset and the part of `FOREHEAD` of each
_LINE_OPACITY = 0.7
_FROWN_LINE = np.array([(0.07, -0.16), (0.04, -0.06), (0.08, 0.03)])


def draw_cheeks(cel: Cel, face: Face, character: Character) -> None:
    """A soft blush, on young faces more than on old ones."""
    amount = float(lerp(*_BLUSH_AMOUNT, character.traits.lashes)) * (1 - character.traits.age)
    amount *= character.visibility.form.level * detail_of(cel)
    if not amount:
        return
    step = np.multiply(_BLUSH_STEP, (np.cos(face.yaw), 1))
    for centre in face.mesh[_BLUSH_CENTRES].mean(1):
        blush = cel.through(np.column_stack([np.diag(step), centre - step * (len(_BLUSH_SPOT) // 2)]))
        cel.multiply(blush.image(_BLUSH_SPOT), _BLUSH, amount)


def draw_nose(cel: Cel, face: Face, character: Character, palette: FacePalette, strength: float) -> None:
    """Nostrils and wings in proportion to the person's, and the ridge of a turned nose."""
    confidence = character.visibility.nose
    opacity = opacity_of(confidence)
    if not opacity:
        return
    detail = opacity * detail_of(cel)
    age = character.traits.age
    mesh = lerp(face.mesh[19], face.mesh, lerp(1, _ANIME_NOSE, strength * growth_of(confidence) * (1 - age)))
    side = np.clip((face.yaw + _SHADOW_BIAS) / _SHADOW_TURN, -1, 1)
    cel.fill(mesh[1] + _NOSE_SHADOW * (side, 1), palette.shade, detail)
    # As the head turns, the ridge itself becomes the nose's outline.
    ridge = mesh[_RIDGE] + _RIDGE_OFFSETS[:, None] * (np.sign(face.yaw) - face.yaw, 0)
    widths = lerp(_RIDGE_WIDTHS, _TURNED_WIDTHS, ramp(abs(face.yaw), *_TURNED)).tolist()
    cel.line(curve(ridge), widths, palette.line, opacity * ramp(abs(face.yaw), *_RIDGE_TURN))
    cel.line(curve(mesh[19] + _DISTANT_NOSE), TAPER, palette.line, opacity - detail)
    if not detail:
        return
    for outwards, nostril, wing in zip(OUTWARDS, mesh[_NOSTRILS], mesh[_NOSE_WINGS], strict=True):
        facing = ramp(outwards * face.yaw, *_IN_VIEW)
        cel.line(curve(nostril + _NOSTRIL_ARCH), TAPER, palette.line, detail * facing)
        cel.line(
            curve(wing), TAPER, palette.line, opacity * finish_of(cel) * facing * ramp(age, *_WING_OPACITY)
        )


def draw_creases(cel: Cel, face: Face, character: Character, palette: FacePalette) -> None:
    """The few strokes by which an animator shows age, a broad smile and a frown."""
    opacity = _LINE_OPACITY * character.visibility.form.level * detail_of(cel)
    if not opacity:
        return
    mesh = face.mesh
    traits = character.traits
    expression = character.expression
    lines = [
        (curve(mesh[FOREHEAD] + (0, drop))[part], traits.furrows * traits.age) for drop, part in _FURROWS
    ]
    for side, outwards in enumerate(OUTWARDS):
        lines.append((curve(mesh[8] + _FROWN_LINE * (outwards, 1)), expression.frown))
        for points, ages, smiling in _AGE_LINES:
            depth = ramp(traits.age + smiling * expression.smile, *ages)
            lines.append((curve(mesh[points[side]]), depth * ramp(outwards * face.yaw, *_IN_VIEW)))
    for path, depth in lines:
        cel.line(path, TAPER, palette.line, opacity * depth)

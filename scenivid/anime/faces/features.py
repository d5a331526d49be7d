"""The nose, the blush and the lines of the face.

Lists of integers are mesh points, lengths are in head units, and the widths of strokes are in pens.
"""

from __future__ import annotations

import numpy as np

from scenivid.anime.faces.cel import Cel
from scenivid.anime.faces.character import Character
from scenivid.anime.faces.distance import detail_of, finish_of
from scenivid.anime.faces.palette import FacePalette
from scenivid.imaging.geometry import curve, lerp
from scenivid.imaging.ramps import ramp, smoothstep
from scenivid.perception.faces.face import OUTWARDS, Face
from scenivid.perception.faces.traits import FOLDS
from scenivid.perception.faces.visibility import growth_of, opacity_of

TAPER = (0.1, 1.1, 0.9, 0.1)
"""The widths of a short stroke."""
_IN_VIEW = (0.55, 0.28)  # the yaw at which a half of the face comes out from behind the nose

_BLUSH = (1, 0.85, 0.87)  # a factor of RGB
_BLUSH_AMOUNT = (0.25, 0.85)  # its opacity with bare eyes and with heavy lashes
_BLUSH_CENTRES = [[118, 50, 101], [347, 280, 330]]
_BLUSH_SPOT = smoothstep(np.hypot(*np.mgrid[-8:9, -8:9]), 8, 1)
_BLUSH_STEP = (0.04, 0.023)  # the size of a pixel of that spot

_ANIME_NOSE = 0.72  # a share of the filmed size
_OWN_NOSE = (0.35, 0.6)  # a ramp of the yaw over which it returns to that, and so meets the silhouette
_RIDGE = [197, 5, 4, 1, 19]
_RIDGE_OFFSETS = np.array([0.04, 0.05, 0.085, 0.075, 0.0])  # towards the far cheek
_RIDGE_WIDTHS = (0.05, 0.4, 1.2, 0.3)
_RIDGE_TURN = (0.0, 0.15)  # a ramp of the yaw to its opacity
_TURNED_WIDTHS = (0.2, 0.9, 1.4, 0.8)  # in a three-quarter view
_TURNED = (0.2, 0.5)  # a ramp of the yaw to those
_BEYOND_TIP = 0.22  # where the far cheek must show; otherwise, the silhouette is the ridge
_ON_CHEEK = (0.3, 0.8)  # a ramp of `SkinMatte.visible` there
_DISTANT_NOSE = np.array([(-0.09, -0.01), (0, 0.02), (0.09, -0.01)])  # one stroke in place of the nostrils
_NOSTRILS = [[240, 60, 242], [460, 290, 462]]
_NOSTRIL_ARCH = np.array([(0, -0.01), (0, -0.04), (0, -0.005)])
_NOSE_WINGS = [[49, 129, 64, 98], [279, 358, 294, 327]]
_WING_OPACITY = (0.3, 1.1)  # a ramp of the age; a young nose has wings only in profile
_NOSE_SHADOW = np.array(
    [(0, -0.3), (0.025, -0.12), (0.085, -0.02), (0, 0.06), (-0.02, -0.04)]
)  # from the tip
_SHADOW_TURN = 0.15  # the yaw within which it changes sides
_SHADOW_BIAS = 0.2  # added to the yaw for that, so that a frontal face has a shadow

_FOLD_AGES = (0.5, 1.0)  # a ramp to the opacity of the lines beside the mouth, which alone show age
_FOLD_PART = slice(4, -8)  # of the points of `FOLDS`
_LINE_OPACITY = 0.6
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
    shrinkage = strength * growth_of(confidence) * (1 - age) * (1 - ramp(abs(face.yaw), *_OWN_NOSE))
    mesh = lerp(face.mesh[19], face.mesh, lerp(1, _ANIME_NOSE, shrinkage))
    beyond_tip = face.mesh[[4]] + (np.sign(face.yaw) * _BEYOND_TIP, 0)
    inside = ramp(character.matte.grid.at(character.matte.visible, beyond_tip)[0], *_ON_CHEEK)
    side = np.clip((face.yaw + _SHADOW_BIAS) / _SHADOW_TURN, -1, 1)
    cel.fill(mesh[1] + _NOSE_SHADOW * (side, 1), palette.shade, detail * inside)
    # As the head turns, the ridge itself becomes the nose's outline.
    ridge = mesh[_RIDGE] + _RIDGE_OFFSETS[:, None] * (np.sign(face.yaw) - face.yaw, 0)
    widths = lerp(_RIDGE_WIDTHS, _TURNED_WIDTHS, ramp(abs(face.yaw), *_TURNED)).tolist()
    cel.line(curve(ridge), widths, palette.line, opacity * inside * ramp(abs(face.yaw), *_RIDGE_TURN))
    cel.line(curve(mesh[19] + _DISTANT_NOSE), TAPER, palette.line, opacity - detail)
    if not detail:
        return
    for outwards, nostril, wing in zip(OUTWARDS, mesh[_NOSTRILS], mesh[_NOSE_WINGS], strict=True):
        facing = ramp(outwards * face.yaw, *_IN_VIEW)
        cel.line(curve(nostril + _NOSTRIL_ARCH), TAPER, palette.line, detail * facing)
        winged = max(ramp(age, *_WING_OPACITY), 1 - inside)
        cel.line(curve(wing), TAPER, palette.line, opacity * finish_of(cel) * facing * winged)


def draw_creases(cel: Cel, face: Face, character: Character, palette: FacePalette) -> None:
    """The few strokes by which an animator shows age and a frown."""
    opacity = _LINE_OPACITY * character.visibility.form.level * detail_of(cel)
    if not opacity:
        return
    aged = ramp(character.traits.age, *_FOLD_AGES)
    for outwards, fold in zip(OUTWARDS, face.mesh[FOLDS], strict=True):
        frown = curve(face.mesh[8] + _FROWN_LINE * (outwards, 1))
        cel.line(frown, TAPER, palette.line, opacity * character.expression.frown)
        facing = ramp(outwards * face.yaw, *_IN_VIEW)
        cel.line(curve(fold)[_FOLD_PART], TAPER, palette.line, opacity * aged * facing)

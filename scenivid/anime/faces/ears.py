"""The inside of the ears. Points are on the unit circle of an `Ear`, and stroke widths are in pens."""

from __future__ import annotations

from scenivid.anime.faces.cel import Cel
from scenivid.anime.faces.character import Character
from scenivid.anime.faces.distance import finish_of
from scenivid.anime.faces.palette import FacePalette
from scenivid.imaging.geometry import curve, map_points
from scenivid.perception.faces.face import Face

_RIM = curve([(-0.55, -0.2), (-0.25, -0.7), (0.45, -0.6), (0.45, 0.0), (0.05, 0.42)])
_RIM_WIDTHS = (0.4, 1.3, 1.2, 0.2)
_FOLD = curve([(-0.45, -0.28), (0.1, -0.1), (-0.05, 0.2), (-0.45, 0.42)])
_FOLD_WIDTHS = (0.3, 0.9, 0.1)


def draw_ears(cel: Cel, face: Face, character: Character, palette: FacePalette) -> None:
    """The line under the rim, and the hollow with its fold, on a cel that is clipped to the skin."""
    for ear in character.matte.ears:
        if not (opacity := ear.opacity * character.visibility.form.level):
            continue
        rim, fold = (map_points(ear.matrix(face), path) for path in (_RIM, _FOLD))
        cel.fill(rim, palette.shade, opacity)
        cel.line(rim, _RIM_WIDTHS, palette.line, opacity)
        cel.line(fold, _FOLD_WIDTHS, palette.line, opacity * finish_of(cel))

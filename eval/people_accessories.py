"""Count the beards, glasses and grins that are drawn on held-out heads, from one view each.

PYTHONPATH=train python eval/people_accessories.py DATA
"""

from __future__ import annotations

import argparse
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path

import cv2
import numpy as np
from face_rig import FaceRig
from faces import new_layer, scenes_of
from person_colours.heads import TONE_GROUPS
from subjects.bearded_heads import BeardedHead, read_bearded_heads

from scenivid.anime.faces.character import Character
from scenivid.imaging.filters import to_uint8
from scenivid.perception.faces.glasses import Rims

_CROP_UNITS = 6.5
_UNIT = 44.3
_SMALL_UNITS = range(10, 17)
"""The pixels of a head unit."""
_QUALITY = 50
"""Of the JPEG compression of a small head."""
_NEAR = 0.15
"""The distance from the middle of a crop, in its sides, within which a face is the labelled one."""


def draw_head(rig: FaceRig, one: BeardedHead, data: Path, is_small: bool) -> Character | None:
    """The character of a labelled head; None if it isn't tracked."""
    unit = _SMALL_UNITS[sum(one.head.box) % len(_SMALL_UNITS)] if is_small else _UNIT
    crop = to_uint8(one.head.crop(data, 2 * round(_CROP_UNITS * unit / 2), _CROP_UNITS))
    if is_small:
        _, file = cv2.imencode(".jpg", crop, [cv2.IMWRITE_JPEG_QUALITY, _QUALITY])
        crop = np.asarray(cv2.imdecode(file, cv2.IMREAD_COLOR))
    rig(next(scenes_of([crop])))
    near = (person for person in rig.people.persons if np.hypot(*person.place.centre - 0.5) < _NEAR)
    return next((rig.characters.get(person.track) for person in near if person.track is not None), None)


def name_shape(rims: Rims) -> str:
    """As `WornGlasses.shape`."""
    shares = {"rimless": rims.rimless, "half-rim": rims.half_rim, "round": rims.roundness}
    return next((name for name, share in shares.items() if share > 0.5), "square")


def judge(one: BeardedHead, character: Character) -> Iterator[tuple[str, bool]]:
    """Each question that applies to a head, with its answer."""
    attire, hair = character.attire, character.matte.facial_hair
    drawn = hair.cut if hair and attire.beard else "none"
    if one.facial_hair == "none":
        yield "Bare faces that get hair", drawn != "none"
    elif one.facial_hair == "moustache":
        yield "Moustaches found", drawn != "none"
        yield "Moustaches that become a beard", drawn in ("goatee", "full")
    elif one.facial_hair != "stubble":
        yield "Beards found", drawn != "none"
        yield "Beards that become a moustache", drawn == "moustache"
    worn = one.glasses
    if worn.lenses != "unsure":
        yield "Glasses invented" if worn.lenses == "none" else "Glasses found", bool(attire.glasses)
    if worn.lenses in ("clear", "dark"):
        yield f"Dark lenses {'found' if worn.lenses == 'dark' else 'invented'}", bool(attire.dark_lenses)
    if worn.shape and (rims := character.matte.glasses):
        yield "Shapes that are right", name_shape(rims) == worn.shape
        yield "Thicknesses that are right", (rims.weight > 0.5) == (worn.rims == "thick")
    if one.grin != "unsure" and character.visibility.mouth.on:
        expression = character.expression
        grins = expression.parted and expression.smile > 0.5
        yield "Grins found" if one.grin == "yes" else "Grins invented", grins


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("data", type=Path, help="the folder that scenivid/weights/accessories.md describes")
    parser.add_argument("--small", action="store_true", help="reduce and compress the heads")
    args = parser.parse_args()
    rig = new_layer()
    answers: dict[str, dict[str, list[bool]]] = defaultdict(lambda: {group: [] for group in TONE_GROUPS})
    for one in read_bearded_heads(args.data):
        if one.is_held_out and (character := draw_head(rig, one, args.data, args.small)):
            group = next(name for name, tones in TONE_GROUPS.items() if one.head.tone in tones)
            for question, answer in judge(one, character):
                answers[question][group].append(answer)
    print("| Tone on Monk's scale |", *(f"{group} |" for group in TONE_GROUPS))
    for question, groups in sorted(answers.items()):
        print(f"| {question} |", *(f"{sum(own)} of {len(own)} |" for own in groups.values()))


if __name__ == "__main__":
    main()

"""Count the eyes and noses that are found in the held-out photographs of pets.

PYTHONPATH=train python eval/pet_features.py DATA
"""

from __future__ import annotations

import argparse
from collections import Counter
from pathlib import Path

import cv2
import numpy as np
from pets.labels import KINDS, Photograph, list_photographs

from scenivid.imaging.canvas import Canvas
from scenivid.imaging.colour import RGB_MATRIX, to_planes
from scenivid.perception.pets.finding import Outline, Sighting, find_animals, find_new
from scenivid.perception.scene_model import PET_EYE, SceneClass, SceneModel, load_scene_model, network_size
from scenivid.weights.download import fetch_published
from scenivid.weights.extras import DINO


def find_features(model: SceneModel, rgb: np.ndarray) -> list[Sighting]:
    """What the model finds in a uint8 image, without the checks that a run makes with the parser."""
    image = rgb.astype(np.float32) / 255
    small = cv2.resize(image, network_size(*rgb.shape[:2])[::-1], interpolation=cv2.INTER_AREA)
    animals = find_animals(model(small.astype(np.float32))[SceneClass.ANIMAL])
    planes = np.ascontiguousarray(np.moveaxis(image, 2, 0))
    frame = Canvas(*to_planes(planes, RGB_MATRIX, whole=True), RGB_MATRIX)
    return find_new(model, frame, animals, [], lambda _: True)


def count_results(photograph: Photograph, found: list[Sighting]) -> Counter[str]:
    """The labelled features, those that were found, and what was found elsewhere."""
    counts = Counter(f"{one.kind}s labelled" for one in photograph.features if one.kind != "fur")
    for sighting in found:
        kind = KINDS[sighting.kind - PET_EYE]
        labels = {
            one.kind
            for one in photograph.features
            if sighting.outline.overlaps(Outline.circle(one.centre, one.radius))
        }
        match = next((one for one in (kind, "shut eye", "unclear") if one in labels), f"false {kind}")
        counts[f"{match}s found"] += 1
    return counts


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("data", type=Path, help="folder with the photographs that the model card lists")
    args = parser.parse_args()
    model = load_scene_model(fetch_published(DINO), allow_bf16=True)
    held_out = [one for one in list_photographs(args.data) if one.is_held_out]
    counts = sum((count_results(one, find_features(model, one.read())) for one in held_out), Counter[str]())
    print(f"photographs: {len(held_out)}")
    for name, count in sorted(counts.items()):
        print(f"{name}: {count}")


if __name__ == "__main__":
    main()

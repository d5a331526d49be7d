"""Count the false and the missed eyes of `--faces anime` in labelled frames. Both are one error each.

    python eval/eyes.py CLIPS [--labels FILE.csv] [--required-models]

Each row of the labels is a circle around an eye, in pixels of a frame of CLIPS/NAME.mp4. An eye that barely
shows isn't `required`, and a frame without eyes has one row with a radius of 0. A drawn eye outside all
circles, as on an ear, on hair or on a hand, is false. eyes.csv is model-labelled.
"""

from __future__ import annotations

import argparse
import csv
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import islice
from math import dist
from pathlib import Path

from faces import read_frames, scenes_of

from scenivid.effects.layers import face_models
from scenivid.imaging.geometry import Array, map_points
from scenivid.perception.people_parser import people_parser
from scenivid.perception.people_tracker import People, PeopleTracker
from scenivid.video.open import probe


@dataclass(frozen=True)
class LabelledEye:
    centre: tuple[float, float]
    radius: float
    required: bool


def read_labels(path: Path) -> dict[tuple[str, int], list[LabelledEye]]:
    """The eyes by the clip's name and the frame's number."""
    labels = defaultdict(list)
    for row in csv.DictReader(path.read_text(encoding="utf-8").splitlines()):
        eye = LabelledEye((float(row["x"]), float(row["y"])), float(row["radius"]), row["required"] == "1")
        labels[row["clip"], int(row["frame"])].append(eye)
    return labels


def find_drawn_eyes(tracker: PeopleTracker, clip: Path, frame: int) -> list[Array]:
    """Track a clip up to a frame, and return the centres of that frame's eyes in pixels."""
    people = People()
    rate_hz = probe(clip).rate_hz
    for number, scene in enumerate(scenes_of(islice(read_frames(clip), frame + 1))):
        time_s = float(number / rate_hz)
        people = tracker.track(people, scene.source, time_s, scene.motion, None, scene.handover)
    return [
        map_points(seen.track.face.matrix, centre)
        for person, seen in people.with_faces
        for eye, centre in zip(seen.visibility.eyes, seen.eyes.centres, strict=True)
        if eye.on and not person.accessories.dark_lenses.on
    ]


def count_errors(drawn: Sequence[Array], labels: Sequence[LabelledEye]) -> tuple[int, int]:
    """The numbers of false and of missed eyes. A label accounts for only one drawn eye."""
    unmatched = list(labels)
    false = 0
    for centre in drawn:
        if around := [eye for eye in unmatched if dist(eye.centre, centre) < eye.radius]:
            unmatched.remove(around[0])
        else:
            false += 1
    return false, sum(eye.required for eye in unmatched)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("clips", type=Path)
    parser.add_argument("--labels", type=Path, default=Path(__file__).with_suffix(".csv"))
    parser.add_argument("--required-models", action="store_true", help="use no optional face model")
    args = parser.parse_args()
    labels = read_labels(args.labels)
    if absent := [name for name, _ in labels if not (args.clips / f"{name}.mp4").is_file()]:
        parser.error(f"{args.clips} has no {absent[0]}.mp4: pass --labels for your own clips")
    notes: list[str] = []
    if (models := face_models(notes, () if args.required_models else None)) is None:
        raise SystemExit(notes[0])
    tracker = PeopleTracker(models, people_parser())
    errors = []
    for (name, frame), eyes in labels.items():
        false, missed = count_errors(find_drawn_eyes(tracker, args.clips / f"{name}.mp4", frame), eyes)
        print(f"{name}, frame {frame}: {false} false, {missed} missed")
        errors.append((false, missed))
    false, missed = map(sum, zip(*errors, strict=True))
    required = sum(eye.required for eyes in labels.values() for eye in eyes)
    print(f"{false + missed} errors: {false} false eyes, and {missed} of {required} missed")


if __name__ == "__main__":
    main()

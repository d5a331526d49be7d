"""Measure whether each person is one character across cuts, and only that person.

    python eval/cast.py DATA --before CHECKOUT --out DIR [--parts PART...] [--publish]

edits      Renders real edits in both versions, and counts the characters that their main people get. The
           skin is the 65th percentile between the eyes and the mouth, as a mean of R, G and B.
strangers  Cuts pairs of people with a similar skin tone together, in colour and in black and white, and
           counts those who share a character. The groups of tones are model-labelled.
cues       Prints `appearance.CUES` for the same people.
cost       Times a ten-second clip in both versions.

DIR receives the videos and their logs, which a later run reuses.
"""

from __future__ import annotations

import argparse
import json
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from dataclasses import dataclass
from fractions import Fraction
from itertools import combinations
from pathlib import Path
from statistics import mode
from typing import Any
from unittest.mock import patch

import av
import cv2
import imageio_ffmpeg
import numpy as np
from benchmark import describe_machine, name_commit
from benchmarks import results
from benchmarks.clips import Clips
from programs import HERE, Program, stylize

import scenivid
from scenivid.effects.layers import face_models
from scenivid.effects.people.layer import Faces
from scenivid.engine.face_paths import FaceSearch
from scenivid.perception.people_parser import people_parser
from scenivid.video.reading.settings import ReadSettings

EDITS: dict[str, list[tuple[float, ...]]] = {
    "reels/food-market": [(1.6, 4.7, 6.8, 9.5, 11.6)],
    "reels/sunscreen-park": [(1.7, 7.0, 8.8, 10.6, 12.3, 14.1, 15.0)],
    "reels/two-waitresses": [(0.5, 2.0, 6.7), (2.8, 4.4, 8.3, 12.5)],
    "reels/mover-two-rooms": [(2.3, 8.3, 14.3, 15.3)],
    "edited/tos-sniper": [(1.0, 2.0, 3.0, 6.3)],
}
"""For each main person of an edit, times in seconds at which theirs is the largest face."""
_STRANGERS = {
    "Light": """people/d3 people/s20 vlogs/jump-cuts-woman-bokeh clips/evening-woman-wall
        clips/headphones-woman-outdoors rooms/kitchen-wood-cabinets-man selfies/dance-bearded-man-rooftop
        clips/magician-holding-cloth""",
    "Medium": """people/d0 people/d9 selfies/selfie-man-glasses-office vlogs/jump-cuts-man-shade
        clips/taichi-older-man rooms/leather-armchair-woman clips/confetti-woman-tripod
        clips/jogging-woman""",
    "Dark": """rooms/vlog-man-vest vlogs/friends-tablet-library clips/boxer-gloves-face clips/head-turn-man-bw
        vlogs/jump-cuts-dancer hard-heads/headwrap-woman-talks clips/tram-window-woman
        hard-heads/horse-woman-profile""",
}
"""Each is paired with the next in colour, and with the one after that in black and white."""
_SHOT_FRAMES = 9
_RATE_HZ = 12
_SHOT_SIDE = 320
_SHOT_RADII = 7
"""The side of a stranger's shot, in radii of the face."""
_CHEEKS = [50, 101, 118, 5, 347, 330, 280, 425, 205]
"""Mesh points around the skin between the eyes and the mouth."""
_TIMED = "reels/food-market.mp4"
_TIMED_S = 10
_ROUNDS = 2


@dataclass(frozen=True)
class DrawnFace:
    """One face in one frame of a result."""

    time_s: float
    role: int | None
    """The index of its character; None if it was estimated within its shot."""
    is_chosen: bool
    """Whether a `--character` applies to it."""
    cheeks: list[list[float]]
    """`_CHEEKS` in pixels."""


@dataclass(frozen=True)
class Recording:
    """What a run drew."""

    characters: list[str]
    faces: list[DrawnFace]
    """By time, and the largest of a frame first."""

    def at(self, time_s: float) -> DrawnFace:
        """The largest face of the nearest frame that has one."""
        return min(self.faces, key=lambda face: abs(face.time_s - time_s))

    def count_characters(self, times: tuple[float, ...]) -> int:
        """A face without a role counts as one more."""
        roles = [self.at(time_s).role for time_s in times]
        return len(set(roles) - {None}) + roles.count(None)


def record(source: Path, result: Path, **options: Any) -> Recording:
    """Stylize a clip in this process."""
    drawn = []
    update = Faces._update

    def update_and_log(self: Faces, scene: Any, cast: Any) -> Any:
        faces = update(self, scene, cast)
        roles = {person.track: person.role for person in cast.people.persons}
        for track, (face, character) in faces.items():
            cheeks = face.points[_CHEEKS, :2].tolist()
            is_chosen = bool(str(character.choices))
            drawn.append(DrawnFace(float(scene.time_s), roles[track], is_chosen, cheeks))
        return faces

    with patch.object(Faces, "_update", update_and_log):
        report = scenivid.stylize(source, result, overwrite=True, **options)
    return Recording(list(report.characters), drawn)


def render(tree: Path, source: Path, result: Path) -> Recording:
    """`record` with the default options, in a checkout."""
    log = result.with_suffix(".json")
    if not log.exists():
        result.parent.mkdir(exist_ok=True)
        Program((sys.executable, __file__, "--record", "{source}", "{result}"), tree).used(source, result)
    stored = json.loads(log.read_text(encoding="utf-8"))
    return Recording(stored["characters"], [DrawnFace(**face) for face in stored["faces"]])


def read_frames(path: Path) -> Iterator[tuple[float, np.ndarray]]:
    """The time and the RGB of each frame."""
    with av.open(path) as file:
        for frame in file.decode(video=0):
            yield frame.time or 0.0, frame.to_ndarray(format="rgb24")


def measure_skin(video: Path, faces: list[DrawnFace]) -> float:
    """The range of the lit skin between faces, which are in the order of their times."""
    frames = read_frames(video)
    levels = []
    for face in faces:
        frame = next(rgb for time_s, rgb in frames if time_s > face.time_s - 1e-3)
        mask = np.zeros(frame.shape[:2], np.uint8)
        cv2.fillConvexPoly(mask, cv2.convexHull(np.array(face.cheeks, np.int32)), 1)
        levels.append(np.percentile(frame.mean(2)[mask > 0], 65))
    return float(np.ptp(levels))


def compare_edits(data: Path, trees: dict[str, Path], out: Path) -> results.Figures:
    """A row for each edit. `trees` are checkouts, by the end of their columns' names."""
    figures: results.Figures = {}
    for name, people in EDITS.items():
        source = data / f"{name}.mp4"
        row = figures[source.stem] = {results.PEOPLE: [float(len(people))]}
        for suffix, tree in trees.items():
            result = out / f"version{suffix}" / source.name
            drawn = render(tree, source, result)
            ranges = (measure_skin(result, list(map(drawn.at, times))) for times in people)
            row[results.CHARACTERS + suffix] = [sum(map(drawn.count_characters, people))]
            row[results.LISTED + suffix] = [len(drawn.characters)]
            row[results.SKIN_RANGE + suffix] = [round(max(ranges), 1)]
    return figures


def publish(figures: results.Figures, before: Path, seconds: float) -> None:
    """Store them beside the benchmark's figures. `benchmark.py --render` puts them in the manual."""
    with tempfile.TemporaryDirectory() as scratch:
        machine = describe_machine(Clips([], Path(scratch)))
    measurement = results.Measurement(
        commit=name_commit(HERE),
        machine=machine,
        date=time.strftime("%Y-%m-%d"),
        frames=None,
        seconds=round(seconds, 1),
        load=0.0,
        figures=figures,
        before=name_commit(before),
        version=results.read_version(),
    )
    results.save(results.load(results.RESULTS) | {results.CUTS: measurement}, results.RESULTS)


def crop_shot(clip: Path) -> list[np.ndarray]:
    """Every other frame of a clip's beginning, around its largest face."""
    face = next(iter(FaceSearch(clip, Fraction(0), ReadSettings()).places.values()))
    shot = []
    for _, (_, frame) in zip(range(2 * _SHOT_FRAMES), read_frames(clip), strict=False):
        whole = np.array(frame.shape[1::-1])
        side = int(min(_SHOT_RADII * face.radius_y * whole[1], *whole))
        left, top = np.clip(whole * (face.x, face.y) - side / 2, 0, whole - side).astype(int)
        crop = frame[top : top + side, left : left + side]
        shot.append(cv2.resize(crop, (_SHOT_SIDE, _SHOT_SIDE), interpolation=cv2.INTER_AREA))
    return shot[::2]


def write_frames(path: Path, frames: list[np.ndarray], is_grey: bool) -> None:
    with av.open(path, "w") as file:
        stream = file.add_stream("libx264", _RATE_HZ, {"crf": "14"}, width=_SHOT_SIDE, height=_SHOT_SIDE)
        for rgb in frames:
            frame = av.VideoFrame.from_ndarray(rgb, "rgb24")
            file.mux(stream.encode(frame.reformat(format="gray") if is_grey else frame))
        file.mux(stream.encode())


def share_character(pair: Path, cut: int, face_recognition: str) -> bool:
    """Whether the most frequent roles before and after the frame `cut` are the same."""
    options = {"style": "none", "faces": "anime", "face_recognition": face_recognition}
    faces = record(pair, pair.with_name("drawn.mp4"), **options).faces
    first, second = (
        mode(face.role for face in faces if (round(face.time_s * _RATE_HZ) >= cut) == is_later)
        for is_later in (False, True)
    )
    return first is not None and first == second


def check_strangers(data: Path, out: Path) -> None:
    print("| Skin | Footage | Pairs | Share a character | The same with `--face-recognition off` |")
    print("|---|---|--:|--:|--:|")
    for tone, names in _STRANGERS.items():
        shots = [crop_shot(data / f"{name}.mp4") for name in names.split()]
        for step, footage in enumerate(("colour", "black and white"), 1):
            shared = []
            for index, shot in enumerate(shots):
                pair = out / f"{tone}-{index}-{step}.mp4"
                write_frames(pair, shot + shots[(index + step) % len(shots)], is_grey=step > 1)
                shared.append([share_character(pair, len(shot), value) for value in ("on", "off")])
            by_faces, by_colours = np.sum(shared, 0)
            print(f"| {tone} | {footage} | {len(shots)} | {by_faces} | {by_colours} |", flush=True)


def measure_cues(data: Path) -> None:
    from scenivid.perception.faces.appearance import CUES  # `record` also runs in versions without them

    models = face_models([])
    assert models is not None, "run `scenivid weights fetch faces`"
    views = []
    for name in " ".join(_STRANGERS.values()).split():
        search = FaceSearch(data / f"{name}.mp4", Fraction(0), ReadSettings())
        views.append(search.read_appearance(next(iter(search.places)), models, people_parser()))
    means = np.nanmean([one.differences(other) for one, other in combinations(views, 2)], 0)
    for name, mean in zip(CUES, means, strict=True):
        print(f'"{name}": {mean:.2g},')


def compare_costs(clip: Path, before: Path, out: Path) -> None:
    """The versions take turns, and the cheapest run of each counts, since the first may compile kernels."""
    video = out / "timed.mp4"
    cut = ["-i", str(clip), "-t", str(_TIMED_S), "-an", "-c", "copy", str(video)]
    subprocess.run([imageio_ffmpeg.get_ffmpeg_exe(), "-v", "error", "-y", *cut], check=True)
    programs = [stylize("anime", "standard", tree) for tree in (before, HERE)]
    runs = [[program.used(video) for program in programs] for _ in range(_ROUNDS)]
    (old_s, old_mb), (new_s, new_mb) = np.min([[(one.cpu_s, one.peak_mb) for one in run] for run in runs], 0)
    print(f"Processor time: {old_s:.1f} s before, {new_s:.1f} s now, a ratio of {new_s / old_s:.3f}")
    print(f"Peak memory: {old_mb:.0f} MB before, {new_mb:.0f} MB now")


def main() -> None:
    if sys.argv[1:2] == ["--record"]:
        result = Path(sys.argv[3])
        log = json.dumps(record(Path(sys.argv[2]), result), default=vars)
        result.with_suffix(".json").write_text(log, encoding="utf-8")
        return
    parts = ["edits", "strangers", "cues", "cost"]
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("--before", type=Path, required=True)
    parser.add_argument("--out", type=Path, required=True)
    # The options of 1.8.0 are accepted too.
    parser.add_argument("--parts", nargs="+", default=parts)
    parser.add_argument("--sets", nargs="+", help=argparse.SUPPRESS)
    parser.add_argument("--publish", action="store_true", help="store the edits' figures for the manual")
    options = parser.parse_args()
    data, before, out = (path.resolve() for path in (options.data, options.before, options.out))
    out.mkdir(parents=True, exist_ok=True)
    if {"edits", "excerpts"} & set(options.parts):
        began = time.perf_counter()
        figures = compare_edits(data, {"": HERE, f", {results.BEFORE}": before}, out)
        print(results.section_table(results.CUTS, figures))
        if options.publish:
            publish(figures, before, time.perf_counter() - began)
    if {"strangers", "dialogues"} & set(options.parts):
        check_strangers(data, out)
    if "cues" in options.parts:
        measure_cues(data)
    if "cost" in options.parts:
        compare_costs(data / _TIMED, before, out)


if __name__ == "__main__":
    main()

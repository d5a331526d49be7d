"""Measure whether each person is one character across cuts, and only that person.

    python eval/cast.py DATA --before CHECKOUT --out DIR [--parts PART...] [--sets tuning test] [--publish]

Without --parts, the first four are measured.

edits      Cuts each clip of one person into five shots of five frames, with a zoom on every other one. The
           skin is the 65th percentile between the eyes and the mouth, as a mean of 8-bit R, G and B.
dialogues  Crops two people of one clip, and cuts between them. The first gets a hair colour by a point.
excerpts   Compares the paints of an excerpt with those of the whole clip, in the same frames.
cost       Times the survey of a 1080p clip that is repeated for ten seconds, and for an hour.
reels      Renders real edits in both versions, and counts the characters that their main people get.
strangers  Cuts pairs of people with a similar skin tone together, in colour and in black and white, and
           counts those who share a character. The groups of tones are model-labelled.
cues       Prints `appearance.CUES` for the same people.
speed      Times a ten-second clip in both versions.

DIR receives the videos and their logs, which a later run reuses.
"""

from __future__ import annotations

import argparse
import subprocess
import sys
import time
from fractions import Fraction
from itertools import combinations
from pathlib import Path
from statistics import mode

import cast_edits
import imageio_ffmpeg
import numpy as np
from benchmark import publish
from benchmarks import results
from cast_recording import DrawnFace, crop, read_frames, record, render, skin_level, write_frames
from programs import HERE, stylize

from scenivid.effects.layers import face_models
from scenivid.engine.analysis.source import SourceAnalysis
from scenivid.engine.people.face_paths import FaceSearch
from scenivid.perception.faces.appearance import CUES
from scenivid.perception.people_parser import people_parser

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
_TIMED = "reels/food-market.mp4"
_TIMED_S = 10
_ROUNDS = 2
_DEFAULT_PARTS = ["edits", "dialogues", "excerpts", "cost"]
_PARTS = [*_DEFAULT_PARTS, "reels", "strangers", "cues", "speed"]
_USED_BY = {
    "before": ("edits", "reels", "speed"),
    "sets": ("edits", "excerpts"),
    "publish": ("edits", "reels"),
}
"""The options that only some parts read."""


def measure_skin(video: Path, faces: list[DrawnFace]) -> float:
    """The range of the lit skin between faces, which are in the order of their times."""
    frames = read_frames(video)
    levels = []
    for face in faces:
        frame = next(rgb for time_s, rgb in frames if time_s > face.time_s - 1e-3)
        level = skin_level(frame, face)
        assert level is not None, f"the face at {face.time_s} s is outside {video}"
        levels.append(level)
    return float(np.ptp(levels))


def compare_reels(data: Path, trees: dict[str, Path], out: Path) -> results.Figures:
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


def crop_shot(clip: Path) -> list[np.ndarray]:
    """Every other frame of a clip's beginning, around its largest face."""
    face = next(iter(FaceSearch(SourceAnalysis.open(clip), Fraction(0)).places.values()))
    shot = []
    for _, (_, frame) in zip(range(2 * _SHOT_FRAMES), read_frames(clip), strict=False):
        side = min(_SHOT_RADII * face.radius_y * len(frame), *frame.shape[:2])
        shot.append(crop(frame, face.x, face.y, np.full(2, side), np.full(2, _SHOT_SIDE)))
    return shot[::2]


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
                write_frames(pair, shot + shots[(index + step) % len(shots)], _RATE_HZ, is_grey=step > 1)
                shared.append([share_character(pair, len(shot), value) for value in ("on", "off")])
            by_faces, by_colours = np.sum(shared, 0)
            print(f"| {tone} | {footage} | {len(shots)} | {by_faces} | {by_colours} |", flush=True)


def measure_cues(data: Path) -> None:
    models = face_models([])
    assert models is not None, "run `scenivid weights fetch faces`"
    views = []
    for name in " ".join(_STRANGERS.values()).split():
        search = FaceSearch(SourceAnalysis.open(data / f"{name}.mp4"), Fraction(0))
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


def parse_options() -> argparse.Namespace:
    """An option that none of the parts reads gets a warning."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("--before", type=Path, help="the checkout of the version to compare with")
    parser.add_argument("--out", type=Path, required=True)
    parser.add_argument("--parts", nargs="+", choices=_PARTS, default=_DEFAULT_PARTS, metavar="PART")
    parser.add_argument("--sets", nargs="+", choices=cast_edits.SETS, help="the clips of edits and excerpts")
    parser.add_argument("--publish", action="store_true", help="store edits or reels for the manual")
    options = parser.parse_args()
    parts = set(options.parts)
    if options.before is None and (comparing := parts.intersection(_USED_BY["before"])):
        parser.error(f"--before is required for {' and '.join(sorted(comparing))}")
    if options.publish and parts.issuperset(_USED_BY["publish"]):
        parser.error("--publish stores edits and reels in the same table: choose one of them")
    for name, readers in _USED_BY.items():
        if getattr(options, name) and parts.isdisjoint(readers):
            print(f"warning: --{name} has no effect without --parts {' or '.join(readers)}", file=sys.stderr)
    return options


def main() -> None:
    options = parse_options()
    data, out = options.data.resolve(), options.out.resolve()
    before = options.before and options.before.resolve()
    out.mkdir(parents=True, exist_ok=True)
    sets = [cast_edits.SETS[name] for name in options.sets or cast_edits.SETS]
    clips = [data / f"{name}.mp4" for names in sets for name in names.split()]
    began = time.perf_counter()
    figures = None
    if "edits" in options.parts:
        figures = cast_edits.compare_edits(clips, {"before": before, "now": HERE}, out)
    if "reels" in options.parts:
        figures = compare_reels(data, {"": HERE, f", {results.BEFORE}": before}, out)
        print(results.section_table(results.CUTS, figures))
    if figures and options.publish:
        publish(figures, results.CUTS, before, time.perf_counter() - began)
    if "dialogues" in options.parts:
        cast_edits.check_dialogues(data, out)
    if "excerpts" in options.parts:
        cast_edits.check_excerpts(clips, out)
    if "cost" in options.parts:
        cast_edits.time_survey(data, out)
    if "strangers" in options.parts:
        check_strangers(data, out)
    if "cues" in options.parts:
        measure_cues(data)
    if "speed" in options.parts:
        compare_costs(data / _TIMED, before, out)


if __name__ == "__main__":
    main()

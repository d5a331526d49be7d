"""Measure whether a person stays one character across cuts, in two versions.

    python eval/cast.py DATA --before CHECKOUT --out DIR [--parts PART...] [--sets tuning test] [--publish]

edits      Cuts each clip of one person into five shots of five frames, with a zoom on every other one. The
           skin is the 65th percentile between the eyes and the mouth, as a mean of 8-bit R, G and B.
dialogues  Crops two people of one clip, and cuts between them. The first gets a hair colour by a point.
excerpts   Compares the paints of an excerpt with those of the whole clip, in the same frames.
cost       Times the survey of a 1080p clip that is repeated for ten seconds, and for an hour.

DIR receives the edits, their results and a sheet of each, which a later run reuses.
"""

from __future__ import annotations

import argparse
import json
import subprocess
import sys
import time
from fractions import Fraction
from pathlib import Path
from typing import Any
from unittest.mock import patch

import av
import cv2
import imageio_ffmpeg
import numpy as np
from benchmark import describe_machine, name_commit
from benchmarks import results
from benchmarks.clips import Clips
from programs import HERE, Program

import scenivid
from scenivid.anime.paints.painting import PaintMixer
from scenivid.effects.people.layer import Faces
from scenivid.engine.face_paths import FacePlace, FaceSearch
from scenivid.video.reading.settings import ReadSettings

_SETS = {
    "tuning": """people/d0 people/s20 rooms/vlog-man-vest rooms/beige-door-man-bag
        selfies/selfie-woman-lamplight selfies/selfie-man-glasses-office
        clips/boxer-gloves-face clips/confetti-woman-tripod""",
    "test": """people/d3 people/d9 rooms/kitchen-wood-cabinets-man selfies/dance-bearded-man-rooftop
        hard-heads/headwrap-woman-talks hard-heads/turban-beard-man hard-heads/shop-older-man-turns
        clips/tram-window-woman""",
}
_DIALOGUES = """hard-heads/friends-curly-laughing hard-heads/singer-locs-room hard-heads/street-food-trio
    hard-heads/suits-group-profiles selfies/selfie-two-women-forest vlogs/friends-tablet-library"""
_SHOTS = 5
_SHOT_FRAMES = 5
_RATE_HZ = 15
_ZOOM = 1.4
_SHORT_SIDE = 540
_CLOSE_UP_RADII = 4.5
"""The height of a dialogue's crop, in radii of the face."""
_CHEEKS = [50, 101, 118, 5, 347, 330, 280, 425, 205]
"""Mesh points around the skin between the eyes and the mouth."""
_EXCERPT_S = (1.2, 0.4)
"""Its start and its duration."""
_TIMED = "clips/evening-woman-wall.mp4"
_CHOICE = "hair=#00E000"


def read_frames(path: Path) -> list[np.ndarray]:
    with av.open(path) as file:
        return [frame.to_ndarray(format="rgb24") for frame in file.decode(video=0)]


def write_frames(path: Path, frames: list[np.ndarray]) -> None:
    with av.open(path, "w") as file:
        stream = file.add_stream(
            "libx264", _RATE_HZ, {"crf": "14"}, width=frames[0].shape[1], height=frames[0].shape[0]
        )
        for frame in frames:
            file.mux(stream.encode(av.VideoFrame.from_ndarray(frame, "rgb24")))
        file.mux(stream.encode())


def find_faces(clip: Path, frame: int) -> list[FacePlace]:
    """The faces of a frame, largest first."""
    return list(FaceSearch(clip, frame / scenivid.probe(clip).rate_hz, ReadSettings()).places.values())


def crop(frame: np.ndarray, x: float, y: float, box: np.ndarray, size: np.ndarray) -> np.ndarray:
    """Resize a box around a point. `box` and `size` are a width and a height in pixels."""
    whole = np.array(frame.shape[1::-1])
    box = np.minimum(box, whole).astype(int)
    left, top = np.clip(whole * (x, y) - box / 2, 0, whole - box).astype(int)
    return cv2.resize(
        frame[top : top + box[1], left : left + box[0]], size.tolist(), interpolation=cv2.INTER_AREA
    )


def make_edit(clip: Path, path: Path) -> None:
    frames = read_frames(clip)
    whole = np.array(frames[0].shape[1::-1])
    size = 2 * (whole * min(_SHORT_SIDE / whole.min(), 1) // 2).astype(int)
    edit = []
    for shot, first in enumerate(np.linspace(0, len(frames) - _SHOT_FRAMES, _SHOTS).astype(int).tolist()):
        face = next(iter(find_faces(clip, first)), FacePlace(0.5, 0.4, 0, 0))
        box = whole / (_ZOOM if shot % 2 else 1)
        edit += [crop(one, face.x, face.y, box, size) for one in frames[first : first + _SHOT_FRAMES]]
    write_frames(path, edit)


def make_dialogue(clip: Path, path: Path) -> None:
    """The two largest faces of the first frame take turns, for four shots."""
    frames = read_frames(clip)
    speakers = find_faces(clip, 0)[:2]
    edit = []
    for shot, first in enumerate(np.linspace(0, len(frames) - _SHOT_FRAMES, 4).astype(int).tolist()):
        face = min(find_faces(clip, first), key=speakers[shot % 2].distance)
        box = np.array([0.8, 1]) * _CLOSE_UP_RADII * face.radius_y * len(frames[0])
        edit += [
            crop(one, face.x, face.y, box, np.array([384, 480])) for one in frames[first:][:_SHOT_FRAMES]
        ]
    write_frames(path, edit)


def record(source: Path, result: Path, options: dict[str, Any]) -> None:
    """Stylize a clip, and save the most central face and the first paints of each frame as JSON."""
    log: dict[str, Any] = {"faces": {}, "paints": {}}
    update, step = Faces._update, PaintMixer.step

    def update_and_log(self: Faces, scene: Any, cast: Any) -> Any:
        faces = update(self, scene, cast)
        middle = np.array(scene.display_size[::-1]) / 2
        for face, character in sorted(
            faces.values(), key=lambda one: -np.linalg.norm(one[0].centre - middle)
        ):
            log["faces"][round(scene.time_s * _RATE_HZ)] = {
                "design": next(iter(character.designs)) if character.known.on else None,
                "beard": character.attire.beard > 0.5,
                "is_chosen": character.choices.hair is not None,
                "cheeks": face.points[_CHEEKS, :2].tolist(),
            }
        return faces

    def step_and_log(self: PaintMixer, before: Any, cast: Any, *more: Any) -> Any:
        states = step(self, before, cast, *more)
        for one in list(states[1].persons.values())[:1]:
            log["paints"][f"{cast.people.time_s:.3f}"] = (255 * one.brightness * one.swatches.paints).tolist()
        return states

    options |= {name: Fraction(str(options[name])) for name in ("start", "duration") if name in options}
    with patch.object(Faces, "_update", update_and_log), patch.object(PaintMixer, "step", step_and_log):
        report = scenivid.stylize(source, result, sky="keep", overwrite=True, **options)
    log["characters"] = getattr(report, "characters", ())
    result.with_suffix(".json").write_text(json.dumps(log), encoding="utf-8")


def render(tree: Path, source: Path, result: Path, **options: Any) -> dict[str, Any]:
    """The log of `record` in a checkout."""
    if not result.with_suffix(".json").exists():
        result.parent.mkdir(exist_ok=True)
        text = json.dumps(options).replace("{", "{{").replace("}", "}}")
        Program((sys.executable, __file__, "--record", "{source}", "{result}", text), tree).used(
            source, result
        )
    return dict(json.loads(result.with_suffix(".json").read_text(encoding="utf-8")))


def measure_skin(video: Path, faces: dict[str, Any]) -> float:
    """The range of the lit skin between the shots."""
    frames = read_frames(video)
    shots: dict[int, list[float]] = {}
    for number, face in faces.items():
        mask = np.zeros(frames[0].shape[:2], np.uint8)
        cv2.fillConvexPoly(mask, cv2.convexHull(np.array(face["cheeks"], np.int32)), 1)
        if mask.any():
            level = np.percentile(frames[int(number)].mean(2)[mask > 0], 65)
            shots.setdefault(int(number) // _SHOT_FRAMES, []).append(level)
    return float(np.ptp([np.median(levels) for levels in shots.values()]))


def write_sheet(path: Path, videos: list[Path]) -> None:
    """A row for each video, with the middle frame of each shot."""
    rows = [np.hstack(read_frames(video)[_SHOT_FRAMES // 2 :: _SHOT_FRAMES]) for video in videos]
    cv2.imwrite(str(path), np.vstack(rows)[..., ::-1])


def compare_edits(clips: list[Path], trees: dict[str, Path], out: Path) -> dict[str, list[float]]:
    """Print a table, and return the skin's range in each edit, for the source and for both styles."""
    measured: dict[str, list[float]] = {results.SOURCE: [], "anime": [], "scene": []}
    print("| Edit | Filmed range | Skin range: before, now | Designs: before, now | Beards: before, now |")
    print("|---|--:|--:|--:|--:|")
    for clip in clips:
        if not (edit := out / clip.name).exists():
            make_edit(clip, edit)
        renders = [out / version / clip.name for version in trees]
        logs = [
            render(tree, edit, result)["faces"] for tree, result in zip(trees.values(), renders, strict=True)
        ]
        ranges = [f"{measure_skin(result, log):.0f}" for result, log in zip(renders, logs, strict=True)]
        designs, beards = (
            [str(len({face[key] for face in log.values()} - {None})) for log in logs]
            for key in ("design", "beard")
        )
        cells = (", ".join(one) for one in (ranges, designs, beards))
        print(f"| {clip.stem} | {measure_skin(edit, logs[-1]):.0f} | {' | '.join(cells)} |", flush=True)
        write_sheet(edit.with_suffix(".jpg"), [edit, *renders])
        render(HERE, edit, scene := out / "scene" / clip.name, style="scene")
        for values, video in zip(measured.values(), (edit, renders[-1], scene), strict=True):
            values.append(measure_skin(video, logs[-1]))
    return measured


def publish(ranges: dict[str, list[float]], out: Path, seconds: float) -> None:
    """Store the ranges beside the benchmark's figures. `benchmark.py --render` puts them in the manual."""
    figures = {
        name: {"Median": [round(float(np.median(values)), 2)], "Largest": [round(max(values), 2)]}
        for name, values in ranges.items()
    }
    measurement = results.Measurement(
        commit=name_commit(HERE),
        machine=describe_machine(Clips([], out)),
        date=time.strftime("%Y-%m-%d"),
        frames=_SHOTS * _SHOT_FRAMES,
        seconds=round(seconds, 1),
        load=0.0,
        figures=figures,
        version=results.read_version(),
    )
    results.save(results.load(results.RESULTS) | {results.CUTS: measurement}, results.RESULTS)


def check_dialogues(clips: list[Path], out: Path) -> None:
    print("| Dialogue | Characters | Frames with the first person's hair: their own, the other's |")
    print("|---|--:|--:|")
    for clip in clips:
        if not (edit := out / f"dialogue-{clip.name}").exists():
            make_dialogue(clip, edit)
        result = out / "now" / edit.name
        first = min(find_faces(edit, 0), key=FacePlace(0.5, 0.5, 1, 1).distance)
        log = render(HERE, edit, result, character=[f"{first.x:.0%},{first.y:.0%}:{_CHOICE}"])
        speakers = [
            [
                face["is_chosen"]
                for number, face in log["faces"].items()
                if int(number) // _SHOT_FRAMES % 2 == turn
            ]
            for turn in (0, 1)
        ]
        counts = ", ".join(f"{sum(frames)} of {len(frames)}" for frames in speakers)
        print(f"| {clip.stem} | {len(log['characters'])} | {counts} |", flush=True)
        write_sheet(edit.with_suffix(".jpg"), [edit, result])


def check_excerpts(clips: list[Path], out: Path) -> None:
    print("| Clip | Largest difference of a channel: skin, hair |")
    print("|---|--:|")
    start, duration = _EXCERPT_S
    for clip in clips:
        if (scenivid.probe(clip).duration or 0) < start + duration:
            continue
        whole = render(HERE, clip, out / "now" / f"whole-{clip.name}", duration=round(start + duration, 3))
        excerpt = render(HERE, clip, out / "now" / f"excerpt-{clip.name}", start=start, duration=duration)
        shared = whole["paints"].keys() & excerpt["paints"].keys()
        differences = [np.subtract(whole["paints"][time], excerpt["paints"][time]) for time in shared]
        skin, hair = np.abs(differences).max((0, 2)) if shared else (np.nan, np.nan)
        print(f"| {clip.stem} | {skin:.1f}, {hair:.1f} |", flush=True)


def time_survey(clip: Path, out: Path) -> None:
    from scenivid.engine.surveyor import Surveyor  # `record` also runs in versions without it

    finish, seconds = Surveyor.finish, []

    def finish_and_time(*arguments: Any) -> Any:
        began = time.process_time()
        survey = finish(*arguments)
        seconds.append(time.process_time() - began)
        return survey

    print("| Video | Processor time of the survey | Of the run |")
    print("|---|--:|--:|")
    for length_s, duration in (10, None), (3600, Fraction(1, 10)):
        video = out / f"{length_s}s.mp4"
        loop = ["-stream_loop", "-1", "-i", str(clip), "-t", str(length_s), "-an", "-c", "copy", str(video)]
        subprocess.run([imageio_ffmpeg.get_ffmpeg_exe(), "-v", "error", "-y", *loop], check=True)
        began = time.process_time()
        with patch.object(Surveyor, "finish", finish_and_time):
            scenivid.stylize(video, out / "timed.mp4", duration=duration, overwrite=True)
        whole = "" if duration else f"{time.process_time() - began:.0f} s"
        print(f"| {length_s} s | {seconds[-1]:.1f} s | {whole} |", flush=True)


def main() -> None:
    if sys.argv[1:2] == ["--record"]:
        return record(Path(sys.argv[2]), Path(sys.argv[3]), json.loads(sys.argv[4]))
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("--before", type=Path, required=True)
    parser.add_argument("--out", type=Path, required=True)
    parser.add_argument("--parts", nargs="+", default=["edits", "dialogues", "excerpts", "cost"])
    parser.add_argument("--sets", nargs="+", choices=_SETS, default=list(_SETS))
    parser.add_argument("--publish", action="store_true", help="store the edits' figures for the manual")
    options = parser.parse_args()
    data, out = options.data.resolve(), options.out.resolve()
    out.mkdir(parents=True, exist_ok=True)
    clips = [data / f"{name}.mp4" for one in options.sets for name in _SETS[one].split()]
    if "edits" in options.parts:
        began = time.perf_counter()
        ranges = compare_edits(clips, {"before": options.before.resolve(), "now": HERE}, out)
        if options.publish:
            publish(ranges, out, time.perf_counter() - began)
    if "dialogues" in options.parts:
        check_dialogues([data / f"{name}.mp4" for name in _DIALOGUES.split()], out)
    if "excerpts" in options.parts:
        check_excerpts(clips, out)
    if "cost" in options.parts:
        time_survey(data / _TIMED, out)


if __name__ == "__main__":
    main()

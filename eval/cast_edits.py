"""The parts of `cast.py` that cut their own videos from single clips: edits, dialogues, excerpts and cost."""

from __future__ import annotations

import subprocess
import time
from fractions import Fraction
from pathlib import Path
from typing import Any
from unittest.mock import patch

import cv2
import imageio_ffmpeg
import numpy as np
from benchmarks import results
from cast_recording import DrawnFace, Recording, crop, read_frames, render, skin_level, write_frames
from programs import HERE

import scenivid
from scenivid.engine.analysis.source import SourceAnalysis
from scenivid.engine.people.face_paths import FacePlace, FaceSearch
from scenivid.engine.people.surveyor import Surveyor

SETS = {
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
_EXCERPT_S = (1.2, 0.4)
"""Its start and its duration."""
_TIMED = "clips/evening-woman-wall.mp4"
_CHOICE = "hair=#00E000"


def read_images(path: Path) -> list[np.ndarray]:
    return [rgb for _, rgb in read_frames(path)]


def find_faces(clip: Path, frame: int) -> list[FacePlace]:
    """The faces of a frame, largest first."""
    return list(FaceSearch(SourceAnalysis.open(clip), frame / scenivid.probe(clip).rate_hz).places.values())


def make_edit(clip: Path, path: Path) -> None:
    frames = read_images(clip)
    whole = np.array(frames[0].shape[1::-1])
    size = 2 * (whole * min(_SHORT_SIDE / whole.min(), 1) // 2).astype(int)
    edit = []
    for shot, first in enumerate(np.linspace(0, len(frames) - _SHOT_FRAMES, _SHOTS).astype(int).tolist()):
        face = next(iter(find_faces(clip, first)), FacePlace(0.5, 0.4, 0, 0))
        box = whole / (_ZOOM if shot % 2 else 1)
        edit += [crop(one, face.x, face.y, box, size) for one in frames[first : first + _SHOT_FRAMES]]
    write_frames(path, edit, _RATE_HZ)


def make_dialogue(clip: Path, path: Path) -> None:
    """The two largest faces of the first frame take turns, for four shots."""
    frames = read_images(clip)
    speakers = find_faces(clip, 0)[:2]
    edit = []
    for shot, first in enumerate(np.linspace(0, len(frames) - _SHOT_FRAMES, 4).astype(int).tolist()):
        face = min(find_faces(clip, first), key=speakers[shot % 2].distance)
        box = np.array([0.8, 1]) * _CLOSE_UP_RADII * face.radius_y * len(frames[0])
        edit += [
            crop(one, face.x, face.y, box, np.array([384, 480])) for one in frames[first:][:_SHOT_FRAMES]
        ]
    write_frames(path, edit, _RATE_HZ)


def central_faces(drawn: Recording) -> dict[int, DrawnFace]:
    """The most central face of each frame, by the frame's number."""
    faces = sorted(drawn.faces, key=lambda face: -face.off_centre)
    return {round(face.time_s * _RATE_HZ): face for face in faces}


def measure_skin(video: Path, faces: dict[int, DrawnFace]) -> float:
    """The range of the lit skin between the shots."""
    frames = read_images(video)
    shots: dict[int, list[float]] = {}
    for number, face in faces.items():
        if (level := skin_level(frames[number], face)) is not None:
            shots.setdefault(number // _SHOT_FRAMES, []).append(level)
    return float(np.ptp([np.median(levels) for levels in shots.values()]))


def write_sheet(path: Path, videos: list[Path]) -> None:
    """A row for each video, with the middle frame of each shot."""
    rows = [np.hstack(read_images(video)[_SHOT_FRAMES // 2 :: _SHOT_FRAMES]) for video in videos]
    cv2.imwrite(str(path), np.vstack(rows)[..., ::-1])


def compare_edits(clips: list[Path], trees: dict[str, Path], out: Path) -> results.Figures:
    """Print a table, and return the median and the largest skin range for the source and for both styles."""
    measured: dict[str, list[float]] = {results.SOURCE: [], "anime": [], "scene": []}
    print("| Edit | Filmed range | Skin range: before, now | Designs: before, now | Beards: before, now |")
    print("|---|--:|--:|--:|--:|")
    for clip in clips:
        if not (edit := out / clip.name).exists():
            make_edit(clip, edit)
        renders = [out / version / clip.name for version in trees]
        logs = [
            central_faces(render(tree, edit, result, sky="keep"))
            for tree, result in zip(trees.values(), renders, strict=True)
        ]
        ranges = [f"{measure_skin(result, log):.0f}" for result, log in zip(renders, logs, strict=True)]
        designs = [str(len({face.design for face in log.values()} - {None})) for log in logs]
        beards = [str(len({face.has_beard for face in log.values()})) for log in logs]
        cells = (", ".join(one) for one in (ranges, designs, beards))
        print(f"| {clip.stem} | {measure_skin(edit, logs[-1]):.0f} | {' | '.join(cells)} |", flush=True)
        write_sheet(edit.with_suffix(".jpg"), [edit, *renders])
        render(HERE, edit, scene := out / "scene" / clip.name, style="scene", sky="keep")
        for values, video in zip(measured.values(), (edit, renders[-1], scene), strict=True):
            values.append(measure_skin(video, logs[-1]))
    return {
        name: {"Median": [round(float(np.median(values)), 2)], "Largest": [round(max(values), 2)]}
        for name, values in measured.items()
    }


def check_dialogues(data: Path, out: Path) -> None:
    print("| Dialogue | Characters | Frames with the first person's hair: their own, the other's |")
    print("|---|--:|--:|")
    for clip in (data / f"{name}.mp4" for name in _DIALOGUES.split()):
        if not (edit := out / f"dialogue-{clip.name}").exists():
            make_dialogue(clip, edit)
        result = out / "now" / edit.name
        first = min(find_faces(edit, 0), key=FacePlace(0.5, 0.5, 1, 1).distance)
        drawn = render(HERE, edit, result, sky="keep", character=[f"{first.x:.0%},{first.y:.0%}:{_CHOICE}"])
        faces = central_faces(drawn)
        speakers = [
            [face.is_chosen for number, face in faces.items() if number // _SHOT_FRAMES % 2 == turn]
            for turn in (0, 1)
        ]
        counts = ", ".join(f"{sum(frames)} of {len(frames)}" for frames in speakers)
        print(f"| {clip.stem} | {len(drawn.characters)} | {counts} |", flush=True)
        write_sheet(edit.with_suffix(".jpg"), [edit, result])


def check_excerpts(clips: list[Path], out: Path) -> None:
    print("| Clip | Largest difference of a channel: skin, hair |")
    print("|---|--:|")
    start, duration = _EXCERPT_S
    for clip in clips:
        if (scenivid.probe(clip).duration or 0) < start + duration:
            continue
        whole = render(
            HERE, clip, out / "now" / f"whole-{clip.name}", sky="keep", duration=f"{start + duration:.3f}"
        )
        excerpt = render(
            HERE,
            clip,
            out / "now" / f"excerpt-{clip.name}",
            sky="keep",
            start=str(start),
            duration=str(duration),
        )
        shared = whole.paints.keys() & excerpt.paints.keys()
        differences = [np.subtract(whole.paints[time], excerpt.paints[time]) for time in shared]
        skin, hair = np.abs(differences).max((0, 2)) if shared else (np.nan, np.nan)
        print(f"| {clip.stem} | {skin:.1f}, {hair:.1f} |", flush=True)


def time_survey(data: Path, out: Path) -> None:
    clip = data / _TIMED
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

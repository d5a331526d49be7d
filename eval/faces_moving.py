"""Checks of `--faces anime` on people who move.

    python eval/faces_moving.py coverage CLIP...   how many visible faces are painted, and how many get eyes
    python eval/faces_moving.py cost CLIP...       processor time of each further small face

faces_visible.csv lists the visible faces of 24 pixels or more in three frames of each test clip: 20, 40 and
60, or the thirds of a shorter clip. They are model-labelled: YuNet's candidates at a low threshold, corrected
by a model that looked at the frames.
"""

from __future__ import annotations

import argparse
import csv
import io
import time
from collections import Counter
from collections.abc import Iterator
from dataclasses import replace
from itertools import islice
from pathlib import Path
from unittest.mock import patch

import av
import numpy as np
from faces import new_layer, read_frames, scenes_of

from scenivid.effects.scene import Scene
from scenivid.perception.faces import tracking

LABELS = Path(__file__).with_name("faces_visible.csv")
_FRAMES = 61  # up to the last labelled one
_SAME_FACE = 1.2  # head units between a label and the centre of its track
_WARM_UP = 12  # frames in which the models are compiled


def read_scenes(clip: Path) -> Iterator[Scene]:
    """The first frames of a clip, with their timestamps."""
    with av.open(str(clip)) as file:
        rate = file.streams.video[0].average_rate
    assert rate is not None
    for number, scene in enumerate(scenes_of(islice(read_frames(clip), _FRAMES))):
        yield replace(scene, number=number, time_s=number / rate)


def coverage(clips: list[Path]) -> None:
    """A part counts as drawn if its confidence is above one half."""
    labels = list(csv.DictReader(LABELS.read_text("utf-8").splitlines()))
    totals: dict[str, Counter[str]] = {"all": Counter(), "dark": Counter(), "other": Counter()}
    for clip in clips:
        layer = new_layer()
        own = [label for label in labels if label["clip"] == clip.stem]
        counts: Counter[str] = Counter()
        for scene in read_scenes(clip):
            layer(scene)
            faces = {track.face: layer.seen[track.number].visibility.shown for track in layer.tracks}
            counts["frames with features"] += any(
                part.level for one in faces.values() for part in one.features
            )
            for label in (label for label in own if int(label["frame"]) == scene.number):
                place = int(label["x"]), int(label["y"])
                near = [
                    faces[one] for one in faces if np.linalg.norm(one.centre - place) < _SAME_FACE * one.unit
                ]
                result = {
                    "visible": 1,
                    "tracked": min(len(near), 1),
                    "painted": int(any(one.skin.level > 0.5 for one in near)),
                    "eyes": int(any(eye.level > 0.5 for one in near for eye in one.eyes)),
                }
                for counter in counts, totals["all"], totals[label["skin"]]:
                    counter.update(result)
        print(clip.stem, dict(counts), flush=True)
    for skin, counts in totals.items():
        print(f"{skin} skin:", dict(counts))


def cost(clip: Path) -> None:
    """Time the layer with all faces and with only the largest, in turns on each frame."""
    layers = {"all": (new_layer(), tracking.MOST_FACES), "one": (new_layer(), 1)}
    seconds = dict.fromkeys(layers, 0.0)
    further = 0
    for scene in read_scenes(clip):
        for name, (layer, most) in layers.items():
            copy = replace(scene, result=scene.source.copy())
            with patch.object(tracking, "MOST_FACES", most):
                start = time.process_time()
                layer(copy)
            if scene.number >= _WARM_UP:
                seconds[name] += time.process_time() - start
        if scene.number >= _WARM_UP:
            further += sum(seen.visibility.skin.on for seen in layers["all"][0].seen.values()) - 1
    if further <= 0:
        raise SystemExit(f"{clip} has no second face: choose a clip of a crowd")
    each = (seconds["all"] - seconds["one"]) / further
    ffmpeg = transcoding_time(clip)
    print(f"{clip.stem}: {1000 * each:.1f} ms a further painted face, {each / ffmpeg:.2f} of FFmpeg's time")


def transcoding_time(clip: Path) -> float:
    """Processor seconds in which FFmpeg's libraries decode a frame and encode it (x264 veryfast, CRF 17)."""
    start = time.process_time()
    with av.open(str(clip)) as source, av.open(io.BytesIO(), "w", "mp4") as output:
        video = source.streams.video[0]
        stream = output.add_stream("libx264", video.average_rate, {"preset": "veryfast", "crf": "17"})
        stream.width = video.width
        stream.height = video.height
        packets = []
        for frame in islice(source.decode(video), _FRAMES):
            frame.pict_type = av.video.frame.PictureType.NONE
            packets += stream.encode(frame)
        packets += stream.encode(None)
    return (time.process_time() - start) / len(packets)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("check", choices=["coverage", "cost"])
    parser.add_argument("clips", type=Path, nargs="+")
    args = parser.parse_args()
    if missing := [clip for clip in args.clips if not clip.is_file()]:
        parser.error(f"{missing[0]} is not a file")
    if args.check == "coverage":
        coverage(args.clips)
    else:
        for clip in args.clips:
            cost(clip)


if __name__ == "__main__":
    main()

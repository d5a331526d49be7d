"""How long the strokes of one painted frame last.

    python eval/keyframe_strokes.py DATA [--shots flower,street] [--release CHECKOUT] [--keep FOLDER]

DATA holds videos/ (MDN's) and photos/ (see train/prepare_open_data.py). The middle frame of each shot is
painted by a strong filter with ink lines, brush marks and hatching, and `scenivid stylize --painted` paints
two seconds on either side. Printed for each shot:

    strength   energy of luma above a blur, over that of the painting at the same places, by ninths of the
               picture: least, median and most over all frames, where the source still shows what was painted.
               The blur of 4 pixels grows and shrinks with what was painted, as its strokes do
    jump       largest change of a ninth from one frame to the next
    seconds    processor time of the command, with all that comes before the first frame
    MB         its peak memory

Three shots are photographs in motion, so it is known where each place lies in the painted frame. In videos it
is found by the motion from frame to frame, added up, and put right by two more searches; of a painting that
moves exactly with the known shots, that says 0.91 to 1.17. A place is still shown where values and the shapes
of light and dark are alike. A flower that has opened is another one.
`--release` measures the scenivid of another checkout with the same shots.
"""

from __future__ import annotations

import argparse
import os
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

Picture = NDArray[np.uint8]
"""Blue, green and red, [H, W, 3]."""
Plane = NDArray[np.float32]
SIZE = 540, 960
RATE_HZ = 25
SECONDS = 2.0
"""On either side of the painted frame."""
BLUR_PX = 4.0
SHOWN = 30.0
"""Difference of values, of 255, up to which the source still shows what was painted."""
SHAPES_APART = 0.25
"""The same for shapes of light and dark, over their strength."""
SCALES = 0.5, 0.7, 1.0, 1.4, 2.0
"""Pixels of the painting on one of the frame, for which energies of the painting are kept."""
STEPS = 8
"""In which the place of a pixel in a photograph is looked for in the painted frame."""
LEAST = 0.25
"""Share of a ninth that must still be shown, for it to count."""
USAGE = """import resource, subprocess, sys
subprocess.run(sys.argv[1:], check=True)
used = resource.getrusage(resource.RUSAGE_CHILDREN)
print(used.ru_utime + used.ru_stime, used.ru_maxrss)"""


@dataclass(frozen=True, eq=False)
class Shot:
    """A short film."""

    frames: Sequence[Picture]
    lies: Callable[[int], Plane] | None = None
    """Where each pixel of a frame lies in the photograph it is made of, [H, W, 2]; None for a video."""


def video(name: str) -> Callable[[Path], Shot]:
    """One of MDN's clips around its middle."""

    def read(data: Path) -> Shot:
        frames = frames_of(data / "videos" / f"{name}.mp4")
        most = round(SECONDS * 30)
        middle = len(frames) // 2
        return Shot(frames[max(0, middle - most) : middle + most + 1])

    return read


def filmed(photo: Picture, lies: Callable[[float], Plane], light: float = 0) -> Shot:
    """A photograph in motion, with a little noise.

    Args:
        lies: where each pixel lies in the photograph at a time from -1 to 1.
        light: share by which it grows brighter and darker.
    """
    times, random, frames = np.linspace(-1, 1, round(2 * SECONDS * RATE_HZ) + 1), np.random.default_rng(0), []
    for time in times:
        column, row = cv2.split(lies(time))
        frame = cv2.remap(photo, column, row, cv2.INTER_CUBIC, borderMode=cv2.BORDER_REFLECT)
        lit = frame * (1 + light * np.sin(5 * time)) + random.normal(0, 1.5, frame.shape)
        frames.append(np.clip(lit, 0, 255).astype(np.uint8))
    return Shot(frames, lambda number: lies(times[number]))


def move(photo: str, view: Callable[[float], Sequence[float]]) -> Callable[[Path], Shot]:
    """A camera that moves over a photograph.

    Args:
        view: where the picture lies in the photograph, as shares of its size, and how much it is tilted, for
            a time from -1 to 1: x, y, width, tilt.
    """

    def read(data: Path) -> Shot:
        picture = photograph(data / "photos" / photo)
        height, width = picture.shape[:2]
        corners = np.array([[0, 0], [SIZE[1], 0], [SIZE[1], SIZE[0]], [0, SIZE[0]]], np.float32)

        def lies(time: float) -> Plane:
            left, top, across, tilt = np.array(view(time)) * (width, height, width, width)
            down = across * SIZE[0] / SIZE[1]
            seen = [
                [left - tilt, top],
                [left + across + tilt, top],
                [left + across, top + down],
                [left, top + down],
            ]
            place = cv2.getPerspectiveTransform(corners, np.array(seen, np.float32))
            return np.asarray(cv2.perspectiveTransform(pixels(SIZE), place), np.float32)

        return filmed(picture, lies)

    return read


def portrait(data: Path) -> Shot:
    """A head that turns and nods before a wall that stays, lit by a light that changes a little."""
    picture = photograph(data / "photos" / "scikit-image-astronaut.jpg")
    photo, here = cv2.resize(picture[:288], SIZE[::-1], interpolation=cv2.INTER_CUBIC), pixels(SIZE)
    head = np.exp(-((((here[..., 0] - 420) / 150) ** 2 + ((here[..., 1] - 220) / 220) ** 2) ** 2))

    def lies(time: float) -> Plane:
        turn = np.sin(3 * time) * 30 * (1 + 0.3 * (here[..., 0] - 420) / 150)
        nod = np.full_like(turn, 10 * np.sin(7 * time))
        return np.asarray(here - head[..., None] * np.dstack([turn, nod]), np.float32)

    return filmed(np.asarray(photo, np.uint8), lies, light=0.06)


SHOTS: dict[str, Callable[[Path], Shot]] = {
    "portrait": portrait,
    "people": video("friday"),
    "flower": video("flower"),
    "water": video("stream-of-water"),
    "street": move("opencv-doc-text-scenetext05.jpg", lambda t: (0.2 + 0.19 * t, 0.2 + 0.02 * t, 0.6, 0)),
    "drone": move(
        "palapeli-data-castle-maintenon.jpg",
        lambda t: (0.14 + 0.1 * t, 0.2 + 0.06 * t, 0.72 - 0.16 * t, 0.03 + 0.03 * t),
    ),
}


def painted(picture: Picture) -> Picture:
    """Ink lines, few colours turned around, brush marks and hatching: like none of the embedded styles."""
    flat = picture
    for _ in range(3):
        flat = np.asarray(cv2.bilateralFilter(flat, 9, 40, 5), np.uint8)
    lab = cv2.cvtColor(flat, cv2.COLOR_BGR2Lab).astype(np.float32)
    light = np.round(lab[..., 0] / 32) * 32
    turned = 128 + 1.5 * (lab[..., [2, 1]] - 128) * np.array([1, -1])
    colours = np.clip(np.dstack([light, turned]), 0, 255).astype(np.uint8)
    made = cv2.cvtColor(colours, cv2.COLOR_Lab2BGR).astype(np.float32)
    noise = np.random.default_rng(5).normal(0, 1, light.shape).astype(np.float32)
    slant = np.array([[0.8, -0.6, 3], [0.6, 0.8, 3]])
    mark = cv2.warpAffine(np.full((1, 15), 1 / 15, np.float32), slant, (15, 15))
    brush = cv2.filter2D(noise, -1, mark)
    made += 10 * (brush / brush.std())[..., None]
    rows, columns = np.indices(light.shape)
    made[((rows + columns) % 7 < 2) & (light < 90)] *= 0.55
    grey = luma(picture)
    edge = cv2.GaussianBlur(grey, (0, 0), 1.4) - 0.98 * cv2.GaussianBlur(grey, (0, 0), 2.4)
    ink = np.where(edge < 0.2, np.clip(1 + np.tanh(0.9 * (edge - 1)), 0.08, 1), 1)
    return np.asarray(np.clip(made * ink[..., None], 0, 255), np.uint8)


@dataclass(frozen=True)
class Found:
    """The figures of one shot."""

    strength: NDArray[np.float64]
    """Of each frame and ninth, [frames, 9]; NaN where the source shows too little of what was painted."""
    seconds: float
    megabytes: float

    @property
    def jump(self) -> float:
        """Largest change of a ninth from one frame to the next."""
        return float(np.nanmax(np.abs(np.diff(self.strength, axis=0))))


def measure(shot: Shot, folder: Path, release: Path | None, words: Sequence[str] = ()) -> Found:
    """Paint the middle frame, have the rest painted like it, and see how strong its strokes are."""
    folder.mkdir(parents=True, exist_ok=True)
    frames = shot.frames
    key = len(frames) // 2
    names = "source.mkv", f"key-{key / RATE_HZ:.3f}s.png", "made.mkv"
    source, picture, made = (folder.resolve() / name for name in names)
    write(frames, source)
    painting = painted(frames[key])
    cv2.imwrite(str(picture), painting)
    cost = render(source, picture, made, release, ["--paint", "full", *words])
    return Found(strengths(shot, key, painting, frames_of(made)), *cost)


def render(
    source: Path, keyframe: Path, output: Path, release: Path | None, words: Sequence[str]
) -> tuple[float, float]:
    """Run `stylize --painted` losslessly with an empty cache; returns processor seconds and peak MB."""
    root = (release or Path(__file__).parents[1]).resolve()
    command: list[str | Path] = [sys.executable, "-m", "scenivid", "stylize", source, output]
    command += ["--painted", keyframe, "--codec", "ffv1", "--overwrite", "--quiet", *words]
    with tempfile.TemporaryDirectory(prefix="scenivid-") as home:
        environment = {**os.environ, "PYTHONPATH": str(root), "SCENIVID_HOME": home}
        # A child's peak memory starts at its parent's, so a small process in between reports it.
        told = subprocess.check_output([sys.executable, "-c", USAGE, *command], cwd=root, env=environment)
    seconds, kilobytes = map(float, told.split())
    return seconds, kilobytes / 1000


def strengths(shot: Shot, key: int, painting: Picture, made: Sequence[Picture]) -> NDArray[np.float64]:
    """Energy of strokes over the painting's, of each frame and ninth, [frames, 9]."""
    aims, rows = [energy(painting, BLUR_PX * scale) for scale in SCALES], [np.full(9, np.nan)] * len(made)
    height, width = painting.shape[:2]
    for number, at, known in (followed if shot.lies is None else reckoned)(shot, key):
        there = moved(shot.frames[key], at)
        apart = cv2.blur(cv2.absdiff(shot.frames[number], there), (9, 9)).max(axis=2)
        shown = (apart < SHOWN) & (shapes_apart(shot.frames[number], there) < SHAPES_APART)
        inside = ((at >= 0) & (at <= (width - 1, height - 1))).all(axis=2) & known
        aim = moved_energy(aims, at, at - pixels((height, width)))
        rows[number] = ninths(energy(made[number]), aim, shown & inside)
    return np.stack(rows)


Lying = Iterator[tuple[int, Plane, NDArray[np.bool_]]]
"""Number of a frame, where its pixels lie in the painted one, and where that is known."""


def reckoned(shot: Shot, key: int) -> Lying:
    """For a photograph in motion."""
    assert shot.lies is not None
    painted_at = shot.lies(key)
    here = pixels(painted_at.shape[:2])
    scale = np.gradient(painted_at[..., 0], axis=1).mean()
    for number in range(len(shot.frames)):
        aim, at = shot.lies(number), here
        for _ in range(STEPS):
            off = (aim - moved(painted_at, at)) / scale
            at = at + off
        yield number, at, np.asarray(np.abs(off).max(axis=2) < 0.1)


def followed(shot: Shot, key: int) -> Lying:
    """For a video: the motion from frame to frame, added up, and put right by more searches."""
    here = pixels(shot.frames[key].shape[:2])
    for frames in (range(key, len(shot.frames)), range(key, -1, -1)):
        at, seen = here, np.ones(here.shape[:2], np.float32)
        for number in frames:
            frame = shot.frames[number]
            if number != key:
                way = here + motion(frame, shot.frames[number - 1 if number > key else number + 1], 0.5)
                at, seen = moved(at, way), moved(seen, way, cv2.BORDER_CONSTANT)
            right = at
            for _ in range(2):
                last = motion(frame, moved(shot.frames[key], right))
                right = moved(right, here + cv2.GaussianBlur(last, (0, 0), 2))
            yield number, right, seen > 0.99


def ninths(strong: Plane, aim: Plane, shown: NDArray[np.bool_]) -> NDArray[np.float64]:
    """Ratio of energies in each ninth of the picture, [9]."""
    found = []
    for row in np.array_split(np.arange(len(aim)), 3):
        for column in np.array_split(np.arange(aim.shape[1]), 3):
            part = np.ix_(row, column)
            seen = shown[part]
            counts = seen.mean() >= LEAST and aim[part][seen].mean() > 0.05 * aim.mean()
            found.append(strong[part][seen].mean() / aim[part][seen].mean() if counts else np.nan)
    return np.array(found, np.float64)


def energy(picture: Picture, blur_px: float = BLUR_PX) -> Plane:
    """Square of what lies above a blur, [H, W]."""
    grey = luma(picture)
    return np.asarray(np.square(grey - cv2.GaussianBlur(grey, (0, 0), blur_px)), np.float32)


def moved_energy(energies: Sequence[Plane], at: Plane, offset: Plane) -> Plane:
    """Energy of a painting at places, above a blur as large as strokes have become there, [H, W]."""
    along, down = (cv2.GaussianBlur(part, (0, 0), 8) for part in cv2.split(offset))
    slopes = [cv2.Sobel(part, -1, *way, scale=1 / 8) for part in (along, down) for way in ((1, 0), (0, 1))]
    area = np.abs((1 + slopes[0]) * (1 + slopes[3]) - slopes[1] * slopes[2])
    level = np.interp(0.5 * np.log(area + 1e-6), np.log(SCALES), np.arange(len(SCALES))).astype(np.float32)
    parts = [
        moved(one, at) * np.clip(1 - np.abs(level - number), 0, 1) for number, one in enumerate(energies)
    ]
    return np.asarray(sum(parts), np.float32)


def shapes_apart(one: Picture, other: Picture) -> Plane:
    """Difference of light and dark around each pixel, over their strength, [H, W]."""
    first, second = (
        cv2.GaussianBlur(grey, (0, 0), 2) - cv2.GaussianBlur(grey, (0, 0), 12)
        for grey in (luma(one), luma(other))
    )
    apart, strong = (
        cv2.GaussianBlur(part, (0, 0), 8) for part in (np.abs(first - second), np.abs(first) + np.abs(second))
    )
    return np.asarray(apart / (strong + 4), np.float32)


def luma(picture: Picture) -> Plane:
    """[H, W], 0 to 255."""
    return np.asarray(cv2.cvtColor(picture, cv2.COLOR_BGR2GRAY), np.float32)


def motion(one: Picture, other: Picture, scale: float = 1) -> Plane:
    """Offset of each pixel to its place in another frame, searched at a part of their size, [H, W, 2]."""
    small = [
        cv2.resize(cv2.cvtColor(side, cv2.COLOR_BGR2GRAY), None, fx=scale, fy=scale) for side in (one, other)
    ]
    search: Any = cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_MEDIUM)
    return np.asarray(cv2.resize(search.calc(*small, None), one.shape[1::-1]) / scale, np.float32)


def pixels(size: tuple[int, ...]) -> Plane:
    """Column and row of each pixel, [H, W, 2]."""
    return np.dstack(np.meshgrid(np.arange(size[1]), np.arange(size[0]))).astype(np.float32)


def moved(image: NDArray[Any], at: Plane, beyond: int = cv2.BORDER_REPLICATE) -> NDArray[Any]:
    """A picture sampled at places."""
    return cv2.remap(image, at[..., 0], at[..., 1], cv2.INTER_LINEAR, borderMode=beyond)


def photograph(path: Path) -> Picture:
    """A picture from a file."""
    return np.asarray(cv2.imread(str(path)), np.uint8)


def frames_of(path: Path) -> list[Picture]:
    """All frames of a short video."""
    film, frames = cv2.VideoCapture(str(path)), []
    while (read := film.read())[0]:
        frames.append(np.asarray(read[1], np.uint8))
    return frames


def write(frames: Sequence[Picture], path: Path) -> None:
    """A lossless video."""
    height, width = frames[0].shape[:2]
    film = cv2.VideoWriter(str(path), cv2.VideoWriter.fourcc(*"FFV1"), RATE_HZ, (width, height))
    for frame in frames:
        film.write(frame)
    film.release()


def main() -> None:
    """Measure and print a table."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("data", type=Path, help="a folder with videos/ and photos/")
    parser.add_argument("--shots", default=",".join(SHOTS), help="some of them")
    parser.add_argument("--release", type=Path, help="another checkout, whose scenivid is measured")
    parser.add_argument("--keep", type=Path, help="a folder for the films")
    words, more = parser.parse_known_args()
    print(f"{'shot':9} {'strength':>17} {'jump':>6} {'seconds':>8} {'MB':>5}")
    for name in words.shots.split(","):
        with tempfile.TemporaryDirectory(prefix="scenivid-") as scratch:
            found = measure(
                SHOTS[name](words.data), (words.keep or Path(scratch)) / name, words.release, more
            )
        least, middle, most = np.nanquantile(found.strength, (0, 0.5, 1))
        print(
            f"{name:9} {least:5.2f} {middle:5.2f} {most:5.2f} {found.jump:6.2f} {found.seconds:8.1f}"
            f" {found.megabytes:5.0f}",
            flush=True,
        )


if __name__ == "__main__":
    main()

"""Measure how well the strokes of one painted keyframe are retained over time.

    python eval/keyframe_strokes.py DATA [--shots flower,street] [--release CHECKOUT] [--keep FOLDER]

DATA holds videos/ (MDN's) and photos/ (see train/prepare_open_data.py). The middle frame of each shot is
painted by a strong filter with ink lines, brush marks and hatching, and `scenivid stylize --painted` renders
two seconds on either side. Printed for each shot:

    strength   high-frequency energy of luma, divided by that of the keyframe at the corresponding pixels, in
               each cell of a 3 × 3 grid: minimum, median and maximum over all frames, where the source still
               matches the keyframe's. The high-pass of 4 pixels scales with the content, as the strokes do
    jump       largest change of a cell from one frame to the next
    seconds    processor time of the command, including tracking
    MB         its peak memory

Three shots are photographs with synthetic motion, so their correspondences with the keyframe are exact. In
videos they are estimated by accumulating the optical flow and registering twice more; on the synthetic shots,
that gives 0.91 to 1.17 for a perfect result. A pixel still matches where its colour and local structure are
similar, so a flower that has opened doesn't count.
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

Image = NDArray[np.uint8]
"""Blue, green and red, [H, W, 3]."""
Plane = NDArray[np.float32]
SIZE = 540, 960
RATE_HZ = 25
SECONDS = 2.0
"""Duration on either side of the painted frame."""
BLUR_PX = 4.0
MAX_COLOUR_ERROR = 30.0
"""Difference, in 8-bit levels, up to which the source still matches the keyframe's source."""
MAX_STRUCTURE_ERROR = 0.25
"""The corresponding limit of `structure_error`."""
SCALES = 0.5, 0.7, 1.0, 1.4, 2.0
"""Magnifications, in keyframe pixels per frame pixel, for which the keyframe's energy is computed."""
STEPS = 8
"""Iterations that invert the keyframe's mapping to the photograph."""
MIN_MATCHED = 0.25
"""Fraction of a grid cell that must still match for the cell to count."""
USAGE = """import resource, subprocess, sys
subprocess.run(sys.argv[1:], check=True)
used = resource.getrusage(resource.RUSAGE_CHILDREN)
print(used.ru_utime + used.ru_stime, used.ru_maxrss)"""


@dataclass(frozen=True, eq=False)
class Shot:
    """A short clip."""

    frames: Sequence[Image]
    positions: Callable[[int], Plane] | None = None
    """Gives the position in the photograph of each pixel of a frame, [H, W, 2]; None for a video."""


def video(name: str) -> Callable[[Path], Shot]:
    """Return a loader for the middle of one of MDN's clips."""

    def read(data: Path) -> Shot:
        frames = read_video(data / "videos" / f"{name}.mp4")
        high = round(SECONDS * 30)
        middle = len(frames) // 2
        return Shot(frames[max(0, middle - high) : middle + high + 1])

    return read


def render_motion(photo: Image, positions: Callable[[float], Plane], light: float = 0) -> Shot:
    """Render a moving photograph, with a little noise.

    Args:
        positions: gives each pixel's position in the photograph at a time from -1 to 1.
        light: relative amplitude of a change in brightness.
    """
    times, random, frames = np.linspace(-1, 1, round(2 * SECONDS * RATE_HZ) + 1), np.random.default_rng(0), []
    for time in times:
        column, row = cv2.split(positions(time))
        frame = cv2.remap(photo, column, row, cv2.INTER_CUBIC, borderMode=cv2.BORDER_REFLECT)
        lit = frame * (1 + light * np.sin(5 * time)) + random.normal(0, 1.5, frame.shape)
        frames.append(np.clip(lit, 0, 255).astype(np.uint8))
    return Shot(frames, lambda number: positions(times[number]))


def camera_move(photo: str, view: Callable[[float], Sequence[float]]) -> Callable[[Path], Shot]:
    """Return a loader for a shot in which a camera moves over a photograph.

    Args:
        view: gives x, y, width and tilt of the frame, as fractions of the photograph, at a time from -1 to 1.
    """

    def read(data: Path) -> Shot:
        image = read_image(data / "photos" / photo)
        height, width = image.shape[:2]
        corners = np.array([[0, 0], [SIZE[1], 0], [SIZE[1], SIZE[0]], [0, SIZE[0]]], np.float32)

        def positions(time: float) -> Plane:
            left, top, across, tilt = np.array(view(time)) * (width, height, width, width)
            down = across * SIZE[0] / SIZE[1]
            visible = [
                [left - tilt, top],
                [left + across + tilt, top],
                [left + across, top + down],
                [left, top + down],
            ]
            homography = cv2.getPerspectiveTransform(corners, np.array(visible, np.float32))
            return np.asarray(cv2.perspectiveTransform(pixels(SIZE), homography), np.float32)

        return render_motion(image, positions)

    return read


def portrait(data: Path) -> Shot:
    """Render a head that turns and nods in front of a static wall, in slightly changing light."""
    image = read_image(data / "photos" / "scikit-image-astronaut.jpg")
    photo, grid = cv2.resize(image[:288], SIZE[::-1], interpolation=cv2.INTER_CUBIC), pixels(SIZE)
    head = np.exp(-((((grid[..., 0] - 420) / 150) ** 2 + ((grid[..., 1] - 220) / 220) ** 2) ** 2))

    def positions(time: float) -> Plane:
        turn = np.sin(3 * time) * 30 * (1 + 0.3 * (grid[..., 0] - 420) / 150)
        nod = np.full_like(turn, 10 * np.sin(7 * time))
        return np.asarray(grid - head[..., None] * np.dstack([turn, nod]), np.float32)

    return render_motion(np.asarray(photo, np.uint8), positions, light=0.06)


SHOTS: dict[str, Callable[[Path], Shot]] = {
    "portrait": portrait,
    "people": video("friday"),
    "flower": video("flower"),
    "water": video("stream-of-water"),
    "street": camera_move(
        "opencv-doc-text-scenetext05.jpg", lambda t: (0.2 + 0.19 * t, 0.2 + 0.02 * t, 0.6, 0)
    ),
    "drone": camera_move(
        "palapeli-data-castle-maintenon.jpg",
        lambda t: (0.14 + 0.1 * t, 0.2 + 0.06 * t, 0.72 - 0.16 * t, 0.03 + 0.03 * t),
    ),
}


def paint_keyframe(image: Image) -> Image:
    """Paint with ink lines, few and rotated colours, brush marks and hatching, unlike any built-in style."""
    flat = image
    for _ in range(3):
        flat = np.asarray(cv2.bilateralFilter(flat, 9, 40, 5), np.uint8)
    lab = cv2.cvtColor(flat, cv2.COLOR_BGR2Lab).astype(np.float32)
    light = np.round(lab[..., 0] / 32) * 32
    turned = 128 + 1.5 * (lab[..., [2, 1]] - 128) * np.array([1, -1])
    colours = np.clip(np.dstack([light, turned]), 0, 255).astype(np.uint8)
    result = cv2.cvtColor(colours, cv2.COLOR_Lab2BGR).astype(np.float32)
    noise = np.random.default_rng(5).normal(0, 1, light.shape).astype(np.float32)
    slant = np.array([[0.8, -0.6, 3], [0.6, 0.8, 3]])
    mark = cv2.warpAffine(np.full((1, 15), 1 / 15, np.float32), slant, (15, 15))
    brush = cv2.filter2D(noise, -1, mark)
    result += 10 * (brush / brush.std())[..., None]
    rows, columns = np.indices(light.shape)
    result[((rows + columns) % 7 < 2) & (light < 90)] *= 0.55
    grey = luma(image)
    edge = cv2.GaussianBlur(grey, (0, 0), 1.4) - 0.98 * cv2.GaussianBlur(grey, (0, 0), 2.4)
    ink = np.where(edge < 0.2, np.clip(1 + np.tanh(0.9 * (edge - 1)), 0.08, 1), 1)
    return np.asarray(np.clip(result * ink[..., None], 0, 255), np.uint8)


@dataclass(frozen=True)
class Measurement:
    """The measurements of one shot."""

    strength: NDArray[np.float64]
    """For each frame and grid cell, [frames, 9]; NaN where too little of the cell matches the keyframe."""
    seconds: float
    megabytes: float

    @property
    def jump(self) -> float:
        """Largest change of a grid cell from one frame to the next."""
        return float(np.nanmax(np.abs(np.diff(self.strength, axis=0))))


def measure(shot: Shot, folder: Path, release: Path | None, options: Sequence[str] = ()) -> Measurement:
    """Paint the middle frame, render the shot from it, and measure the strength of the strokes."""
    folder.mkdir(parents=True, exist_ok=True)
    frames = shot.frames
    key = len(frames) // 2
    names = "source.mkv", f"key-{key / RATE_HZ:.3f}s.png", "result.mkv"
    source, image, result = (folder.resolve() / name for name in names)
    write(frames, source)
    painting = paint_keyframe(frames[key])
    cv2.imwrite(str(image), painting)
    cost = render(source, image, result, release, ["--inference-size", "full", *options])
    return Measurement(strengths(shot, key, painting, read_video(result)), *cost)


def render(
    source: Path, keyframe: Path, output: Path, release: Path | None, options: Sequence[str]
) -> tuple[float, float]:
    """Run `stylize --painted` losslessly with an empty cache; returns processor seconds and peak MB."""
    root = (release or Path(__file__).parents[1]).resolve()
    command: list[str | Path] = [sys.executable, "-m", "scenivid", "stylize", source, output]
    command += ["--painted", keyframe, "--codec", "ffv1", "--overwrite", "--quiet", *options]
    with tempfile.TemporaryDirectory(prefix="scenivid-") as home:
        environment = {**os.environ, "PYTHONPATH": str(root), "SCENIVID_HOME": home}
        # A child's peak memory starts at its parent's, so a small process in between reports it.
        usage = subprocess.check_output([sys.executable, "-c", USAGE, *command], cwd=root, env=environment)
    seconds, kilobytes = map(float, usage.split())
    return seconds, kilobytes / 1000


def strengths(shot: Shot, key: int, painting: Image, result: Sequence[Image]) -> NDArray[np.float64]:
    """Return the strokes' energy relative to the keyframe's, for each frame and cell, [frames, 9]."""
    references = [energy(painting, BLUR_PX * scale) for scale in SCALES]
    rows = [np.full(9, np.nan)] * len(result)
    height, width = painting.shape[:2]
    for number, coords, known in (estimated_positions if shot.positions is None else exact_positions)(
        shot, key
    ):
        warped = remap(shot.frames[key], coords)
        difference = cv2.blur(cv2.absdiff(shot.frames[number], warped), (9, 9)).max(axis=2)
        matched = (difference < MAX_COLOUR_ERROR) & (
            structure_error(shot.frames[number], warped) < MAX_STRUCTURE_ERROR
        )
        inside = ((coords >= 0) & (coords <= (width - 1, height - 1))).all(axis=2) & known
        reference = warped_energy(references, coords, coords - pixels((height, width)))
        rows[number] = cell_ratios(energy(result[number]), reference, matched & inside)
    return np.stack(rows)


Correspondences = Iterator[tuple[int, Plane, NDArray[np.bool_]]]
"""For each frame: its number, its pixels' positions in the keyframe, and where these are valid."""


def exact_positions(shot: Shot, key: int) -> Correspondences:
    """Compute the correspondences of a synthetic shot."""
    assert shot.positions is not None
    key_positions = shot.positions(key)
    grid = pixels(key_positions.shape[:2])
    scale = np.gradient(key_positions[..., 0], axis=1).mean()
    for number in range(len(shot.frames)):
        reference, coords = shot.positions(number), grid
        for _ in range(STEPS):
            step = (reference - remap(key_positions, coords)) / scale
            coords = coords + step
        yield number, coords, np.asarray(np.abs(step).max(axis=2) < 0.1)


def estimated_positions(shot: Shot, key: int) -> Correspondences:
    """Estimate the correspondences of a video by accumulating the flow and registering to the keyframe."""
    grid = pixels(shot.frames[key].shape[:2])
    for frames in (range(key, len(shot.frames)), range(key, -1, -1)):
        coords, visible = grid, np.ones(grid.shape[:2], np.float32)
        for number in frames:
            frame = shot.frames[number]
            if number != key:
                targets = grid + estimate_flow(
                    frame, shot.frames[number - 1 if number > key else number + 1], 0.5
                )
                coords, visible = remap(coords, targets), remap(visible, targets, cv2.BORDER_CONSTANT)
            refined = coords
            for _ in range(2):
                last = estimate_flow(frame, remap(shot.frames[key], refined))
                refined = remap(refined, grid + cv2.GaussianBlur(last, (0, 0), 2))
            yield number, refined, visible > 0.99


def cell_ratios(strength: Plane, reference: Plane, matched: NDArray[np.bool_]) -> NDArray[np.float64]:
    """Return the ratio of two energies in each cell of a 3 × 3 grid, [9]."""
    values = []
    for row in np.array_split(np.arange(len(reference)), 3):
        for column in np.array_split(np.arange(reference.shape[1]), 3):
            part = np.ix_(row, column)
            visible = matched[part]
            counts = (
                visible.mean() >= MIN_MATCHED and reference[part][visible].mean() > 0.05 * reference.mean()
            )
            values.append(
                strength[part][visible].mean() / reference[part][visible].mean() if counts else np.nan
            )
    return np.array(values, np.float64)


def energy(image: Image, blur_px: float = BLUR_PX) -> Plane:
    """Return the squared high-pass of luma, [H, W]."""
    grey = luma(image)
    return np.asarray(np.square(grey - cv2.GaussianBlur(grey, (0, 0), blur_px)), np.float32)


def warped_energy(energies: Sequence[Plane], coords: Plane, offset: Plane) -> Plane:
    """Sample the keyframe's energy, at the scale to which its strokes are magnified locally, [H, W]."""
    along, down = (cv2.GaussianBlur(part, (0, 0), 8) for part in cv2.split(offset))
    gradients = [
        cv2.Sobel(part, -1, *axis, scale=1 / 8) for part in (along, down) for axis in ((1, 0), (0, 1))
    ]
    area = np.abs((1 + gradients[0]) * (1 + gradients[3]) - gradients[1] * gradients[2])
    level = np.interp(0.5 * np.log(area + 1e-6), np.log(SCALES), np.arange(len(SCALES))).astype(np.float32)
    parts = [
        remap(plane, coords) * np.clip(1 - np.abs(level - number), 0, 1)
        for number, plane in enumerate(energies)
    ]
    return np.asarray(sum(parts), np.float32)


def structure_error(first_image: Image, second_image: Image) -> Plane:
    """Return the local difference of band-passed luma, relative to its contrast, [H, W]."""
    first, second = (
        cv2.GaussianBlur(grey, (0, 0), 2) - cv2.GaussianBlur(grey, (0, 0), 12)
        for grey in (luma(first_image), luma(second_image))
    )
    difference, strength = (
        cv2.GaussianBlur(part, (0, 0), 8) for part in (np.abs(first - second), np.abs(first) + np.abs(second))
    )
    return np.asarray(difference / (strength + 4), np.float32)


def luma(image: Image) -> Plane:
    """Return luma, [H, W], 0 to 255."""
    return np.asarray(cv2.cvtColor(image, cv2.COLOR_BGR2GRAY), np.float32)


def estimate_flow(first_image: Image, second_image: Image, scale: float = 1) -> Plane:
    """Estimate the optical flow between two frames at a fraction of their size, [H, W, 2]."""
    small = [
        cv2.resize(cv2.cvtColor(side, cv2.COLOR_BGR2GRAY), None, fx=scale, fy=scale)
        for side in (first_image, second_image)
    ]
    search: Any = cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_MEDIUM)
    return np.asarray(cv2.resize(search.calc(*small, None), first_image.shape[1::-1]) / scale, np.float32)


def pixels(size: tuple[int, ...]) -> Plane:
    """Column and row of each pixel, [H, W, 2]."""
    return np.dstack(np.meshgrid(np.arange(size[1]), np.arange(size[0]))).astype(np.float32)


def remap(image: NDArray[Any], coords: Plane, border: int = cv2.BORDER_REPLICATE) -> NDArray[Any]:
    """Sample an image at the given positions."""
    return cv2.remap(image, coords[..., 0], coords[..., 1], cv2.INTER_LINEAR, borderMode=border)


def read_image(path: Path) -> Image:
    """Read an image as BGR."""
    return np.asarray(cv2.imread(str(path)), np.uint8)


def read_video(path: Path) -> list[Image]:
    """Read all frames of a short video."""
    video_file, frames = cv2.VideoCapture(str(path)), []
    while (read := video_file.read())[0]:
        frames.append(np.asarray(read[1], np.uint8))
    return frames


def write(frames: Sequence[Image], path: Path) -> None:
    """Write a lossless video."""
    height, width = frames[0].shape[:2]
    video_file = cv2.VideoWriter(str(path), cv2.VideoWriter.fourcc(*"FFV1"), RATE_HZ, (width, height))
    for frame in frames:
        video_file.write(frame)
    video_file.release()


def main() -> None:
    """Measure and print a table."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("data", type=Path, help="a folder with videos/ and photos/")
    parser.add_argument("--shots", default=",".join(SHOTS), help="names, separated by commas")
    parser.add_argument("--release", type=Path, help="another checkout, whose scenivid is measured")
    parser.add_argument("--keep", type=Path, help="a folder for the videos")
    args, extra = parser.parse_known_args()
    print(f"{'shot':9} {'strength':>17} {'jump':>6} {'seconds':>8} {'MB':>5}")
    for name in args.shots.split(","):
        with tempfile.TemporaryDirectory(prefix="scenivid-") as scratch:
            result = measure(SHOTS[name](args.data), (args.keep or Path(scratch)) / name, args.release, extra)
        low, middle, high = np.nanquantile(result.strength, (0, 0.5, 1))
        print(
            f"{name:9} {low:5.2f} {middle:5.2f} {high:5.2f} {result.jump:6.2f} {result.seconds:8.1f}"
            f" {result.megabytes:5.0f}",
            flush=True,
        )


if __name__ == "__main__":
    main()

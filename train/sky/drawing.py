"""Procedural skies, walls, trees, wires and torsos. Images are uint8; sizes are (height, width)."""

from __future__ import annotations

import colorsys

import cv2
import numpy as np
from numpy.random import Generator

Size = tuple[int, int]

_SKIES = (
    *[((270, 270, 270), (270, 270, 270))] * 3,  # overexposed, as in most phone videos on a grey day
    ((236, 240, 246), (250, 250, 250)),
    ((190, 196, 206), (226, 228, 230)),
    ((130, 140, 156), (200, 204, 208)),
    ((40, 100, 200), (170, 205, 240)),
    ((20, 60, 150), (80, 140, 215)),
    ((120, 170, 235), (225, 236, 245)),
    ((80, 130, 190), (130, 170, 210)),
    ((70, 85, 150), (250, 175, 120)),
    ((215, 130, 70), (255, 215, 120)),
    ((25, 35, 85), (130, 120, 160)),
)
"""Colours at the top and at the horizon: overcast, blue, sunset and dusk."""


def noise(rng: Generator, size: Size, cells: tuple[int, int], octaves: int = 1) -> np.ndarray:
    """Smooth noise of about unit deviation, float32 [H, W]."""
    total = np.zeros(size, np.float32)
    for octave in range(octaves):
        grid = rng.standard_normal((cells[0] << octave, cells[1] << octave), np.float32)
        total += cv2.resize(grid, size[::-1], interpolation=cv2.INTER_CUBIC) * 0.55**octave
    return total


def plain_sky(rng: Generator, size: Size) -> np.ndarray:
    """A gradient, sometimes with soft clouds."""
    small = size[0] // 2, size[1] // 2
    top, horizon = np.array(_SKIES[rng.integers(len(_SKIES))], np.float32) + rng.normal(0, 4, 3)
    ramp = np.linspace(0, rng.uniform(0.7, 1.5), small[0]).clip(0, 1)[:, None, None]
    sky = np.tile(top + (horizon - top) * ramp, (1, small[1], 1))
    if rng.random() < 0.3:
        cover = (noise(rng, small, (5, 3), 4) * rng.uniform(0.2, 0.7)).clip(0, 1)[..., None]
        sky += (horizon.max() * rng.uniform(0.8, 1.1) - sky) * cover
    return cv2.resize(_bytes(sky), size[::-1])


def paint_colour(rng: Generator) -> np.ndarray:
    """The colour of a wall, a backdrop or a shirt: mostly white or pale, sometimes saturated or sky blue."""
    hue = rng.choice([rng.random(), rng.normal(0.1, 0.03), rng.normal(0.58, 0.04)]) % 1
    saturation = rng.uniform(0, rng.choice([0.05, 0.15, 0.35, 0.9]))
    return np.array(colorsys.hsv_to_rgb(hue, saturation, min(rng.uniform(0.4, 1.15), 1))) * 255


def wall(rng: Generator, size: Size) -> np.ndarray:
    """A studio backdrop or a wall with uneven light, and sometimes a corner, a ceiling and folds."""
    height, width = size
    light = 1 + noise(rng, size, (2, 3)) * rng.uniform(0, 0.08)
    if rng.random() < 0.15:
        light += noise(rng, size, (2, 24)) * rng.uniform(0.01, 0.06)
    if rng.random() < 0.4:
        light += noise(rng, size, (20, 26), 3) * rng.uniform(0, 0.02)
    if rng.random() < 0.45:
        x, y = int(rng.uniform(0.1, 0.9) * width), int(rng.uniform(0, 0.3) * height)
        light[:, x:] *= rng.uniform(0.85, 1.1)
        rise = rng.integers(0, height // 5, 2)
        ceiling = np.array([(0, -height), (0, y - rise[0]), (x, y), (width, y - rise[1]), (width, -height)])
        cv2.fillPoly(light, [ceiling.astype(np.int32)], rng.uniform(0.8, 1.2))
    return _bytes(light[..., None] * paint_colour(rng).astype(np.float32))


def backdrop(rng: Generator, size: Size, photo: np.ndarray) -> np.ndarray:
    """Mottled muslin, plaster or a blackboard in a spotlight. The RGB `photo` lends it a faint texture."""
    y, x = np.mgrid[-1 : 1 : size[0] * 1j, -1 : 1 : size[1] * 1j].astype(np.float32)
    spot = np.exp(-((x - rng.normal(0, 0.5)) ** 2 + (y - rng.normal(0, 0.4)) ** 2) * rng.uniform(0, 0.5))
    # Clouds are wider than they are tall, and finer towards the horizon. Stains and brush marks are not.
    cells = int(rng.integers(2, 7))
    stains = noise(rng, size, (cells, cells * int(rng.choice([1, 2, 4])) + 1), 5) * rng.uniform(0, 0.36) ** 2
    grey = photo[..., 1] / np.float32(255)
    texture = (grey - cv2.blur(grey, (25, 25))) * rng.uniform(0, 0.6) ** 2
    colour = (paint_colour(rng) * rng.choice([0.35, 0.6, 1])).astype(np.float32)
    return _bytes((spot * (1 + stains + texture))[..., None] * colour)


def road(rng: Generator, size: Size, horizon: int) -> np.ndarray:
    """Asphalt seen from a vehicle, RGB. Its streaks and markings converge, whereas ripples are level."""
    rows, columns = np.indices(size, np.float32)
    depth = np.maximum(rows - horizon + 8, 1)
    across = (columns - rng.uniform(-0.1, 1.1) * size[1]) / depth
    streaks = np.interp(across, np.linspace(-12, 12, 150), rng.normal(0, rng.uniform(0.01, 0.1), 150))
    colour = rng.uniform(35, 150) * rng.normal((1, 1.02, 1.06), 0.04)
    asphalt = (1 + streaks + 0.05 * noise(rng, size, (3, 3), 3))[..., None] * colour
    for lane in rng.normal(0, 2.5, rng.integers(6)):
        dashes = np.sin(900 / depth + lane) > rng.choice([-2, 0.2])
        asphalt[(np.abs(across - lane) < 0.05) & dashes] = 205, 195, rng.choice([80, 195, 195])
    return cv2.blur(_bytes(asphalt), (2, 2))


def towers(rng: Generator, size: Size, base: int) -> np.ndarray:
    """High-rise buildings with rows of windows that stand on the row `base`, RGBA."""
    (height, width), rgba = size, np.zeros((*size, 4), np.uint8)
    for _ in range(rng.integers(1, 9)):
        wide, left = int(width * rng.uniform(0.15, 0.4) ** 2) + 3, int(rng.integers(width))
        top = max(base - int(height * rng.uniform(0.2, 0.75) ** 2), 0)
        face = rgba[top:, left : left + wide]
        glass = np.array([90, 115, 150]) * rng.uniform(0.4, 1.5)
        colour = glass if rng.random() < 0.6 else paint_colour(rng)
        light = 1 + noise(rng, face.shape[:2], (4, 2)) * 0.07
        light[:: rng.integers(2, 7)] *= rng.uniform(0.7, 1.1)
        light[:, :: rng.integers(2, 7)] *= rng.uniform(0.7, 1.1)
        light[:, : rng.integers(wide)] *= rng.uniform(0.7, 1.2)
        face[..., :3], face[..., 3] = _bytes(light[..., None] * colour), 255
    return rgba


def tree(rng: Generator, foliage: np.ndarray | None) -> np.ndarray:
    """A tree as RGBA [256, 256, 4]; bare, or with leaves cut from the RGB image `foliage`."""
    wood, crown = np.zeros((2, 512, 512), np.uint8)
    spread, radius = rng.uniform(0.3, 0.7), int(rng.integers(8, 26))
    branches = [(np.array([256.0, 512]), rng.normal(0, 0.1), rng.uniform(90, 130), rng.uniform(6, 20), 0)]
    while branches:
        start, angle, length, width, depth = branches.pop()
        end = start + length * np.array([np.sin(angle), -np.cos(angle)])
        cv2.line(wood, start.astype(int).tolist(), end.astype(int).tolist(), 255, max(round(width), 1))
        if depth > 3 and rng.random() < 0.5:
            cv2.circle(crown, end.astype(int).tolist(), radius, 255, -1)
        for side in (-1, 1) if depth < 7 else ():
            turned = 0.9 * angle + side * spread * rng.uniform(0.2, 1.3)
            branches.append((end, turned, length * rng.uniform(0.6, 0.88), width * 0.68, depth + 1))
    rgba = np.empty((256, 256, 4), np.uint8)
    bark = np.array([1, 0.9, 0.75]) * rng.uniform(15, 100)
    rgba[..., :3] = _bytes(bark * (1 + 0.2 * noise(rng, (256, 256), (30, 90))[..., None]))
    rgba[..., 3] = cv2.resize(wood, (256, 256), interpolation=cv2.INTER_AREA)
    if foliage is not None:
        density = cv2.blur(crown[::2, ::2], (9, 9)) / 255
        leaves = (density * rng.uniform(2, 3.4) + noise(rng, (256, 256), (40, 40), 3) > 2) & (density > 0.05)
        rgba[leaves] = cv2.cvtColor(cv2.resize(foliage, (256, 256)), cv2.COLOR_RGB2RGBA)[leaves]
    return rgba


def outline(rng: Generator, size: Size) -> np.ndarray:
    """The mask of something that hides the sky: a ridge or roofs below it, or a canopy with gaps. uint8."""
    height, width = size
    rows = np.linspace(0, 1, height, dtype=np.float32)[:, None]
    edge = rng.uniform(0.03, 0.4) + rng.normal(0, 0.2) * np.linspace(-1, 1, width, dtype=np.float32)
    kind = rng.random()
    if kind < 0.3:  # roofs
        steps = rng.normal(0, 0.1, (1, rng.integers(3, 12))).astype(np.float32)
        return _step(rows - edge - cv2.resize(steps, (width, 1), interpolation=cv2.INTER_NEAREST), height)
    if kind < 0.7:  # a ridge
        return _step(rows - edge - noise(rng, (1, width), (1, 4), 5) * rng.uniform(0.02, 0.12), height)
    leaves = noise(rng, size, (5, 6)) * 0.6 + noise(rng, size, (20, 26), 3)
    return _step(leaves + (rows - edge) * rng.uniform(0.5, 7) + rng.uniform(0, 0.5), 3)


def overhang(rng: Generator, size: Size) -> np.ndarray:
    """The mask of something above the sky: eaves, an arch or the wall around a window. uint8."""
    y, x = np.mgrid[-1 : 1 : size[0] * 1j, -1 : 1 : size[1] * 1j].astype(np.float32)
    if rng.random() < 0.4:
        return _step(rng.uniform(-0.95, -0.5) - y + x * rng.normal(0, 0.4), size[0] / 2)
    power, centre, radius = rng.choice([2, 2, 12]), rng.normal(0, 0.2, 2), rng.uniform(0.55, 0.95, 2)
    distance = abs((x - centre[0]) / radius[0]) ** power + abs((y - centre[1]) / radius[1]) ** power
    return _step(distance ** (1 / power) - 1 + noise(rng, size, (4, 4), 3) * rng.choice([0, 0.06]), 60)


def title_card(rng: Generator, size: Size) -> np.ndarray:
    """One flat colour, as in a fade, sometimes with lettering. RGB."""
    colour = paint_colour(rng) if rng.random() < 0.3 else rng.choice([0, 255, rng.uniform(0, 255)])
    card = np.full((*size, 3), colour, np.uint8)
    for _ in range(rng.integers(4)):
        text = "".join(map(chr, rng.integers(65, 123, 12)))
        origin = int(rng.integers(size[1] // 2)), int(rng.integers(size[0]))
        cv2.putText(card, text, origin, 0, rng.uniform(0.3, 1), rng.uniform(0, 255, 3).tolist())
    return card


def add_wires(rng: Generator, rgba: np.ndarray) -> None:
    """Draw a pole and wires in place. The wires stay labelled as sky: the matte finds them at full size."""
    height, width = rgba.shape[:2]
    rgb, colour = rgba[..., :3].copy(), [int(rng.integers(10, 110))] * 3
    x, top = int(rng.uniform(0, width)), int(rng.uniform(0.05, 0.4) * height)
    along, slope = np.linspace(-1, 1, 16), rng.normal(0, 0.25)
    for _ in range(rng.integers(1, 6)):
        rows = top + rng.uniform(0, 30) + height * (slope * along + rng.uniform(0, 0.1) * (1 - along**2))
        points = np.stack([x + along * width, rows], 1) * 16
        cv2.polylines(rgb, [points.astype(np.int32)], False, colour, 1, cv2.LINE_AA, 4)
    rgba[..., :3] = cv2.addWeighted(rgb, 0.6, rgba[..., :3].copy(), 0.4, 0)
    thickness = int(rng.integers(1, 5))
    if rng.random() < 0.45:
        colour, thickness = [int(rng.integers(190, 256))] * 3, thickness + 1
    cv2.line(rgba, (x, top), (x + int(rng.normal(0, 5)), height), [*colour, 255], thickness, cv2.LINE_AA)
    cv2.line(rgba, (x - 14, top + 8), (x + 14, top + 6), [*colour, 255], 1, cv2.LINE_AA)


def add_title(rng: Generator, rgba: np.ndarray) -> None:
    """Draw lettering or a logo in place, labelled as ground so that it stays in front of the new sky."""
    height, width = rgba.shape[:2]
    x, y = int(rng.integers(width * 4 // 5)), int(rng.uniform(0.08, 0.45) * height)
    colour, plate = ([*(255 * rng.random(3) ** 1.5).tolist(), 255] for _ in range(2))
    colour = [255] * 4 if rng.random() < 0.4 else colour
    letters, scale, thickness = rng.integers(4, 12), rng.uniform(0.5, 1.5), int(rng.integers(2, 5))
    if rng.random() < 0.35:
        letters, scale, thickness, radius = rng.integers(1, 4), 0.45, 1, int(rng.integers(8, 22))
        if rng.random() < 0.5:
            cv2.circle(rgba, (x + 8, y - 4), radius, plate, -1, cv2.LINE_AA)
        else:
            cv2.rectangle(rgba, (x - radius, y - radius), (x + 2 * radius, y + 5), plate, -1)
    text, font = "".join(map(chr, rng.integers(65, 123, letters))), int(rng.choice([0, 2, 3]))
    cv2.putText(rgba, text, (x, y), font, scale, colour, thickness, cv2.LINE_AA)


def reflection(rng: Generator, rgb: np.ndarray, shore: int) -> np.ndarray:
    """An image as rippled water below the row `shore` mirrors it, uint8 RGB of the same size."""
    height, width = size = rgb.shape[:2]
    columns, rows = np.meshgrid(np.arange(width, dtype=np.float32), np.arange(height, dtype=np.float32))
    near = np.clip((rows - shore) / (height - shore), 0.05, 1)
    fine, coarse = (noise(rng, size, (height // step, width // (8 * step)), 1) for step in (2, 5))
    ripples = (fine * (1 - near) + coarse * near) * rng.uniform(0.1, 1) ** 2
    where = np.float32(columns + 3 * ripples), np.float32(2 * shore - rows + 22 * near**0.5 * ripples)
    mirrored = cv2.remap(rgb, *where, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REFLECT)
    mirrored = cv2.blur(mirrored, (1, int(rng.choice([1, 3, 7, 21]))))
    depth = np.array([25, 45, 50]) * rng.uniform(0.3, 1.6) * rng.normal(1, 0.2, 3)
    reflectance = (rng.uniform(0.65, 0.95) - rng.uniform(0, 0.4) * near + 0.12 * ripples)[..., None]
    return _bytes(mirrored * reflectance + depth * (1 - reflectance))


def with_torso(rng: Generator, head: np.ndarray) -> np.ndarray:
    """A head [256, 256, 4] on drawn shoulders in a plain shirt, RGBA [240, 224, 4]."""
    figure = np.zeros((240, 224, 4), np.uint8)
    folds = 1 + noise(rng, (240, 224), (4, 7), 3) * rng.uniform(0.03, 0.14)
    figure[..., :3] = _bytes(folds[..., None] * paint_colour(rng) * rng.choice([0.25, 0.7, 1, 1]))
    half = int(rng.integers(75, 108))
    cv2.ellipse(alpha := np.zeros((240, 224), np.uint8), (112, 165), (half, 55), 0, 0, 360, 255, -1)
    alpha[165:, 112 - half : 113 + half] = 255
    figure[..., 3] = alpha
    small = cv2.resize(head, (128, 128), interpolation=cv2.INTER_AREA)
    region = figure[:128, 48:176]
    region[small[..., 3] > region[..., 3] // 2] = small[small[..., 3] > region[..., 3] // 2]
    return figure


def _step(distance: np.ndarray, sharpness: float) -> np.ndarray:
    return _bytes((distance * sharpness + 0.5) * 255)


def _bytes(values: np.ndarray) -> np.ndarray:
    return values.clip(0, 255).astype(np.uint8)

"""Composites a frame from its layout: the plate, what has to be redrawn, and the cels."""

from __future__ import annotations

import threading
from collections.abc import Callable, Sequence
from functools import cache, lru_cache, partial
from pathlib import Path

import cv2
import numpy as np

from scenivid.imaging.planes import cv
from scenivid.imaging.ramps import ramp
from scenivid.keyframe_rendering.cels.flats import Palette
from scenivid.keyframe_rendering.cels.layout import (
    BARS_ENTRY,
    BLOCK,
    FRAME_TIMES_ENTRY,
    KEY_FRAMES_ENTRY,
    MAX_FIGURES,
    SETTLING_S,
    SIZES_ENTRY,
    Layer,
    Placement,
    expand_share,
    read_cel,
    read_example,
    read_layouts,
    read_plate,
    recolour,
)
from scenivid.keyframe_rendering.cels.mesh import (
    Size,
    Texture,
    grid_nodes,
    mix,
    sample,
    sample_inside,
    view_through,
)
from scenivid.keyframe_rendering.faces.layer import FaceLayer
from scenivid.keyframe_rendering.faces.renderer import FaceRenderer
from scenivid.keyframe_rendering.storage import open_archive, rescale
from scenivid.pixels import Bitmap

_CACHED_CELS = 16
_THROAT = np.array([0.36, 0.22, 0.25])
"""The colour inside a plain, open mouth, as factors of the paint that it covers."""


class CelRenderer:
    """Renders the frames of one shot, in any order. It is thread-safe."""

    @classmethod
    def open(cls, path: Path, faces: FaceRenderer | None) -> CelRenderer | None:
        """Open a shot's file; None if it is that of an interval, which follows the optical flow.

        Raises:
            CheckpointError: it is missing or damaged.
        """
        with open_archive(path) as entries:
            is_cels = FRAME_TIMES_ENTRY in entries
        return cls(path, faces) if is_cels else None

    def __init__(self, path: Path, faces: FaceRenderer | None = None) -> None:
        self._faces = faces
        self._lock = threading.Lock()  # avoids duplicate reads
        self._layouts = lru_cache(2)(partial(read_layouts, path))
        self._plate = lru_cache(2)(partial(read_plate, path))
        self._cel = lru_cache(_CACHED_CELS)(partial(read_cel, path))
        self._palette = lru_cache(4)(partial(_learn_palette, path))
        with open_archive(path) as entries:
            self._seconds = entries[FRAME_TIMES_ENTRY]
            self._bars = entries[BARS_ENTRY].view(np.uint8)
            self._key_seconds = self._seconds[entries[KEY_FRAMES_ENTRY]]
            self._planning_size, self._size = ((int(h), int(w)) for h, w in entries[SIZES_ENTRY])

    def render(self, image: Bitmap, time_s: float) -> Bitmap:
        """Render the frame that is nearest to a presentation time, at the size of its RGB source `image`."""
        number = int(np.abs(self._seconds - time_s).argmin())
        with self._lock:
            layout = self._layouts(number // BLOCK)[number % BLOCK]
        result = _draw_layer(layout.background, self._draw_plate)
        if layout.missing is not None and layout.matte is not None:
            with self._lock:
                palette, size = self._palette(layout.keyframe)
            result = palette.redraw(rescale(image, size), result, layout.missing, layout.matte)
        faces = cache(partial(self._animate_faces, self._seconds[number]))
        for figure in layout.figures:
            result = _draw_layer(figure, partial(self._draw_cels, result, self._seconds[number], faces))
        result = rescale(result, (image.shape[0], image.shape[1]))
        if self._bars.any():
            result[cv.resize(self._bars, image.shape[1::-1], interpolation=cv2.INTER_NEAREST) > 0] = 0
        for caption in layout.captions:
            result = mix(result, image, caption.alpha(image.shape[:2]))
        return result

    def _draw_plate(self, placements: Sequence[Placement]) -> Bitmap:
        with self._lock:
            plate = self._plate(placements[0].number)
        if np.array_equal(placements[0].points, grid_nodes(self._planning_size)):  # the camera stands still
            left, top = np.rint(plate.to_pixels(np.zeros(2))).astype(int)
            return plate.image[top : top + self._size[0], left : left + self._size[1]].copy()
        pixels = view_through(placements[0].points, plate, self._size)
        return np.asarray(sample(plate.image, pixels, cv2.INTER_CUBIC))

    def _animate_faces(self, time_s: float, keyframe: int) -> list[FaceLayer]:
        return self._faces.animate(self._key_seconds[keyframe], time_s, self._size) if self._faces else []

    def _draw_cels(
        self,
        under: Bitmap,
        time_s: float,
        faces: Callable[[int], list[FaceLayer]],
        placements: Sequence[Placement],
    ) -> Bitmap:
        result = under.copy()
        scale = np.divide(self._size[::-1], self._planning_size[::-1])
        for placement in placements:
            with self._lock:
                cel = self._cel(placement.number)
            low = np.floor(placement.points.min(0) * scale).clip(0, self._size[::-1]).astype(int)
            high = np.ceil(placement.points.max(0) * scale).clip(0, self._size[::-1]).astype(int)
            if not (window := result[low[1] : high[1], low[0] : high[0]]).size:
                continue
            pixels = cel.map_to(
                placement.points, Texture(window, np.array([low / scale, high / scale], np.float32))
            )
            keyframe, alpha = placement.number // MAX_FIGURES, cel.alpha
            if cel.with_rim is not None and (
                rim := ramp(abs(time_s - self._key_seconds[keyframe]), SETTLING_S, 0)
            ):
                alpha = cv.addWeighted(alpha, 1 - rim, cel.with_rim, rim, 0)
            texture = _with_faces(cel.paint, faces(keyframe), placement, scale)
            paint = recolour(sample_inside(texture, pixels, cv2.INTER_CUBIC), placement.colours)
            window[:] = mix(window, paint, sample_inside(alpha, pixels) / np.float32(255))
        return result


def _with_faces(
    paint: Texture, faces: Sequence[FaceLayer], placement: Placement, scale: np.ndarray
) -> Bitmap:
    """Lay a keyframe's animated faces over one of its cels, which has `scale` pixels per planned one."""
    image = paint.image.copy() if faces or placement.mouths else paint.image
    left, top = np.rint(paint.box[0] * scale).astype(int).tolist()
    parts = [part for face in faces if (part := face.crop(top, left, paint.size))]
    for part in parts:
        part.lay_over(image)
    speaking = [part.window for part in parts if part.is_speaking]
    for centre, radii in np.array(placement.mouths):
        x, y = paint.locate(centre)
        if not any(
            rows.start < y < rows.stop and columns.start < x < columns.stop for rows, columns in speaking
        ):
            axes = 2 * radii * scale
            lips = cv.getRectSubPix(image, (axes + 1).astype(int).tolist(), (x, y))
            colour = _THROAT * np.median(lips, (0, 1))
            cv.ellipse(image, ((x, y), axes.tolist(), 0), colour.tolist(), -1, cv2.LINE_AA)
    return image


def _learn_palette(path: Path, keyframe: int) -> tuple[Palette, Size]:
    """A keyframe's palette, and the size at which it draws."""
    source, painting, matte = read_example(path, keyframe)
    return Palette.learn(source, painting, matte), (source.shape[0], source.shape[1])


def _draw_layer(layer: Layer, draw: Callable[[Sequence[Placement]], Bitmap]) -> Bitmap:
    image = draw(layer.outgoing)
    if layer.share is None:
        return image
    return mix(image, draw(layer.incoming), expand_share(layer.share, image.shape))

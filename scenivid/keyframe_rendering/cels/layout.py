"""What each frame of a shot shows, and the file that holds these layouts with their plates and cels.

The file also has the entries by which an index lists an interval (see `storage.save_index`).
"""

from __future__ import annotations

import io
import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, fields
from functools import cache
from pathlib import Path
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.resampling import resize
from scenivid.keyframe_rendering.cels.mesh import MeshCel, Points, Texture
from scenivid.keyframe_rendering.storage import open_archive
from scenivid.pixels import Bitmap

FRAME_TIMES_ENTRY = "frame_times"
"""The presentation time of each frame, in seconds. Only the files of cel animation have this entry."""
KEY_FRAMES_ENTRY = "key_frames"
"""The frame of each of the shot's keyframes."""
SIZES_ENTRY = "sizes"
"""The planning size, and the size at which frames are rendered, [2, 2]."""
MAX_FIGURES = 12
"""Of one keyframe; smaller ones stay in the background. The number of a cel is that of its keyframe times
this, plus its own."""
BARS_ENTRY = "bars"
"""The mask of the shot's black bars, which don't move with the background."""
SETTLING_S = 0.2
"""Time from a keyframe over which the rims of its cels fade out, and redrawn parts fade in."""
BLOCK = 32
"""Layouts that are stored and read together."""
SAME_COLOURS = np.eye(3, 4, dtype=np.float32)
_CEL_PARTS = "alpha", "rest", "triangles"
_EXAMPLE_PARTS = "source", "painting", "matte"


@dataclass(frozen=True, eq=False)
class Placement:
    """A plate or a cel in one frame."""

    number: int
    """Of the plate or the cel."""
    points: Points
    """For a cel, its vertices in the frame. For a plate, the position in it of each of the `grid_nodes`."""
    colours: Plane = field(default_factory=lambda: SAME_COLOURS)
    """An affine transform of 8-bit RGB, [3, 4]."""
    mouths: Sequence[Sequence[Sequence[float]]] = ()
    """The centre and the radii, in the keyframe, of each opening that was seen without the face mesh."""


@dataclass(frozen=True, eq=False)
class Layer:
    """The background or a figure. While it changes keyframe, it has two drawings."""

    outgoing: Sequence[Placement]
    """From back to front. A figure has several cels if they touch in another keyframe."""
    incoming: Sequence[Placement] = ()
    share: Bitmap | None = None
    """The weight of `incoming` over the frame, 0 to 255, at any resolution; None if it has no weight."""


@dataclass(frozen=True, eq=False)
class Caption:
    """A row of burnt-in text, which is copied from the source."""

    first: int
    end: int
    """Its first frame, and the one after its last."""
    mask: NDArray[np.bool_]
    margins: NDArray[np.int_]
    """The rest of the frame, in the mask's pixels: above and below it, and to its left and right, [2, 2]."""

    def alpha(self, size: tuple[int, ...]) -> Plane:
        """Return its opacity in a frame of this height and width."""
        return resize(np.pad(self.mask, self.margins).astype(np.float32), size)


@dataclass(frozen=True, eq=False)
class Layout:
    """One frame."""

    background: Layer
    figures: Sequence[Layer]
    """From back to front."""
    keyframe: int
    """The keyframe in whose colours missing content is drawn."""
    missing: Bitmap | None = None
    """255 where no layer shows a figure, and where none shows the scene, [h, w, 2]; None for neither."""
    matte: Bitmap | None = None
    """With `missing`: the filmed subjects, their skin and their hair, [h, w, 3]."""
    captions: Sequence[Caption] = ()


def pack_layouts(layouts: Sequence[Layout]) -> NDArray[np.uint8]:
    """Serialize a block of layouts as one array: an .npz file with their arrays and their structure."""
    arrays: dict[str, Any] = {}
    names: dict[int, str] = {}  # an array that several layouts share is stored once

    def encode(value: Any) -> Any:
        if isinstance(value, np.ndarray):
            arrays[name := names.setdefault(id(value), str(len(names)))] = value
            return name
        if isinstance(value, np.integer):
            return int(value)
        return {"type": type(value).__name__} | {one.name: getattr(value, one.name) for one in fields(value)}

    structure = json.dumps(list(layouts), default=encode)
    np.savez(file := io.BytesIO(), structure=np.frombuffer(structure.encode(), np.uint8), **arrays)
    return np.frombuffer(file.getvalue(), np.uint8)


def read_layouts(path: Path, block: int) -> list[Layout]:
    """Read up to `BLOCK` layouts, beginning with frame `block * BLOCK`."""
    types = {kind.__name__: kind for kind in (Placement, Layer, Caption, Layout)}
    with open_archive(path) as entries, np.load(io.BytesIO(entries[f"layouts{block}"].tobytes())) as arrays:
        read = cache(arrays.__getitem__)

        def decode(values: dict[str, Any]) -> Any:
            kind = types[values.pop("type")]
            return kind(**{name: read(one) if isinstance(one, str) else one for name, one in values.items()})

        return list(json.loads(arrays["structure"].tobytes(), object_hook=decode))


def texture_entries(name: str, texture: Texture) -> dict[str, NDArray[Any]]:
    return {name: texture.image, f"{name}_box": texture.box}


def cel_entries(number: int, cel: MeshCel) -> dict[str, NDArray[Any]]:
    parts = {f"cel{number}_{name}": getattr(cel, name) for name in (*_CEL_PARTS, "with_rim")}
    return texture_entries(f"cel{number}", cel.paint) | parts


def example_entries(
    keyframe: int, source: Bitmap, painting: Bitmap, matte: Bitmap
) -> dict[str, NDArray[Any]]:
    """The entries from which missing content is drawn in a keyframe's colours."""
    return {
        f"{name}{keyframe}": one for name, one in zip(_EXAMPLE_PARTS, (source, painting, matte), strict=True)
    }


def read_example(path: Path, keyframe: int) -> list[Bitmap]:
    """Read the images that `example_entries` was given."""
    with open_archive(path) as entries:
        return [entries[f"{name}{keyframe}"] for name in _EXAMPLE_PARTS]


def read_plate(path: Path, number: int) -> Texture:
    with open_archive(path) as entries:
        return _read_texture(entries, f"plate{number}")


def read_cel(path: Path, number: int) -> MeshCel:
    with open_archive(path) as entries:
        parts = {name: entries[f"cel{number}_{name}"] for name in _CEL_PARTS}
        with_rim = entries.get(f"cel{number}_with_rim")  # version 1.3 stored none
        return MeshCel(_read_texture(entries, f"cel{number}"), **parts, with_rim=with_rim)


def recolour(image: Bitmap, colours: Plane) -> Bitmap:
    """Apply the `colours` of a placement."""
    return image if np.array_equal(colours, SAME_COLOURS) else np.asarray(cv.transform(image, colours))


def expand_share(share: Bitmap, size: tuple[int, ...]) -> Plane:
    """Convert a mask of any resolution, 0 to 255, to weights of this height and width."""
    return np.asarray(cv2.resize(share.astype(np.float32) / np.float32(255), size[1::-1]), np.float32)


def _read_texture(entries: Mapping[str, NDArray[Any]], name: str) -> Texture:
    return Texture(entries[name], entries[f"{name}_box"])

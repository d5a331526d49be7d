"""Teachers: whatever turns a photograph into a training target."""

from __future__ import annotations

import hashlib
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

import numpy as np
import torch

from scenivid.machine.devices import resolve_device
from scenivid.styles.stylizer import stylize_images
from scenivid.styles.zoo import load_style
from scenivid.training.style import procedural
from scenivid.training.style.filters import Array, Pixels, from_pixels
from scenivid.training.style.line_art.teacher import LineArtTeacher
from scenivid.training.style.recipe import Recipe

# Channels of a training pair. The last marks where the photograph's own detail must be kept; in distillation,
# where the frozen starting model supplies the target.
PHOTO = slice(0, 3)
TARGET = slice(3, 6)
LINE = 6
DETAIL = 7


@dataclass(frozen=True)
class Teacher:
    """A source of training targets."""

    paint: Callable[[Array, Array | None], Array]
    """Maps RGB, [H, W, 3], and a mask of eyes and mouths to RGB, outline map and detail mask, in [0, 1]."""
    key: str
    """Part of the cache key; it differs between teachers whose targets differ."""


NO_TEACHER = Teacher(lambda rgb, _: np.dstack([rgb, 0 * rgb[..., 0], 1 + 0 * rgb[..., 0]]), "none")
"""A teacher that leaves every target pixel to the frozen starting model; see `distillation`."""


def open_teacher(recipe: Recipe) -> Teacher:
    """The teacher that a recipe names.

    Raises:
        ScenividError: as `load_style`.
    """
    if recipe.sketch is not None:
        return Teacher(LineArtTeacher(recipe.sketch), hashlib.sha256(recipe.sketch.read_bytes()).hexdigest())
    if not recipe.distils:
        return Teacher(partial(procedural.paint, recipe.brush), repr(recipe.brush))
    if recipe.teacher is None:
        return NO_TEACHER
    device = resolve_device("auto")
    style = load_style(recipe.teacher, device, smoothing=0.0)

    def paint(rgb: Array, _: Array | None = None) -> Array:
        result = stylize_images(style, torch.from_numpy(rgb).permute(2, 0, 1)[None].to(device))
        return np.pad(result[0].permute(1, 2, 0).float().cpu().numpy(), ((0, 0), (0, 0), (0, 2)))

    # A style file has many parts that can change, so the teacher is identified by what it does.
    probe = paint(np.random.default_rng(0).random((8, 8, 3), np.float32).repeat(8, 0).repeat(8, 1))
    return Teacher(paint, hashlib.sha256(np.rint(255 * probe).astype(np.uint8).tobytes()).hexdigest())


def make_pair(teacher: Teacher, photo: Pixels, features: Array | None = None) -> Pixels:
    """Stack a photograph and the teacher's target for it into a training pair, [H, W, 8]."""
    target = teacher.paint(from_pixels(photo), features)
    return np.dstack([photo, (target * 255 + 0.5).clip(0, 255).astype(np.uint8)])

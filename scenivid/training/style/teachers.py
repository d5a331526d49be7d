"""Teachers: whatever turns a photograph into a training target."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

import numpy as np

from scenivid.training.style import procedural
from scenivid.training.style.filters import Array, Pixels
from scenivid.training.style.recipe import Recipe

PHOTO, TARGET, LINE, DETAIL = slice(0, 3), slice(3, 6), 6, 7
"""Channels of a training pair. The last is the mask of where the photograph's own detail must be kept."""


@dataclass(frozen=True)
class Teacher:
    """A source of training targets."""

    paint: Callable[[Array, Array | None], Array]
    """RGB, [H, W, 3], and a mask of eyes and mouths, to RGB, line field and detail mask; all in [0, 1]."""
    key: str
    """Differs between teachers whose targets differ."""


def open_teacher(recipe: Recipe) -> Teacher:
    """The teacher that a recipe names."""
    return Teacher(partial(procedural.paint, recipe.brush), repr(recipe.brush))


def labelled(teacher: Teacher, photo: Pixels, features: Array | None = None) -> Pixels:
    """A training pair, [H, W, 8]: a photograph and its target."""
    target = teacher.paint(photo / np.float32(255), features)
    return np.dstack([photo, (target * 255 + 0.5).clip(0, 255).astype(np.uint8)])

"""Works on planes, [h, w], that are arrays on the host or tensors on a GPU.

Small planes are analysed on the host. A formula runs where its first argument is, and the others are copied
there.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

import numpy as np

from scenivid.imaging.fields import Field
from scenivid.imaging.planes import Plane
from scenivid.imaging.pointwise import lerp, pointwise
from scenivid.imaging.tensors import is_tensor
from scenivid.imaging.trees import map_leaves
from scenivid.machine.lazy import torch
from scenivid.machine.transfers import download, record_event, upload


def to_host(plane: Any) -> Plane:
    """Return an array as it is, or wait for the copy of a tensor."""
    if isinstance(plane, np.ndarray):
        return plane
    copy = download(plane)
    if plane.is_cuda:
        record_event(plane.device).synchronize()
    return np.asarray(copy.numpy())


def place(values: Any, like: Any) -> Plane:
    """Copy an array to the device of `like`, if that is a tensor."""
    if isinstance(values, np.ndarray) and is_tensor(like):
        values = upload(torch.from_numpy(np.require(values, requirements=["C", "W"])), like.device)
    placed: Plane = values
    return placed


def evaluate(formula: Callable[..., Field], plane: Plane, *arguments: object) -> Plane:
    """Run a `@pointwise` formula on planes and numbers. It gives a plane, or a stack of several."""
    result: Any = formula(*map_leaves(partial(_as_field, like=plane), (plane, *arguments)))
    planes: Plane = result.reshape(-1, *plane.shape)
    return planes[0] if len(planes) == 1 else planes


def update(formula: Callable[..., Field], plane: Plane, *arguments: object) -> None:
    """As `evaluate`, but overwrite `plane`. The formula must not read its neighbours."""
    fields = map_leaves(partial(_as_field, like=plane), (plane, *arguments))
    result: Any = formula(*fields, in_place=True)
    if result is not fields[0]:
        plane[:] = result.reshape(plane.shape)


@pointwise
def add(plane: Field, offset: Field) -> Field:
    """The formula of a sum."""
    return plane + offset


@pointwise
def scale_and_add(plane: Field, gain: Field, offset: Field) -> Field:
    """The formula of an affine change."""
    return plane * gain + offset


@pointwise
def mix(plane: Field, other: Field, share: Field) -> Field:
    """The formula of a linear interpolation."""
    return lerp(plane, other, share)


def _as_field(value: Any, like: Any) -> Any:
    if getattr(value, "ndim", 0) == 0:
        return float(value)
    placed: Any = place(value, like)
    return placed.float()[None, None] if is_tensor(like) else placed[None]

"""Binds the style input of ONNX networks that take a style image, so that only the content input remains.

Two kinds are supported: one network with two image inputs (such as AdaIN), and a pair of networks, where one
predicts a vector from the style image and the other stylizes with it ("arbitrary style", Ghiasi et al. 2017).
The vector is predicted once. Further scalar inputs (alpha, strength) are set to 1.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from scenivid.errors import CheckpointError
from scenivid.machine.lazy import torch
from scenivid.styles.onnx.arrays import Images, encode, resize
from scenivid.styles.onnx.options import OnnxOptions
from scenivid.styles.onnx.session import OPEN_TIMEOUT_S, open_session, run_session
from scenivid.video.reading.images.stills import read_image

TYPES = {"tensor(float)": np.float32, "tensor(float16)": np.float16, "tensor(uint8)": np.uint8}
"""The supported element types of inputs."""
_LONG_SIDE = 512
"""Longer side, in pixels, of the style image, if the network takes any size."""
_MULTIPLE = 32
"""The style image's sides are rounded to multiples of this, so that a network can halve them five times."""
_log = logging.getLogger(__name__)


class BoundSession:
    """A proxy for an onnxruntime session in which all inputs except the content are fixed."""

    def __init__(self, session: Any, content: Any, values: Mapping[str, NDArray[Any]]) -> None:
        self._session, self._content, self._values = session, content, values

    def get_inputs(self) -> list[Any]:
        return [self._content]

    def __getattr__(self, name: str) -> Any:
        return getattr(self._session, name)

    def run(self, names: list[str], feed: Mapping[str, Any], options: Any) -> list[Any]:
        results: list[Any] = self._session.run(names, {**feed, **self._values}, options)
        return results


@dataclass(frozen=True, eq=False)
class StyleInputs:
    """A session with a style input, and the role of each of its inputs."""

    session: Any
    content: Any
    style: Any
    """The input for the style image or the style vector."""
    scalars: tuple[Any, ...]
    predictor: Any
    """The session that predicts the style vector; None if the style input is an image."""
    name: str
    files: tuple[Path, ...] = ()
    """The files of the stylizing network and of its predictor, if it has one."""

    def bind(self, image: Images, options: OnnxOptions) -> BoundSession:
        """Fix the style input to an image in [0, 1], [1, 3, H, W]; raises CheckpointError on failure."""
        values: dict[str, NDArray[Any]] = {
            entry.name: np.ones(_concrete_shape(entry.shape, 1), TYPES.get(entry.type, np.float32))
            for entry in self.scalars
        }
        if self.predictor is None:
            values[self.style.name] = _encode_style_image(image, self.style, options)
        else:
            encoded = _encode_style_image(image, self.predictor.get_inputs()[0], options)
            vector = run_session(self.predictor, encoded, self.name, OPEN_TIMEOUT_S)
            shape = _concrete_shape(self.style.shape, 1)
            dynamic = [axis for axis, side in enumerate(self.style.shape) if not isinstance(side, int)]
            if dynamic and dynamic[-1] > 0:  # the vector's length is dynamic
                shape[dynamic[-1]] = vector.size
            if vector.size != int(np.prod(shape)):
                raise CheckpointError(
                    f"{self.name} expects a style vector of shape {shape}, got {list(vector.shape)}"
                )
            values[self.style.name] = vector.reshape(shape).astype(TYPES.get(self.style.type, np.float32))
        return BoundSession(self.session, self.content, values)


def style_inputs(
    path: Path, session: Any, device: torch.device | str, predictor: Path | None
) -> StyleInputs | None:
    """Identify a network's style input; return None for a network with only an image input.

    If `path` is itself a style predictor, its stylizing network is searched for in the same folder.

    Args:
        predictor: the network that predicts the style vector; None searches the folder of `path` for it.

    Raises:
        CheckpointError: the inputs are of other kinds, or there is no predictor.
    """
    inputs = session.get_inputs()
    if len(inputs) == 1:
        length = _vector_length(session)
        stylizing = None if length is None else _find_sibling(path, device, partial(_accepts_vector, length))
        return None if stylizing is None else style_inputs(stylizing[0], stylizing[1], device, path)
    images = [entry for entry in inputs if _is_image(entry)]
    scalars = tuple(entry for entry in inputs if _is_scalar(entry))
    vectors = [entry for entry in inputs if entry not in images and entry not in scalars]
    if len(images) == 2 and not vectors:
        content, style = sorted(images, key=_style_rank)
        return StyleInputs(session, content, style, scalars, None, path.name)
    if len(images) == 1 and len(vectors) == 1:
        predictor, predictor_session = _open_predictor(path, device, predictor, _length(vectors[0].shape))
        return StyleInputs(
            session, images[0], vectors[0], scalars, predictor_session, path.name, (path, predictor)
        )
    signature = "; ".join(f"{entry.name} {entry.type} {entry.shape}" for entry in inputs)
    raise CheckpointError(
        f"{path} is not an image-to-image network: expected one image as input, or a content and a style "
        f"image, got {signature}"
    )


def read_style_image(path: Path) -> Images:
    """Read an image as sRGB in [0, 1], [1, 3, H, W]; raises InputError if it can't be read."""
    pixels = read_image(path)
    return np.asarray(pixels / np.iinfo(pixels.dtype).max, np.float32).transpose(2, 0, 1)[None]


def _open_predictor(
    path: Path, device: torch.device | str, predictor: Path | None, length: int
) -> tuple[Path, Any]:
    if predictor is not None:
        return predictor, open_session(predictor, device)
    sibling = _find_sibling(path, device, lambda session: _lengths_match(_vector_length(session), length))
    if sibling is None:
        raise CheckpointError(
            f"{path} needs a style vector of {length if length > 0 else 'some'} numbers: give the network "
            "that predicts it with --style-predictor, or put that in the same folder"
        )
    _log.info("%s: its style vectors come from %s", path.name, sibling[0].name)
    return sibling


def _encode_style_image(image: Images, entry: Any, options: OnnxOptions) -> NDArray[Any]:
    """Resize and centre-crop the style image to the shape of an input, keeping its aspect ratio."""
    layout = "nhwc" if entry.shape[3] == 3 and entry.shape[1] != 3 else "nchw"
    axes = (1, 2) if layout == "nhwc" else (2, 3)
    sides = image.shape[-2:]
    scale = min(1.0, _LONG_SIDE / max(sides))
    target = []
    for axis, side in zip(axes, sides, strict=True):
        fixed = entry.shape[axis]
        dynamic = max(_MULTIPLE, round(side * scale / _MULTIPLE) * _MULTIPLE)
        target.append(fixed if isinstance(fixed, int) and fixed > 0 else dynamic)
    fill = max(extent / side for extent, side in zip(target, sides, strict=True))
    size = [max(extent, round(side * fill)) for side, extent in zip(sides, target, strict=True)]
    image = resize(image, *size).clip(0, 1)
    top, left = (size[0] - target[0]) // 2, (size[1] - target[1]) // 2
    cropped = image[..., top : top + target[0], left : left + target[1]]
    return encode(cropped, replace(options, layout=layout), TYPES[entry.type])


def _is_image(entry: Any) -> bool:
    shape = entry.shape or []
    if len(shape) != 4 or entry.type not in TYPES:
        return False
    dynamic = not isinstance(shape[1], int) and not isinstance(shape[3], int)
    return shape[1] == 3 or shape[3] == 3 or dynamic


def _is_scalar(entry: Any) -> bool:
    shape = entry.shape or []
    return len(shape) < 2 and all(side == 1 or not isinstance(side, int) for side in shape)


def _style_rank(entry: Any) -> int:
    """A sort key that puts the content input before the style input, judging by their names."""
    name = entry.name.lower()
    return ("style" in name or "reference" in name) - ("content" in name)


def _vector_length(session: Any) -> int | None:
    """Length of a style predictor's output vector: -1 if it is dynamic, and None if this is no predictor."""
    inputs, outputs = session.get_inputs(), session.get_outputs()
    if len(inputs) != 1 or not _is_image(inputs[0]) or len(outputs) != 1:
        return None
    wide = [side for side in (outputs[0].shape or [])[1:] if side != 1]
    return (wide[0] if isinstance(wide[0], int) else -1) if len(wide) == 1 else None


def _length(shape: list[Any]) -> int:
    """Number of elements of a style vector of this shape; negative if it is dynamic."""
    return int(np.prod(_concrete_shape(shape[1:], -1))) if len(shape) > 1 else -1


def _lengths_match(first: int | None, second: int) -> bool:
    return first is not None and (first == second or min(first, second) < 0)


def _accepts_vector(length: int, session: Any) -> bool:
    inputs = session.get_inputs()
    vectors = [entry for entry in inputs if not _is_image(entry) and not _is_scalar(entry)]
    return len(inputs) > 1 and len(vectors) == 1 and _lengths_match(length, _length(vectors[0].shape))


def _find_sibling(
    path: Path, device: torch.device | str, accepts: Callable[[Any], bool]
) -> tuple[Path, Any] | None:
    """Open the network in the same folder for which `accepts` is true; raises CheckpointError for several."""
    matches = []
    for candidate in sorted(path.parent.glob("*.onnx")):
        if candidate.name == path.name:
            continue
        try:
            session = open_session(candidate, device)
        except CheckpointError:
            continue
        if accepts(session):
            matches.append((candidate, session))
    if len(matches) > 1:
        names = ", ".join(candidate.name for candidate, _ in matches)
        raise CheckpointError(
            f"{path} matches several networks in its folder ({names}): give the stylizing network as "
            "--style and the other as --style-predictor"
        )
    return matches[0] if matches else None


def _concrete_shape(shape: list[Any] | None, dynamic: int) -> list[int]:
    return [side if isinstance(side, int) and side > 0 else dynamic for side in shape or []]

"""Converts between our images and the arrays that an ONNX network takes and returns."""

from __future__ import annotations

from typing import Any

import numpy as np
from numpy.typing import NDArray
from PIL import Image

from scenivid.errors import CheckpointError
from scenivid.imaging.colour import LUMA_601
from scenivid.styles.onnx.options import RANGES, OnnxOptions

Images = NDArray[Any]
"""float32, [N, C, H, W]."""
_OUTPUT_CHANNELS = (1, 3, 4)
"""Grey, colour, or colour followed by an outline map."""
_LUMA = np.array(LUMA_601, np.float32)
"""BT.601, with which Pillow and OpenCV make the grey images that networks are trained on."""


def encode(image: Images, options: OnnxOptions, dtype: Any, grey: bool = False) -> NDArray[Any]:
    """Convert RGB in [0, 1], [N, 3, H, W], to the network's input format, with one channel if `grey`."""
    scale, offset = RANGES.get(options.value_range, RANGES["unit"])
    if grey:
        image = to_grey(image)
    if options.channels == "bgr":
        image = image[:, ::-1]
    if options.layout == "nhwc":
        image = image.transpose(0, 2, 3, 1)
    array = image * scale + offset
    return np.ascontiguousarray(array.round() if dtype is np.uint8 else array, dtype=dtype)


def channels_first(output: NDArray[Any], layout: str, name: str) -> Images:
    """Arrange a network's output as [N, C, H, W]. Its input's `layout` decides if both layouts would fit.

    Raises:
        CheckpointError: the output isn't a batch of images.
    """
    if output.ndim == 3 and min(output.shape[1:]) > max(_OUTPUT_CHANNELS):  # grey, without a channel axis
        return np.asarray(output[:, None], np.float32)
    if output.ndim == 4 and output.size:
        for axis in (3, 1) if layout == "nhwc" else (1, 3):
            if output.shape[axis] in _OUTPUT_CHANNELS:
                return np.asarray(np.moveaxis(output, axis, 1), np.float32)
    raise CheckpointError(f"{name} is not an image-to-image network: it returns {list(output.shape)}")


def decode(output: Images, options: OnnxOptions) -> Images:
    """Convert the result of `channels_first` to RGB in about [0, 1], followed by its outline map, if any."""
    scale, offset = RANGES[options.output_range]
    colours = (output[:, :3] - offset) / scale
    if colours.shape[1] == 1:
        return np.repeat(colours, 3, axis=1)
    return np.concatenate([colours[:, ::-1] if options.channels == "bgr" else colours, output[:, 3:]], 1)


def to_grey(image: Images) -> Images:
    """The luma of grey or RGB images, [N, 1, H, W]."""
    if image.shape[1] == 1:
        return image
    return np.asarray(np.einsum("nchw,c->nhw", image[:, :3], _LUMA))[:, None]


def resize(image: Images, height: int, width: int) -> Images:
    """Resize with an antialiased bicubic filter."""
    if image.shape[2:] == (height, width):
        return image
    planes = map(Image.fromarray, image.reshape(-1, *image.shape[2:]))
    resized = [np.asarray(plane.resize((width, height), Image.Resampling.BICUBIC)) for plane in planes]
    return np.reshape(resized, (*image.shape[:2], height, width))

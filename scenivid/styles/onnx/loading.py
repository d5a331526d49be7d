"""Loads any image-to-image ONNX network as a style.

The layout, size and dtype are read from the file. Probing finds the rest: see `geometry` and `ranges`.
"""

from __future__ import annotations

import logging
from collections.abc import Callable
from dataclasses import replace
from functools import cache
from pathlib import Path
from typing import Any, TypeVar

import numpy as np

from scenivid.errors import CheckpointError, ConfigError
from scenivid.machine.lazy import torch
from scenivid.styles.card import ModelCard
from scenivid.styles.onnx.arrays import Images
from scenivid.styles.onnx.geometry import Geometry, InputSize, detect_geometry
from scenivid.styles.onnx.options import RANGES, OnnxOptions, unexpected_style_image
from scenivid.styles.onnx.probing import PROBE_SIDE, Probe, draw_landscape
from scenivid.styles.onnx.ranges import detect_ranges
from scenivid.styles.onnx.session import check_output_size, describe_provider, device_type, open_session
from scenivid.styles.onnx.style_inputs import TYPES, read_style_image, style_inputs
from scenivid.styles.onnx.stylizer import OnnxStylizer

VERSION = 1
"""Version of the `scenivid_*` metadata; files without one have version 1."""
_Shape = list[int | None]
"""None stands for a dynamic axis."""
Number = TypeVar("Number", int, float)
_log = logging.getLogger(__name__)


def open_onnx(
    path: Path,
    device: torch.device | str,
    options: OnnxOptions,
    style_image: Path | None = None,
    predictor: Path | None = None,
) -> OnnxStylizer:
    """Open an ONNX network and detect the format of its input and output.

    Runs on the GPU if `device` is one and onnxruntime was built for it, else on the CPU.

    Args:
        style_image: the style image, for networks that take one in addition to the content.
        predictor: see `style_inputs.style_inputs`.

    Raises:
        DependencyError: Neither onnxruntime nor OpenVINO is installed.
        CheckpointError: Not an ONNX file, or not a network from one image (or two) to one image.
        ConfigError: A style image is missing or unexpected, or TensorRT is requested without an NVIDIA GPU.
        InputError: The style image can't be read.
    """
    if options.tensorrt and device_type(device) != "cuda":
        raise ConfigError(f"--onnx-tensorrt needs an NVIDIA GPU, but {path.name} runs on {device}")
    try:
        return _open(path, device, options, style_image, predictor)
    except CheckpointError as exc:
        if not options.tensorrt:
            raise
        _log.warning("%s: trying without TensorRT", exc)
        return _open(path, device, replace(options, tensorrt=False), style_image, predictor)


def _open(
    path: Path,
    device: torch.device | str,
    options: OnnxOptions,
    style_image: Path | None,
    predictor: Path | None,
) -> OnnxStylizer:
    session = open_session(path, device, options.tensorrt)
    _log.info("%s", describe_provider(path.name, device, session.get_providers()))
    inputs = style_inputs(path, session, device, predictor)
    if inputs is None:
        if style_image is not None:
            raise unexpected_style_image(path)
        return _detect_format(path, lambda _: session, options)
    if style_image is None:
        raise ConfigError(f"{path} takes its style from an image: give one with --style-image")
    reference = read_style_image(style_image)

    def bind(style: Images, value_range: str) -> Any:
        return inputs.bind(style, replace(options, value_range=value_range))

    landscape = draw_landscape(PROBE_SIDE, PROBE_SIDE)  # an image stylized with itself should be unchanged
    stylizer = _detect_format(path, cache(lambda value_range: bind(landscape, value_range)), options)
    stylizer = replace(
        stylizer,
        session=bind(reference, stylizer.options.value_range),
        dynamic_batch=False,  # the style input is one image
    )
    stylizer.paint(landscape[0], True, None)  # fail now, not on the first frame
    stylizer.companions = tuple(file for file in inputs.files if file not in (path, predictor))
    return stylizer


def _detect_format(path: Path, session_for: Callable[[str], Any], options: OnnxOptions) -> OnnxStylizer:
    """Detect layout, sizes and value ranges, and return a stylizer. `session_for` is as in `Probe`."""
    session = session_for(options.value_range)
    shape, dtype = _read_signature(path, session)
    meta = session.get_modelmeta().custom_metadata_map
    if (_parse_number(meta.get("scenivid_version"), int) or 1) > VERSION:
        raise CheckpointError(f"{path} was written by a newer scenivid: update scenivid")
    if options.value_range == "auto" and (stated := meta.get("scenivid_range")) in RANGES:
        output_range = stated if options.output_range == "auto" else options.output_range
        options = replace(options, value_range=stated, output_range=output_range)
    if options.value_range == "auto" and dtype is np.uint8:
        options = replace(options, value_range="byte")

    probe = _detect_layout(Probe(path.name, session_for, options, dtype), shape)
    size = _sides(shape, probe.options.layout)
    _check_declared_output(session, probe, size)
    geometry = detect_geometry(probe, size)
    options = detect_ranges(probe, geometry)
    output = replace(probe, options=options).run(draw_landscape(*geometry.probe_size))
    ranges = " to ".join(dict.fromkeys([options.value_range, options.output_range]))
    card = ModelCard(
        path.stem,
        "onnx",
        description=f"{path.name}, {options.layout}, {ranges} range",
        inference_size=_parse_number(meta.get("scenivid_paint"), int),
        ink=_parse_number(meta.get("scenivid_ink"), float),
    )
    _log.debug("%s: %s", card.description, geometry)
    return OnnxStylizer(
        card,
        session_for(options.value_range),
        options,
        geometry,
        dynamic_batch=shape[0] is None,
        dtype=dtype,
        grey=probe.grey,
        lines=output.shape[1] == 4,
    )


def _read_signature(path: Path, session: Any) -> tuple[_Shape, Any]:
    """Return the shape and the dtype of the input; raise `CheckpointError` unless it maps image to image."""
    inputs = session.get_inputs()
    outputs = session.get_outputs()
    refusal = f"{path} is not an image-to-image network"
    if len(inputs) != 1 or len(inputs[0].shape) != 4 or inputs[0].type not in TYPES:
        shapes = "; ".join(f"{entry.name} {entry.type} {entry.shape}" for entry in inputs)
        raise CheckpointError(f"{refusal}: expected one image as input, got {shapes}")
    if not outputs:
        raise CheckpointError(f"{refusal}: it has no output")
    if outputs[0].shape and len(outputs[0].shape) not in (3, 4):
        raise CheckpointError(f"{refusal}: its output {outputs[0].name} is {outputs[0].shape}")
    return _shape_of(inputs[0]), TYPES[inputs[0].type]


def _detect_layout(probe: Probe, shape: _Shape) -> Probe:
    """Find the input's channel axis from its size, or else by trying both layouts."""
    channels = {"nchw": shape[1], "nhwc": shape[3]}
    layouts = [name for name, count in channels.items() if count in (1, 3)]
    if probe.options.layout != "auto":
        layouts = [probe.options.layout]
    if len(layouts) == 1:
        return replace(probe.assuming(layout=layouts[0]), grey=channels[layouts[0]] == 1)
    refusal = f"{probe.name} is not an image-to-image network"
    if any(channels.values()):
        raise CheckpointError(f"{refusal}: input {shape} has no axis of 1 or 3 channels")
    for layout in channels:
        trial = probe.assuming(layout=layout)
        if trial.output_size(Geometry(_sides(shape, layout), probe.options.multiple).probe_size):
            return trial
    raise CheckpointError(f"{refusal}: it takes neither NCHW nor NHWC images")


def _check_declared_output(session: Any, probe: Probe, size: InputSize) -> None:
    """Refuse an enormous output of fixed size without running the network."""
    shape = _shape_of(session.get_outputs()[0])
    height, width = _sides(shape, probe.options.layout) if len(shape) == 4 else (None, None)
    if height and width and size[0] and size[1]:
        check_output_size((height, width), size[0], size[1], probe.name)


def _shape_of(port: Any) -> _Shape:
    return [side if isinstance(side, int) and side > 0 else None for side in port.shape or []]


def _sides(shape: _Shape, layout: str) -> InputSize:
    return (shape[2], shape[3]) if layout == "nchw" else (shape[1], shape[2])


def _parse_number(text: str | None, kind: Callable[[str], Number]) -> Number | None:
    """Parse a number from a file's metadata; None if it is absent or invalid."""
    try:
        return None if text is None else kind(text)
    except ValueError:
        return None

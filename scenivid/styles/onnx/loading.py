"""Loads any image-to-image ONNX network as a style.

The layout, size and dtype are read from the file. The file doesn't state the value range, so the three usual
ones are tried on a test image.
"""

from __future__ import annotations

import logging
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any, TypeVar

import numpy as np

from scenivid.errors import CheckpointError, ConfigError
from scenivid.machine.lazy import torch
from scenivid.styles.card import ModelCard
from scenivid.styles.onnx.options import RANGES, OnnxOptions, unexpected_style_image
from scenivid.styles.onnx.session import (
    OPEN_TIMEOUT_S,
    check_output_size,
    describe_provider,
    device_type,
    open_session,
    run_session,
)
from scenivid.styles.onnx.style_inputs import TYPES, read_style_image, style_inputs
from scenivid.styles.onnx.stylizer import Images, InputSize, OnnxStylizer, decode, encode, output_size, resize
from scenivid.styles.tiling import round_up

VERSION = 1
"""Version of the `scenivid_*` metadata; files without one have version 1."""
_PROBE_SIZE = 256
Number = TypeVar("Number", int, float)
_log = logging.getLogger(__name__)


def _probe(session: Any, path: Path, image: Images, dtype: Any, options: OnnxOptions) -> Images:
    """Run the network on a test image, assuming the format in `options`."""
    output = run_session(session, encode(image, options, dtype), path.name, OPEN_TIMEOUT_S)
    return decode(output, options, path.name)


def _detect_layout(
    session: Any, path: Path, shape: list[int | None], dtype: Any, options: OnnxOptions
) -> OnnxOptions:
    """Resolve an "auto" layout from the input axis of size 3, or else by trying both layouts."""
    if options.layout != "auto":
        return options
    if (shape[1] == 3) != (shape[3] == 3):
        return replace(options, layout="nchw" if shape[1] == 3 else "nhwc")
    if any(extent is not None for extent in (shape[1], shape[3])):
        raise CheckpointError(
            f"{path} is not an image-to-image network: input {shape} has no axis of 3 channels"
        )
    for layout in ("nchw", "nhwc"):
        trial = replace(options, layout=layout)
        fixed = (shape[2], shape[3]) if layout == "nchw" else (shape[1], shape[2])
        try:
            _probe(session, path, _test_image(fixed, options.multiple), dtype, trial)
        except CheckpointError:
            continue
        return trial
    raise CheckpointError(f"{path} is not an image-to-image network: it takes neither NCHW nor NHWC images")


def _probe_small_inputs(session: Any, path: Path, size: InputSize, dtype: Any, options: OnnxOptions) -> None:
    """Reject a network with an implausible output size, using small inputs before it gets large ones."""
    declared = session.get_outputs()[0].shape or []
    axes = (1, 2) if options.layout == "nhwc" else (2, 3)
    sides = [declared[axis] if len(declared) == 4 else None for axis in axes]
    if isinstance(sides[0], int) and isinstance(sides[1], int) and size[0] and size[1]:
        check_output_size((sides[0], sides[1]), size[0], size[1], path.name)
    for small in (options.multiple, 4 * options.multiple):
        if size != (None, None) or small >= _PROBE_SIZE:
            return
        image = _test_image((small, small), options.multiple)
        try:
            output = run_session(session, encode(image, options, dtype), path.name, OPEN_TIMEOUT_S)
        except CheckpointError:  # the network needs a larger input
            continue
        check_output_size(output_size(output, options), small, small, path.name)


def _detect_range(
    session_for: Callable[[str], Any], path: Path, size: InputSize, dtype: Any, options: OnnxOptions
) -> str:
    """The value range for which the network's output is most similar to the test image."""
    image = _test_image(size, options.multiple)
    scores = {}
    for name in RANGES:
        output = _probe(session_for(name), path, image, dtype, replace(options, value_range=name))
        scores[name] = _dissimilarity(image, output)
    ranked = sorted(scores, key=lambda name: scores[name])
    _log.info("%s: value range %s (%s)", path.name, ranked[0], scores)
    if scores[ranked[1]] - scores[ranked[0]] < 0.02:
        message = "%s: its value range is a guess (%s); if colours look wrong, set --onnx-range"
        _log.warning(message, path.name, ranked[0])
    return ranked[0]


def _dissimilarity(image: Images, output: Images) -> float:
    """Score an output against its input: low for similar colours and contrast, and values within [0, 1]."""
    if not np.isfinite(output).all():
        return float("inf")
    output = output[:, :3]
    small, styled = resize(image, 32, 32), resize(output, 32, 32)
    outside = abs(output - output.clip(0, 1)).mean()
    return float(abs(small - styled.clip(-1, 2)).mean() + outside + abs(small.std() - styled.std()))


def _test_image(size: InputSize, multiple: int) -> Images:
    """A synthetic landscape in [0, 1], [1, 3, H, W], with sky, sun, hills and some grain."""
    default = round_up(_PROBE_SIZE, multiple)
    height, width = size[0] or default, size[1] or default
    y, x = np.meshgrid(np.linspace(0, 1, height), np.linspace(0, 1, width), indexing="ij")
    ground = 1 / (1 + np.exp((0.6 + 0.08 * np.sin(9 * x) - y) * 60))
    sky = np.stack([0.35 + 0.4 * y, 0.55 + 0.3 * y, 0.9 - 0.05 * y])
    grass = np.stack([0.25 + 0.1 * x, 0.42 - 0.1 * y, 0.12 + 0.05 * x])
    sun = np.exp(-((x - 0.7) ** 2 + (y - 0.25) ** 2) * 90)
    grain = np.random.default_rng(0).uniform(-0.05, 0.05, (height, width))
    return np.asarray(sky * (1 - ground) + grass * ground + 0.5 * sun + grain, np.float32).clip(0, 1)[None]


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

    def session_for(value_range: str, style: Images = reference) -> Any:
        return inputs.bind(style, replace(options, value_range=value_range))

    if options.value_range == "auto":  # an image stylized with itself should be unchanged
        probe = _test_image((None, None), options.multiple)
        detected = _detect_format(path, lambda name: session_for(name, probe), options)
        options = replace(options, value_range=detected.options.value_range)
    stylizer = _detect_format(path, session_for, options)
    return replace(stylizer, dynamic_batch=False)  # the style input is one image


def _detect_format(path: Path, session_for: Callable[[str], Any], options: OnnxOptions) -> OnnxStylizer:
    """Detect layout, size and value range, and return a stylizer. `session_for` maps a range to a session."""
    session = session_for(options.value_range)
    inputs, outputs = session.get_inputs(), session.get_outputs()
    if len(inputs) != 1 or len(inputs[0].shape) != 4 or inputs[0].type not in TYPES:
        shapes = "; ".join(f"{entry.name} {entry.type} {entry.shape}" for entry in inputs)
        raise CheckpointError(
            f"{path} is not an image-to-image network: expected one image as input, got {shapes}"
        )
    if not outputs:
        raise CheckpointError(f"{path} is not an image-to-image network: it has no output")
    if len(outputs[0].shape or [0] * 4) != 4:
        raise CheckpointError(
            f"{path} is not an image-to-image network: its output {outputs[0].name} is {outputs[0].shape}"
        )
    shape = [entry if isinstance(entry, int) and entry > 0 else None for entry in inputs[0].shape]
    dtype = TYPES[inputs[0].type]
    meta = session.get_modelmeta().custom_metadata_map
    if (_parse_number(meta.get("scenivid_version"), int) or 1) > VERSION:
        raise CheckpointError(f"{path} was written by a newer scenivid: update scenivid")
    if options.value_range == "auto" and meta.get("scenivid_range") in RANGES:
        options = replace(options, value_range=meta["scenivid_range"])
    if options.value_range == "auto" and dtype is np.uint8:
        options = replace(options, value_range="byte")
    options = _detect_layout(session, path, shape, dtype, options)
    size = (shape[2], shape[3]) if options.layout == "nchw" else (shape[1], shape[2])
    _probe_small_inputs(session, path, size, dtype, options)
    if options.value_range == "auto":
        options = replace(options, value_range=_detect_range(session_for, path, size, dtype, options))
    session = session_for(options.value_range)
    card = ModelCard(
        path.stem,
        "onnx",
        description=f"{path.name}, {options.layout}, {options.value_range} range",
        paint=_parse_number(meta.get("scenivid_paint"), int),
        ink=_parse_number(meta.get("scenivid_ink"), float),
    )
    image = _test_image(size, options.multiple)  # fail now, not on the first frame
    output = _probe(session, path, image, dtype, options)
    if output.shape[-2] < image.shape[-2] / 2 or output.shape[-1] < image.shape[-1] / 2:
        raise CheckpointError(
            f"{path} is not an image-to-image network: for an input of {list(image.shape[-2:])} it "
            f"returns {list(output.shape[-2:])}"
        )
    return OnnxStylizer(card, session, options, size, shape[0] is None, dtype, output.shape[1] == 4)


def _parse_number(text: str | None, kind: Callable[[str], Number]) -> Number | None:
    """Parse a number from a file's metadata; None if it is absent or invalid."""
    try:
        return None if text is None else kind(text)
    except ValueError:
        return None

"""Exports a style to ONNX, and verifies the result against PyTorch."""

from __future__ import annotations

import contextlib
import io
import itertools
import json
import logging
import tempfile
import warnings
from collections.abc import Iterator
from dataclasses import asdict, replace
from pathlib import Path
from typing import Any, cast

import numpy as np
import torch
from torch import Tensor, nn

from scenivid.anime.drawing.steps import draw_images
from scenivid.errors import CheckpointError, OutputError
from scenivid.machine.atomic import write_file
from scenivid.machine.lazy import optional_import
from scenivid.pixels import from_signed, to_signed
from scenivid.styles.card import ModelCard
from scenivid.styles.checkpoint import load_checkpoint
from scenivid.styles.colour_lut import apply_to_tensor, bake_lut, lut_to_tensor
from scenivid.styles.names import canonical_name
from scenivid.styles.onnx.loading import VERSION
from scenivid.styles.onnx.session import open_session
from scenivid.styles.paths import resolve_style_file
from scenivid.styles.pyramid.network import Pyramid
from scenivid.styles.translator.network import Translator
from scenivid.styles.zoo import card_of, drawn_card, find, style_grade

TOLERANCE = 1e-3
"""Maximum difference between the exported network and PyTorch, for values in [0, 1]."""
_OPSET = 18
"""Version of ONNX's operators: a higher one would shut out older runtimes."""
_EXPORTED = ("grade", "lut", "ink", "inference-size")
"""The keys of a style file that an ONNX file can hold."""
_log = logging.getLogger(__name__)


class _GradedNetwork(nn.Module):
    """A style network with input and output in [0, 1], followed by a 3D LUT, if any, on its colours."""

    def __init__(self, network: nn.Module, lut: Tensor | None) -> None:
        super().__init__()
        self.network, self.table, self.multiple = network, lut, getattr(network, "multiple", 1)

    def forward(self, image: Tensor) -> Tensor:
        signed = isinstance(self.network, Translator)
        styled = from_signed(self.network(to_signed(image))) if signed else self.network(image)
        if self.table is None:
            return styled
        return torch.cat([apply_to_tensor(self.table, styled[:, :3].clamp(0, 1)), styled[:, 3:]], 1)


class WithFlats(nn.Module):
    """A style network with the exposure and flat colours of its card, if any, for each frame alone."""

    def __init__(self, network: nn.Module, card: ModelCard) -> None:
        super().__init__()
        self.network, self.amount = network, card.flats

    def forward(self, image: Tensor) -> Tensor:
        return cast(Tensor, draw_images(self.network, image, self.amount))


def unexported_keys(name_or_path: str) -> list[str]:
    """The keys of a style's file that an export can't hold, such as `sky` and `textures`."""
    file = resolve_style_file(canonical_name(name_or_path))
    card = drawn_card(file.base)
    values = {**(card.drawing_options if card else {}), **file.values}
    return [key for key in values if key not in _EXPORTED]


def load_graded(name_or_path: str) -> tuple[nn.Module, ModelCard]:
    """A style's network, for [0, 1], and card, with the grade, LUT, ink and inference size of its file."""
    network, _ = load_checkpoint(find(name_or_path))
    file, card = resolve_style_file(canonical_name(name_or_path)), card_of(name_or_path)
    card = replace(card, drawing_lut="")  # it becomes part of the network
    size = file.values.get("inference-size", "auto")
    if size != "auto":
        card = replace(card, inference_size=size if isinstance(size, int) else None)
    grade = style_grade(file)
    if not isinstance(network, Pyramid):
        lut = None if grade is None else lut_to_tensor(bake_lut(grade.combine_with(None)))
        return _GradedNetwork(network, lut), card
    if grade is None:
        return network, card
    network.params = replace(network.params, look=grade.combine_with(network.params.look))
    return network.with_strength(1.0), card


def export_onnx(name_or_path: str, path: Path) -> float:
    """Write a style as ONNX: float32 "image" in, "styled" out, [N, 3, H, W] in [0, 1], any N, H and W.

    A style with outlines outputs them as a fourth channel, 1 on a line (see `ink.compose`).

    The network is exported at full strength. From a style file, the colour grade, the LUT, `ink` and
    `inference-size` are exported; a warning names its other keys.
    H and W must be multiples of the metadata entry `scenivid_multiple`; the card is in `scenivid_card`.
    Before the file is written, it is run by onnxruntime at other sizes than the traced one, and verified.

    Returns:
        The largest measured difference from PyTorch.

    Raises:
        DependencyError: onnx or onnxruntime isn't installed.
        CheckpointError: The exported network doesn't agree with torch.
        OutputError: The file can't be written.
    """
    with optional_import("exporting", "onnx"):
        import onnx
    if path.suffix.lower() != ".onnx":
        raise OutputError(f"{path} should end in .onnx")
    network, card = load_graded(name_or_path)
    if keys := unexported_keys(name_or_path):
        _log.warning("%s holds only the model, its colours and its ink, without %s", path, ", ".join(keys))
    multiple = int(getattr(network, "multiple", 1))
    unit = WithFlats(network, card).eval()
    numbers = {"paint": card.inference_size, "ink": card.ink}
    with tempfile.TemporaryDirectory(prefix="scenivid-") as scratch:
        temporary = Path(scratch) / "model.onnx"
        trace(unit, multiple, temporary)
        model = onnx.load(str(temporary))
        _strip_source_info(model)
        for key, value in (
            ("scenivid_version", str(VERSION)),
            ("scenivid_range", "unit"),
            ("scenivid_multiple", str(multiple)),
            *((f"scenivid_{key}", str(value)) for key, value in numbers.items() if value is not None),
            ("scenivid_card", json.dumps(asdict(card), ensure_ascii=False)),
        ):
            model.metadata_props.add(key=key, value=value)
        onnx.save(model, str(temporary))
        difference = _max_difference(unit, multiple, temporary)
        if not difference <= TOLERANCE:
            raise CheckpointError(f"the ONNX export of {card.name} differs from torch by {difference:.2g}")
        write_file(path, temporary.read_bytes())
    return difference


def trace(unit: nn.Module, multiple: int, path: Path) -> None:
    """Write a network as ONNX: "image" in, "styled" out, any N, H and W; see `export_onnx`."""
    example = torch.rand(2, 3, 4 * multiple, 6 * multiple)
    axes = {0: "batch", 2: f"{multiple}*rows", 3: f"{multiple}*columns"}
    with _quiet():
        torch.onnx.export(
            unit,
            (example,),
            str(path),
            input_names=["image"],
            output_names=["styled"],
            dynamic_axes={"image": axes, "styled": axes},
            opset_version=_OPSET,
            dynamo=False,  # tracing takes two seconds; torch.export takes fifty, for no faster a network
        )


def _strip_source_info(model: Any) -> None:
    """Remove the source locations that the exporter records, since they contain paths of this machine."""
    graph = model.graph
    bodies = (graph, *model.functions)
    parts = (graph.value_info, graph.initializer, graph.input, graph.output, *(body.node for body in bodies))
    for part in (*bodies, *itertools.chain.from_iterable(parts)):
        part.ClearField("metadata_props")
        part.ClearField("doc_string")


def _max_difference(unit: nn.Module, multiple: int, path: Path) -> float:
    session = open_session(path, torch.device("cpu"))
    worst = 0.0
    for batch, rows, columns in ((1, 5, 3), (3, 2, 4)):
        image = torch.rand(batch, 3, rows * multiple, columns * multiple)
        with torch.inference_mode():
            expected = unit(image).numpy()
        styled = session.run(["styled"], {"image": image.numpy()})[0]
        worst = max(worst, float(np.abs(styled - expected).max()))
    return worst


@contextlib.contextmanager
def _quiet() -> Iterator[None]:
    """Silence the exporter's stdout, warnings and log messages, which are of no use to users."""
    logger = logging.getLogger("torch.onnx")
    level = logger.level
    with warnings.catch_warnings(), contextlib.redirect_stdout(io.StringIO()):
        warnings.simplefilter("ignore")
        logger.setLevel(logging.ERROR)
        try:
            yield
        finally:
            logger.setLevel(level)

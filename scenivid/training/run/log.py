"""The logs of a training run: log.jsonl, TensorBoard events and PNG sample grids."""

from __future__ import annotations

import json
import logging
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import cv2
import torch
from numpy.typing import NDArray
from torch import Tensor

from scenivid.machine.pip import install_command
from scenivid.pixels import to_pixels

_log = logging.getLogger(__name__)


class RunLog:
    """A context manager that appends to `out`/log.jsonl and to TensorBoard, if that is installed.

    Lines after `step` are removed first: an interrupted process logged them, and their steps will be
    repeated.
    """

    def __init__(self, out: Path, step: int, tensorboard: bool = True) -> None:
        self.path, self.samples_dir = out / "log.jsonl", out / "samples"
        if self.path.exists():
            lines = [line for line in read_log(self.path) if line["step"] <= step]
            self.path.write_text("".join(json.dumps(line) + "\n" for line in lines), encoding="utf-8")
        self._file = self.path.open("a", encoding="utf-8")
        self._board = _open_tensorboard(out / "tensorboard", step) if tensorboard else None

    def __enter__(self) -> RunLog:
        return self

    def __exit__(self, *_: object) -> None:
        self._file.close()
        if self._board is not None:
            self._board.close()

    def scalars(self, step: int, values: Mapping[str, float]) -> None:
        """Append one line, {"step": …, name: value, …}."""
        self._file.write(json.dumps({"step": step, **values}) + "\n")
        self._file.flush()
        if self._board is not None:
            for name, value in values.items():
                self._board.add_scalar(name, value, step)

    def samples(self, step: int, sheet: Tensor) -> None:
        """Write a sample grid, [3, H, W] in [0, 1], to samples/STEP.png and to TensorBoard."""
        save_png(sheet, self.samples_dir / f"{step:07d}.png")
        if self._board is not None:
            self._board.add_image("samples", to_pixels(sheet.detach().float().cpu()), step)


def read_log(path: Path) -> list[dict[str, float]]:
    """Parse a log.jsonl, skipping any line that a crash left incomplete."""
    lines = []
    for line in path.read_text(encoding="utf-8").splitlines():
        try:
            lines.append(json.loads(line))
        except json.JSONDecodeError:
            continue
    return lines


def last_step(out: Path) -> int:
    """The last step that the run in `out` has logged; 0 if there is none."""
    log = read_log(out / "log.jsonl") if (out / "log.jsonl").is_file() else []
    return int(log[-1]["step"]) if log else 0


def grid(rows: Sequence[Tensor], gap: int = 2) -> Tensor:
    """Arrange images of equal size on a white background, one tensor per row.

    Args:
        rows: each [N, 3, H, W] float in [0, 1]; the rows may differ in N.
        gap: white pixels between images.

    Returns:
        [3, R·(H + gap) − gap, max N·(W + gap) − gap] float in [0, 1], on the CPU.
    """
    height, width = rows[0].shape[-2:]
    columns = max(len(row) for row in rows)
    sheet = torch.ones(3, len(rows) * (height + gap) - gap, columns * (width + gap) - gap)
    for i, row in enumerate(rows):
        for j, image in enumerate(row.detach().float().cpu().clamp(0, 1)):
            top, left = i * (height + gap), j * (width + gap)
            sheet[:, top : top + height, left : left + width] = image
    return sheet


def save_png(image: Tensor, path: Path) -> None:
    """Write [3, H, W] float in [0, 1] as an 8-bit PNG, creating its folder."""
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(cv2.imencode(".png", to_bgr(image))[1].tobytes())


def to_bgr(image: Tensor) -> NDArray[Any]:
    """Convert RGB [3, H, W] float in [0, 1] to OpenCV's uint8 BGR [H, W, 3]."""
    return to_pixels(image.detach().cpu()).flip(0).permute(1, 2, 0).contiguous().numpy()


def _open_tensorboard(folder: Path, step: int) -> Any:
    try:
        from torch.utils.tensorboard import SummaryWriter
    except ImportError:
        _log.info(
            "TensorBoard is not installed, so losses are written only to log.jsonl; to add it: %s",
            install_command("train"),
        )
        return None
    return SummaryWriter(str(folder), purge_step=step + 1)

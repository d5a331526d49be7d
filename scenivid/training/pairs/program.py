"""Generates pairs batch by batch: scores them, writes the selected ones, and lists all in a manifest."""

from __future__ import annotations

import json
import logging
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import cv2
import torch
from torch import Tensor

from scenivid.errors import DataError
from scenivid.machine.atomic import write_file
from scenivid.machine.text import read_json_lines, read_text
from scenivid.training.data.datasets import PAIRS_VERSION
from scenivid.training.pairs.diffusion import is_blank
from scenivid.training.pairs.recipe import Recipe
from scenivid.training.pairs.segmenters import PairSegmenter
from scenivid.training.pairs.selection import Calibration, passes, score_pairs
from scenivid.training.pairs.sources import CachedPairs, PairProvider
from scenivid.training.run.distributed import World
from scenivid.training.run.log import grid, save_png, to_bgr
from scenivid.training.run.program import Stateful
from scenivid.training.run.random_state import generator

_log = logging.getLogger(__name__)
_SHEET_PAIRS = 32
"""Pairs on a contact sheet."""
_MANIFEST = "manifest.jsonl"
_PART = ".manifest-{}.jsonl"


class _ProcessCount:
    """Checkpointed process count. It determines how the candidates are divided, so it must not change."""

    def __init__(self, size: int) -> None:
        self.size = size

    def state_dict(self) -> dict[str, int]:
        return {"count": self.size}

    def load_state_dict(self, state: Mapping[str, int]) -> None:
        if state["count"] != self.size:
            raise ValueError(
                f"this run now has {self.size} processes, but was started with {state['count']}: resume with "
                "the same number"
            )


class PairsProgram:
    """A `Program` in which step i of process r of R generates and writes the pairs from (i·R + r)·batch.

    Each process writes its own part of the manifest, and `finish` merges them. Several machines therefore
    need a shared output folder.
    """

    def __init__(
        self,
        recipe: Recipe,
        source: PairProvider,
        segmenter: PairSegmenter | None,
        calibration: Calibration | None,
        out: Path,
        candidates: int,
        world: World,
        provenance: Mapping[str, Sequence[str]],
    ) -> None:
        """`provenance` is written into each line of the manifest."""
        self.recipe, self.source, self.segmenter, self.world = recipe, source, segmenter, world
        self.calibration, self.out, self.candidates = calibration, out, candidates
        self.steps = -(-candidates // (recipe.batch * self.world.size))
        self._manifest = out / (_MANIFEST if world.size == 1 else _PART.format(world.rank))
        self._truncated = False
        self._provenance = {key: value for key, value in provenance.items() if value}

    def state(self) -> Mapping[str, Stateful]:
        """Only the process count is saved, since a pair depends only on its index."""
        return {"processes": _ProcessCount(self.world.size)}

    def step(self, index: int) -> Mapping[str, Tensor | float]:
        """Generate, score and write one batch of candidates."""
        first = (index * self.world.size + self.world.rank) * self.recipe.batch
        if not self._truncated:
            self._truncate(index * self.world.size * self.recipe.batch)
        count = min(self.recipe.batch, self.candidates - first)
        if count <= 0:  # the last step may have no work for some processes
            return self.world.mean_metrics(
                {"kept": 0.0} | ({"agreement": 0.0} if self.segmenter is not None else {})
            )
        real, anime = (side.cpu() for side in self.source.pairs(first, count))
        records = [self._row(first + i) for i in range(count)]
        if self.segmenter is not None and self.calibration is not None:
            scores = score_pairs(self.segmenter, real, anime)
            for number, (record, score) in enumerate(zip(records, scores, strict=True), first):
                record["agreement"], record["classes"] = round(score.agreement, 5), score.classes
                tie_break = float(torch.rand((), generator=generator(self.recipe.run.seed, 8, number)))
                record["kept"] = passes(score, self.calibration, self.recipe.selection, tie_break)
        for i, record in enumerate(records):
            record["kept"] = bool(record["kept"]) and not is_blank(anime[i])
            if record["kept"] or self.recipe.save_dropped:
                save_png(real[i], self.out / record["source"])
                save_png(anime[i], self.out / record["target"])
        with self._manifest.open("a", encoding="utf-8") as file:
            file.writelines(json.dumps(record) + "\n" for record in records)
        metrics: dict[str, Tensor | float] = {"kept": sum(bool(record["kept"]) for record in records) / count}
        if self.segmenter is not None:
            metrics["agreement"] = sum(record["agreement"] for record in records) / count
        return self.world.mean_metrics(metrics)

    def samples(self) -> Tensor | None:
        """Return None, since the contact sheets are written by `finish`."""
        return None

    def finish(self) -> None:
        """Merge the manifests of all processes, and write the contact sheets.

        Raises:
            DataError: no pair was kept.
        """
        if self.world.size > 1:
            parts = [self.out / _PART.format(rank) for rank in range(self.world.size)]
            lines = [line for part in parts if part.exists() for line in part.read_text("utf-8").splitlines()]
            lines.sort(key=lambda line: int(json.loads(line)["index"]))
            write_file(self.out / _MANIFEST, "".join(line + "\n" for line in lines))
        records = read_manifest(self.out)
        kept = [record for record in records if record["kept"]]
        _log.info("%d of %d candidate pairs were kept for training", len(kept), len(records))
        dropped = [record for record in records if not record["kept"]]
        for name, chosen in (("kept", kept), ("dropped", dropped)):
            up_to_date = (self.out / f"{name}.jpg").exists() and isinstance(self.source, CachedPairs)
            if chosen and not up_to_date:
                self._sheet([record["index"] for record in chosen], self.out / f"{name}.jpg")
        if records and not kept:
            raise DataError(
                f"none of the {len(records)} pairs passed the selection; see {self.out / 'dropped.jpg'} and "
                "lower selection.min_classes or raise selection.best_share, with another --out"
            )

    def _row(self, number: int) -> dict[str, Any]:
        name = f"{number:07d}.png"
        record: dict[str, object] = {"version": PAIRS_VERSION, "index": number}
        return record | {"source": f"real/{name}", "target": f"anime/{name}", "kept": True} | self._provenance

    def _truncate(self, first: int) -> None:
        """Remove the manifest's lines from pair `first` on, which a resumed run generates again."""
        if self._manifest.exists():
            lines = filter(str.strip, read_text(self._manifest).splitlines(keepends=True))
            done = [line for line in lines if line.endswith("\n") and json.loads(line)["index"] < first]
            write_file(self._manifest, "".join(done))
        self._truncated = True

    def _sheet(self, numbers: list[int], path: Path) -> None:
        """Write a contact sheet, four pairs per row, by regenerating an evenly spaced subset of `numbers`."""
        count = min(_SHEET_PAIRS, len(numbers))
        picked = [numbers[i * len(numbers) // count] for i in range(count)]
        images: list[Tensor] = []
        for number in picked:
            images += [side[0].cpu() for side in self.source.pairs(number, 1)]
        sheet = grid([torch.stack(images[i : i + 8]) for i in range(0, len(images), 8)])
        path.write_bytes(cv2.imencode(".jpg", to_bgr(sheet), [cv2.IMWRITE_JPEG_QUALITY, 88])[1].tobytes())


def read_manifest(folder: Path) -> list[dict[str, Any]]:
    """Read the records of all pairs in a folder, kept and dropped; empty if there is no manifest yet."""
    path = folder / _MANIFEST
    if not path.exists():
        return []
    return [record for _, record in read_json_lines(path)]


def models_in(folder: Path) -> tuple[str, ...]:
    """The models that the first pair of a folder was made with; empty where there is none, or no model."""
    for path in (folder / _MANIFEST, folder / _PART.format(0)):
        if path.exists():
            line, newline, _ = read_text(path).lstrip().partition("\n")
            if newline:  # otherwise the process was killed while writing it
                return tuple(json.loads(line).get("models", ()))
    return ()

"""`scenivid train pairs`: sample (real, anime) pairs, keep those whose segmentations agree, write a folder.

    out/real/0000012.png  out/anime/0000012.png      kept pairs (and dropped ones, with save_dropped)
    out/manifest.jsonl                               {"source", "target", "kept", "agreement", "classes"}
    out/calibration.json                             the threshold and the statistics behind it
    out/kept.jpg  out/dropped.jpg                    contact sheets

`scenivid train translator` reads this folder directly. Lines also name the "models" of diffusion, and weights
whose licences make the pairs "non_commercial".
"""

from __future__ import annotations

import json
import logging
from collections.abc import Callable, Container, Mapping, Sequence
from dataclasses import asdict, dataclass, replace
from functools import partial
from pathlib import Path
from typing import Any, Literal

import cv2
import torch
from torch import Tensor

from scenivid.errors import ConfigError, DataError
from scenivid.machine.atomic import write_file
from scenivid.machine.devices import resolve_device
from scenivid.styles.licensing import PAIRS_KEY, non_commercial
from scenivid.styles.paths import find_local
from scenivid.styles.stylizer import stylize_images
from scenivid.styles.zoo import load_style
from scenivid.training.data.datasets import MANIFEST, PAIRS_VERSION, Augment, ImageSet, read_manifest
from scenivid.training.data.images import scan
from scenivid.training.painter.painter import paint_composed
from scenivid.training.painter.styles import painter_style
from scenivid.training.pairs.diffusion import (
    DiffusionPairs,
    DiffusionSettings,
    check_diffusers,
    is_blank,
    missing_models,
    models_of,
    non_commercial_models,
    open_pipeline,
    pin_revisions,
)
from scenivid.training.pairs.segmenters import (
    PairSegmenter,
    SegmenterName,
    import_transformers,
    open_segmenter,
)
from scenivid.training.pairs.selection import Calibration, SelectionSettings, calibrate, passes, score_pairs
from scenivid.training.pairs.sources import (
    CachedPairs,
    FolderPairs,
    PairProvider,
    SourceName,
    StyleGanPairs,
    StyleGanSettings,
    StylizedPairs,
)
from scenivid.training.recipe import RunSettings, changeable
from scenivid.training.run.distributed import World, open_world
from scenivid.training.run.log import grid, save_png, to_bgr
from scenivid.training.run.loop import Progress, train
from scenivid.training.run.prerequisites import (
    RequiredWeights,
    fetch_weights,
    open_if_present,
    report_missing_packages,
    report_missing_weights,
)
from scenivid.training.run.program import Stateful
from scenivid.training.run.random_state import generator
from scenivid.training.stylegan.network import load_generator
from scenivid.weights.catalogue import DEEPLAB, DINO, MASK2FORMER

_log = logging.getLogger(__name__)

CACHE_FOLDER = ".made"
"""Subfolder that caches the pairs from a diffusion model until the run finishes."""
_SHEET_PAIRS = 32
"""Pairs on a contact sheet."""
_PART = ".manifest-{}.jsonl"
"""The part of the manifest that one of several processes writes."""


@dataclass(frozen=True)
class PhotoSettings:
    """Pairs made by stylizing photographs with the procedural painter, a style or a diffusion model."""

    photos: Path = Path("data/open/photos")
    size: int = 256
    """Side of a crop in px; for a folder of pairs, too."""
    zoom_min: float = 1.0
    zoom_max: float = 1.5
    style: str = "aozora"
    """The procedural painter's style for `pairs = "painter"`, or any style for `pairs = "redraw"`."""


@dataclass(frozen=True)
class Recipe:
    """Settings of one set of pairs. `run.steps` is ignored: `candidates` sets the amount of work."""

    program: Literal["pairs"] = "pairs"
    run: RunSettings = RunSettings(sample_every=0)
    pairs: SourceName = "stylegan"
    candidates: int = 50_000
    """Number of pairs that are generated before selection."""
    batch: int = 16
    stylegan: StyleGanSettings = StyleGanSettings()
    photo: PhotoSettings = PhotoSettings()
    diffusion: DiffusionSettings = DiffusionSettings()
    folder: Path = Path("data/pairs")
    """The user's own pairs, for `pairs = "folder"`."""
    segmenter: SegmenterName | Literal["none"] = "mask2former"
    """"none" keeps every pair."""
    segmenter_weights: Path | None = None
    selection: SelectionSettings = SelectionSettings()
    save_dropped: bool = changeable(False)
    """Whether to write the images of dropped pairs as well; the manifest marks them."""

    def __post_init__(self) -> None:
        if self.candidates < 1 or self.batch < 1:
            raise ConfigError("pairs: candidates and batch must be at least 1")


def open_source(recipe: Recipe, device: torch.device) -> PairProvider:
    """Open the provider that `recipe.pairs` names.

    Raises:
        ConfigError: `recipe.photo.style` is unknown.
    """
    photo, gan, seed = recipe.photo, recipe.stylegan, recipe.run.seed
    if recipe.pairs == "stylegan":
        source, target = (
            load_generator(p).to(device).requires_grad_(False) for p in (gan.source, gan.target)
        )
        return StyleGanPairs(source, target, gan, seed)
    augment = Augment(photo.size, photo.zoom_min, photo.zoom_max)
    if recipe.pairs == "folder":
        return FolderPairs(recipe.folder, photo.size)
    if recipe.pairs == "diffusers":
        photos = ImageSet(scan(photo.photos), replace(augment, size=recipe.diffusion.side), seed)
        pipeline = open_pipeline(recipe.diffusion, device)
        return DiffusionPairs(photos, pipeline, recipe.diffusion, photo.size, seed)
    photos = ImageSet(scan(photo.photos), augment, seed)
    if recipe.pairs == "painter":
        stylize = partial(paint_composed, style=painter_style(photo.style))
    else:
        stylize = partial(stylize_images, load_style(photo.style, device))
    return StylizedPairs(photos, stylize, device)


def input_paths(recipe: Recipe) -> tuple[Path, ...]:
    """The files and folders that `open_source` reads."""
    if recipe.pairs == "stylegan":
        return recipe.stylegan.source, recipe.stylegan.target
    return (recipe.folder if recipe.pairs == "folder" else recipe.photo.photos,)


def run(
    recipe: Recipe,
    out: Path,
    *,
    minutes: float | None = None,
    dry_run: bool = False,
    progress: Callable[[Progress], None] | None = None,
) -> Path:
    """Generate the pairs, or resume, and return `out`, the folder that holds them.

    Raises:
        CheckpointError, DependencyError: the source or the segmenter is unavailable.
        DataError: no pair was kept, or the input folder has none.
    """
    if dry_run:
        plan(recipe)
        return out
    world = open_world()
    fetch_weights(weights_of(recipe))
    pinned = recipe
    if recipe.pairs == "diffusers":
        pinned = replace(recipe, diffusion=pin_revisions(recipe.diffusion, models_in(out)))
        check_diffusers(pinned.diffusion)
    source = open_source(pinned, world.device)
    segmenter = None
    if recipe.segmenter != "none":
        segmenter = open_segmenter(recipe.segmenter, world.device, recipe.segmenter_weights)
    models: tuple[str, ...] = ()
    if recipe.pairs == "diffusers":
        models = models_of(pinned.diffusion)  # known only now that `open_source` has downloaded them
        source = CachedPairs(source, out / CACHE_FOLDER)
    style = find_local(recipe.photo.style) if recipe.pairs == "redraw" else None
    restricted = non_commercial((weights for weights, _ in weights_of(recipe)), (*input_paths(recipe), style))
    restricted += non_commercial_models(models)
    if restricted:
        _log.warning("no commercial use of these pairs: made with %s", ", ".join(restricted))
    provenance = {"models": models, PAIRS_KEY: restricted}
    candidates = min(recipe.candidates, len(source)) if isinstance(source, FolderPairs) else recipe.candidates
    _log.info("%d candidates from %s, segmenter %s", candidates, recipe.pairs, recipe.segmenter)
    out.mkdir(parents=True, exist_ok=True)
    calibration = None
    if segmenter is not None:
        path = out / "calibration.json"
        if world.rank == 0:
            open_calibration(recipe, path, source, segmenter, candidates)
        world.wait()
        calibration = open_calibration(recipe, path, source, segmenter, candidates)
    program = PairsProgram(recipe, source, segmenter, calibration, out, candidates, world, provenance)
    settings = replace(recipe.run, steps=program.steps, sample_every=0)
    outcome = train(program, recipe, out, settings, minutes=minutes, progress=progress, world=world)
    world.wait()
    if world.rank == 0:
        program.finish()
        if isinstance(source, CachedPairs) and outcome.finished:
            source.clear()
    world.wait()
    return out


def weights_of(recipe: Recipe) -> list[RequiredWeights]:
    """Published weights that the segmenter needs.

    Raises:
        DependencyError: the package that runs them is missing.
    """
    if recipe.segmenter == "mask2former":
        import_transformers()
    published = {"dino": DINO, "mask2former": MASK2FORMER, "deeplab": DEEPLAB}.get(recipe.segmenter)
    return [] if published is None else [(published, recipe.segmenter_weights)]


def plan(recipe: Recipe, pending: Container[Path] = ()) -> None:
    """Dry run: check the inputs, and log what is missing. No diffusion model is loaded."""
    if recipe.pairs == "diffusers":
        images = open_if_present("photographs", partial(scan, recipe.photo.photos), recipe.photo.photos)
        if images is not None:
            _log.info("%d photographs in %s", len(images), recipe.photo.photos)
        with report_missing_packages():
            for model in missing_models(recipe.diffusion):
                _log.warning("missing: %s would be downloaded from Hugging Face", model)
    else:
        open_provider = partial(open_source, recipe, resolve_device("auto"))
        provider = open_if_present("source of pairs", open_provider, *input_paths(recipe), pending=pending)
        if provider is not None:
            provider.pairs(0, 1)
    with report_missing_packages():
        report_missing_weights(weights_of(recipe))
    _log.info("%d candidates of %s, segmenter %s", recipe.candidates, recipe.pairs, recipe.segmenter)


def open_calibration(
    recipe: Recipe, path: Path, source: PairProvider, segmenter: PairSegmenter, candidates: int
) -> Calibration:
    """Read the calibration from `path`, or compute it from the first pairs and write it there."""
    if path.exists():
        return Calibration(**json.loads(path.read_text(encoding="utf-8")))
    count, chunk = min(recipe.selection.calibration_pairs, candidates), recipe.batch
    parts = [source.pairs(i, min(chunk, count - i)) for i in range(0, count, chunk)]
    real, anime = (torch.cat([part[side] for part in parts]) for side in (0, 1))
    calibration = calibrate(segmenter, real, anime, recipe.selection, chunk)
    _log.info(
        "agreement: matched %.3f, mismatched %.3f, separation %.3f; threshold %.3f keeps %.0f %% and %.0f %%",
        calibration.matched_mean, calibration.mismatched_mean, calibration.separation,
        calibration.threshold, 100 * calibration.matched_kept, 100 * calibration.mismatched_kept,
    )  # fmt: skip
    path.write_text(json.dumps(asdict(calibration), indent=2) + "\n", encoding="utf-8")
    return calibration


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
        self._truncated = False
        self._provenance = {key: value for key, value in provenance.items() if value}

    def state(self) -> Mapping[str, Stateful]:
        """Only the process count is saved, since a pair depends only on its index."""
        return {"processes": _ProcessCount(self.world.size)}

    def step(self, index: int) -> Mapping[str, Tensor | float]:
        """Generate, score and write one batch of candidates."""
        first = (index * self.world.size + self.world.rank) * self.recipe.batch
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
        self._append(first, records)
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
            write_file(self.out / MANIFEST, "".join(line + "\n" for line in lines))
        records = read_manifest(self.out)
        kept = [record for record in records if record["kept"]]
        _log.info("%d of %d pairs kept", len(kept), len(records))
        dropped = [record for record in records if not record["kept"]]
        for name, chosen in (("kept", kept), ("dropped", dropped)):
            up_to_date = (self.out / f"{name}.jpg").exists() and isinstance(self.source, CachedPairs)
            if chosen and not up_to_date:
                self._sheet([record["index"] for record in chosen], self.out / f"{name}.jpg")
        if records and not kept:
            raise DataError(
                f"none of the {len(records)} pairs passed the selection; see {self.out / 'dropped.jpg'} and "
                "loosen selection.min_classes or selection.best_share"
            )

    def _row(self, number: int) -> dict[str, Any]:
        name = f"{number:07d}.png"
        record: dict[str, object] = {"version": PAIRS_VERSION, "index": number}
        return record | {"source": f"real/{name}", "target": f"anime/{name}", "kept": True} | self._provenance

    def _append(self, first: int, records: list[dict[str, Any]]) -> None:
        """Append to the manifest. The first call removes any lines written after the last checkpoint."""
        path = self.out / (MANIFEST if self.world.size == 1 else _PART.format(self.world.rank))
        if not self._truncated and path.exists():
            lines = path.read_text(encoding="utf-8").splitlines(keepends=True)
            done = [line for line in lines if line.endswith("\n") and json.loads(line)["index"] < first]
            write_file(path, "".join(done))
        self._truncated = True
        with path.open("a", encoding="utf-8") as file:
            file.writelines(json.dumps(record) + "\n" for record in records)

    def _sheet(self, numbers: list[int], path: Path) -> None:
        """Write a contact sheet, four pairs per row, by regenerating an evenly spaced subset of `numbers`."""
        count = min(_SHEET_PAIRS, len(numbers))
        picked = [numbers[i * len(numbers) // count] for i in range(count)]
        images: list[Tensor] = []
        for number in picked:
            images += [side[0].cpu() for side in self.source.pairs(number, 1)]
        sheet = grid([torch.stack(images[i : i + 8]) for i in range(0, len(images), 8)])
        path.write_bytes(cv2.imencode(".jpg", to_bgr(sheet), [cv2.IMWRITE_JPEG_QUALITY, 88])[1].tobytes())


def models_in(folder: Path) -> tuple[str, ...]:
    """The models that the first pair of a folder was made with; empty where there is none, or no model."""
    for path in (folder / MANIFEST, folder / _PART.format(0)):
        if path.exists():
            with path.open(encoding="utf-8") as file:
                line = file.readline()
            if line.endswith("\n"):  # otherwise the process was killed while writing it
                return tuple(json.loads(line).get("models", ()))
    return ()


class _ProcessCount:
    """Checkpointed process count. It determines how the candidates are divided, so it must not change."""

    def __init__(self, size: int) -> None:
        self.size = size

    def state_dict(self) -> dict[str, int]:
        return {"count": self.size}

    def load_state_dict(self, state: Mapping[str, int]) -> None:
        if state["count"] != self.size:
            raise ValueError(
                f"started with {state['count']} processes, now {self.size}: resume with the same number"
            )

"""Pseudo pairs (views of photographs and the painter's versions): their disk cache, and training crops.

Painting is slow, so it is done in chunks that are memory-mapped in order. A network can start training on the
first few hundred pairs while another process paints the rest.
"""

from __future__ import annotations

import hashlib
import json
import logging
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass
from pathlib import Path

import cv2
import numpy as np
import torch
from torch import Tensor

from scenivid.errors import DataError, OutputError
from scenivid.machine.atomic import atomic_write
from scenivid.machine.devices import resolve_device
from scenivid.pixels import to_float, to_pixels
from scenivid.styles.paths import find_local
from scenivid.styles.zoo import load_style
from scenivid.training.data.files import ImageEntry
from scenivid.training.data.images import decode, keep_decodable, scan
from scenivid.training.painter.painter import paint
from scenivid.training.painter.styles import painter_style
from scenivid.training.painter.views import BORDER, PairSettings, sample_view
from scenivid.training.run.image_record import fingerprint, read_record, write_record
from scenivid.training.run.random_state import generator

_log = logging.getLogger(__name__)
CHUNK = 8
"""Pairs painted at once and stored in one file."""


class StyleTeacher:
    """Any style, by name or file, as a replacement for the procedural painter.

    Raises:
        ScenividError: as `load_style`.
    """

    def __init__(self, path: Path) -> None:
        self.device = resolve_device("auto")
        self.style = load_style(str(path), self.device, "fp32", smoothing=0.0)
        self.key = hashlib.sha256((find_local(str(path)) or path).read_bytes()).hexdigest()
        """Identifies the weights in the key of the cache."""

    @torch.no_grad()
    def paint(self, rgb: Tensor) -> Tensor:
        """Like `painter.paint`; the line field is empty if the style outputs none."""
        output = self.style.translate(rgb.to(self.device), [True] * len(rgb), None, None)[0].float()
        return output if output.shape[1] == 4 else torch.cat([output, torch.zeros_like(output[:, :1])], 1)


class PairStore:
    """A disk cache of painted views of photographs, in a fixed, shuffled order."""

    def __init__(
        self,
        photos: Path,
        style: str,
        settings: PairSettings,
        seed: int,
        cache: Path,
        strength: float = 1.0,
        every: int = 1,
        teacher: StyleTeacher | None = None,
        device: torch.device | str = "cpu",
        entries: Sequence[ImageEntry] = (),
    ) -> None:
        """Open or create the cache folder for these settings.

        Args:
            every: 2 paints every second view, and so on; 1 paints all of them.
            teacher: replaces the procedural painter; it works only at full strength.
            entries: those of another store of these photographs, which saves decoding them again.

        Raises:
            DataError: no usable photographs.
            ConfigError: no such style.
        """
        self.entries = entries or keep_decodable(scan(photos, min_side=64))
        if not self.entries:
            raise DataError(f"{photos} contains no usable image: replace the damaged files")
        self.style, self.settings, self.seed, self.strength = painter_style(style), settings, seed, strength
        names = [entry.name for entry in self.entries]
        self.teacher, self.device = teacher, device
        # Existing caches are keyed by the parameters with the prefix "Look".
        painter = repr(self.style).replace("PainterStyle", "Look") if teacher is None else teacher.key
        key = json.dumps([style, strength, painter, asdict(settings), seed, names, every])
        self.folder = _open_cache(cache / f"{style}-{hashlib.sha256(key.encode()).hexdigest()[:12]}", photos)
        jobs = [(n, v) for n, name in enumerate(names) for v in range(settings.views_of(name))]
        order = torch.randperm(len(jobs), generator=generator(seed, 30)).tolist()
        self.jobs = [jobs[index] for index in order][::every]
        self._chunks: list[Tensor] = []

    @property
    def count(self) -> int:
        """Number of chunks once everything is painted."""
        return -(-len(self.jobs) // CHUNK)

    def paint(self, number: int) -> None:
        """Paint chunk `number` unless it is cached."""
        path = self.folder / f"{number:05d}.npy"
        if path.exists():
            return
        jobs = self.jobs[CHUNK * number : CHUNK * (number + 1)]
        views = [
            sample_view(np.asarray(decode(self.entries[n])), self.settings, self.seed, n, v) for n, v in jobs
        ]
        sources = torch.stack(views)
        images = to_float(sources.to(self.device))
        if self.teacher is None:
            painting = paint(images, self.style, self.strength)
        else:
            painting = self.teacher.paint(images)
        chunk = torch.cat([sources, to_pixels(painting).cpu()], 1)
        with atomic_write(path) as part, part.open("wb") as file:
            np.save(file, chunk[..., BORDER:-BORDER, BORDER:-BORDER].contiguous().numpy())
        _log.info("generated %d of %d training pairs", CHUNK * number + len(jobs), len(self.jobs))

    def pairs(self) -> list[Tensor]:
        """The pairs up to the first missing chunk, uint8 [7, S, S] each: source RGB, flat RGB and lines."""
        for number in range(len(self._chunks), self.count):
            path = self.folder / f"{number:05d}.npy"
            if not path.exists():
                break
            self._chunks.append(torch.from_numpy(np.load(path, mmap_mode="c")))
        return [pair for chunk in self._chunks for pair in chunk]


def paint_all(stores: Sequence[PairStore], fraction: float = 1.0, shard: tuple[int, int] = (0, 1)) -> None:
    """Paint the first `fraction` of every store, interleaved. `shard` is (rank, number of processes)."""
    jobs = [
        ((number + 0.5) / store.count, store, number) for store in stores for number in range(store.count)
    ]
    for progress, store, number in sorted(jobs, key=lambda job: job[0])[shard[0] :: shard[1]]:
        if progress <= fraction:
            store.paint(number)


@dataclass(frozen=True)
class Degradation:
    """Defects of cameras and codecs that are added to the input, but not to the target."""

    blur: float = 0.3
    """Fraction of the crops that are blurred."""
    sigma: float = 1.1
    """Largest standard deviation of that blur, in pixels."""
    jpeg: float = 0.5
    """Fraction of the crops that are compressed."""
    quality: tuple[float, ...] = (30.0, 95.0)
    noise: float = 4.0
    """Largest standard deviation of noise in half of the crops, in levels of 255; the other half has none."""
    grain: float = 0.08
    """Fraction of the crops with coarse noise of three times that level, as from a phone in low light."""


@dataclass(frozen=True, eq=False)
class PairCrops:
    """An endless sequence of crops, for `BatchStream`: crop i is a function of (seed, i)."""

    pairs: Mapping[float, Sequence[Tensor]]
    """The result of `PairStore.pairs` for each strength."""
    every: int
    """Every n-th step trains one of the strengths below 1, in rotation."""
    degrade: Degradation
    side: int
    """Side of a crop, in pixels; at most that of a pair."""
    batch: int
    """Crops per step, over all processes."""
    seed: int

    def strength(self, step: int) -> float:
        """The strength that a step trains; 1 if the scheduled one has no pairs yet."""
        lower = [strength for strength in self.pairs if strength != 1]
        if not lower or step % self.every != self.every - 1:
            return 1.0
        scheduled = lower[step // self.every % len(lower)]
        return scheduled if len(self.pairs[scheduled]) else 1.0

    def __getitem__(self, index: int) -> dict[str, Tensor]:
        """The degraded source, float [3, C, C] in [0, 1], and its target, uint8 [4, C, C]."""
        pairs = self.pairs[self.strength(index // self.batch)]
        random = generator(self.seed, 32, index)
        number, top, left, flip = torch.rand(4, generator=random, dtype=torch.float64).tolist()
        offsets = pairs[0].shape[-1] - self.side + 1
        y, x = int(top * offsets), int(left * offsets)
        pair = pairs[int(number * len(pairs))][:, y : y + self.side, x : x + self.side]
        pair = pair.flip(-1) if flip < 0.5 else pair
        return {"source": apply_degradation(pair[:3], self.degrade, random), "target": pair[3:].contiguous()}


def apply_degradation(pixels: Tensor, degrade: Degradation, random: torch.Generator) -> Tensor:
    """Add blur, noise and JPEG compression, in that order: uint8 [3, C, C] → float in [0, 1]."""
    blur, sigma, jpeg, quality, level, grain = torch.rand(6, generator=random).tolist()
    image = np.ascontiguousarray(pixels.permute(1, 2, 0).numpy())
    if blur < degrade.blur:
        image = cv2.GaussianBlur(image, (0, 0), 0.3 + (degrade.sigma - 0.3) * sigma)
    amount = degrade.noise * max(2 * level - 1, 0.0)
    if amount or grain < degrade.grain:
        noise = np.random.default_rng(int(sigma * 2**31)).normal(0, 1, image.shape).astype(np.float32)
        if grain < degrade.grain:
            amount = 3 * degrade.noise * (0.3 + 0.7 * level)
            coarse = cv2.resize(noise[::3, ::3], image.shape[1::-1], interpolation=cv2.INTER_LINEAR)
            noise = 0.6 * noise + 0.8 * coarse
        image = np.clip(image + amount * noise + 0.5, 0, 255).astype(np.uint8)
    if jpeg < degrade.jpeg:
        low, high = degrade.quality
        flags = [cv2.IMWRITE_JPEG_QUALITY, round(low + (high - low) * quality)]
        _, coded = cv2.imencode(".jpg", image[..., ::-1], flags)
        decoded = cv2.imdecode(coded, cv2.IMREAD_COLOR)
        assert decoded is not None, "a JPEG just encoded can be decoded"
        image = np.ascontiguousarray(decoded[..., ::-1])
    return to_float(torch.from_numpy(np.ascontiguousarray(image)).permute(2, 0, 1).to(torch.uint8))


def _open_cache(folder: Path, photos: Path) -> Path:
    """Create and return `folder`, or another one if it was painted from other photos of the same names."""
    current = {"photos": fingerprint(photos)}
    recorded = read_record(folder)
    if recorded and recorded != current:
        folder = folder.with_name(f"{folder.name}-{current['photos'][:12]}")
    folder.mkdir(parents=True, exist_ok=True)
    if not recorded:
        with suppress(OSError, OutputError):  # a finished cache may be read-only
            write_record(folder, current)
    return folder

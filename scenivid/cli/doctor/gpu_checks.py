"""The checks of `scenivid doctor --gpu`. All their data comes from one clip."""

from __future__ import annotations

import logging
from collections.abc import Callable, Generator
from contextlib import closing
from dataclasses import dataclass, replace
from functools import partial
from itertools import islice, pairwise
from pathlib import Path

import cv2
import numpy as np
from PIL import Image, ImageOps

from scenivid.engine.analysis.store import forget_source
from scenivid.engine.model_cache import ModelCache
from scenivid.engine.run import stylize, stylize_cached
from scenivid.engine.run_setup import RunSetup
from scenivid.engine.settings import StylizeSettings
from scenivid.machine.paths import SAMPLE_CLIP
from scenivid.notes import Note
from scenivid.options import PLAIN_STYLE, SCENE_STYLE
from scenivid.pixels import Clip, Pixels, interleave
from scenivid.video.open import open_video, probe
from scenivid.video.writing.writer import WriterSettings, open_writer

_TRAINING_STAGES = ("stylegan", "finetune", "pairs", "translator", "lite")
"""The stages of the `smoke` chain. Each reads the output of the one before it."""
_TRAINING_STEPS = 2
"""The second step is the first that uses updated weights and the optimizer's state."""
_TRAINING_IMAGES = 8
"""Enough for two batches."""
_POSTER_BITS = 2
"""Bits per channel of the posterized frames that serve as paintings."""


class CheckFailed(Exception):
    """The result is wrong. The arguments are the lines to report."""


class CheckIncomplete(Exception):
    """A fallback replaced a part that should have been tested. The arguments are the lines to report."""


@dataclass(frozen=True)
class Check:
    """One check, which can be pickled for a worker."""

    name: str
    run: Callable[[Path], list[str]]
    """Takes a folder that all checks share, and returns the lines to report. It raises unless it passes."""
    needs: str | None = None
    """The name of the check whose output it reads."""


@dataclass(frozen=True)
class _Comparison:
    """A run on both devices, and how far its results may differ."""

    settings: StylizeSettings
    frames: int
    min_first_psnr_db: float
    """For the first frame, which doesn't depend on the optical flow."""
    min_psnr_db: float


_PLAIN = _Comparison(
    StylizeSettings(PLAIN_STYLE, codec="ffv1"),
    frames=36,  # more than the largest automatic batch, so that one batch is full and another continues it
    min_first_psnr_db=36.0,  # in bf16, the simulated device has 48 dB
    min_psnr_db=27.0,  # one run follows RAFT and the other DIS; unstylized frames have 24 dB
)
_DEFAULT = _Comparison(
    StylizeSettings(SCENE_STYLE, quality="best", flow="dis", batch=2, codec="h264", crf=0, encoder="cpu"),
    frames=6,  # enough for a second run of the people parser
    min_first_psnr_db=35.0,  # the simulated device has 45 dB
    min_psnr_db=30.0,  # it has 36 dB, and unstylized frames have 20 dB
)
"""The part of the default style that runs on a GPU; its faces and its sky are drawn by the CPU.
Only the best quality has no inbetweens on a CPU. Both runs use DIS, since strokes slip with the flow.
Lossless H.264 includes the GPU's conversion to YUV."""


def list_checks(clip: Path = SAMPLE_CLIP) -> list[Check]:
    """Return all checks in order, for a landscape `clip`."""
    training = [
        Check(f"train {stage}", partial(_train, clip, str(stage)), previous and f"train {previous}")
        for previous, stage in pairwise([None, *_TRAINING_STAGES])
    ]
    return [
        Check("landscape video", partial(_compare_devices, clip, _PLAIN, square=False)),
        Check("square video", partial(_compare_devices, clip, _PLAIN, square=True)),
        Check("drawing", partial(_compare_devices, clip, _DEFAULT, square=False)),
        Check("speed", partial(_measure_speed, clip)),
        *training,
    ]


def _compare_devices(clip: Path, comparison: _Comparison, folder: Path, square: bool) -> list[str]:
    """Stylize the same frames on the GPU and on the CPU, and compare the results."""
    source = folder / "source.mp4"
    _write_excerpt(clip, source, comparison.frames, square)
    settings = replace(comparison.settings, overwrite=True)
    gpu = stylize(source, folder / "gpu.mkv", settings, device="cuda")
    cpu = stylize(source, folder / "cpu.mkv", settings, device="cpu")
    setup = RunSetup.of(settings, gpu.settings)
    lines = [f"{setup}, {gpu.settings['precision']}, batch {gpu.settings['batch']}"]
    lines += [note for note in gpu.notes if note not in cpu.notes]
    if gpu.frames != cpu.frames:
        raise CheckFailed(f"the GPU wrote {gpu.frames} frames, and the CPU {cpu.frames}", *lines)
    pairs = zip(_read_frames(gpu.output), _read_frames(cpu.output), strict=True)
    psnrs_db = [cv2.PSNR(*pair) for pair in pairs]
    lines.append(
        f"PSNR against the CPU: {psnrs_db[0]:.1f} dB in the first frame"
        f" (minimum {comparison.min_first_psnr_db:g}),"
        f" {min(psnrs_db):.1f} dB in the worst of {gpu.frames} (minimum {comparison.min_psnr_db:g})"
    )
    if psnrs_db[0] < comparison.min_first_psnr_db or min(psnrs_db) < comparison.min_psnr_db:
        raise CheckFailed(*lines)
    used = {
        "RAFT": setup.flow.startswith("raft") or settings.flow == "dis",
        "decord": setup.decoder == "decord" and not any(Note.DECODER_FALLBACK in note for note in gpu.notes),
    }
    if untested := [name for name in used if not used[name]]:
        raise CheckIncomplete(f"{' and '.join(untested)} could not be tested", *lines)
    return lines


def _measure_speed(clip: Path, folder: Path) -> list[str]:
    """Time a whole run with the default encoder, after one that loads the model and warms up the GPU."""
    settings = StylizeSettings(device="cuda", overwrite=True)
    run = partial(stylize_cached, ModelCache(), clip, folder / "speed.mp4", settings)
    run()
    forget_source(clip)
    report = run()
    info = probe(report.output)
    stages = (f"{name} {1000 * seconds / report.frames:.1f}" for name, seconds in report.timings.items())
    return [
        f"{RunSetup.of(settings, report.settings)}, encoding with {report.settings['encoder']}",
        *report.notes,
        f"{report.fps:.1f} fps for {report.frames} frames of {info.width}x{info.height}, including startup",
        f"ms per frame on the host: {', '.join(stages)}",
    ]


def _train(clip: Path, stage: str, folder: Path) -> list[str]:
    """Take a few steps of one stage of the `smoke` chain, in mixed precision where the stage offers it."""
    from scenivid.training.chain.recipe import Recipe, preset, stage_recipes
    from scenivid.training.programs import program_of
    from scenivid.training.recipe import load_recipe
    from scenivid.training.run.loop import Progress

    overrides = [f"{table}.precision=bf16" for table in ("stylegan.gan", "finetune.gan", "translator")]
    chain = load_recipe(Recipe, preset("smoke"), overrides)
    chain = replace(chain, photos=folder / "photos", anime=folder / "paintings")
    if not chain.photos.exists():
        _write_training_images(clip, chain.photos, chain.anime)
    recipe = stage_recipes(chain, folder)[stage]
    if stage == "pairs":
        recipe = replace(recipe, candidates=_TRAINING_STEPS * recipe.batch)
    else:
        recipe = replace(recipe, run=replace(recipe.run, steps=_TRAINING_STEPS, log_every=1))
    updates: list[Progress] = []
    logging.disable(logging.WARNING)  # a run this short warns that it has learned nothing
    try:
        program_of(recipe.program).run(recipe, folder / stage, progress=updates.append)
    finally:
        logging.disable(logging.NOTSET)
    if not updates or updates[-1].step < _TRAINING_STEPS:
        raise CheckFailed(f"it ended before step {_TRAINING_STEPS}")
    if invalid := [name for name, value in updates[-1].losses.items() if not np.isfinite(value)]:
        raise CheckFailed(f"these losses are not finite: {', '.join(invalid)}")
    return []


def _write_excerpt(clip: Path, output: Path, frames: int, square: bool) -> None:
    with open_video(clip) as reader:
        info = replace(reader.info, width=reader.info.height) if square else reader.info
        duration = frames / info.rate_hz
        with open_writer(output, info, WriterSettings(overwrite=True), duration=duration) as writer:
            for frame in islice(reader.clips(1), frames):
                writer.write(Clip(np.ascontiguousarray(frame.array[..., : info.width]), frame.pts))


def _write_training_images(clip: Path, photos: Path, paintings: Path) -> None:
    photos.mkdir()
    paintings.mkdir()
    with closing(_read_frames(clip)) as frames:
        for number, frame in enumerate(islice(frames, _TRAINING_IMAGES)):
            image = Image.fromarray(frame)
            image.save(photos / f"{number}.jpg")
            ImageOps.posterize(image, _POSTER_BITS).save(paintings / f"{number}.jpg")


def _read_frames(video: Path) -> Generator[Pixels, None, None]:
    """Yield each frame as RGB, [H, W, 3]."""
    with open_video(video) as reader:
        for frame in reader.clips(1):
            yield interleave(frame.array[0])

"""scenivid bench: time every stage and whole runs on this machine."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import click

from scenivid.cli import terminal
from scenivid.cli.command import Command
from scenivid.cli.options import (
    LOGGING_HEADINGS,
    build_settings,
    json_option,
    setting_option,
    shared_options,
)
from scenivid.cli.parameters import NonEmptyPath
from scenivid.machine import atomic

_HEADINGS = {
    "Measurement": "quick repeats clip",
    "Settings": "style device precision engine inference-size face-recognition",
    "Output": "plot",
    **LOGGING_HEADINGS,
}


@click.command("bench", cls=Command, examples=("scenivid bench --quick",), headings=_HEADINGS)
@setting_option("style")
@setting_option("device")
@setting_option("precision")
@setting_option("engine")
@setting_option("inference_size")
@shared_options("face-recognition")
@click.option("--quick", is_flag=True, help="Measure only a few frames at 640x360.")
@click.option(
    "--repeats",
    type=click.IntRange(1),
    default=1,
    show_default=True,
    help="Repeat each measurement and report the fastest.",
)
@click.option("--clip", type=NonEmptyPath(), metavar="FILE", help="Also measure the beginning of this video.")
@click.option(
    "--plot",
    "plot_path",
    type=NonEmptyPath(dir_okay=False),
    metavar="FILE.svg",
    help="Plot processing time against frame size.",
)
@json_option
def command(
    quick: bool, repeats: int, clip: Path | None, plot_path: Path | None, as_json: bool, **options: Any
) -> None:
    """Benchmark each stage and whole runs from 640x360 to 3840x2160, and the machine's peak FLOP/s."""
    from scenivid.cli.bench.measure import bench, plot
    from scenivid.engine.settings import merge_settings
    from scenivid.machine.processor import Processor
    from scenivid.progress import describe_duration

    privacy = build_settings({"face_recognition": options.pop("face_recognition")})
    settings = merge_settings(privacy, options)
    result = bench(settings, quick, lambda what: terminal.say(f"measuring {what}"), repeats, clip)
    if plot_path is not None:
        atomic.write_file(plot_path, plot(result))
    if as_json:
        click.echo(json.dumps(result.as_json()))
        return
    terminal.table(
        ("reference measurement", "", ""), [(s.name, f"{s.value:.1f}", s.unit) for s in result.yardsticks]
    )
    sizes = list(dict.fromkeys(timing.size for timing in result.timings))
    rows = []
    for stage in dict.fromkeys(timing.stage for timing in result.timings):
        cells = {
            t.size: f"{t.ms_per_frame:.1f} ({result.plane_copies(t):.0f})"
            for t in result.timings
            if t.stage == stage
        }
        rows.append((stage, *(cells.get(size, "") for size in sizes)))
    terminal.table(("stage, CPU ms per frame (in copies of one float plane)", *sizes), rows)
    runs = [(run.size, run) for run in result.runs]
    runs += [(f"{run.size} fp32", run) for run in result.runs_fp32]
    terminal.table(
        ("whole run", "CPU ms", "ms/MP", "x FFmpeg", "frames/s", "cores", "startup s", "peak MB"),
        [(name, f"{run.ms_per_frame:.0f}", f"{run.ms_per_frame / run.pixels * 1e6:.0f}",
          f"{run.ratio_to_ffmpeg:.1f}",
          f"{run.frames_per_s:.1f}", f"{run.cores_busy:.2f}", f"{run.start_s:.1f}", f"{run.peak_mb:.0f}")
         for name, run in runs],
    )  # fmt: skip
    if result.peak_share is not None:
        terminal.out(
            f"the network reaches {100 * result.peak_share:.0f} % of this machine's peak matrix "
            "multiplication speed"
        )
    machine = dict(result.machine)
    terminal.out(str(Processor(machine.pop("processor"), machine.pop("instructions"))))
    terminal.out(", ".join(f"{key} {value}" for key, value in machine.items()))
    terminal.out(result.describe_limit())
    reference = result.reference_run()
    minute = describe_duration(reference.minute_s)
    terminal.out(
        f"a minute of {reference.size.partition('x')[2]}p footage takes about {minute} on this machine"
    )

"""scenivid probe: print the properties of a video file."""

from __future__ import annotations

import json
import os
from collections.abc import Iterator
from dataclasses import asdict
from fractions import Fraction
from pathlib import Path
from typing import TYPE_CHECKING

import click

from scenivid.cli import terminal
from scenivid.cli.command import Command
from scenivid.cli.options import json_option, setting_option
from scenivid.cli.parameters import NonEmptyPath
from scenivid.errors import count_noun
from scenivid.video.reading.settings import ReadSettings

if TYPE_CHECKING:
    from scenivid.video.info import VideoInfo


@click.command("probe", cls=Command, examples=("scenivid probe examples/clip.mp4",))
@click.argument("file", type=NonEmptyPath())
@setting_option("max_pixels")
@json_option
def command(file: Path, max_pixels: int, as_json: bool) -> None:
    """Show the size, timing, colour properties and tracks of a video, an image or an image sequence."""
    from scenivid.video.open import probe

    info = probe(file, ReadSettings(max_pixels=max_pixels))
    if as_json:
        values = {key: value for key, value in asdict(info).items() if key not in _INTERNAL_FIELDS}
        del values["color"]["kept"]
        click.echo(json.dumps(values, default=_to_json))
    else:
        terminal.table(("property", "value"), _rows(info))


_INTERNAL_FIELDS = {"names", "order", "profiles"}
"""Fields of `VideoInfo` that are not printed."""


def _rows(info: VideoInfo) -> Iterator[tuple[str, str]]:
    """Yield the (name, value) rows of the properties that the file has."""
    from scenivid.video.side_data import SideData

    colour, aspect, sampling = info.color, info.sample_aspect, info.chroma
    yield "file", str(_to_json(info.path))
    yield "format", info.codec if info.names else f"{info.codec} in {info.container}"
    yield "size", f"{info.width}x{info.height}"
    if aspect != 1:
        yield "pixel aspect ratio", f"{aspect.numerator}:{aspect.denominator}"
    if info.rotation:
        yield "rotation", f"{info.rotation} degrees clockwise"
    if info.frames != 1:
        yield "frames", "unknown" if info.frames is None else str(info.frames)
        yield "frame rate", f"{float(info.rate_hz):.5g} fps"
        yield "duration", "unknown" if info.duration is None else f"{float(info.duration):.3f} s"
        yield "start time", f"{float(info.start):.3f} s"
        yield "time base", f"{info.time_base} s"
    if info.plays:
        yield "loop count", str(info.plays)
    sampling = ":".join(sampling) if sampling.isdecimal() else sampling
    yield "pixel format", f"{sampling}, {info.bit_depth} bits{', with alpha' if info.alpha else ''}"
    yield "colour matrix", f"{colour.matrix}{'' if colour.tagged else ' (assumed)'}"
    yield "colour range", "full" if colour.full_range else "limited"
    yield "colour primaries", colour.primaries
    yield "transfer function", f"{colour.transfer}{' (HDR)' if colour.hdr else ''}"
    if colour.hdr:
        yield "tone mapping", colour.tone_map
    yield from (("colour note", remark) for remark in colour.remarks)
    if levels := info.side_data.levels:
        (darkest, brightest), (max_cll, max_fall) = levels.luminance, levels.content
        yield (
            "HDR10",
            f"mastered for {darkest:g} to {brightest:g} cd/m2, MaxCLL {max_cll}, MaxFALL {max_fall}",
        )
    if metadata := info.side_data.without(SideData(levels)):
        yield "other metadata", ", ".join(metadata)
    for track in info.audio:
        language = f", {track.language}" if track.language else ""
        yield (
            "audio",
            f"{track.codec}, {count_noun(track.channels, 'channel')}, {track.sample_rate_hz} Hz{language}",
        )
    if info.subtitles:
        yield "subtitles", count_noun(info.subtitles, "track")


def _to_json(value: Fraction | Path) -> float | str:
    if isinstance(value, Fraction):
        return value.numerator if value.denominator == 1 else round(float(value), 6)
    return os.fsencode(value).decode(errors="backslashreplace")  # a name need not be valid UTF-8

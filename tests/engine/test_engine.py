"""The engine's invariants: nothing lost, nothing doubled, nothing left behind, whatever the settings."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from fractions import Fraction
from pathlib import Path
from typing import TYPE_CHECKING

import numpy as np
import pytest
from small_runs import FRAMES, IDENTITY, SMALL, Failing, random_style, read_array

from scenivid.engine import StylizeSettings, stylize
from scenivid.engine.build import Request, build
from scenivid.engine.chain import Chain
from scenivid.engine.clip_supply import expected_frames
from scenivid.errors import OutputError
from scenivid.machine.lazy import torch
from scenivid.pixels import Clip, Pixels
from scenivid.stages.pipeline import Stopwatch
from scenivid.stages.shots import SegmentLengths
from scenivid.styles.card import read_card
from scenivid.styles.paths import built_in_dir
from scenivid.styles.zoo import load_style
from scenivid.video.open import open_video
from scenivid.video.writing.writer import WriterSettings, open_writer

if TYPE_CHECKING:
    from torch import Tensor


@pytest.fixture(params=["built-in", "module"])
def any_style(request: pytest.FixtureRequest, style: str, tmp_path: Path) -> str:
    """The built-in model, and a PyTorch module, which has its own code for tiles and threads."""
    return style if request.param == "built-in" else random_style(tmp_path)


def _run(clip: Path, name: str, settings: StylizeSettings) -> tuple[Pixels, list[Fraction]]:
    stylize(clip, clip.with_name(name), settings)
    return read_array(clip.with_name(name))


def _difference(one: np.ndarray, other: np.ndarray) -> np.ndarray:
    return np.abs(one.astype(float) - other)


def test_identity_with_a_lossless_codec_is_lossless(clip: Path) -> None:
    before, times = read_array(clip)
    after, same = _run(clip, "out.mkv", IDENTITY)
    assert np.array_equal(before, after)
    assert times == same and len(times) == FRAMES


def test_frames_go_through_a_folder_without_loss(clip: Path, tmp_path: Path) -> None:
    report = stylize(clip, tmp_path / "frames", replace(IDENTITY, codec=None))
    assert report.frames == FRAMES
    back, _ = _run(tmp_path / "frames", "back.mkv", IDENTITY)
    assert np.array_equal(back, read_array(clip)[0])


def test_a_part_of_one_frame_may_become_a_image(clip: Path) -> None:
    before, times = read_array(clip)
    short, settings = (times[1] - times[0]) / 2, replace(IDENTITY, codec=None)
    picture = clip.with_name("out.png")
    stylize(clip, picture, replace(settings, start=times[1] - times[0], duration=short))
    assert np.array_equal(read_array(picture)[0], before[1:2])
    with pytest.raises(OutputError, match="can store only one image"):
        stylize(clip, clip.with_name("two.png"), replace(settings, duration=times[2] - times[0]))


def test_batch_size_and_tiling_dont_affect_the_output(clip: Path, any_style: str) -> None:
    settings = replace(IDENTITY, style=any_style, precision="fp32", tile="none", batch=3)
    usual, times = _run(clip, "usual.mkv", settings)
    for name, change in (("one", {"batch": 1}), ("eight", {"batch": 8}), ("tiles", {"tile": 64})):
        changed, same = _run(clip, f"{name}.mkv", replace(settings, **change))
        assert _difference(usual, changed).max() <= 1, name
        assert times == same


@pytest.mark.parametrize("paint", ["full", 64])
def test_threads_dont_affect_the_output(
    clip: Path, any_style: str, paint: int | str, monkeypatch: pytest.MonkeyPatch
) -> None:
    workers = []

    def record_workers(request: Request) -> Chain:
        chain = build(request)
        workers.append(chain.threads.painters)
        return chain

    monkeypatch.setattr("scenivid.engine.session.build", record_workers)
    settings = replace(IDENTITY, style=any_style, inference_size=paint)
    monkeypatch.setattr("scenivid.engine.build.available_cores", lambda: 2)
    usual, times = _run(clip, "usual.mkv", settings)
    monkeypatch.setattr("scenivid.engine.build.available_cores", lambda: 1)
    serial, same = _run(clip, "serial.mkv", replace(settings, serial=True))
    assert workers == [2, 1]
    assert np.array_equal(usual, serial) and times == same


def test_strength_goes_from_the_source_to_the_style(clip: Path, style: str) -> None:
    source, _ = read_array(clip)
    settings = replace(IDENTITY, style=style, precision="fp32", consistency=0.0)
    results = [
        _run(clip, f"{strength}.mkv", replace(settings, strength=strength))[0]
        for strength in (0.0, 0.4, 0.7, 1.0)
    ]
    assert np.array_equal(results[0], source)
    distances = [_difference(result, source).mean() for result in results]
    assert distances == sorted(distances) and distances[1] > 0.1


def test_a_model_with_a_strength_input_goes_from_the_source_to_the_style(clip: Path, tmp_path: Path) -> None:
    source, _ = read_array(clip)
    style = random_style(tmp_path, replace(SMALL, dial=True))
    settings = replace(IDENTITY, style=style, precision="fp32", consistency=0.0)
    distances = []
    for strength in (0.0, 0.1, 0.3, 0.6, 1.0):
        result, _ = _run(clip, f"{strength}.mkv", replace(settings, strength=strength))
        distances.append(_difference(result, source).mean())
    assert distances == sorted(distances) and distances[0] == 0 and distances[1] > 0.1


@pytest.mark.torch
def test_a_stylizer_passed_in_at_full_strength_is_blended(clip: Path, tmp_path: Path) -> None:
    style = random_style(tmp_path, replace(SMALL, dial=True))
    settings = replace(IDENTITY, style=style, engine="torch", precision="fp32", consistency=0.0, strength=0.5)
    full, _ = _run(clip, "full.mkv", replace(settings, strength=1.0))
    out = clip.with_name("passed.mkv")
    stylize(clip, out, settings, stylizer=load_style(style, torch.device("cpu"), "fp32"))
    blended = (read_array(clip)[0].astype(float) + full) / 2
    assert _difference(read_array(out)[0], blended).max() <= 1


def test_start_and_duration_choose_frames_by_time(clip: Path) -> None:
    everything, times = read_array(clip)
    part, _ = _run(clip, "part.mkv", replace(IDENTITY, start=Fraction(1, 10), duration=Fraction(1, 5)))
    chosen = [i for i, t in enumerate(times) if Fraction(1, 10) <= t - times[0] < Fraction(3, 10)]
    assert np.array_equal(part, everything[chosen])


def test_the_report_says_what_was_done(clip: Path, style: str) -> None:
    report = stylize(clip, clip.with_name("out.mkv"), replace(IDENTITY, style=style))
    printed = report.as_json()
    assert {"frames", "seconds", "fps", "output", "timings", "settings"} <= printed.keys()
    assert set(printed["timings"]) == {"decode", "stylize", "analyse", "deflicker", "finish", "encode"}
    assert printed["frames"] == FRAMES and all(seconds > 0 for seconds in printed["timings"].values())
    assert printed["settings"]["flow"] == "dis" and printed["settings"]["device"] == "cpu"
    assert printed["settings"]["engine"] == "openvino"


def test_a_large_frame_is_stylized_at_the_inference_size_and_keeps_its_size(clip: Path, style: str) -> None:
    report = stylize(clip, clip.with_name("out.mkv"), replace(IDENTITY, style=style, inference_size=64))
    assert report.settings["inference_size"] == "96x64"
    seen: list[tuple[int, ...]] = []

    class Looking(Failing):
        def translate(
            self, image: Tensor, cuts: Sequence[bool], state: None, tile: int | None
        ) -> tuple[Tensor, None]:
            seen.append(tuple(image.shape[-2:]))
            return image, None

    settings = replace(IDENTITY, inference_size=64)
    large = clip.with_name("large.mkv")
    _enlarged(clip, large, 3)
    report = stylize(large, clip.with_name("done.mkv"), settings, stylizer=Looking(RuntimeError()))
    assert set(seen) == {(64, 96)} and report.settings["inference_size"] == "96x64"
    after, _ = read_array(clip.with_name("done.mkv"))
    before, _ = read_array(large)
    assert after.shape == before.shape
    assert _difference(after, before).mean() < 3


def _enlarged(source: Path, target: Path, times: int) -> None:
    with open_video(source) as reader:
        info = replace(reader.info, width=reader.info.width * times, height=reader.info.height * times)
        with open_writer(target, info, WriterSettings("ffv1")) as writer:
            for part in reader.clips(4):
                pixels = part.array.repeat(times, 2).repeat(times, 3)
                writer.write(Clip(pixels, part.pts, part.durations))


@pytest.mark.parametrize("tensors", [False, True])
def test_a_chain_resumes_from_the_state_of_another(clip: Path, style: str, tensors: bool) -> None:
    settings = replace(
        IDENTITY, style=style, engine="torch" if tensors else "auto", precision="fp32", batch=1
    )
    with open_video(clip) as reader:
        clips = list(reader.clips(1))

    def chain() -> Chain:
        device, segments = torch.device("cpu") if tensors else "cpu", SegmentLengths(5)
        return build(Request(settings, (64, 96), device, tensors=tensors, segment_lengths=segments))

    whole = chain()
    with whole.running(whole.parts(clips), Stopwatch()) as results:
        parts = list(results)
    second = chain()
    second.restore(parts[4].segment.after)
    with second.running(second.parts(clips[5:], first=5), Stopwatch()) as results:
        rest = list(results)
    assert [part.segment.ends for part in parts[3:6]] == [False, True, False] and not parts[3].segment.after
    for one, other in zip(parts[5:], rest, strict=True):
        assert np.array_equal(one.result.array, other.result.array)


class _Tinting(Failing):
    """A style that changes contrast and colour, pixel by pixel."""

    def translate(
        self, image: Tensor, cuts: Sequence[bool], state: None, tile: int | None
    ) -> tuple[Tensor, None]:
        return image.pow(0.8) * image.new_tensor([0.95, 0.9, 0.7])[:, None, None] + 0.04, None


@pytest.mark.parametrize("paint", ["full", 64])
def test_the_tensor_path_matches_the_plane_path(clip: Path, paint: int | str, device: torch.device) -> None:
    settings, style = replace(IDENTITY, inference_size=paint), _Tinting(RuntimeError())
    large = clip.with_name("large.mkv")
    _enlarged(clip, large, 2)
    with open_video(large) as reader:
        clips = list(reader.clips(3))
    results = []
    for tensors in (False, True):
        where = device if tensors else torch.device("cpu")
        chain = build(Request(settings, (128, 192), where, stylizer=style, tensors=tensors))
        source = clips if tensors else [one for part in clips for one in _singles(part)]
        with chain.running(chain.parts(source), Stopwatch()) as parts:
            results.append(np.concatenate([part.result.array for part in parts]))
    assert _difference(results[0], results[1]).mean() < 1.5


def _singles(clip: Clip) -> list[Clip]:
    return [Clip(clip.pixels[i : i + 1], clip.pts[i : i + 1]) for i in range(len(clip))]


def test_progress_reaches_the_expected_number(clip: Path) -> None:
    reported: list[tuple[int, int | None]] = []
    stylize(
        clip,
        clip.with_name("out.mkv"),
        replace(IDENTITY, batch=4),
        lambda done, of: reported.append((done, of)),
    )
    assert [done for done, _ in reported] == list(range(1, FRAMES + 1))
    with open_video(clip) as reader:
        assert expected_frames(reader.info, None, None) == reported[-1][1]


@pytest.mark.parametrize(
    ("start", "duration"), [("0", "0.3"), ("0.05", "0.3"), ("0.11", "0.25"), ("0.3", "9")]
)
def test_as_many_frames_are_expected_as_a_part_has(clip: Path, start: str, duration: str) -> None:
    part = Fraction(start), Fraction(duration)
    with open_video(clip, start=part[0], duration=part[1]) as reader:
        assert expected_frames(reader.info, *part) == sum(len(frames) for frames in reader.clips(1))


def test_ink_darkens_the_lines_of_a_style_that_draws_them(clip: Path, style: str, any_style: str) -> None:
    settings = replace(IDENTITY, style=any_style, precision="fp32", consistency=0.0)
    means = [_run(clip, f"{ink}.mkv", replace(settings, ink=ink))[0].mean() for ink in (0.0, 0.6, 1.0)]
    assert means == sorted(means, reverse=True) and means[0] > means[2]
    default, _ = _run(clip, "default.mkv", settings)
    ink = read_card(built_in_dir() / f"{style}.safetensors").ink if any_style == style else 0.6
    assert np.array_equal(default, _run(clip, "again.mkv", replace(settings, ink=ink))[0])

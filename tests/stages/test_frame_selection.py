"""Only key frames are stylized, cuts are key frames, and every kind of run gives the same video."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from fractions import Fraction
from pathlib import Path

import numpy as np
import pytest
import scenes
import torch
from shots_clip import check_resumed_and_split_runs, make_video
from small_runs import random_settings, read
from torch import Tensor

from scenivid.engine import StylizeSettings, stylize
from scenivid.engine import session as session
from scenivid.engine.build import Request, build
from scenivid.engine.resume.fingerprint import Fingerprint
from scenivid.engine.resume.journal import Journal
from scenivid.engine.stream import frames
from scenivid.errors import ConfigError
from scenivid.evaluation.fidelity import psnr
from scenivid.keyframe_rendering.correspondences import identity_map
from scenivid.keyframe_rendering.storage import TrackedFrame, save_interval
from scenivid.stages.plane_backend import PlaneBackend
from scenivid.stages.shots import SegmentLengths
from scenivid.styles.checkpoint import ModelCard
from scenivid.styles.interface import TensorAdapter

CUTS = (0, 9, 27)
"""The cuts among the first frames of `make_video`."""
KEYS = StylizeSettings("aozora", interpolate=3, device="cpu")
NO_GPU = pytest.mark.skipif(not torch.cuda.is_available(), reason="needs a CUDA device")
DEVICES = ["cpu:0", pytest.param("cuda", marks=[pytest.mark.gpu, NO_GPU])]
"""Devices on which only networks run; the first is the CPU under a name that is treated as a GPU's."""


class Negative:
    """Inverts colours, and counts its calls."""

    card = ModelCard(name="negative", architecture="own")
    multiple, radius, bytes_per_pixel, strength, paint_size, ink = 1, 0, 12.0, 1.0, None, None

    def __init__(self, fails_at: int | None = None) -> None:
        self.calls, self._fails_at = 0, fails_at

    def translate(
        self, image: Tensor, cuts: Sequence[bool], state: object, tile: int | None
    ) -> tuple[Tensor, object]:
        self.calls += 1
        return (image * torch.nan if self.calls == self._fails_at else 1 - image), None


def pan(count: int) -> list[np.ndarray]:
    shot = scenes.pan(count, 96, 128, 2) * 200 + 20
    return list(shot.permute(0, 2, 3, 1).numpy().astype(np.uint8))


@pytest.mark.parametrize("serial", [False, True])
def test_interpolated_frames_are_close_to_stylized_ones(serial: bool) -> None:
    source, style = pan(9), Negative()
    made = list(frames(source, replace(KEYS, serial=serial), stylizer=style))
    assert style.calls == 3 and [frame.pts * 24 for frame in made] == list(range(9))
    for now, frame in zip(source, made, strict=True):
        assert np.abs(frame.pixels[8:-8, 8:-8] + now[8:-8, 8:-8].astype(float) - 255).mean() < 3


def test_a_frame_with_unmatched_content_becomes_a_key_frame() -> None:
    noise, style = np.random.default_rng(0), Negative()
    source = [noise.integers(0, 255, (96, 128, 3), np.uint8) for _ in range(5)]
    list(frames(source, KEYS, stylizer=style))
    assert style.calls == 5


def test_interpolation_ignores_a_failed_key_frame() -> None:
    source = pan(7)
    made = list(frames(source, replace(KEYS, on_error="keep"), stylizer=Negative(fails_at=2)))
    assert np.array_equal(made[3].pixels, source[3])
    for t in (2, 4):
        assert np.abs(made[t].pixels[8:-8, 8:-8] + source[t][8:-8, 8:-8].astype(float) - 255).mean() < 4


@pytest.mark.parametrize(("device", "apart"), [("cpu", "auto"), ("cpu:0", 4)])
def test_resumed_and_distributed_runs_give_the_same_bytes(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, device: str, apart: int | str
) -> None:
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SegmentLengths(10, 6))
    settings = replace(random_settings(tmp_path), interpolate=apart, device=device)
    check_resumed_and_split_runs(make_video(tmp_path / "in.mp4", shots=4), settings)


def test_cuts_are_key_frames(tmp_path: Path) -> None:
    video = make_video(tmp_path / "in.mp4", shots=4)
    settings = replace(random_settings(tmp_path), codec="ffv1")
    every, some = tmp_path / "every.mkv", tmp_path / "some.mkv"
    stylize(video, every, settings)
    stylize(video, some, replace(settings, interpolate=4))
    one, other = read(every)[0], read(some)[0]
    assert all(torch.equal(one[cut], other[cut]) for cut in CUTS) and not torch.equal(one, other)


@pytest.mark.parametrize("wanted", [0, 5, "all"])
def test_other_intervals_are_refused(wanted: int) -> None:
    with pytest.raises(ConfigError, match="interpolate must be auto or 1 to 4"):
        StylizeSettings("aozora", interpolate=wanted)


@pytest.mark.parametrize("device", DEVICES)
@pytest.mark.parametrize("wanted", ["interpolate", "twos", "carried"])
def test_inference_on_a_gpu_gives_the_video_of_the_cpu(tmp_path: Path, device: str, wanted: str) -> None:
    video, keys = make_video(tmp_path / "in.mp4", shots=2), tmp_path / "keys.npz"
    shown = np.moveaxis(read(video)[0][3].numpy(), 0, 2)
    station = TrackedFrame(Fraction(0), 0, shown, identity_map(shown.shape[:2], 0))
    save_interval([shown // 4], [station], keys)
    lossless = {"codec": "ffv1", "pixel_format": "yuv420p"}  # no GPU has an encoder for it
    plain = replace(random_settings(tmp_path), duration=Fraction(2, 5), **lossless)
    asked = replace(plain, **{wanted: {"interpolate": 3, "twos": True, "carried": keys}[wanted]})
    made = []
    for settings in (plain, asked, replace(asked, device=device)):
        report = stylize(video, output := tmp_path / f"{len(made)}.mkv", settings)
        assert report.notes == ()
        made.append(read(output)[0].permute(0, 2, 3, 1).numpy() / 255)
    every, here, there = made
    assert psnr(here, there).min() > 40 and psnr(every, here).min() < 35


def test_frames_are_moved_to_the_device_of_the_model() -> None:
    class Away(Negative):
        def translate(self, image, cuts, state, tile):  # type: ignore[no-untyped-def]
            assert image.is_meta
            return torch.ones(image.shape), None

    assert TensorAdapter(Away(), None, "meta").paint(np.zeros((3, 8, 8), np.float32), True, None)[0].all()


def test_a_gpu_stylizes_every_frame_if_that_is_faster_or_the_flow_is_not_dis(tmp_path: Path) -> None:
    def way(style: Negative | None, **other: object) -> tuple[bool, object, list[str]]:
        settings, notes = replace(random_settings(tmp_path), **other), list[str]()
        chain = build(Request(settings, (96, 128), "cpu:0", stylizer=style, notes=notes))
        return isinstance(chain.backend, PlaneBackend), chain.resolved.get("interpolate"), notes

    assert way(None) == (False, None, [])
    assert way(None, interpolate="auto") == (False, 1, [])
    assert way(None, interpolate=2) == (True, 2, [])
    assert way(Negative(), interpolate="auto") == (True, 4, [])
    by_tensors, apart, (note,) = way(None, interpolate=2, flow="raft-small")
    assert (by_tensors, apart) == (False, 1) and "--interpolate needs --flow dis" in note


def test_a_run_that_had_tensors_is_not_resumed_with_planes(tmp_path: Path) -> None:
    settings = replace(random_settings(tmp_path), twos=True, flow="dis", batch=1)
    before, now = (
        build(Request(settings, (96, 128), "cpu:0", tensors=tensors)).resolved for tensors in (True, None)
    )
    with pytest.raises(ConfigError, match="planes was None, is now True"):
        Journal(tmp_path, Fingerprint("a", "b", {}), resolved=dict(before)).record_resolved(now)

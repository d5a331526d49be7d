"""Keyframes are propagated through an interval without fading, with one exemplar for each pixel."""

from __future__ import annotations

from collections.abc import Sequence
from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np
from paintings import scene

from scenivid.keyframe_rendering.correspondences import sample_exemplars
from scenivid.keyframe_rendering.flow import fill_flat_areas, texture_confidence
from scenivid.keyframe_rendering.storage import TrackedFrame
from scenivid.keyframes.propagate import IntervalPropagator, KeyframeInterval
from scenivid.keyframes.scan import FrameSampler, SampledFrame
from scenivid.keyframes.synthesis import ExamplePair, KeyframeSynthesizer, PatchSource, match_patches
from scenivid.pixels import Bitmap

SIZE = (120, 180)
ALL = np.ones(SIZE, np.bool_)
WIDE = scene(1, 300, 140)


def view(number: int) -> Bitmap:
    """A camera moves three pixels a frame."""
    return np.ascontiguousarray(WIDE[: SIZE[0], 3 * number : 3 * number + SIZE[1]])


VIEWS = [view(number) for number in range(12)]


def strokes(image: Bitmap) -> Bitmap:
    """A painting with fine marks all over."""
    marks = np.random.default_rng(0).integers(0, 120, (*image.shape[:2], 1))
    return np.asarray(image // 2 + cv2.GaussianBlur(marks.astype(np.uint8), (3, 3), 0)[..., None], np.uint8)


def strength(image: Bitmap) -> float:
    """High-frequency energy."""
    grey = cv2.cvtColor(image, cv2.COLOR_RGB2GRAY).astype(np.float32)
    return float(np.square(grey - cv2.GaussianBlur(grey, (0, 0), 4)).mean())


def propagate(
    folder: Path, keys: Sequence[int], frames: Sequence[Bitmap] = VIEWS
) -> tuple[dict[Fraction, TrackedFrame], list[Bitmap]]:
    """Track from a keyframe to the end, or to a second one; return the tracked frames and the exemplars."""
    sampler = FrameSampler(folder)
    samples = [sampler.add(frame, Fraction(number, 10), 0) for number, frame in enumerate(frames)]
    propagator = IntervalPropagator(
        sampler, KeyframeSynthesizer([ExamplePair(frames[key], strokes(frames[key]), ALL) for key in keys])
    )
    interval = KeyframeInterval(
        tuple(samples[keys[0] : keys[1] + 1 if keys[1:] else None]), True, len(keys) > 1
    )
    tracked = {item.time: item for item in propagator.track(interval)}
    return tracked, [item.paint for item in propagator.exemplars()]


def test_strokes_stay_as_strong_as_they_were_painted(tmp_path: Path) -> None:
    (tracked, exemplars), painting = propagate(tmp_path, [5]), strokes(view(5))
    assert len(tracked) == 7
    for time, frame in tracked.items():
        number = int(10 * time)
        result = sample_exemplars(exemplars, frame.mapping, cv2.INTER_CUBIC)
        assert 0.8 < strength(result) / strength(painting) < 1.25
        left = 3 * (number - 5)
        own = slice(max(0, -left) + 6, SIZE[1] - max(0, left) - 6)
        assert np.median(np.abs(frame.mapping.offset[0][10:-10, own] - left)) < 0.5


def test_new_content_is_synthesized_in_the_style_of_the_keyframe(tmp_path: Path) -> None:
    tracked, exemplars = propagate(tmp_path, [0])
    assert len(exemplars) > 1
    result, new = sample_exemplars(exemplars, tracked[Fraction(11, 10)].mapping), np.s_[6:-6, -30:-6]
    soft, expected = (
        cv2.GaussianBlur(item, (0, 0), 3).astype(int)[new] for item in (result, strokes(view(11)))
    )
    assert np.abs(soft - expected).mean() < 0.5 * np.abs(expected - expected.mean(axis=(0, 1))).mean()


def test_a_keyframe_and_a_synthesized_area_meet_in_one_seam(tmp_path: Path) -> None:
    tracked, _ = propagate(tmp_path, [0])
    for frame in tracked.values():
        painted = frame.mapping.index[10:-10] == 0
        assert np.count_nonzero(np.diff(painted, axis=1), axis=1).mean() < 1.5


def test_a_painting_is_kept_up_to_its_border(tmp_path: Path) -> None:
    tracked, _ = propagate(tmp_path, [0])
    for time, frame in tracked.items():
        left = SIZE[1] - 3 * int(10 * time)
        assert (frame.mapping.index[10:-10, : left - 2] == 0).mean() > 0.99


def test_strokes_do_not_swim_on_a_flat_surface(tmp_path: Path) -> None:
    wide, rng = WIDE.copy(), np.random.default_rng(0)
    wide[30:90, 60:150] = 120
    frames = [
        np.clip(
            wide[: SIZE[0], 3 * number : 3 * number + SIZE[1]] + rng.normal(0, 1.5, (*SIZE, 1)), 0, 255
        ).astype(np.uint8)
        for number in range(8)
    ]
    tracked, _ = propagate(tmp_path, [0], frames)
    for time, frame in tracked.items():
        moved = 3 * int(10 * time)
        flat = frame.mapping.offset[:, 40:80, 70 - moved : 140 - moved]
        assert np.abs(flat - np.array([moved, 0])[:, None, None]).mean() < 1.2


def test_strokes_stay_straight_on_a_wall_whose_compression_changes(tmp_path: Path) -> None:
    rng, frames = np.random.default_rng(0), []
    for _ in range(10):
        blocks = rng.normal(0, 3, (SIZE[0] // 8, SIZE[1] // 8 + 1, 1)).repeat(8, 0).repeat(8, 1)
        frame = VIEWS[0].astype(np.float32)
        frame[20:100, 40:150] = 120 + blocks[20:100, 40:150]
        frames.append(np.clip(frame, 0, 255).astype(np.uint8))
    tracked, _ = propagate(tmp_path, [0], frames)
    assert max(np.abs(item.mapping.offset[:, 30:90, 50:140]).mean() for item in tracked.values()) < 1


def test_flat_areas_take_the_flow_of_their_surroundings() -> None:
    image = VIEWS[0].copy()
    image[:, 30:] = 120
    flow = np.random.default_rng(0).normal(0, 4, (2, *SIZE)).astype(np.float32)
    flow[:, :, :50] = 5
    assert np.abs(fill_flat_areas(flow, texture_confidence(image)) - 5).max() < 0.5


def test_each_pixel_switches_once_between_two_keyframes(tmp_path: Path) -> None:
    tracked, _ = propagate(tmp_path, [1, 10])
    keys = np.stack([tracked[Fraction(number, 10)].mapping.index for number in range(1, 11)])
    assert (keys[0] == 0).all() and (keys[-1] == 1).all() and 0.2 < keys[5].mean() < 0.8
    fractions = keys.reshape(10, -1).mean(axis=1)
    assert (np.diff(fractions) > -0.05).all() and np.diff(fractions).max() < 0.4


def test_patches_come_from_similar_areas() -> None:
    source, second = np.full((*SIZE, 3), 60, np.uint8), np.full((*SIZE, 3), 60, np.uint8)
    source[:, :90], second[40:90, 100:150] = (220, 40, 40), (220, 40, 40)
    mapping = match_patches(second, [PatchSource(source, ALL)], ALL)
    assert (
        np.abs(sample_exemplars([source], mapping).astype(int) - second).mean() < 3
        and not mapping.exact.any()
    )


def test_the_cache_key_of_an_interval_is_that_of_earlier_releases() -> None:
    first, second = SampledFrame(Fraction(0), 2), SampledFrame(Fraction(1, 5), 2)
    stop = "Stop(time=Fraction(0, 1), shot=2, name='0-1')"
    assert KeyframeInterval((first,), True, False).cache_key().decode() == (
        f"Stretch(stops=({stop},), begins_painted=True, ends_painted=False)"
    )
    assert KeyframeInterval((first, second), False, True).cache_key().decode() == (
        f"Stretch(stops=({stop}, Stop(time=Fraction(1, 5), shot=2, name='1-5')), "
        "begins_painted=False, ends_painted=True)"
    )

"""Decoding times and lengths of segments put together are those of one encoder."""

from __future__ import annotations

from pathlib import Path

import av
import numpy as np
import pytest
from PIL import Image

import scenivid
from scenivid.video.writing.video_track.track import PacketTiming, packet_timing


def create_timing(*groups: list[int], last: int = 1, exact_end: bool = False) -> PacketTiming:
    return packet_timing([np.array(group, np.int64) for group in groups], last, exact_end)


def test_without_reordering_a_packet_is_decoded_when_it_is_shown() -> None:
    actual = create_timing([0, 3, 4, 9], [12, 13], last=5)
    assert actual.dts.tolist() == [0, 3, 4, 9, 12, 13]
    assert actual.durations.tolist() == [3, 1, 5, 3, 1, 5]


def test_reordered_packets_are_decoded_in_time_and_in_order() -> None:
    actual = create_timing([0, 4, 2, 1, 3], [5, 9, 7, 6, 8])
    assert actual.dts.tolist() == [-2, -1, 0, 1, 2, 3, 4, 5, 6, 7]
    assert actual.durations.tolist() == [1] * 10


def test_variable_rates_keep_decoding_times_growing_and_never_late() -> None:
    random = np.random.default_rng(0)
    shown = np.cumsum(random.integers(1, 40, 60))
    groups = []
    for begin in range(0, 60, 20):
        part = shown[begin : begin + 20].copy()
        part[1:5] = part[[4, 2, 1, 3]]
        groups.append(part)
    actual = packet_timing(groups, 7, False)
    order = np.concatenate(groups)
    assert (np.diff(actual.dts) > 0).all() and (actual.dts <= order).all()
    assert actual.durations[np.argsort(order)].tolist() == [*np.diff(shown), 7]


def test_where_lengths_add_up_in_the_order_of_decoding_the_sum_is_right() -> None:
    order = [0, 40, 20, 10, 30]
    assert create_timing(order, last=10, exact_end=True).dts.tolist() == [-20, -10, 0, 10, 20]
    held = create_timing(order, last=300, exact_end=True)
    assert held.durations.tolist() == [10, 300, 10, 10, 10]
    assert (np.diff(held.dts) == held.durations[:-1]).all() and (held.dts <= order).all()


@pytest.mark.parametrize("codec", ["h264", "hevc"])
@pytest.mark.parametrize(
    "lengths_ms", [[40] * 17 + [3000], [40] * 17 + [700], [40] * 14 + [2000] + [40] * 3, [5000] + [40] * 9]
)
def test_held_frames_keep_their_lengths_in_an_mp4(tmp_path: Path, codec: str, lengths_ms: list[int]) -> None:
    source, output = tmp_path / "in.webp", tmp_path / "out.mp4"
    first, *others = (Image.new("L", (64, 48), 100 + number) for number in range(len(lengths_ms)))
    first.save(source, save_all=True, append_images=others, duration=lengths_ms, lossless=True)
    scenivid.stylize(source, output, style="none", codec=codec)
    with av.open(output) as container:
        assert container.duration == 1000 * sum(lengths_ms)
        packets = [packet for packet in container.demux(video=0) if packet.size]
    shown = sorted(packets, key=lambda packet: packet.pts)
    assert [1000 * packet.duration * packet.time_base for packet in shown] == lengths_ms
    assert packets[0].dts * packets[0].time_base > -1  # the track stays interleaved with the audio


@pytest.mark.parametrize("count", [1, 2, 3])
def test_a_few_frames_are_enough(count: int) -> None:
    actual = create_timing(list(range(count)), last=2)
    assert len(actual.dts) == count and actual.durations[-1] == 2

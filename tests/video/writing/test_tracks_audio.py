"""Audio that is encoded or damaged on its way: in step with the video, nothing else lost."""

from __future__ import annotations

import itertools
from fractions import Fraction
from pathlib import Path
from typing import Any

import av
import make_clips
import numpy as np
import pytest
from av.error import FFmpegError
from identity import copy, packets, read
from make_clips import AudioSpec, write_clip
from odd_clips import ffmpeg
from remuxed import remuxed

from scenivid.cli import main
from scenivid.video.open import probe
from scenivid.video.writing.tracks.copied import CopiedTrack, TrimRange


def _tone(path: Path) -> tuple[np.ndarray, int, Fraction]:  # type: ignore[type-arg]
    """Samples [channels, T] of the audio, its rate, and when it begins in seconds."""
    with av.open(str(path)) as container:
        frames = list(container.decode(audio=0))
    resampler = av.AudioResampler("fltp")
    samples = [piece.to_ndarray() for frame in frames for piece in resampler.resample(frame)]
    return np.concatenate(samples, axis=1), frames[0].sample_rate, frames[0].pts * frames[0].time_base


def _click(path: Path, codec: str, suffix: str, at: float = 0.5, **more: Any) -> Path:
    """A clip of 1 s with a click in otherwise silent audio."""
    made = write_clip(path.with_name(f"plain{suffix}"), ticks=tuple(range(25)), matrix=1)
    rate = more.pop("rate_hz", 44100)
    layout = more.pop("layout", "mono")
    with av.open(str(made.path)) as one, av.open(str(path), "w") as other:
        image = other.add_stream_from_template(one.streams.video[0])
        audio = other.add_stream(codec, rate=rate, layout=layout)
        size = 1024
        for start in range(0, rate, size):
            wave = np.zeros((1, size), np.float32)
            first = round(at * rate)
            if start <= first < start + size:
                wave[0, first - start] = 0.9
            data = np.tile(wave, (audio.codec_context.layout.nb_channels, 1))
            frame = av.AudioFrame.from_ndarray(data, "fltp", layout)
            frame.sample_rate, frame.pts, frame.time_base = rate, start, Fraction(1, rate)
            for piece in av.AudioResampler(audio.codec_context.format, layout, rate).resample(frame):
                other.mux(audio.encode(piece))
        other.mux(audio.encode())
        for packet in one.demux():
            if packet.size:
                packet.stream = image
                other.mux(packet)
    return path


@pytest.mark.parametrize(
    ("codec", "source", "output", "becomes"),
    [
        ("adpcm_ima_wav", ".avi", ".mp4", "aac"),
        ("pcm_u8", ".mkv", ".mp4", "aac"),
        ("mp2", ".mkv", ".webm", "opus"),
        ("pcm_alaw", ".avi", ".mp4", "aac"),
        ("pcm_s16le", ".mkv", ".webm", "opus"),
        ("aac", ".mp4", ".webm", "opus"),
        ("flac", ".mkv", ".mov", "aac"),
        ("adpcm_ima_wav", ".avi", ".mkv", "aac"),
    ],
)
def test_audio_that_does_not_fit_is_encoded_in_step_with_the_video(
    tmp_path: Path, codec: str, source: str, output: str, becomes: str
) -> None:
    made = _click(tmp_path / f"in{source}", codec, source)
    notes = copy(made, tmp_path / f"out{output}")
    (said,) = [note for note in notes if "audio track" in note]
    assert f"was re-encoded as {'Opus' if becomes == 'opus' else 'AAC'}: {output} can't store" in said
    with av.open(str(tmp_path / f"out{output}")) as container:
        assert container.streams.audio[0].codec_context.codec.canonical_name == becomes
    _assert_in_step(made, tmp_path / f"out{output}")


def _assert_in_step(source: Path, output: Path) -> None:
    (before, rate, begin), (after, new_rate, start) = _tone(source), _tone(output)
    where = begin + Fraction(int(np.abs(before[0]).argmax()), rate)
    actual = start + Fraction(int(np.abs(after[0]).argmax()), new_rate)
    assert abs(where - actual) < Fraction(5, 1000)
    assert abs(after.shape[1] / new_rate - before.shape[1] / rate) < 0.1


@pytest.mark.parametrize("codec", ["libopus", "ac3", "flac", "pcm_s16le"])
def test_an_mp4_gets_aac_in_place_of_audio_that_some_players_lack(tmp_path: Path, codec: str) -> None:
    source, output = _click(tmp_path / "in.mkv", codec, ".mkv", rate_hz=48000), tmp_path / "out.mp4"
    (note,) = (note for note in copy(source, output) if "audio" in note)
    assert "re-encoded as AAC" in note and "--audio copy" in note
    assert probe(output).audio[0].codec == "aac"
    _assert_in_step(source, output)


@pytest.mark.parametrize(
    ("codec", "name"), [("mp3", "out.mp4"), ("pcm_s16le", "out.mov"), ("ac3", "out.mkv")]
)
def test_audio_that_is_usual_in_its_container_is_copied(tmp_path: Path, codec: str, name: str) -> None:
    source = _click(tmp_path / "in.mov", codec, ".mov")
    assert copy(source, tmp_path / name) == []
    assert probe(tmp_path / name).audio[0].codec == probe(source).audio[0].codec


def test_aac_has_a_standard_channel_configuration_and_rate(tmp_path: Path) -> None:
    source = _click(tmp_path / "in.mkv", "flac", ".mkv", layout="5.1(side)", rate_hz=96000)
    copy(source, tmp_path / "out.mp4", duration=Fraction(1, 10))
    with av.open(str(tmp_path / "out.mp4")) as file:
        # The AudioSpecificConfig: 5 bits for AAC-LC, 4 for 48 kHz, and 4 for the configuration 5.1.
        assert int.from_bytes(file.streams.audio[0].codec_context.extradata[:2]) == 0b00010_0011_0110_000


@pytest.mark.parametrize(
    "line",
    [
        "stylize in/a.mp4 a.mp4 --style none",
        "batch in . --style none",
        "deflicker in/a.mp4 in/a.mp4 a.mp4 --unchecked --consistency 0",
        "compare in/a.mp4 in/a.mp4 a.mp4",
        "compare in/a.mp4 in/a.mp4 a.mp4 --shape source",
    ],
)
def test_each_command_converts_audio_unless_it_is_told_to_copy(tmp_path, monkeypatch, line: str) -> None:
    monkeypatch.chdir(tmp_path)
    Path("in").mkdir()
    write_clip(Path("in/a.mp4"), ticks=(0, 1, 2), audio_tracks=(AudioSpec(codec="ac3"),), matrix=1)
    for options, codec in ("", "aac"), ("--audio copy --overwrite", "ac3"):
        with pytest.raises(SystemExit) as stopped:
            main(f"{line} {options}".split())
        assert (stopped.value.code, probe("a.mp4").audio[0].codec) == (0, codec)


def test_encoded_audio_is_cut_with_the_video(tmp_path: Path) -> None:
    made = _click(tmp_path / "in.mkv", "pcm_u8", ".mkv", at=0.6)
    copy(made, tmp_path / "out.mp4", start=Fraction(10, 25), duration=Fraction(10, 25))
    samples, rate, start = _tone(tmp_path / "out.mp4")
    assert abs(float(start) + np.abs(samples[0]).argmax() / rate - 0.2) < 0.005
    assert abs(samples.shape[1] / rate - 0.4) < 0.05


@pytest.mark.parametrize("layout", ["5.1(side)", "6.1", "quad", "stereo"])
def test_encoded_audio_keeps_its_channels(tmp_path: Path, layout: str) -> None:
    made = write_clip(tmp_path / "in.mkv", audio_tracks=(AudioSpec(codec="flac", layout=layout),), matrix=1)
    copy(made.path, tmp_path / "out.webm")
    with av.open(str(made.path)) as one, av.open(str(tmp_path / "out.webm")) as other:
        before, after = (file.streams.audio[0].codec_context for file in (one, other))
        assert after.channels == before.channels


@pytest.mark.parametrize("gap_s", [0.02, 0.08, 0.4])
def test_a_gap_in_encoded_audio_becomes_silence(tmp_path: Path, gap_s: float) -> None:
    made = _click(tmp_path / "plain.mkv", "pcm_u8", ".mkv", at=0.9)

    def thin(packet: av.Packet[Any]) -> int:
        time = packet.pts * packet.time_base
        return int(packet.stream.type == "video" or not 0.2 < time < 0.2 + gap_s)

    copy(remuxed(made, tmp_path / "in.mkv", thin), tmp_path / "out.mp4")
    samples, rate, start = _tone(tmp_path / "out.mp4")
    assert abs(float(start) + np.abs(samples[0]).argmax() / rate - 0.9) < 0.005


def test_jittering_timestamps_add_no_silence(tmp_path: Path) -> None:
    plain = _click(tmp_path / "plain.mkv", "pcm_u8", ".mkv")
    delays_ms = itertools.cycle([0, 15, 30, 15])

    def delay(packet: av.Packet[Any]) -> int:
        if packet.stream.type == "audio":
            packet.pts = packet.dts = packet.pts + next(delays_ms)
        return 1

    copy(plain, tmp_path / "regular.mp4")
    copy(remuxed(plain, tmp_path / "in.mkv", delay), tmp_path / "out.mp4")
    assert packets(tmp_path / "out.mp4", "audio") == packets(tmp_path / "regular.mp4", "audio")


def _spoiled(source: Path, path: Path, number: int) -> Path:
    """Two damaged bytes at the beginning of an audio packet."""
    with av.open(str(source)) as container:
        actual = [bytes(packet) for packet in container.demux(audio=0) if packet.size]
    data = source.read_bytes()
    at = data.index(actual[number])
    path.write_bytes(data[:at] + b"\xff\xf1" + data[at + 2 :])
    return path


def test_a_damaged_audio_packet_costs_only_itself(tmp_path: Path) -> None:
    audio_tracks = (AudioSpec(codec="eac3"),)
    made = write_clip(tmp_path / "plain.mkv", ticks=tuple(range(25)), audio_tracks=audio_tracks, matrix=1)
    source = _spoiled(made.path, tmp_path / "in.mkv", 5)
    notes = copy(source, tmp_path / "out.mp4", audio="copy")
    assert notes == [
        "audio track (eac3) was copied, but some players can't play eac3 in .mp4",
        "audio track (eac3): 1 packet damaged and dropped",
    ]
    (before,), (after,) = packets(made.path, "audio"), packets(tmp_path / "out.mp4", "audio")
    kept = [*before[:5], *before[6:]]
    assert [data for data, _, _ in after] == [data for data, _, _ in kept]
    assert len(read(tmp_path / "out.mp4")) == 25


@pytest.mark.parametrize("output", [".mp4", ".mov", ".mkv"])
def test_a_repeated_audio_packet_is_dropped(tmp_path: Path, output: str) -> None:
    made = write_clip(tmp_path / "plain.mkv", audio_tracks=(AudioSpec(),), matrix=1)
    seen = iter(range(1000))

    def twice(packet: av.Packet[Any]) -> int:
        return 2 if packet.stream.type == "audio" and next(seen) == 6 else 1

    source = remuxed(made.path, tmp_path / "in.mkv", twice)
    notes = copy(source, tmp_path / f"out{output}")
    assert "audio track (aac): 1 packet duplicated and dropped" in notes
    (before,), (after,) = packets(made.path, "audio"), packets(tmp_path / f"out{output}", "audio")
    assert [data for data, _, _ in after] == [data for data, _, _ in before]


@pytest.mark.parametrize("muxer", ["mp4", "matroska"])
def test_audio_whose_times_run_back_is_moved_on(tmp_path: Path, muxer: str) -> None:
    made = write_clip(tmp_path / "in.mkv", audio_tracks=(AudioSpec(),), matrix=1)
    with av.open(str(made.path)) as source, av.open(str(tmp_path / "out"), "w", format=muxer) as output:
        track = CopiedTrack(source.streams.audio[0], muxer)
        track.add(output)
        output.start_encoding()
        times = []
        for number, packet in enumerate(source.demux(track.stream)):
            if packet.size:
                packet.pts = packet.dts = packet.dts - (30 if number == 6 else 0)
                for written in track.packets(packet, TrimRange(None, None, Fraction(0))):
                    times.append(written.dts)
                    output.mux(written)
        assert times == sorted(set(times)) and len(times) == len(packets(made.path, "audio")[0])
        assert track.notes() == [
            "audio track (aac): 1 packet with non-increasing timestamps, shifted forward"
        ]
        track.close()


def test_audio_that_can_not_be_read_on_ends_early_with_a_note(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    from scenivid.video.writing.tracks import tracks

    made = write_clip(tmp_path / "in.mp4", audio_tracks=(AudioSpec(),), matrix=1)

    class Broken:
        def __init__(self, source: Any) -> None:
            self._source = source

        def __getattr__(self, name: str) -> Any:
            return getattr(self._source, name)

        def demux(self, *streams: Any) -> Any:
            yield from list(self._source.demux(*streams))[:3]
            raise FFmpegError(5, "Input/output error")

    opened = tracks.open_container
    monkeypatch.setattr(tracks, "open_container", lambda path, skip_decode: Broken(opened(path)))
    notes = copy(made.path, tmp_path / "out.mp4")
    assert any("in.mp4: audio and subtitles end early" in note for note in notes)
    assert len(read(tmp_path / "out.mp4")) == make_clips.FRAMES


def test_a_clock_that_starts_again_runs_on(tmp_path: Path) -> None:
    """Two transport streams joined byte by byte."""
    made = write_clip(
        tmp_path / "one.ts", ticks=tuple(range(25)), audio_tracks=(AudioSpec(codec="ac3"),), matrix=1
    )
    joined = tmp_path / "joined.ts"
    joined.write_bytes(made.path.read_bytes() * 2)
    (before,) = packets(made.path, "audio")
    copy(joined, tmp_path / "out.mkv")
    (after,) = packets(tmp_path / "out.mkv", "audio")
    assert [data for data, _, _ in after] == 2 * [data for data, _, _ in before]
    times = [time for _, time, _ in after]
    steps = [float(b - a) for a, b in itertools.pairwise(times)]
    assert min(steps) >= 0 and sorted(steps)[len(steps) // 2] == pytest.approx(0.032, abs=0.001)
    assert max(times) - min(times) > 1.9


def test_audio_that_needs_no_resampling_at_first_may_change_its_rate(tmp_path: Path) -> None:
    parts = [tmp_path / "48000.ts", tmp_path / "32000.ts"]
    for part in parts:
        tone = ("-f", "lavfi", "-i", f"sine=r={part.stem}:d=1")
        ffmpeg("-f", "lavfi", "-i", "color=s=32x32:r=25:d=1", *tone, "-c:a", "mp2", str(part))
    joined = tmp_path / "joined.ts"
    joined.write_bytes(b"".join(part.read_bytes() for part in parts))
    copy(joined, tmp_path / "out.webm")
    (audio,) = packets(tmp_path / "out.webm", "audio")
    assert float(audio[-1][1] - audio[0][1]) == pytest.approx(2, abs=0.1)  # a few packets


def test_what_follows_a_part_is_not_read_to_the_end(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    from scenivid.video.writing.tracks import tracks

    source = tmp_path / "in.mp4"
    image, tone = (
        ("-f", "lavfi", "-i", "color=s=32x32:r=2:d=120"),
        ("-f", "lavfi", "-i", "sine=r=48000:d=120"),
    )
    ffmpeg(*image, *tone, "-c:a", "ac3", str(source))
    taken = itertools.count()

    class Counted:
        def __init__(self, source: Any) -> None:
            self._source = source

        def __getattr__(self, name: str) -> Any:
            return getattr(self._source, name)

        def demux(self, *streams: Any) -> Any:
            for packet in self._source.demux(*streams):
                next(taken)
                yield packet

    opened = tracks.open_container
    monkeypatch.setattr(tracks, "open_container", lambda path, skip_decode: Counted(opened(path)))
    copy(source, tmp_path / "out.mp4", duration=Fraction(3), audio="copy")
    (before,), (after,) = packets(source, "audio"), packets(tmp_path / "out.mp4", "audio")
    assert next(taken) < len(before) / 2
    assert [data for data, _, _ in after] == [data for data, _, _ in before][: len(after)]
    assert len(after) == pytest.approx(3 * 48000 / 1536, abs=2)

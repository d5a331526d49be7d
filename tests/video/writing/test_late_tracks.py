"""Tracks that begin long after the video, in files without a list of them, or with one that says little."""

from __future__ import annotations

from pathlib import Path

import av
import odd_clips
import pytest
from identity import copy

from scenivid.video.open import probe


def late(path: Path, *audio: str, seconds: int = 9, rate: str = "300k") -> Path:
    """An image of `seconds` s; a tone begins 1 s before its end."""
    scene = ("-f", "lavfi", "-i", f"testsrc2=s=96x64:r=25:d={seconds}")
    tone = ("-itsoffset", str(seconds - 1), "-f", "lavfi", "-i", "sine=d=1:r=44100")
    words = ("-map", "0", "-map", "1", "-b:v", rate, "-maxrate", rate, "-minrate", rate, "-bufsize", "1M")
    odd_clips.ffmpeg("-v", "fatal", *scene, *tone, *words, *audio, str(path))
    return path


@pytest.mark.parametrize(
    ("name", "audio", "output"),
    [
        ("aac.ts", ("-c:v", "libx264", "-preset", "ultrafast", "-c:a", "aac"), "out.mp4"),
        ("ac3.vob", ("-c:v", "mpeg2video", "-c:a", "ac3"), "out.mkv"),
        ("mp3.flv", ("-c:v", "flv1", "-c:a", "libmp3lame"), "out.mov"),
        ("ac3_as_opus.vob", ("-c:v", "mpeg2video", "-c:a", "ac3"), "out.webm"),
    ],
)
def test_audio_that_begins_late_is_kept_where_it_was(
    tmp_path: Path, name: str, audio: tuple[str, ...], output: str
) -> None:
    source = late(tmp_path / name, *audio)
    notes = copy(source, tmp_path / output)
    assert not any("omitted" in note for note in notes), notes
    assert [track.sample_rate_hz for track in probe(source).audio] == [44100]
    with av.open(str(tmp_path / output)) as made:
        begins = {s.type: next(made.decode(s)).time for s in (made.streams.video[0], made.streams.audio[0])}
    assert begins["audio"] - begins["video"] == pytest.approx(8, abs=0.06)


def test_a_track_is_found_however_much_comes_before_it(tmp_path: Path) -> None:
    """FFmpeg looks at 5 MB; subtitles of discs begin later in every video."""
    source = late(tmp_path / "large.vob", "-c:v", "mpeg2video", "-c:a", "ac3", seconds=36, rate="2M")
    assert source.stat().st_size > 7_000_000
    with av.open(str(source)) as file:
        assert not any(track.codec_context.sample_rate for track in file.streams.audio)
    assert len(probe(source).audio) == 1


def test_a_track_without_a_packet_is_called_empty(tmp_path: Path) -> None:
    source = late(tmp_path / "a.ts", "-c:v", "mpeg2video", "-c:a", "mp2", seconds=2)
    data = source.read_bytes()
    packets = [data[at : at + 188] for at in range(0, len(data), 188)]
    silent = [one for one in packets if int.from_bytes(one[1:3], "big") & 0x1FFF != 0x101]
    source.write_bytes(b"".join(silent))
    (note,) = copy(source, tmp_path / "a.mp4")
    assert note.startswith("1 empty audio track (mp") and note.endswith("omitted: it contains no audio")

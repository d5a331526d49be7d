"""Videos for sharing: their shapes, their labels, and the crop that follows a person."""

from fractions import Fraction

import av
import numpy as np
import pytest

from scenivid.cli import main
from scenivid.errors import ConfigError
from scenivid.exports import framing
from scenivid.exports.export import Export, follow_person, write_export
from scenivid.perception.people_parser import ANIMAL, BACKGROUND, SKIN
from scenivid.progress import Meter
from scenivid.video.open import open_video

SILENT = Meter(lambda state: None)
RED, BLUE = (200, 30, 30), (30, 30, 200)


def video(path, frames, aspect=1):
    """At 12 frames a second, with audio and a GPS location."""
    with av.open(str(path), "w") as file:
        file.metadata["location"] = "+48.1000+011.5000/"
        stream, audio = file.add_stream("libx264", 12, {"crf": "8"}), file.add_stream("aac", 8000)
        stream.codec_context.height, stream.codec_context.width = frames[0].shape[:2]
        stream.codec_context.sample_aspect_ratio = Fraction(aspect)
        for pixels in frames:
            file.mux(stream.encode(av.VideoFrame.from_ndarray(np.uint8(pixels), "rgb24")))
        file.mux(stream.encode())
        silence = av.AudioFrame.from_ndarray(np.zeros((1, 8000), np.float32), "flt", "mono")
        silence.sample_rate = 8000
        file.mux([*audio.encode(silence), *audio.encode()])
    return path


def plain(path, colour, size, count=2, aspect=1):
    return video(path, [np.full((*size, 3), colour)] * count, aspect)


def decoded(path):
    with av.open(str(path)) as file:
        return np.array([frame.to_ndarray(format="rgb24") for frame in file.decode(video=0)], int)


def share(pixels, colour):
    return (np.abs(pixels - colour).max(-1) < 25).mean()


def walker(places, seed=0):
    """A red figure before a still, grey pattern; None is a frame without it."""
    scenery = np.kron(np.random.default_rng(seed).integers(0, 200, (18, 32, 1)), np.ones((5, 5, 3)))
    frames = [scenery.copy() for _ in places]
    for frame, x in zip(frames, places, strict=True):
        if x is not None:
            frame[20:80, x - 6 : x + 6] = RED
    return frames


@pytest.fixture(autouse=True)
def red_is_skin_and_blue_an_animal(monkeypatch):
    def parse(rgb):
        parts = np.zeros((10, *rgb[::2, ::2].shape[:2]), np.float32)
        parts[SKIN] = rgb[::2, ::2, 0] > rgb[::2, ::2, 1] + 0.4
        parts[ANIMAL] = rgb[::2, ::2, 2] > rgb[::2, ::2, 1] + 0.4
        parts[BACKGROUND] = 1 - parts.sum(0)
        return parts

    monkeypatch.setattr(framing, "people_parser", lambda: parse)


@pytest.mark.parametrize(
    ("size", "shape", "expected", "axis"),
    [
        ((90, 160), "9:16", (160, 90), 1),
        ((160, 90), "9:16", (160, 90), 1),
        ((160, 90), "1:1", (90, 90), 2),
        ((90, 160), "4:5", (110, 88), 1),
        ((90, 160), "source", (180, 160), 1),
        ((160, 90), "source", (160, 180), 2),
    ],
)
def test_both_videos_are_arranged_so_that_the_least_is_cropped(tmp_path, size, shape, expected, axis):
    clips = plain(tmp_path / "a.mp4", RED, size), plain(tmp_path / "b.mp4", BLUE, size)
    write_export(*clips, tmp_path / "out.mp4", Export(shape, "both", "centre"), SILENT)
    frames = decoded(tmp_path / "out.mp4")
    first, second = np.split(frames, 2, axis)
    assert frames.shape[1:3] == expected
    assert 0.7 < share(first, RED) < 0.99 and 0.7 < share(second, BLUE) < 0.99  # the rest is the label


def test_the_command_wipes_once_and_keeps_the_audio_but_not_the_location(tmp_path):
    clips = plain(tmp_path / "a.mp4", RED, (90, 160), 12), plain(tmp_path / "b.mp4", BLUE, (46, 80), 12)
    with pytest.raises(SystemExit, match="0"):
        main(["compare", *map(str, clips), f"{tmp_path}/out.mp4", "--shape", "9:16", "--wipe", "--no-labels"])
    shares = [share(frame, BLUE) for frame in decoded(tmp_path / "out.mp4")]
    assert shares == sorted(shares) and shares[0] == 0 and shares[-1] == 1
    with av.open(f"{tmp_path}/out.mp4") as file, av.open(str(clips[0])) as source:
        assert file.streams.audio and "location" in source.metadata and "location" not in file.metadata


def test_anamorphic_pixels_become_square(tmp_path):
    clip = plain(tmp_path / "a.mp4", RED, (48, 40), aspect=2)
    write_export(clip, clip, tmp_path / "out.mp4", Export("source", "result"), SILENT)
    assert decoded(tmp_path / "out.mp4").shape[1:3] == (48, 80)


@pytest.mark.parametrize("crop", ["follow", "centre"])
def test_the_crop_keeps_a_walker_in_its_middle(tmp_path, crop):
    clip = video(tmp_path / "a.mp4", walker(range(32, 128, 4)))
    write_export(clip, clip, tmp_path / "out.mp4", Export("9:16", "result", crop), SILENT)
    middles = [share(frame[80, 40:50], RED) for frame in decoded(tmp_path / "out.mp4")]
    assert np.mean(middles) > 0.9 if crop == "follow" else np.mean(middles) < 0.2


@pytest.mark.parametrize("person", [30, 110, None])
def test_the_crop_keeps_an_animal_whole_and_widens_only_if_it_must(tmp_path, person):
    frames = walker([person] * 8)
    for frame in frames:
        frame[50:70, 118:138] = BLUE
    clip = video(tmp_path / "a.mp4", frames)
    write_export(clip, clip, tmp_path / "out.mp4", Export("9:16", "result"), SILENT)
    shown = decoded(tmp_path / "out.mp4")[4]
    rows, columns = (
        sum(share(line, BLUE) > 0.03 for line in lines) for lines in (shown, shown.swapaxes(0, 1))
    )
    assert columns == pytest.approx(rows, abs=2)
    assert rows == pytest.approx(14 if person == 30 else 35, abs=4)  # 4:2:0 blurs both edges
    assert (share(shown, RED) > 0.01) == (person is not None)


def test_the_crop_zooms_out_smoothly_when_an_animal_runs_off(tmp_path):
    lefts = np.clip(4 * np.arange(54) - 50, 40, 130)
    frames = walker([30] * len(lefts))
    for frame, left in zip(frames, lefts, strict=True):
        frame[50:70, left : left + 20] = BLUE
    with open_video(video(tmp_path / "a.mp4", frames)) as reader:
        focus = follow_person(reader, SILENT)
    x, _, width = 160 * np.transpose([focus(frame / 12) for frame in range(len(lefts))])
    assert (x - width / 2 < 24).all() and (x + width / 2 > lefts + 20).all()
    assert width[0] < 90 * 9 / 16 and abs(np.diff(width)).max() < 5


def test_the_path_ignores_swaying_jumps_at_a_cut_and_centres_an_empty_shot(tmp_path):
    frames = walker([30, 33, 29, 32] * 3) + walker([130] * 12, seed=1) + walker([None] * 6, seed=2)
    with open_video(video(tmp_path / "a.mp4", frames)) as reader:
        focus = follow_person(reader, SILENT)
    x = [160 * focus(frame / 12)[0] for frame in range(30)]
    assert np.ptp(x[:12]) < 0.01 and x == pytest.approx([31] * 12 + [130] * 12 + [80] * 6, abs=2)


@pytest.mark.parametrize("words", ["--crop centre", "--shape 1:1 --vertical", "--alone --wipe"])
def test_options_that_contradict_each_other_are_refused(words, capsys):
    with pytest.raises(SystemExit, match="2"):
        main(["compare", "a.mp4", "b.mp4", "out.mp4", *words.split()])
    assert words.split()[0] in capsys.readouterr().err


def test_an_unknown_shape_lists_the_known_ones():
    with pytest.raises(ConfigError, match="9:16, 4:5, 1:1, source"):
        Export("../x")


def test_the_crop_stays_on_one_of_two_people_who_touch(tmp_path):
    frames = walker([None] * 18)
    for index, frame in enumerate(frames):
        grow = 2 if index // 6 % 2 else -2  # they take turns at being the larger one
        frame[10:60, 28:52] = frame[10:60, 108 - grow : 132 + grow] = frame[30:36, 40:120] = RED
    with open_video(video(tmp_path / "a.mp4", frames)) as reader:
        focus = follow_person(reader, SILENT)
    assert [160 * focus(frame / 12)[0] for frame in range(18)] == pytest.approx([40] * 18, abs=3)


@pytest.mark.parametrize(("crop", "left"), [("0%", 0), ("20%", 14), ("center", 35), ("100%", 70)])
@pytest.mark.parametrize("axes", [(0, 1, 2), (1, 0, 2)], ids=["landscape", "portrait"])
def test_the_crop_can_be_positioned(tmp_path, crop, left, axes):
    ramp = np.broadcast_to(np.arange(160)[:, None], (90, 160, 3))
    clip = video(tmp_path / "a.mp4", [ramp.transpose(axes).copy()] * 2)
    write_export(clip, clip, tmp_path / "out.mp4", Export("1:1", "result", crop), SILENT)
    assert decoded(tmp_path / "out.mp4").mean() == pytest.approx(left + 44.5, abs=2.5)  # a grey level a pixel


@pytest.mark.parametrize("crop", ["101%", "-1%", "../5%", "left", 30, None])
def test_an_invalid_crop_is_refused(crop):
    with pytest.raises(ConfigError, match="0% to 100%"):
        Export(crop=crop)

"""--size: which size a value gives, and that every kind of source arrives at it intact."""

from dataclasses import replace
from fractions import Fraction

import av
import cv2
import make_clips
import numpy as np
import pytest
from PIL import Image
from shots_clip import check_resumed_and_split_runs, make_video
from small_runs import IDENTITY

import scenivid
from scenivid.cli import main
from scenivid.engine import StylizeSettings, output_size, session, stylize
from scenivid.engine.output_size import output_shape
from scenivid.errors import ConfigError
from scenivid.stages.shots import SegmentLengths
from scenivid.video.open import open_video
from scenivid.video.size import FrameShape
from scenivid.video.writing.encoding import encoders

WIDE = Fraction(4, 3)


def _read(path):
    with open_video(path) as reader:
        clips = list(reader.clips(1))
    return reader.info, np.concatenate([clip.array for clip in clips]), [clip.pts for clip in clips]


@pytest.mark.parametrize(
    ("size", "source", "expected"),
    [
        ("720p", (1920, 1080), (1280, 720)),
        (720, (1080, 1920), (720, 1280)),
        ("480P", (1920, 1080), (854, 480)),
        ("4K", (1280, 720), (3840, 2160)),
        ("1280x720", (1080, 1920), (404, 720)),
        ("1280×720", (2048, 858), (1280, 536)),
        ("1279x719", (1279, 1279), (718, 718)),
        ("50%", (1002, 666), (500, 332)),
        ("1%", (64, 48), (2, 2)),
        ("source", (101, 75), (101, 75)),
        ("720p", (1440, 1080, WIDE), (1280, 720)),
        ("50%", (1440, 1080, WIDE), (720, 540, WIDE)),
    ],
)
def test_sizes_keep_the_aspect_ratio_and_are_even(size, source, expected):
    assert output_shape(StylizeSettings(size=size), FrameShape(*source)) == FrameShape(*expected)


def test_a_draft_reduces_only_large_video_without_a_size():
    draft, large = StylizeSettings(quality="draft"), FrameShape(1080, 1920)
    assert output_shape(draft, large) == FrameShape(540, 960)
    assert output_shape(draft, FrameShape(640, 360)) == FrameShape(640, 360)
    assert (
        output_shape(draft, large, image=True) == output_shape(replace(draft, size="source"), large) == large
    )


@pytest.mark.parametrize(
    "size", ["", "0", "2", "0%", "-5%", "1280x0", "720i", "big", "1e9p", True, "9" * 5000]
)
def test_a_wrong_size_is_refused_with_the_forms(size):
    with pytest.raises(ConfigError, match=r"720p.*1280x720.*50%"):
        StylizeSettings(size=size)


def test_too_many_pixels_are_refused_and_leave_nothing(clip):
    with pytest.raises(ConfigError, match="raise max_pixels"):
        stylize(clip, clip.with_name("out.mkv"), replace(IDENTITY, size="99999p"))
    assert list(clip.parent.iterdir()) == [clip]


@pytest.mark.parametrize("codec", ["ffv1", "h264"])  # by way of RGB, and as stored planes
@pytest.mark.parametrize(
    ("make", "size"),
    [
        (make_clips.variable_rate, "50%"),
        (make_clips.full_range, "175%"),
        (make_clips.odd_size, "70%"),
        (make_clips.ten_bit, "70%"),
        (make_clips.hdr10, "50%"),
        (make_clips.anamorphic, "32p"),
        (lambda path: make_clips.rotated(path, 90), "70%"),
    ],
)
def test_a_resized_video_shows_the_same_image_at_the_same_times(tmp_path, make, size, codec):
    make(source := tmp_path / "in.mp4")
    settings = replace(IDENTITY, codec=codec, duration=Fraction(1, 5))
    stylize(source, tmp_path / "whole.mkv", settings)
    stylize(source, tmp_path / "out.mkv", replace(settings, size=size))
    (before, whole, times), (after, resized, new_times) = (
        _read(tmp_path / "whole.mkv"),
        _read(tmp_path / "out.mkv"),
    )
    assert (
        new_times == times
        and after.shape == output_shape(StylizeSettings(size=size), before.shape) != before.shape
    )
    expected = np.stack(
        [cv2.resize(plane, after.shape[:2], interpolation=cv2.INTER_AREA) for plane in whole[-1]]
    )
    # Filters differ at the edges of the test pattern; a wrong range or orientation is several times this.
    assert np.abs(resized[-1] - expected.astype(float)).mean() < 0.02 * np.iinfo(whole.dtype).max


def test_hdr_is_kept_at_another_size(tmp_path):
    make_clips.hdr10(source := tmp_path / "in.mp4")
    stylize(
        source,
        tmp_path / "out.mp4",
        StylizeSettings("aozora", hdr="keep", size="200%", duration=Fraction(1, 10)),
    )
    before, after = _read(source)[0], _read(tmp_path / "out.mp4")[0]
    assert after.color.hdr and after.width == 2 * before.width


@pytest.mark.parametrize(("size", "expected"), [("50%", (21, 15)), ("300%", (126, 90))])
def test_an_image_may_be_odd_and_gets_no_dark_fringe(tmp_path, size, expected):
    pixels = np.zeros((30, 42, 4), np.uint8)
    pixels[7:22, 9:30] = 250, 200, 40, 255
    Image.fromarray(pixels).save(tmp_path / "in.png")
    stylize(tmp_path / "in.png", tmp_path / "out.png", StylizeSettings("none", size=size))
    with Image.open(tmp_path / "out.png") as image:
        assert image.size == expected
        result = np.asarray(image)
    alpha = result[..., 3]
    assert ((alpha > 0) & (alpha < 255)).any() and (result[alpha > 0][:, :3] == (250, 200, 40)).all()


def test_a_mask_of_the_source_size_fits_the_resized_frames(clip):
    mask = np.zeros((64, 96), np.uint8)
    mask[:, 48:] = 255
    Image.fromarray(mask).save(clip.with_name("mask.png"))
    small = StylizeSettings("cel", size="50%", duration=Fraction(1, 100))
    masked = replace(small, mask=clip.with_name("mask.png"))
    plain, styled, half = (
        next(scenivid.frames(clip, one)).pixels for one in (replace(small, style="none"), small, masked)
    )
    assert (
        half.shape == (32, 48, 3)
        and (half[:, :22] == plain[:, :22]).all()
        and (half[:, 26:] == styled[:, 26:]).all()
    )


def test_arrays_are_resized_but_a_frame_stylizer_refuses():
    settings = replace(IDENTITY, size="50%")
    (frame,) = scenivid.frames([np.full((40, 60, 3), 9000, np.uint16)], settings)
    assert frame.pixels.shape == (20, 30, 3) and (frame.pixels == 9000).all()
    with pytest.raises(ConfigError, match="keep their size"):
        scenivid.FrameStylizer(settings, 60, 40)


def test_resume_and_workers_give_the_same_bytes(tmp_path, monkeypatch):
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SegmentLengths(8, 4))
    check_resumed_and_split_runs(
        make_video(tmp_path / "in.mp4", shots=4), StylizeSettings("none", size="70%")
    )


def test_the_summary_says_that_a_draft_is_smaller(clip, monkeypatch, capsys):
    monkeypatch.setattr(output_size, "DRAFT_SIDE", 32)
    with pytest.raises(SystemExit, match="0"):
        main(["stylize", str(clip), "--style", "none", "--quality", "draft"])
    summary = capsys.readouterr().err
    assert "11 frames at 48x32" in summary and "--size" in summary


def test_large_frames_in_slices_give_the_same_bytes_in_any_number_of_runs(tmp_path, monkeypatch):
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SegmentLengths(8, 4))
    monkeypatch.setattr(encoders, "_LARGE", 0)
    video = make_video(tmp_path / "in.mp4", size=(96, 160), shots=4)
    check_resumed_and_split_runs(video, StylizeSettings("none"))
    assert b"sliced_threads=1" in (tmp_path / "whole.mp4").read_bytes()
    assert (
        np.abs(_read(tmp_path / "whole.mp4")[1] - _read(video)[1].astype(int)).mean() < 5
    )  # coding noise is 3


def test_the_options_for_large_frames_keep_the_header_that_earlier_segments_need(tmp_path, monkeypatch):
    video, headers = make_video(tmp_path / "in.mp4", size=(96, 160), shots=1), []
    for large in (0, 10**9):
        monkeypatch.setattr(encoders, "_LARGE", large)
        stylize(video, tmp_path / "out.mp4", StylizeSettings("none", overwrite=True))
        with av.open(str(tmp_path / "out.mp4")) as container:
            headers.append(container.streams.video[0].codec_context.extradata)
    assert headers[0] and headers[0] == headers[1]

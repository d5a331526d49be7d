"""Frame numbers in file names locate keyframes, and small differences distinguish similar frames."""

from dataclasses import replace
from fractions import Fraction

import cv2
import pytest
from paintings import face, inked, save, scene, sequence

from scenivid.engine import StylizeSettings
from scenivid.keyframes.files import PaintedImage, list_images
from scenivid.keyframes.numbering import FrameNumber, parse_frame_number
from scenivid.keyframes.paintings import find_paintings, is_unpainted
from scenivid.keyframes.scan import scan_video
from scenivid.keyframes.search import FrameSearch

SETTINGS = StylizeSettings(device="cpu")
BY_NUMBER, BY_CONTENT = "the number in its name", "its content"
FRAMES = [face(shut=number == 4, talks=number == 14) for number in range(16)]


def locate_all(source, folder, settings=SETTINGS):
    """Return the frame number of each image in a folder, and what identified it."""
    search = FrameSearch(source, scan_video(source, settings), settings)
    paintings = find_paintings([PaintedImage(path) for path in list_images(folder)], search)
    return [(search.scan.number_at(one.match.frame.time), one.match.method) for one in paintings if one.fits]


def write_video(path):
    writer = cv2.VideoWriter(str(path), cv2.VideoWriter.fourcc(*"FFV1"), 24, FRAMES[0].shape[1::-1])
    for frame in FRAMES:
        writer.write(cv2.cvtColor(frame, cv2.COLOR_RGB2BGR))
    writer.release()
    return path


@pytest.mark.parametrize(
    ("name", "number"),
    [
        ("00012.png", FrameNumber(12, True)),
        ("shot3_0012_v2 (1).png", FrameNumber(12, True)),
        ("20240101_007.png", FrameNumber(7, True)),
        ("frame 120-2.png", FrameNumber(120, False)),
        ("clip2-0.458s.png", None),
        ("painted.png", None),
        ("frame12.png", FrameNumber(12, False)),
        ("shot3f0012.png", FrameNumber(12, True)),
        ("Gemini_Generated_Image_8f3k2.png", None),
        ("image_8f3k2.png", None),
        ("image (2).png", None),
        ("ChatGPT Image Dec 30, 2026, 04_05_12 PM.png", None),
        ("ChatGPT Image 30. Dez. 2026, 04_05_12.png", None),
        ("Screenshot 2026-12-30 at 04.05.12.png", None),
        ("IMG_20261230_040512.jpg", None),
        ("3f2a9c1e-0012-4b7d-9a31-5c8e2d7f6a40.webp", None),
    ],
)
def test_the_frame_number_is_found_among_other_digits(name, number):
    assert parse_frame_number(name) == number


@pytest.mark.parametrize("first", [0, 1])
def test_the_images_show_whether_numbers_count_from_0_or_1(tmp_path, first):
    for number in (4, 9):  # frame 9 looks like its neighbours: the blink decides for both
        save(inked(FRAMES[number]), tmp_path / "keys" / f"{number + first:05d}.png")
    assert locate_all(write_video(tmp_path / "in.mkv"), tmp_path / "keys") == [(4, BY_NUMBER), (9, BY_NUMBER)]


def test_numbers_count_from_the_beginning_when_only_a_part_is_rendered(tmp_path):
    for number in (4, 14):
        save(inked(FRAMES[number]), tmp_path / "keys" / f"{number + 1:05d}.png")
    part = replace(SETTINGS, start=Fraction(2, 24), duration=Fraction(5, 24))
    assert locate_all(write_video(tmp_path / "in.mkv"), tmp_path / "keys", part) == [
        (4, BY_NUMBER),
        (14, BY_NUMBER),
    ]


def test_an_image_sequence_says_how_frames_are_numbered(tmp_path):
    save(inked(FRAMES[9]), tmp_path / "keys" / "painted_1010.png")
    assert locate_all(sequence(FRAMES, tmp_path / "in", first=1001), tmp_path / "keys") == [(9, BY_NUMBER)]


def test_content_decides_without_a_number_or_against_one_that_counts_files(tmp_path):
    for name, number in (("a.png", 0), ("b.png", 4), ("take 2.png", 14)):
        save(inked(FRAMES[number]), tmp_path / "keys" / name)
    assert locate_all(write_video(tmp_path / "in.mkv"), tmp_path / "keys") == [
        (0, BY_CONTENT),
        (4, BY_CONTENT),
        (14, BY_CONTENT),
    ]


def test_in_a_pan_a_number_that_counts_files_is_overruled_and_a_shifted_image_keeps_its_own(tmp_path):
    wide = scene(1)
    frames = [wide[10:130, 2 * number : 2 * number + 160] for number in range(8)]
    save(inked(frames[6]), tmp_path / "keys" / "001.png")
    save(inked(wide[6:126, 6:166]), tmp_path / "keys" / "003.png")
    assert locate_all(sequence(frames, tmp_path / "in"), tmp_path / "keys") == [
        (6, BY_CONTENT),
        (3, BY_NUMBER),
    ]


def test_one_small_stroke_counts_as_painted():
    stroke = FRAMES[0].copy()
    stroke[30:34, 70:80] = 0
    assert is_unpainted(FRAMES[0], FRAMES[0] + 1) and not is_unpainted(FRAMES[0], stroke)


@pytest.mark.parametrize(
    ("case", "source", "keys", "frames"),
    [("numbered-keys", "talk.mp4", "keys", [0, 11, 22]), ("transparent-key", "in.mp4", "figure.png", [0])],
)
def test_the_reported_cases_are_placed(shared, case, source, keys, frames):
    folder = shared(f"cases/{case}")
    assert [number for number, _ in locate_all(folder / source, folder / keys)] == frames

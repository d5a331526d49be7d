"""Sheets go to an image editor and come back, and an image with a time is believed."""

import json
from dataclasses import replace
from fractions import Fraction

import av
import cv2
import numpy as np
import pytest
from click.testing import CliRunner
from paintings import panned, repainted, save, scene, sequence

from scenivid import PaintedImage, StylizeSettings, keyframe_settings, locate_keyframes, save_sheets
from scenivid.cli import cli
from scenivid.errors import DataError, OutputError
from scenivid.keyframe_rendering.coverage import read_keyframes
from scenivid.keyframes.assignment import assign_frames
from scenivid.keyframes.borders import cover_gutters, crop
from scenivid.keyframes.files import list_painted, read_rgb
from scenivid.keyframes.sheets.history import remember_sheets
from scenivid.keyframes.sheets.layout import MAX_PANELS, lay_out

pytestmark = pytest.mark.usefixtures("own_home")

WIDE = scene(1, 400, 108)
FRAMES = [np.ascontiguousarray(WIDE[:, 5 * step : 5 * step + 192]) for step in range(40)]
UNRELATED = repainted(scene(7, 192, 108))
SHORT = StylizeSettings(duration=Fraction(1, 4))


@pytest.fixture(scope="module")
def video(tmp_path_factory):
    return sequence(FRAMES, tmp_path_factory.mktemp("video") / "frames")


@pytest.fixture(scope="module")
def saved(video):
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("SCENIVID_HOME", str(video.parent / "home"))
        return save_sheets(video, video.parent / "sheet.png")[0]


@pytest.fixture
def sheet(video, saved):
    remember_sheets(video, [saved.times])
    return saved


def redraw(sheet, gutters=255, replaced=()):
    original = read_rgb(sheet.file)
    image = np.full_like(original, gutters)
    for number, box in enumerate(sheet.boxes):
        left, top, right, bottom = box
        panel = dict(replaced).get(number, repainted(crop(original, box)))
        image[top:bottom, left:right] = cv2.resize(panel, (right - left, bottom - top))
    return image


def move_panels(sheet, *changes):
    redrawn = redraw(sheet)
    panels = {number: crop(redrawn, box) for number, box in enumerate(sheet.boxes)}
    return redraw(replace(sheet, boxes=np.add(sheet.boxes, changes)), replaced=panels)


def list_placed(settings):
    return [(one.panel, one.frame) for one in read_keyframes(settings.carried).placed]


@pytest.mark.parametrize("aspect", [9 / 16, 1, 4 / 3, 16 / 9, 2.4])
def test_panels_keep_their_shape_and_lie_apart_on_a_sheet_that_editors_return(aspect):
    for count in range(1, MAX_PANELS + 1):
        layout = lay_out(count, aspect)
        covered = np.zeros(layout.size, np.uint8)
        for left, top, right, bottom in layout.boxes:
            covered[top:bottom, left:right] = 1
            assert (right - left) / (bottom - top) == pytest.approx(aspect, rel=0.005)
        assert cv2.connectedComponents(covered)[0] - 1 == len(layout.boxes) >= count
        assert max(layout.size) / min(layout.size) in (1, 1.5)


def test_the_layout_of_saved_sheets_does_not_change():
    assert lay_out(4, 16 / 9).boxes[::3] == ((17, 86, 760, 504), (776, 520, 1519, 938))


def test_an_outline_around_a_panel_is_covered_and_nothing_moves():
    outlined = cv2.rectangle(FRAMES[0].clip(40), (0, 0), (191, 107), (0, 0, 0), 3)
    covered = cover_gutters(outlined)
    assert covered.min() >= 40 and np.array_equal(covered[6:-6, 6:-6], outlined[6:-6, 6:-6])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "change"),
    [
        ("image (2).jpg", lambda sheet: cv2.resize(redraw(sheet), (900, 620))),
        ("gutters.webp", lambda sheet: redraw(sheet, scene(5, 1536, 1024))),
        (
            "moved.jpg",
            lambda sheet: move_panels(
                sheet, (0, 0, 45, -25), (45, 0, 0, -25), (0, -25, -30, 0), (-30, -25, 0, 0)
            ),
        ),
        ("shrunk.png", lambda sheet: move_panels(sheet, *[(32, 18, -32, -18)] * 4)),
        ("cropped.png", lambda sheet: redraw(sheet)[80:-80]),
        ("padded.png", lambda sheet: np.pad(redraw(sheet, 0), ((256, 256), (0, 0), (0, 0)))),
    ],
)
def test_each_panel_of_a_returned_sheet_lands_on_its_frame(video, sheet, tmp_path, name, change):
    located = locate_keyframes(video, save(change(sheet), tmp_path / name), tmp_path)
    assert [(one.panel, one.time) for one in located] == list(enumerate(sheet.times, 1))
    for one in located:
        expected = repainted(FRAMES[int(24 * one.time)]).astype(int)
        assert one.problem is None and np.abs(read_rgb(one.aligned) - expected).mean() < 6


@pytest.mark.slow
def test_a_sheet_from_another_computer_and_a_grid_of_ones_own_are_read(video, saved, tmp_path):
    grid = repainted(np.vstack([np.hstack([FRAMES[n], FRAMES[n + 9]]) for n in (22, 3)]))
    files = [save(redraw(saved), tmp_path / "a.png"), save(grid, tmp_path / "grid.png")]
    times = [one.time for one in locate_keyframes(video, files, tmp_path)]
    assert times == [*saved.times, *(Fraction(number, 24) for number in (22, 31, 3, 12))]


@pytest.mark.slow
@pytest.mark.parametrize("count", [1, 2])
def test_frames_that_look_alike_are_told_apart_by_what_was_saved(tmp_path, count):
    still = sequence(FRAMES[:1] * 55, tmp_path / "still")
    (sheet,) = save_sheets(still, tmp_path, StylizeSettings(start=Fraction(1, 8)), count)
    located = locate_keyframes(still, save(redraw(sheet), tmp_path / "returned.png"), tmp_path)
    assert tuple(one.time for one in located) == sheet.times and len(located) == count
    single = save(repainted(FRAMES[0]), tmp_path / "single.png")
    assert locate_keyframes(still, single, tmp_path, likely=[Fraction(1)])[0].time == 1


@pytest.mark.slow
def test_a_panel_that_does_not_fit_is_named_and_left_out_in_every_run(video, sheet, tmp_path, caplog):
    file = save(redraw(sheet, replaced={1: UNRELATED}), tmp_path / "returned.png")
    for _ in range(2):
        caplog.clear()
        placed = list_placed(keyframe_settings(video, file, StylizeSettings(), propagation="flow"))
        assert placed == [(panel, 24 * sheet.times[panel - 1]) for panel in (1, 3, 4)]
        assert f"panel 2 of {file} is left out" in caplog.text


@pytest.mark.slow
def test_swapped_panels_find_their_frames_and_an_unrelated_one_keeps_its_place(video, sheet, tmp_path):
    replaced = {1: UNRELATED, 3: repainted(FRAMES[int(24 * sheet.times[1])])}
    located = locate_keyframes(video, save(redraw(sheet, replaced=replaced), tmp_path / "a.png"), tmp_path)
    assert [(one.time, one.problem) for one in located[1::2]] == [
        (sheet.times[1], "mismatch"),
        (sheet.times[1], None),
    ]


@pytest.mark.slow
def test_a_sheet_that_was_not_redrawn_is_refused_but_one_stroke_is_a_painting(video, sheet, tmp_path):
    smaller = cv2.resize(read_rgb(sheet.file), (900, 600))
    with pytest.raises(DataError, match=r"same\.jpg wasn't redrawn"):
        keyframe_settings(video, save(smaller, tmp_path / "same.jpg"), StylizeSettings())
    marked = save(cv2.line(smaller, (100, 100), (200, 200), (255, 0, 255), 5), tmp_path / "marked.png")
    assert [one.problem for one in locate_keyframes(video, marked, tmp_path)] == [None, *["unpainted"] * 3]


@pytest.mark.slow
def test_a_sheet_with_holes_and_a_transparent_margin_is_an_ordinary_sheet(video, sheet, tmp_path):
    image = cv2.cvtColor(redraw(sheet), cv2.COLOR_RGB2BGRA)
    image[:80] = image[200:203, 200:203] = 0
    cv2.imwrite(str(file := tmp_path / "holes.png"), image)
    located = locate_keyframes(video, file, tmp_path)
    assert [(one.time, one.problem) for one in located] == [(time, None) for time in sheet.times]
    assert read_rgb(located[0].file)[115, 184].tolist() == pytest.approx(
        redraw(sheet)[201, 201].tolist(), abs=30
    )


@pytest.mark.parametrize("order", [[0, 1, 2], [2, 1, 0], [1, 2, 0], [2, 1, 2]])
def test_loose_drawings_on_one_background_are_assigned_by_their_poses(order):
    frames = [
        cv2.line(FRAMES[0].copy(), (150, 60), end, (0, 0, 0), 5) for end in ((120, 60), (150, 25), (175, 85))
    ]
    y, x = np.indices((108, 192), np.float32)
    waves = x + 2 * np.sin(y / 12), y + 2 * np.sin(x / 12)
    drawings = [cv2.remap(repainted(frames[index]), *waves, cv2.INTER_LINEAR) for index in order]
    assert assign_frames(drawings, frames, [0, 1, 2]) == order


@pytest.mark.slow
def test_a_painting_is_bound_to_its_saved_frame_although_it_resembles_a_neighbour(video, tmp_path):
    near, far = (save(repainted(FRAMES[n]), tmp_path / name) for n, name in ((10, "a.png"), (39, "far.png")))

    def locate(files, *numbers):
        times = [Fraction(number, 24) for number in numbers]
        return [24 * one.time for one in locate_keyframes(video, files, tmp_path, saved=times)]

    assert locate(near, 12) == [12]
    assert locate([near, far], 38, 11) == [11, 38]
    assert locate([near, far], 10) == [10, 39]
    assert locate(far, 0) == [39]


@pytest.mark.slow
def test_every_shot_gets_a_panel_or_is_named(tmp_path, caplog):
    montage = panned(tmp_path / "montage", *range(1, 7))
    (sheet,) = save_sheets(montage, tmp_path / "all.png")
    assert [int(3 * time) for time in sheet.times] == list(range(6)) and "no panel" not in caplog.text
    words = ["frame", str(montage), str(tmp_path / "some.png"), "--sheet", "--suggest", "4", "--json"]
    result = CliRunner().invoke(cli, words)
    assert len(json.loads(result.stdout)["missing_shots"]) == 2 and "pass --suggest 6" in caplog.text


@pytest.mark.slow
def test_many_frames_of_a_part_go_on_several_sheets_which_are_not_overwritten(video, tmp_path):
    words = ["frame", str(video), str(tmp_path / "s.png"), "--sheet", "--suggest", "7", "--start", "0.25"]
    answer = json.loads(CliRunner().invoke(cli, [*words, "--json"]).stdout)
    assert answer["sheets"] == [str(tmp_path / name) for name in ("s-1.png", "s-2.png")]
    assert len(answer["frames"]) == 7 and "skin tone" in answer["prompt"]
    for frame in answer["frames"]:
        panel = cv2.resize(crop(cv2.imread(frame["file"])[..., ::-1], frame["box"]), (192, 108))
        assert frame["time"] >= 0.25 and cv2.absdiff(panel, FRAMES[round(24 * frame["time"])]).mean() < 3
    with pytest.raises(OutputError, match=r"s-1\.png already exists"):
        save_sheets(video, tmp_path / "s.png", count=7)


@pytest.mark.slow
def test_an_unrelated_image_is_refused_unless_it_has_a_time(video, tmp_path, caplog):
    file = save(UNRELATED, tmp_path / "other.png")
    with pytest.raises(DataError, match=r"other\.png@TIME"):
        keyframe_settings(video, file, SHORT)
    for time, number in (("0:00.125", 3), ("0.042", 1)):
        assert list_placed(keyframe_settings(video, f"{file}@{time}", SHORT)) == [(None, number)]
    assert "poorly, and is used anyway" in caplog.text
    with pytest.raises(DataError, match="has no frame at 1:00"):
        keyframe_settings(video, f"{file}@60", SHORT)


@pytest.mark.slow
def test_a_crop_is_reported_and_transparent_padding_is_no_layer(video, tmp_path, caplog):
    save(repainted(FRAMES[0])[:, 15:-15], tmp_path / "keys" / "cropped.png")
    opaque = cv2.cvtColor(repainted(FRAMES[4]), cv2.COLOR_RGB2BGRA)
    cv2.imwrite(str(tmp_path / "keys" / "padded.png"), np.pad(opaque, ((42, 42), (0, 0), (0, 0))))
    settings = keyframe_settings(video, tmp_path / "keys", SHORT)
    assert list_placed(settings) == [(None, 0), (None, 4)]
    assert not read_keyframes(settings.carried).transparent
    assert "cropped.png is cropped to 8" in caplog.text


def test_a_name_that_contains_an_at_sign_is_a_file_first(tmp_path):
    for name in ("key@2x.png", "key@2x.png@3"):
        (tmp_path / name).touch()
    file = tmp_path / "key@2x.png"
    assert list_painted(file) == [PaintedImage(file)]
    assert list_painted(f"{file}@3") == [PaintedImage(tmp_path / "key@2x.png@3")]
    assert list_painted([tmp_path, f"{file}@1:02.5"]) == [PaintedImage(file, Fraction(125, 2))]
    for name, message in (
        (f"{file}@soon", "not a time"),
        (f"{tmp_path}@1", "is a folder"),
        ([], "no keyframes"),
    ):
        with pytest.raises(DataError, match=message):
            list_painted(name)


@pytest.mark.slow
def test_a_sheet_with_the_stored_shape_of_an_anamorphic_video_is_not_stretched(tmp_path):
    with av.open(str(video := tmp_path / "dvd.mp4"), "w") as file:
        stream = file.add_stream("libx264", 24, {"crf": "10"}, width=162, height=108)
        stream.codec_context.sample_aspect_ratio = Fraction(32, 27)
        for frame in FRAMES[::4]:
            file.mux(stream.encode(av.VideoFrame.from_ndarray(cv2.resize(frame, (162, 108)), "rgb24")))
        file.mux(stream.encode())
    (sheet,) = save_sheets(video, tmp_path / "sheet.png", count=4)
    located = locate_keyframes(video, save(redraw(sheet), tmp_path / "back.png"), tmp_path)
    assert [(one.time, one.problem) for one in located] == [(time, None) for time in sheet.times]
    height, width, _ = read_rgb(located[0].file).shape
    assert width / height == pytest.approx(16 / 9, rel=0.02)

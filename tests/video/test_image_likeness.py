"""Where the readings of their names disagree, the images decide their order, and `--order` overrules them."""

import json
from contextlib import suppress
from datetime import datetime, timedelta

import cv2
import numpy as np
import pytest
from PIL import Image

import scenivid
from scenivid.batch.jobs import find_jobs, run_jobs
from scenivid.batch.records import RECORDS_FOLDER, record_path
from scenivid.cli import main
from scenivid.engine.resume.work_folder import count_finished_frames, work_folder
from scenivid.errors import ConfigError, InputError
from scenivid.exports.compare import compare
from scenivid.keyframes.prepare import _identify_decoding
from scenivid.video import image_order
from scenivid.video.reading.images import stills
from scenivid.video.reading.settings import ReadSettings

SIDE = 64
PLAIN = scenivid.StylizeSettings(style="none", device="cpu")


def with_milliseconds(count, rate_hz=30000 / 1001):
    times = (datetime(2026, 5, 1, 12) + timedelta(seconds=index / rate_hz) for index in range(count))
    return [f"IMG_{time:%Y%m%d_%H%M%S}_{time.microsecond // 1000:03}.png" for time in times]


def with_counter(form, count=8):
    """The camera's counter, {0}, passes from 9999 to 0001 halfway, while the clock, {1}, goes on."""
    numbers = [*range(10000 - count // 2, 10000), *range(1, count // 2 + 1)]
    times = (datetime(2026, 5, 1, 17) + timedelta(seconds=index) for index in range(count))
    return [form.format(*values) + ".png" for values in zip(numbers, times, strict=True)]


WRAPPED = with_counter("IMG_{0:04}")
DATED = "{1:%Y%m%d_%H%M%S}_IMG_{0:04}"
SET_BACK = ["023000", "024000", "025000", "020005", "021005", "022005", "023005", "024005"]
FOLDERS = {
    "milliseconds": (with_milliseconds(60), "time"),
    "many milliseconds": (with_milliseconds(300), "time"),
    "dated counter that wraps": (with_counter(DATED), "time"),
    "counter that wraps": (WRAPPED, "wrapped"),
    "counter in folders": ([f"{100 + (name < 'IMG_5')}_{name}" for name in WRAPPED], "name"),
    "counter of each day": (
        [f"IMG-2026050{day}-WA{number:04}.png" for day, number in ((1, 3), (1, 4), (2, 0), (2, 1), (3, 2))],
        "time",
    ),
    "clock set back": (
        [f"20261025_{time}_{number:03}.png" for number, time in enumerate(SET_BACK)],
        "counter",
    ),
    "clock set back, counter that wraps": (
        [f"20261025_{time}_{name}" for time, name in zip(SET_BACK, WRAPPED, strict=True)],
        "wrapped",
    ),
    "seed first": ([f"{number * 7351 % 1000}_{number:03}.png" for number in (1, 2, 3, 5, 6, 8)], "counter"),
    "day first": (["29.04.2026.png", "30.04.2026.png", "01.05.2026.png", "02.05.2026.png"], "time"),
}


def pan(count, step=1):
    """Frames of a camera that pans over a smooth texture."""
    noise = np.random.default_rng(0).random((SIDE, SIDE + step * count, 3), np.float32)
    texture = cv2.normalize(cv2.GaussianBlur(noise, (0, 0), 4), None, 0, 255, cv2.NORM_MINMAX, cv2.CV_8U)
    return [texture[:, step * index : step * index + SIDE] for index in range(count)]


def write(folder, names, frames=None):
    folder.mkdir(parents=True)
    for name, frame in zip(names, frames or pan(len(names)), strict=True):
        Image.fromarray(frame).save(folder / name)
    return folder


def blank(levels):
    return [np.full((SIDE, SIDE, 3), level, np.uint8) for level in levels]


def read_order(folder, order="auto"):
    return list(scenivid.probe(folder, ReadSettings(order=order)).names)


def read_folder(folder, names=None):
    return np.array([Image.open(folder / name) for name in names or sorted(p.name for p in folder.iterdir())])


@pytest.mark.parametrize(("names", "reading"), FOLDERS.values(), ids=FOLDERS)
def test_the_order_with_the_most_alike_neighbours_wins(tmp_path, names, reading):
    with scenivid.open_video(write(tmp_path / "in", names)) as reader:
        assert (list(reader.info.names), reader.info.order) == (names, reading)
        (note,) = (note for note in reader.notes if not note.endswith("sequence: 4, 7"))
    assert f"from {names[0]} to {names[-1]}; if that is wrong, use --order " in note


def test_brightness_decides_among_blank_images(tmp_path):
    names = with_counter(DATED)
    assert read_order(write(tmp_path / "in", names, blank(range(16, 144, 16)))) == names


def test_a_flickering_exposure_does_not_decide(tmp_path):
    gains = 1, 0.9, 0.9, 1, 0.5, 0.9, 0.9, 1  # the last is as bright as the first
    frames = [(gain * frame).astype(np.uint8) for gain, frame in zip(gains, pan(8), strict=True)]
    assert read_order(write(tmp_path / "in", WRAPPED, frames)) == WRAPPED


def test_unrelated_images_do_not_decide(tmp_path):
    first, other = pan(2, step=SIDE)
    frames = [first, first, first, first, other, other, other, 255 - first]  # the ends differ even more
    assert read_order(write(tmp_path / "in", WRAPPED, frames)) == sorted(WRAPPED)


def test_the_running_number_decides_among_equal_images(tmp_path):
    folder = write(tmp_path / "in", WRAPPED, pan(1) * 8)
    (note,) = scenivid.stylize(folder, tmp_path / "out", PLAIN).notes
    assert note.endswith("from IMG_0001.png to IMG_9999.png; if that is wrong, use --order wrapped")


@pytest.mark.parametrize(
    "names",
    [
        [f"{number:03}.png" for number in (0, 1, 2, 4, 5)],
        [f"{number:02}.png" for number in range(100) if number not in (50, 51)],
        with_milliseconds(8),
        [f"cam{camera}_{number}.png" for camera in (1, 2) for number in range(4)],
    ],
    ids=["gap", "gap in a full counter", "one second", "two cameras"],
)
def test_no_images_are_compared_if_the_readings_agree(tmp_path, monkeypatch, names):
    monkeypatch.setattr(stills, "make_thumbnail", None)
    assert read_order(write(tmp_path / "in", names) / "*") == names


def test_few_images_are_compared_and_only_once(tmp_path, monkeypatch):
    decoded = []
    thumbnail = stills.make_thumbnail
    monkeypatch.setattr(stills, "make_thumbnail", lambda image: decoded.append(1) or thumbnail(image))
    folder = write(tmp_path / "in", with_milliseconds(300))
    read_order(folder)
    first = len(decoded)
    read_order(folder)
    assert 0 < first == len(decoded) <= 3 * 2 * 2 * 12  # challengers, orders, images of a pair, pairs


def test_a_damaged_image_is_left_to_the_reader(tmp_path):
    names = with_milliseconds(60)
    folder = write(tmp_path / "in", names)
    (folder / names[30]).write_bytes(b"damaged")
    assert read_order(folder) == names
    with pytest.raises(InputError, match="not a readable image"):
        scenivid.stylize(folder, tmp_path / "out", PLAIN)


def test_an_explicit_order_overrules_the_images(tmp_path):
    folder = write(tmp_path / "in", WRAPPED)
    assert read_order(folder, "counter") == read_order(folder, "name") == sorted(WRAPPED)
    with pytest.raises(ConfigError, match="order must be one of auto, name"):
        scenivid.stylize(folder, tmp_path / "out", PLAIN, order="size")


def test_an_order_that_the_names_lack_gets_a_note(tmp_path):
    folder = write(tmp_path / "in", ["1.png", "2.png"])
    (note,) = scenivid.stylize(folder, tmp_path / "out", PLAIN, order="time").notes
    assert "ordered by their running number" in note


@pytest.mark.parametrize(
    "command",
    [
        "stylize in out.mkv --style none",
        "batch in out --style none",
        "deflicker in in out.mkv",
        "compare in in out.mkv",
        "eval flicker in in --quick",
    ],
)
@pytest.mark.parametrize(("flags", "first"), [("", "IMG_9996"), ("--order name", "IMG_0001")])
def test_each_command_takes_the_order_and_names_it(tmp_path, monkeypatch, capsys, command, flags, first):
    write(tmp_path / "in", WRAPPED)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COLUMNS", "300")
    with pytest.raises(SystemExit) as stopped:
        main(f"{command} {flags}".split())
    assert stopped.value.code == 0
    assert f"from {first}.png to" in "".join(capsys.readouterr())


@pytest.mark.parametrize(("flags", "index"), [("", 0), ("--order name", 4)])
def test_frame_exports_from_that_order(tmp_path, monkeypatch, flags, index):
    write(tmp_path / "in", WRAPPED)
    monkeypatch.chdir(tmp_path)
    with pytest.raises(SystemExit):
        main(f"frame in out.png --at 0 {flags}".split())
    assert np.array_equal(Image.open("out.png"), pan(8)[index])


def test_keyframes_are_tracked_again_for_another_order(tmp_path):
    folder = write(tmp_path / "in", WRAPPED)
    keys = {_identify_decoding(folder, scenivid.StylizeSettings(order=order)) for order in ("auto", "name")}
    assert keys == {("wrapped",), ("name",)}


LOOP = 0, 40, 80, 120, 250, 160, 80, 0
"""The levels of a result that alone would be read by its counter, since it ends as it begins."""


@pytest.fixture
def pair(tmp_path):
    result = write(tmp_path / "result", [f"styled_{name}" for name in WRAPPED], blank(LOOP))
    assert read_order(result)[0] == "styled_IMG_0001.png"
    return write(tmp_path / "in", WRAPPED), result


def test_deflicker_reads_a_result_in_the_order_of_its_source(tmp_path, pair):
    scenivid.deflicker_video(*pair, tmp_path / "out", PLAIN, consistency=0, unchecked=True)
    levels = read_folder(tmp_path / "out", WRAPPED).mean((1, 2, 3))
    assert levels[1:-1] == pytest.approx(LOOP[1:-1], abs=1)


def test_eval_and_compare_read_a_result_in_the_order_of_its_source(tmp_path, pair):
    warnings = scenivid.evaluate_flicker(*pair, quick=True).warnings
    for notes in warnings, compare(*pair, tmp_path / "out.mkv"):
        assert any("from styled_IMG_9996.png to styled_IMG_0004.png" in note for note in notes)


def test_a_mask_is_read_in_the_order_of_its_source(tmp_path, pair):
    source, mask = pair
    notes = scenivid.stylize(source, tmp_path / "out", PLAIN, mask=mask, saturation=0).notes
    assert any("from styled_IMG_9996.png to styled_IMG_0004.png" in note for note in notes)


def test_a_result_with_other_names_has_its_own_order(tmp_path):
    source = write(tmp_path / "in", with_counter(DATED))
    warnings = scenivid.evaluate_flicker(source, write(tmp_path / "result", WRAPPED), quick=True).warnings
    assert any("from IMG_9996.png to IMG_0004.png" in warning for warning in warnings)


def stop_run(source, output, **options):
    def interrupt(done, total):
        if done > 60:
            raise KeyboardInterrupt

    with suppress(KeyboardInterrupt):
        scenivid.stylize(source, output, PLAIN, interrupt, resume=True, fps="1", **options)
    assert 0 < count_finished_frames(output) < len(read_order(source))


def remove_order(path, drawing):
    """Make a journal like those of the releases without `--order`."""
    values = json.loads(path.read_text())
    del values["made"]["settings"]["order"], values["settled"]["order"]
    values["made"]["drawing"] = drawing
    path.write_text(json.dumps(values))


@pytest.mark.parametrize(
    ("form", "drawing", "order"),
    [
        (DATED, 12, "counter"),
        ("IMG_{0:04}", 12, "counter"),
        ("IMG_{0:04}", 11, "name"),
        ("IMG_{0:04}_{1:%Y%m%d_%H%M%S}", 11, "time"),
        ("IMG_{0:04}_{1:%Y%m%d_%H%M%S}", 10, "name"),
    ],
)
def test_a_run_of_an_earlier_release_keeps_its_order(tmp_path, form, drawing, order):
    names = with_counter(form, 160)
    source, output = write(tmp_path / "in", names), tmp_path / "out"
    stop_run(source, output, order=order)
    journal = work_folder(output) / "journal.json"
    remove_order(journal, drawing)
    finished = json.loads(journal.read_text())["at"]["frames"]

    def interrupt_again(done, total):
        if done > finished + 50:
            raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        scenivid.stylize(source, output, PLAIN, interrupt_again, resume=True, fps="1")
    assert json.loads(journal.read_text())["at"]["frames"] > finished
    scenivid.stylize(source, output, PLAIN, resume=True, fps="1")
    assert np.array_equal(read_folder(output, names), read_folder(source, names))


def test_a_stopped_run_keeps_its_order_and_refuses_another(tmp_path, monkeypatch):
    names = with_counter(DATED, 100)
    source, output = write(tmp_path / "in", names), tmp_path / "out.mkv"
    stop_run(source, output, codec="ffv1")
    options = {"resume": True, "fps": "1", "codec": "ffv1"}
    with pytest.raises(ConfigError, match="order was auto, is now counter"):
        scenivid.stylize(source, output, PLAIN, order="counter", **options)
    monkeypatch.setattr(stills, "choose_order", lambda orders, read: "counter")
    report = scenivid.stylize(source, output, PLAIN, **options)
    assert report.settings["order"] == "time"
    assert sum("the images are ordered" in note for note in report.notes) == 1


def test_a_counter_that_wraps_is_one_video_in_a_batch(tmp_path):
    folder = write(tmp_path / "in", WRAPPED)
    assert [job.source for job in find_jobs(folder, tmp_path / "out", PLAIN)] == [folder]


def test_the_order_outdates_only_the_image_sequences_of_a_batch(tmp_path):
    frames = write(tmp_path / "in" / "frames", WRAPPED)
    scenivid.stylize(frames, tmp_path / "in" / "video.mkv", PLAIN)

    def run(order):
        settings = scenivid.StylizeSettings(style="none", order=order)
        results = run_jobs(find_jobs(tmp_path / "in", tmp_path / "out", settings))
        return {result.source.name: result.status for result in results}

    assert run("auto") == {"frames": "done", "video.mkv": "done"}
    for name in "frames", "video.mkv":  # as the releases without `--order` wrote their records
        record = record_path(tmp_path / "out" / RECORDS_FOLDER, tmp_path / "out" / name)
        values = json.loads(record.read_text())
        del values["done"]["settings"]["order"]
        record.write_text(json.dumps(values))
    assert run("auto") == {"frames": "skipped", "video.mkv": "skipped"}
    assert run("wrapped") == {"frames": "failed", "video.mkv": "skipped"}


def seasons(count):
    """The months of one year differ more than one month of different years."""
    months = pan(12, step=3)
    return [months[index % 12] for index in range(count)]


@pytest.mark.parametrize(
    "form",
    ["15.{month:02}.{year}", "{month:02}-15-{year}", "01.{month:02}.{year} 12.00",
     "{day:02}.{month:02}.{year}", "15.{month:02}.{year}_{index:03}", "{year}-{month:02}-15_id{id}"],
)  # fmt: skip
def test_images_that_look_alike_never_overrule_a_complete_date(tmp_path, form):
    fields = [(2024 + index // 12, index % 12 + 1, index) for index in range(36)]
    names = [
        form.format(year=year, month=month, day=month, index=index, id=1000 * month + 37 * index) + ".png"
        for year, month, index in fields
    ]
    assert read_order(write(tmp_path / "in", names, seasons(36))) == names


def test_the_images_choose_between_day_and_month(tmp_path):
    names = [f"{month:02}-{day:02}-2026.png" for month, day in ((1, 5), (4, 6), (7, 5), (10, 6), (12, 5))]
    assert read_order(write(tmp_path / "in", names)) == names


def test_dates_that_confirm_a_wrapped_counter_need_no_images(tmp_path):
    names = with_counter(DATED)
    assert read_order(write(tmp_path / "in", names, pan(1) * 8)) == names


@pytest.mark.parametrize(
    ("form", "last", "deleted"),
    [("{:02}", 99, range(25, 70)), ("f{}", 99, range(15, 85)), ("loop_{:03}", 999, range(300, 450))],
)
def test_a_loop_with_deleted_frames_is_no_wrapped_counter(tmp_path, form, last, deleted):
    numbers = [number for number in range(1, last + 1) if number not in deleted]
    texture = pan(1)[0]
    frames = [np.roll(texture, SIDE * number // last, 1) for number in numbers]
    names = [form.format(number) + ".png" for number in numbers]
    folder = write(tmp_path / "in", names, frames)
    assert read_order(folder) == names
    assert read_order(folder, "wrapped")[0] == form.format(deleted.stop) + ".png"


SIGNED = {
    "negative": [f"shot.{number:04}" for number in range(-12, -4)],
    "across zero": [f"shot.{number:04}" for number in range(-3, 5)],
    "one negative": [f"take2_{number}_v1" for number in range(-1, 7)],
    "no separator": [f"f{number:03}" for number in range(-4, 4)],
    "after a hyphen": [f"f-{number:03}" for number in range(-4, 4)],
    "after a number": [f"shot01.{number:04}" for number in range(-4, 4)],
    "seconds": [f"frame_{round(index / 30, 3)}" for index in range(8)],
    "quarters": [f"t{index / 4}s" for index in range(1, 9)],
    "eighths of one second": [f"t_{index / 8}" for index in range(1, 8)],
    "without a fraction": [f"{index / 2:g}" for index in range(8)],
    "fixed decimals": [f"t_{index / 2:.2f}" for index in range(8)],
    "negative seconds": [f"t_{index / 4}" for index in range(-5, 3)],
    "negative fractions": [f"t_{index / 8}" for index in range(-7, 0)],
}
SEPARATED = {
    "hyphen": [f"frame-{number:03}" for number in range(1, 9)],
    "hyphen after a number": [f"take2-{number}" for number in range(5, 13)],
    "two separators": [f"frame_-{number:03}" for number in range(8)],
    "dot": [f"shot1.{number}" for number in range(5, 13)],
    "dot, without the tenth": [f"shot1.{number}" for number in (6, 7, 8, 9, 11, 12, 13)],
    "dot, on fives": [f"shot1.{number}" for number in range(5, 85, 10)],
}


@pytest.mark.parametrize("stems", (SIGNED | SEPARATED).values(), ids=SIGNED | SEPARATED)
def test_the_names_alone_tell_signs_and_fractions_from_separators(tmp_path, stems):
    names = [f"{stem}.png" for stem in stems]
    folder = write(tmp_path / "in", names, pan(1) * len(names))
    assert read_order(folder) == read_order(folder / "*") == names
    assert [job.source for job in find_jobs(folder, tmp_path / "out", PLAIN)] == [folder]
    Image.fromarray(pan(1)[0]).save(folder / "poster.png")
    assert read_order(folder) == names


@pytest.mark.parametrize("forms", [("a-{}", "a{}"), ("cam1.{:04}", "cam2.{:04}"), ("{:04}", "{:04}.1")])
def test_two_sequences_are_no_signed_one(tmp_path, forms):
    names = [form.format(number) + ".png" for form in forms for number in range(1, 9)]
    with pytest.raises(InputError, match="holds 2 image sequences"):
        read_order(write(tmp_path / "in", names))


@pytest.mark.parametrize("is_earlier", [False, True])
def test_a_stopped_run_keeps_its_reading_of_signs(tmp_path, is_earlier):
    names = [f"shot.{number:04}.png" for number in range(-100, 0)]
    source, output = write(tmp_path / "in", names), tmp_path / "out.mkv"
    with pytest.MonkeyPatch.context() as patch:
        if is_earlier:
            patch.setattr(image_order, "read_signed_numbers", lambda names: None)
        stop_run(source, output, codec="ffv1")
    if is_earlier:
        journal = work_folder(output) / "journal.json"
        values = json.loads(journal.read_text())
        assert "order" not in values["settled"]
        values["made"]["drawing"] = 13  # release 1.10
        journal.write_text(json.dumps(values))
    scenivid.stylize(source, output, PLAIN, resume=True, fps="1", codec="ffv1")
    frames = [pixels for pixels, _ in scenivid.frames(output, style="none")]
    assert np.array_equal(frames, read_folder(source, names[::-1] if is_earlier else names))

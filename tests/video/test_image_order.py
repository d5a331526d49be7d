"""Unless the images decide their order, a running number does, and a time only where there is none."""

import random
import re
from datetime import datetime, timedelta
from pathlib import Path

import numpy as np
import pytest
from PIL import Image

import scenivid
from scenivid.batch.sources import find_sources
from scenivid.errors import InputError
from scenivid.video.image_order import list_readings, natural_key, sort_names
from scenivid.video.patterns import match_pattern
from scenivid.video.reading.images.stills import missing_numbers
from scenivid.video.sequences import select_sequence, sequence_positions

BY_NUMBER = "ordered by their running number"
BY_TIME = "ordered by the times in their names"


def named(form, values):
    """Fill in each value as {0}, and its number, from 1, as {1}."""
    return [form.format(value, number) + ".png" for number, value in enumerate(values, 1)]


def read(names):
    """The names that make up the video, and the note on their order."""
    shuffled = sorted(names, key=lambda name: name[::-1])
    readings = list_readings(shuffled)
    note = readings.describe(readings.default) if readings.is_disputed else ""
    return select_sequence(Path("in"), sort_names(shuffled)), note


def write_folder(path, names):
    """Each image is brighter than the one before."""
    path.mkdir()
    for index, name in enumerate(names):
        Image.fromarray(np.full((16, 16, 3), 8 * index, np.uint8)).save(path / name)
    return path


def batch_kinds(tmp_path, names):
    sources, _ = find_sources(write_folder(tmp_path / "in", names), tmp_path / "out", "auto")
    return [source.kind for source in sources]


SET_BACK = ["023000", "024000", "025000", "020005", "021005", "022005", "023005", "024005"]
OVERRULED = {
    "set back": named("tl_{1:04}_20261025_{0}", SET_BACK),
    "set back, number last": named("20261025_{0}_{1:03}", SET_BACK),
    "set back, number after a dot": named("VID_20261025_{0}.{1:04}", SET_BACK),
    "12 hours": named("{1}_2026-05-01_{0:02}-30-00", [10, 11, 12, 1, 2, 3]),
    "12 hours, without seconds": named("2026-05-01_{0:02}-30_{1:02}", [10, 11, 12, 1, 2, 3]),
    "midnight": named("f{1:03}_{0:02}-00-00", [21, 23, 4, 6]),
    "midnight, without separators": named("{0:06}_{1:04}", [234000, 235000, 0, 1000, 2000]),
    "rendered again": named("f{1:04}_20260501_{0}", [120000, 120007, 183000, 120031, 120036]),
    "rendered again on another day": named("2026050{0}_{1:04}", [1, 1, 2, 1, 1, 1]),
    "rendered again, on tens": named("f{1}0_20260501_{0}", [120000, 183000, 120031, 120036]),
    "both renders kept": named(
        "f{0[0]}_20260501_{0[1]}", [(1, 1200), (2, 1207), (2, 1830), (3, 1211), (4, 1220)]
    ),
}


@pytest.mark.parametrize("names", OVERRULED.values(), ids=OVERRULED)
def test_a_running_number_overrules_the_time_with_a_note(names):
    ordered, note = read(names)
    assert ordered == names and BY_NUMBER in note


@pytest.mark.parametrize(
    ("form", "last"),
    [
        ("VID_20260501_120000.{}", 229),
        ("VID_20260501_120000.{:03}", 229),
        ("ep01-02-{:02}", 89),
        ("ep01-02-{:02}", 130),
        ("2026-05-01 12-00-00_{:05}", 90),
        ("20260501_{:04}", 130),
        ("01.05.2026_{:06}", 70),
        ("{:04}_20260501_120000", 20),
    ],
)
def test_a_frame_number_is_no_part_of_a_time(form, last):
    numbers = [number for number in range(1, last + 1) if number not in (5, 6)]
    names = named(form, numbers)
    assert read(names) == (names, "")
    assert missing_numbers(names) == "2 numbers missing from the image sequence: 5-6"
    assert (sequence_positions(names) + 1).tolist() == numbers


def test_deflicker_pairs_dated_frames_by_their_numbers(tmp_path):
    source = write_folder(tmp_path / "in", named("{:05}", range(1, 13)))
    stylized = write_folder(tmp_path / "stylized", named("2026-05-01 12-00-00_{:05}", range(61, 73)))
    (stylized / "2026-05-01 12-00-00_00064.png").unlink()
    report = scenivid.deflicker_video(source, stylized, tmp_path / "out", consistency=0, device="cpu")
    assert any("1 number missing from the image sequence: 64" in note for note in report.notes)
    levels = [np.mean(Image.open(path)) for path in sorted((tmp_path / "out").glob("*.png"))]
    assert levels[4:] == pytest.approx(range(32, 96, 8), abs=1)


@pytest.mark.parametrize(
    ("form", "variants", "first"),
    [
        ("20260501_cam{}_{:04}", (1, 2), 100),
        ("cam{}_2026-05-01_12-00-00_{}", (1, 2, 3), 1),
        ("2026-05-01 {}_{:05}", ("12-00-00", "13-30-10"), 1),
        ("20260501_{}_{:04}", ("120000", "120001"), 0),
        ("VID_20260501_{}.{:03}", ("120000", "121500", "124000"), 1),
        ("{1:03}_20260501_{0}", ("120000", "121500"), 1),
        ("2026050{}_{:04}", (1, 2), 1),
        ("ep01-0{}-{:02}", (2, 3), 1),
    ],
)
def test_cameras_and_runs_are_refused_with_a_pattern_for_each(form, variants, first):
    runs = [[form.format(variant, first + index) + ".png" for index in range(20)] for variant in variants]
    names = [name for run in runs for name in run]
    with pytest.raises(InputError, match=f"holds {len(runs)} image sequences") as refused:
        read(names)
    assert match_pattern(Path(str(refused.value).split('"')[1]), names) == runs[0]


@pytest.mark.parametrize("form", ["20260501_cam{}_{:04}.png", "shot{}_{:03}.png"])
def test_a_short_second_part_is_joined_with_a_note(form):
    names = [form.format(part, number) for part, length in ((1, 40), (2, 8)) for number in range(length)]
    ordered, note = read(names)
    assert ordered == names and note.endswith(f"from {names[0]} to {names[-1]}")


def test_two_cameras_whose_numbers_dont_overlap_are_joined_with_a_note():
    names = [
        f"20260501_cam{camera}_{500 * camera + index:04}.png" for camera in (1, 2) for index in range(20)
    ]
    ordered, note = read(names)
    assert ordered == names and note.endswith(f"from {names[0]} to {names[-1]}")


def marked(form, counts, first=None, interval_s=1):
    """So many photographs in each second. Without `first`, the first one has no mark."""
    return [
        f"IMG_20260501_1200{index * interval_s:02}"
        + ("" if first is None and not mark else form.format(mark + (first or 0)))
        + ".png"
        for index, count in enumerate(counts)
        for mark in range(count)
    ]


SAME_SECOND = {
    "(1)": marked(" ({})", [1, 2, 1, 1, 2, 1]),
    "-1": marked("-{}", [1, 2, 3, 1, 2]),
    "_01": marked("_{:02}", [2, 2, 2, 2]),
    "more than ten": marked("({})", [12, 12]),
    "one second": marked(" ({})", [4]),
    "-00": marked("-{:02}", [3, 3, 3, 3], first=0),
    "_001": marked("_{:03}", [2, 4, 3, 4], first=1),
    "rare": marked("-{:02}", [1, 1, 1, 2, 1, 1, 1], first=0, interval_s=5),
}


@pytest.mark.parametrize("names", SAME_SECOND.values(), ids=SAME_SECOND)
def test_photographs_of_one_second_form_one_video(tmp_path, names):
    ordered, note = read(names)
    assert ordered == names
    assert BY_TIME in note if names != sorted(names, key=natural_key) else not note
    assert not missing_numbers(names)
    assert batch_kinds(tmp_path, names) == ["sequence"]


@pytest.mark.parametrize(
    "names",
    [
        named("{}-00-00", ["22", "23", "00", "01"]),
        named("{}.2026", ["29.04", "30.04", "01.05"]),
        named("{}-2026", ["01-02", "01-03", "02-01"]),
        named("IMG_20260501_12{0[0]:02}00_{0[1]:03}", enumerate([900, 600, 300, 0])),
    ],
    ids=["midnight", "day first", "day or month first", "milliseconds"],
)
def test_without_a_running_number_the_time_decides_with_a_note(names):
    ordered, note = read(names)
    assert ordered == names and f"{BY_TIME}: from {names[0]} to {names[-1]}" in note


@pytest.mark.parametrize(
    ("names", "note"), [(OVERRULED["set back"], BY_NUMBER), (SAME_SECOND["(1)"], BY_TIME)]
)
@pytest.mark.parametrize("pattern", ["", "*"])
def test_a_run_has_that_order_and_its_note(tmp_path, names, note, pattern):
    folder = write_folder(tmp_path / "in", names)
    levels = [pixels.mean() for pixels, _ in scenivid.frames(folder / pattern, style="none")]
    assert levels == list(range(0, 64, 8))
    report = scenivid.stylize(folder / pattern, tmp_path / "out.mp4", style="none")
    assert sum(note in one for one in report.notes) == 1


@pytest.mark.parametrize(
    "names",
    [
        named("IMG_20260501_{}", ["091244", "123005", "161530"]),
        named("IMG_20260501_{}", ["090000", "120000", "150000"]),
        named("IMG_20260501_{}", ["090000", "174512"]),
        named("DSC{1:04}_2026-05-01 {0:02}.00.00", [9, 11, 13, 15, 17]),
        named("IMG-2026050{0}-WA{1:04}", [1, 1, 1, 1, 1, 1, 1, 2, 2]),
    ],
)
def test_a_few_photographs_hours_apart_stay_separate_in_a_batch(tmp_path, names):
    assert batch_kinds(tmp_path, names) == ["image"] * len(names)


def test_a_time_lapse_whose_clock_is_set_back_is_one_video_in_a_batch(tmp_path):
    assert batch_kinds(tmp_path, OVERRULED["set back"]) == ["sequence"]


def test_a_clock_that_may_have_12_hours_gets_a_note():
    assert BY_TIME in read(named("2026-05-01_{:02}-00-00", [11, 12, 1, 2]))[1]


def test_a_few_images_of_consecutive_days_are_one_video_in_a_batch(tmp_path):
    assert batch_kinds(tmp_path, named("2026-{}", ["04-29", "04-30", "05-01"])) == ["sequence"]


PREFIXES = ["", "IMG_", "tl-", "cam2_", "Shot 7 "]
DATES = ["%Y%m%d", "%Y-%m-%d", "%Y_%m_%d", "%d.%m.%Y", "%m-%d-%Y", "%d-%b-%Y"]
CLOCKS = ["_%H%M%S", " %H-%M-%S", "T%H.%M.%S", " %I.%M.%S %p", "_%H%M%S.%f"]
COUNTERS = ["{}", "{:03}", "{:04}", "{:06}"]


def order_of_1_7(names):
    """Release 1.7.0 sorted by name, comparing numbers by their value."""
    return sorted(names, key=lambda name: re.sub(r"\d+", lambda digits: digits[0].zfill(20), name.lower()))


def generate_folder(rng):
    """Names in their true order, and whether they are one sequence."""
    kind = rng.choice(["times", "same second", "counter", "wrong clock", "start", "runs", "cameras"])
    prefix, counter = rng.choice(PREFIXES), rng.choice(COUNTERS)
    stamp = rng.choice(DATES) + rng.choice(CLOCKS[:-1] if kind == "same second" else CLOCKS)
    start = datetime(2026, rng.randint(1, 12), rng.choice([1, 13, 28]), rng.choice([0, 11, 12, 23]), 58, 40)
    interval = timedelta(seconds=rng.choice([1, 7, 30, 600, 7200]))
    count = rng.choice([8, 12, 30, 70])
    times = [start + index * interval for index in range(count)]
    numbers = list(range(first := rng.choice([0, 1, 95, 1990]), first + count))
    form = prefix + rng.choice([f"{counter}_{{time}}", f"{{time}}_{counter}", f"{{time}}-f{counter}"])
    if kind == "times":
        return [f"{prefix}{time:{stamp}}.png" for time in times], True
    if kind == "same second":
        mark = rng.choice([" ({})", "-{}", "_{:02}"])
        marks = ["", *map(mark.format, range(1, 4))]
        return [
            f"{prefix}{time:{stamp}}{one}.png" for time in times for one in marks[: rng.randint(1, 4)]
        ], True
    if kind == "wrong clock":
        at = rng.randrange(1, count - 1)
        wrong = slice(at, rng.choice([at + 1, count]))
        error = timedelta(hours=rng.choice([-1, -12, 30]))
        times[wrong] = [time + error for time in times[wrong]]
    if kind in ("start", "runs"):
        times = [start] * count
    if kind == "runs":
        again = rng.randint(7, count)
        times += [start + timedelta(minutes=rng.randint(1, 3000))] * again
        numbers += numbers[:again]
    names = [
        form.format(one, time=f"{time:{stamp}}") + ".png" for one, time in zip(numbers, times, strict=True)
    ]
    if kind == "cameras":
        return [f"cam{camera}_{name}" for camera in (1, 2) for name in names], False
    return names, kind != "runs"


@pytest.mark.parametrize("seed", range(4))
def test_generated_names_are_read_in_their_order_or_refused(seed):
    rng = random.Random(seed)
    for _ in range(60):
        names, is_one_sequence = generate_folder(rng)
        if not is_one_sequence:
            with pytest.raises(InputError, match="holds 2 image sequences"):
                read(names)
            continue
        ordered, note = read(names)
        assert ordered == names
        assert note or ordered == order_of_1_7(names)

"""Frame numbers and timecodes select exactly their frame, wherever a time is given."""

import json
import math
import os
import re
import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor
from fractions import Fraction
from itertools import product
from pathlib import Path

import av
import numpy as np
import pytest
from PIL import Image
from systems import needs_fifos

import scenivid
from scenivid.cli import main
from scenivid.engine.settings import resolve_times
from scenivid.engine.shots.entries import locate_entries, read_entries
from scenivid.keyframes.files import list_painted
from scenivid.machine.paths import config_file
from scenivid.machine.times import FrameCount, FrameStarts, parse_time
from scenivid.progress import Meter, ParallelMeter
from scenivid.video.frame_clock import FrameClock
from scenivid.video.seek import seek_frame

CASES = json.loads((Path(__file__).parent / "times.json").read_text())
COUNT = 40
_STEP = 6
"""Grey levels between two frames, far more than a codec changes."""
_TIMINGS = {
    "23.976.mp4": (Fraction(1, 24000), [1001 * n for n in range(COUNT)], 24),
    "29.97.mkv": (Fraction(1, 1000), [round(n * 1001 / 30) for n in range(COUNT)], 30),
    "late.mov": (Fraction(1, 30000), [1001 * (n + 7) for n in range(COUNT)], 30),
    "variable.mkv": (
        Fraction(1, 1000),
        [40 * n + 300 * (n > 9) - 25 * max(n - 20, 0) for n in range(COUNT)],
        25,
    ),
}
"""The time base, the timestamps and the nominal rate of each source."""
_VARIABLE = {
    "paused.mp4": (Fraction(1, 30), [n + 90 * (n >= 20) for n in range(COUNT)], 30),
    "jittery.mp4": (Fraction(1, 600), [20 * (n + (n >= 10)) - n % 3 for n in range(COUNT)], 30),
}


def write_numbered(path):
    """Write a source whose frames show their numbers as grey levels."""
    images = [Image.new("RGB", (64, 48), (_STEP * number,) * 3) for number in range(COUNT)]
    if path.suffix == ".webp":
        images[0].save(path, save_all=True, append_images=images[1:], duration=[30, 50] * 20, lossless=True)
    elif not path.suffix:
        path.mkdir()
        for number, image in enumerate(images):
            image.save(path / f"{1001 + number}.png")
    else:
        unit, stamps, rate = (_TIMINGS | _VARIABLE)[path.name]
        with av.open(path, "w") as container:
            stream = container.add_stream("libx264", rate, {"qp": "0"}, width=64, height=48, time_base=unit)
            for image, pts in zip(images, stamps, strict=True):
                frame = av.VideoFrame.from_image(image)
                frame.pts, frame.time_base = pts, unit
                container.mux(stream.encode(frame))
            container.mux(stream.encode())
    return path


def numbers(source, **options):
    return [round(pixels[24, 8, 0] / _STEP) for pixels, _ in scenivid.frames(source, style="none", **options)]


def run(*words):
    with pytest.raises(SystemExit) as left:
        main([str(word) for word in words])
    return left.value.code


@pytest.fixture
def clip(tmp_path):
    return write_numbered(tmp_path / "23.976.mp4")


@pytest.mark.parametrize(("text", "rate", "frame"), CASES["frames"])
def test_a_frame_number_or_a_timecode_names_its_frame(text, rate, frame):
    time = parse_time(text)
    assert time.total(rate) == frame and parse_time(str(time)) == time


@pytest.mark.parametrize(("text", "rate", "frame"), CASES["seconds"])
def test_seconds_name_the_first_frame_from_their_time_on(text, rate, frame):
    assert FrameStarts.at_rate(10**4, Fraction(rate)).frame_at(parse_time(text)) == frame


@pytest.mark.parametrize(("text", "rate"), CASES["refused"])
def test_other_text_is_refused(text, rate):
    with pytest.raises(scenivid.ConfigError, match="timecode"):
        scenivid.StylizeSettings(start=text).start.total(rate)


@pytest.mark.slow
@pytest.mark.skipif(not shutil.which("node"), reason="needs node")
def test_the_web_ui_reads_the_same_cases():
    module = (Path(__file__).parents[1] / "web/src/ui/i18n.ts").read_text("utf-8")
    functions = re.findall(r"function (?:positionOf|frameFrom|parseTime)\(.*?\n\}", module, re.DOTALL)
    code = re.sub(r": (number|string)|(?<=\))!", "", "\n".join(functions))
    valid = CASES["frames"] + CASES["seconds"]
    cases = json.dumps(valid + CASES["refused"])
    frames = f"{cases}.map(([text, rate]) => frameFrom(parseTime(text, rate), rate))"
    script = f"{code}\nconsole.log(JSON.stringify({frames}))"
    found = json.loads(subprocess.run(["node", "-e", script], capture_output=True, check=True).stdout)
    assert found == [frame for *_, frame in valid] + [None] * len(CASES["refused"])


@pytest.mark.parametrize("name", [*_TIMINGS, "sequence", "animation.webp"])
def test_every_range_has_exactly_its_frames(tmp_path, name):
    source = write_numbered(tmp_path / name)
    for first in range(0, COUNT, 3):
        expected = list(range(first, min(first + 2, COUNT)))
        assert numbers(source, start=f"{first}f", end=f"{first + 2}f") == expected
        assert numbers(source, start=f"{first}f", duration="2f") == expected
    rate = round(scenivid.probe(source).rate_hz)
    if name != "variable.mkv":
        assert numbers(source, start="0:00:01:02", duration="0:00:00:03") == [rate + 2, rate + 3, rate + 4]
    assert len(numbers(source, start=0.51, duration="5f")) == 5


def roundings(seconds):
    return [Fraction(rounded(1000 * seconds), 1000) for rounded in (math.floor, math.ceil)]


@pytest.mark.parametrize("name", [*_TIMINGS, "sequence", "animation.webp"])
def test_a_time_that_is_rounded_either_way_names_its_frame(tmp_path, name):
    source = write_numbered(tmp_path / name)
    times = [FrameClock(source).seconds(FrameCount(number)) for number in (7, 14)]
    for start, end, duration in product(*map(roundings, (*times, times[1] - times[0]))):
        assert numbers(source, start=start, end=end) == list(range(7, 14))
        assert numbers(source, start=start, duration=duration) == list(range(7, 14))


@pytest.mark.parametrize("rate", [Fraction(24000, 1001), 30, Fraction(60000, 1001), 240, 960, 4000])
def test_the_rule_holds_at_any_rate(rate):
    starts = FrameStarts.at_rate(500, Fraction(rate))
    for number in range(500):
        exact = starts.seconds(number)
        times = [exact, float(exact), *(roundings(exact) if rate < 500 else ())]
        assert {starts.frame_at(time) for time in times} == {number}
        assert starts.window(exact, Fraction(1, 10**6)) == range(number, number + 1)


def test_excerpts_that_meet_at_any_time_have_each_frame_once(clip):
    clock = FrameClock(clip)
    for start, end in product(range(290, 296), range(580, 590)):
        times = Fraction(start, 1000), Fraction(end, 1000)
        assert clock.starts.window(*clock.span(times[0], None, times[1])).stop == clock.starts.frame_at(
            times[1]
        )


@pytest.mark.parametrize("time", ["0.291", "0.292", "0.27"])
def test_all_readers_and_commands_find_the_same_frame(clip, tmp_path, time):
    def shown(path):
        return round(np.asarray(Image.open(path)).mean() / _STEP)

    assert run("frame", clip, "--at", time, tmp_path / "frame.png") == 0
    assert shown(tmp_path / "frame.png") == 7
    assert run("compare", clip, clip, tmp_path / "both.mkv", "--start", time, "--end", "0.418") == 0
    assert numbers(tmp_path / "both.mkv") == [7, 8, 9]
    assert round(seek_frame(scenivid.probe(clip), Fraction(time)).array.mean() / _STEP) == 7
    (entry,) = read_entries([{"at": time, "cut": True}])
    assert locate_entries([entry], FrameClock(clip)) == [(7, entry)]


@pytest.mark.parametrize(
    ("name", "output", "options"),
    [
        ("23.976.mp4", "still.png", ("--start", "0.292")),
        ("variable.mkv", "still.jpg", ("--start", "7f", "--workers", 2)),
        ("sequence", "still.tif", ("--start", "0.27")),
    ],
)
def test_an_image_gets_the_frame_at_the_start(tmp_path, name, output, options):
    assert (
        run("stylize", write_numbered(tmp_path / name), tmp_path / output, "--style", "none", *options) == 0
    )
    assert numbers(tmp_path / output) == [7]


def test_a_start_does_not_shorten_an_animation_or_a_sequence(clip, tmp_path):
    for output in "out.webp", "out/%03d.png":
        assert scenivid.stylize(clip, tmp_path / output, style="none", start="37f").frames == 3
    with pytest.raises(scenivid.InputError, match="the last one is 39f"):
        scenivid.stylize(clip, tmp_path / "late.png", style="none", start=9)


@needs_fifos
def test_a_pipe_takes_rounded_times(tmp_path):
    content = write_numbered(tmp_path / "29.97.mkv").read_bytes()
    os.mkfifo(pipe := tmp_path / "pipe.mkv")
    with ThreadPoolExecutor(1) as pool:
        pool.submit(pipe.write_bytes, content)
        assert numbers(pipe, start=0.235, duration=0.234) == list(range(7, 14))


def test_an_entry_within_a_held_frame_belongs_to_the_shot_of_that_frame(tmp_path):
    (entry,) = read_entries([{"at": 0.6}])
    assert locate_entries([entry], FrameClock(write_numbered(tmp_path / "variable.mkv"))) == [(9, entry)]


@pytest.mark.parametrize(
    ("name", "timecodes"),
    [
        ("paused.mp4", {"0:00:00:19": 19, "0:00:02:00": 20, "0:00:03:20": 20, "0:00:03:29": 29}),
        ("jittery.mp4", {"0:00:00:09": 9, "0:00:00:11": 10, "0:00:01:00": 29, "0:00:01:01": 30}),
    ],
)
def test_a_timecode_counts_time_in_a_video_with_a_variable_rate(tmp_path, name, timecodes):
    source = write_numbered(tmp_path / name)
    assert {text: numbers(source, start=text)[0] for text in timecodes} == timecodes
    first, *_, last = timecodes
    assert numbers(source, start=first, end=last) == list(range(timecodes[first], timecodes[last]))


@pytest.mark.parametrize("workers", [1, 2])
def test_stylize_takes_frames_and_an_end(clip, tmp_path, workers):
    output = tmp_path / "out.mkv"
    span = "--start", "7f", "--end", "0:00:00:11"
    assert run("stylize", clip, output, "--style", "none", *span, "--workers", workers) == 0
    assert numbers(output) == [7, 8, 9, 10]


def test_the_other_commands_take_frames(clip, tmp_path):
    assert run("frame", clip, "--at", "0:00:01:01", tmp_path / "frame.png") == 0
    assert round(np.asarray(Image.open(tmp_path / "frame.png")).mean() / _STEP) == 25
    assert run("compare", clip, clip, tmp_path / "both.mkv", "--start", "7f", "--end", "11f") == 0
    assert numbers(tmp_path / "both.mkv") == [7, 8, 9, 10]
    assert run("deflicker", clip, clip, tmp_path / "even.mkv", "--duration", "4f", "--consistency", "0") == 0
    assert len(numbers(tmp_path / "even.mkv")) == 4
    scenivid.sheet(clip, tmp_path / "sheet.png", scenivid.SheetSettings(("none",), at="25f", labels=False))
    assert round(Image.open(tmp_path / "sheet.png").getpixel((100, 100))[0] / _STEP) == 25


@pytest.mark.usefixtures("own_home")
def test_an_end_on_the_command_line_replaces_a_configured_duration(clip, tmp_path):
    config_file().parent.mkdir(parents=True, exist_ok=True)
    config_file().write_text('[stylize]\nstart = "3f"\nduration = "9f"\n')
    assert run("stylize", clip, tmp_path / "out.mkv", "--style", "none", "--end", "5f") == 0
    assert numbers(tmp_path / "out.mkv") == [3, 4]


def test_points_and_keyframes_are_bound_to_their_frame(clip, tmp_path):
    given = scenivid.StylizeSettings(keep_face="40%,30%@7f", character="40%,30%@0:00:01:01:hair=red")
    settings = resolve_times(clip, given)
    assert numbers(clip, start=settings.keep_face[0].partition("@")[2])[0] == 7
    time, choices = settings.character[0].partition("@")[2].split(":")
    assert numbers(clip, start=time)[0] == 25 and choices == "hair=red"
    (image := tmp_path / "paint.png").touch()
    for item in f"{image}@7f", scenivid.PaintedImage(image, "0:00:00:07"):
        assert list_painted(item, FrameClock(clip))[0].time == Fraction(7 * 1001, 24000)


def test_a_batch_resolves_frames_for_each_file_and_stays_finished(tmp_path):
    (tmp_path / "in").mkdir()
    for name in _TIMINGS:
        write_numbered(tmp_path / "in" / name)
    settings = scenivid.StylizeSettings("none", start="22f", end="25f")
    for status in "done", "skipped":
        jobs = scenivid.find_jobs(tmp_path / "in", tmp_path / "out", settings)
        results = list(scenivid.run_jobs(jobs))
        assert [result.status for result in results] == [status] * len(_TIMINGS)
    assert all(numbers(result.output) == [22, 23, 24] for result in results)


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"start": "40f"}, "the last one is 39f"),
        ({"start": "5f", "end": "5f"}, "end must be later than start"),
        ({"duration": 1, "end": 2}, "end can't be combined with duration"),
        ({"duration": "0f"}, "more than 0"),
        ({"keep_face": "1%,1%@99f"}, "no frame at 99f"),
    ],
)
def test_an_impossible_time_is_refused_before_anything_is_written(clip, tmp_path, options, message):
    with pytest.raises(scenivid.ScenividError, match=message):
        scenivid.stylize(clip, tmp_path / "out.mp4", style="none", **options)
    assert list(tmp_path.glob("*out*")) == []


def test_a_pipe_needs_seconds():
    with pytest.raises(scenivid.ConfigError, match="give times in seconds"):
        numbers("-", start="3f")


@pytest.mark.parametrize("span", [{}, {"start": "21f"}, {"start": 0.3, "end": "30f"}])
def test_progress_expects_the_frames_that_a_variable_rate_has(tmp_path, span):
    source, calls = write_numbered(tmp_path / "variable.mkv"), []
    report = scenivid.stylize(
        source, tmp_path / "out.mkv", None, lambda *call: calls.append(call), **span, style="none"
    )
    assert {expected for _, expected in calls} == {report.frames}


def test_a_total_that_was_too_low_rises_with_the_progress():
    shown = []
    Meter(shown.append).begin("clip")(72, 70)
    ParallelMeter(shown.append, 2).begin("clip")(72, 70)
    assert [(state.done, state.total) for state in shown] == [(72, 72), (72, 72)]

"""Where scenivid names the output itself, a transparent source gets a format that keeps its alpha."""

from dataclasses import replace
from pathlib import Path
from unittest.mock import Mock

import pytest
from PIL import Image

import scenivid
from scenivid.batch.jobs import Job, find_jobs, run_jobs
from scenivid.batch.records import RECORDS_FOLDER
from scenivid.cli.commands import stylize

PLAIN = scenivid.StylizeSettings(style="none", device="cpu")


def write_frames(folder, opacities):
    """The left half of each frame has that opacity."""
    folder.mkdir()
    for index, opacity in enumerate(opacities):
        image = Image.new("RGBA", (64, 64), "teal")
        image.paste((200, 0, 0, opacity), (0, 0, 32, 64))
        image.save(folder / f"{index:03}.png")
    return folder


@pytest.fixture
def sources(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("in").mkdir()
    frames = write_frames(Path("frames"), [0] * 3)
    for name, codec in {"a.mov": "prores", "b.mkv": "ffv1", "c.webm": None, "opaque.mp4": None}.items():
        scenivid.stylize(frames, Path("in", name), PLAIN, codec=codec)
    Path("in/d.qt").write_bytes(Path("in/a.mov").read_bytes())
    return Path("in")


def keeps_alpha(path):
    """VP9 stores alpha with a loss of a few levels."""
    scenivid.stylize(path, "decoded", PLAIN, overwrite=True)
    with Image.open(max(Path("decoded").glob("*.png"))) as image:
        last = image.convert("RGBA")
    return last.getpixel((8, 8))[3] < 8 and last.getpixel((56, 8))[3] > 247


@pytest.mark.parametrize(
    ("words", "expected"),
    [
        ("in/a.mov", "in/a-none.mov"),
        ("in/b.mkv", "in/b-none.mkv"),
        ("in/c.webm", "in/c-none.webm"),
        ("in/a.mov --crf 30", "in/a-none.webm"),
        ("in/a.mov --codec vp9", "in/a-none.webm"),
        ("frames", "frames-none.mov"),
        ("frames/%03d.png", "frames-none.mov"),
        ("fading", "fading-none.mov"),
        ("opaque", "opaque-none.mp4"),
        ("in/a.mov --codec h264", "in/a-none.mp4"),
    ],
)
def test_stylize_without_an_output_keeps_the_alpha(sources, words, expected):
    write_frames(Path("fading"), [255, 255, 0])
    write_frames(Path("opaque"), [255] * 3)
    stylize.command.main([*words.split(), "--style", "none"], standalone_mode=False)
    assert keeps_alpha(expected) != expected.endswith(".mp4")


def test_a_stopped_run_keeps_its_opaque_format(sources, monkeypatch):
    def interrupt(done, total):
        if done > 60:
            raise KeyboardInterrupt

    frames = write_frames(Path("long"), [0] * 100)
    with pytest.raises(KeyboardInterrupt):
        scenivid.stylize(frames, "long-none.mp4", PLAIN, interrupt, resume=True, fps="1")
    monkeypatch.setattr(stylize, "render_video", render := Mock())
    stylize.command.main(["long", "--style", "none", "--resume"], standalone_mode=False)
    _, output, settings = render.call_args.args
    assert (output.name, settings.codec) == ("long-none.mp4", None)


def run_batch(settings=PLAIN):
    return {result.output.name: result.status for result in run_jobs(find_jobs("in", "out", settings))}


def test_a_batch_keeps_the_alpha_and_stays_done(sources):
    Path("in/a.qt").write_bytes(Path("in/a.mov").read_bytes())
    transparent = ["a.mov", "a.qt.mov", "b.mkv", "c.webm", "d.mov"]
    assert run_batch() == dict.fromkeys([*transparent, "opaque.mp4"], "done")
    assert all(keeps_alpha(Path("out", name)) for name in transparent)
    assert run_batch() == dict.fromkeys([*transparent, "opaque.mp4"], "skipped")


def test_the_opaque_results_of_an_earlier_batch_stay_valid_until_they_are_overwritten(sources):
    out = Path("out")
    earlier = {"a.mov": "a.mov", "d.qt": "d.mp4"}
    list(run_jobs(Job(sources / name, out / earlier[name], PLAIN, out / RECORDS_FOLDER) for name in earlier))
    statuses = run_batch()
    assert (statuses["a.mov"], statuses["d.mp4"], statuses["b.mkv"]) == ("skipped", "skipped", "done")
    assert not keeps_alpha(out / "a.mov")
    run_batch(replace(PLAIN, overwrite=True))
    assert keeps_alpha(out / "a.mov") and keeps_alpha(out / "d.mov")
    assert set(run_batch().values()) == {"skipped"}

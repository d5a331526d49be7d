"""`--object` in whole runs, with a stand-in for the model."""

import importlib
import json
import subprocess
import sys
from dataclasses import replace

import av
import cv2
import numpy as np
import pytest
from imageio_ffmpeg import get_ffmpeg_exe
from PIL import Image
from shots_clip import check_resumed_and_split_runs
from small_runs import read_array
from things import BLUE, RADIUS, RED, disc_mask, draw_frames, make_video, point_at

import scenivid
from scenivid.cli import main
from scenivid.cluster.pool import InlinePool
from scenivid.dispatch import stylize_video
from scenivid.engine.model_cache import ModelCache
from scenivid.engine.objects.chosen import ObjectTracks
from scenivid.errors import ConfigError
from scenivid.objects import sam
from scenivid.progress import show_steps

SHOTS = [
    (8, lambda index: [(30 + 2 * index, 30, RED), (90, 70, BLUE)]),
    (8, lambda index: [(60, 50, BLUE)]),
    (8, lambda index: [(80 - index, 60, RED)]),
]
FRAMES = np.stack(draw_frames(SHOTS)).astype(int)
ON_RED, ON_BLUE = point_at(34, 30, 2), point_at(90, 70, 2)
REDS = {frame: (30 + 2 * frame, 30) for frame in range(8)} | {
    16 + index: (80 - index, 60) for index in range(8)
}
PLAIN = scenivid.StylizeSettings(
    "aozora", codec="ffv1", pixel_format="bgr0", device="cpu", captions="stylize"
)
SCENE = replace(PLAIN, style="scene")


@pytest.fixture
def video(tmp_path):
    return make_video(tmp_path / "in.mkv", SHOTS)


def render(video, settings, name="out.mkv", **options):
    scenivid.stylize(video, video.with_name(name), settings, **{"overwrite": True, **options})
    return np.moveaxis(read_array(video.with_name(name))[0], 1, -1).astype(int)


def core(place):
    return disc_mask(*place, RADIUS - 4)


def surroundings(place):
    return ~disc_mask(*place, RADIUS + 4)


def run(*words):
    with pytest.raises(SystemExit) as left:
        main([str(word) for word in words])
    return left.value.code


@pytest.mark.parametrize("options", [{}, {"interpolate": 3}], ids=["every frame", "interpolated"])
def test_a_kept_thing_is_as_filmed_and_nothing_else_changes(video, model, options):
    plain, kept = render(video, PLAIN, **options), render(video, PLAIN, object=f"{ON_RED}:keep", **options)
    for frame, place in REDS.items():
        assert np.abs(kept[frame] - FRAMES[frame])[core(place)].max() <= 1
        assert np.abs(kept[frame] - plain[frame])[surroundings(place)].max() <= 1
    assert np.array_equal(kept[8:16], plain[8:16]) and np.abs(plain[0] - FRAMES[0])[core(REDS[0])].max() > 5


def test_a_thing_is_kept_in_inbetweens_while_another_gets_a_paint_that_changes_without_tracking(video, model):
    for colour, rgb in ("#20c040", (32, 192, 64)), ("white", (255, 255, 255)):
        model.encoded = 0
        result = render(video, SCENE, object=[f"{ON_RED}:keep", f"{ON_BLUE}:colour={colour}"])
        assert all(np.abs(result[one] - FRAMES[one])[core(place)].max() <= 1 for one, place in REDS.items())
        for frame in range(8, 16):
            assert np.abs(np.median(result[frame][core((60, 50))], 0) - rgb).max() < 25
    assert model.encoded == 0


def test_only_stylizes_its_things_or_cuts_them_out(video, model):
    values = [f"{ON_RED}:only", f"{ON_BLUE}:only"]
    result = render(video, PLAIN, object=values)
    assert np.abs(result[0] - FRAMES[0])[surroundings(REDS[0]) & surroundings((90, 70))].max() <= 1
    assert all(np.abs(result[0] - FRAMES[0])[core(place)].max() > 5 for place in (REDS[0], (90, 70)))
    output = video.with_name("cut.mkv")
    assert run("stylize", video, output, "--style=none", "--outside=transparent", "--object", values[0]) == 0
    with av.open(output) as file:
        alpha = np.stack([frame.to_ndarray(format="rgba")[..., 3] for frame in file.decode(video=0)])
    assert not alpha[8:16].any()
    assert all(
        alpha[one][core(at)].min() == 255 and not alpha[one][surroundings(at)].any()
        for one, at in REDS.items()
    )


def test_an_entry_applies_only_to_its_shot_and_tracks_only_that(video, model, cache):
    result = render(video, PLAIN, shots=[{"at": "18f", "object": "61%,62%:keep"}])
    assert np.abs(result[20] - FRAMES[20])[core(REDS[20])].max() <= 1
    assert np.abs(result[2] - FRAMES[2])[core(REDS[2])].max() > 5
    assert len(list(cache.iterdir())) == 3  # the selection, and a stretch to either side


@pytest.mark.parametrize(
    ("at", "value"),
    [
        ("18f", "61%,62% : keep"),
        (0.9, " 61%, 62% :keep "),
        ("18f", "61%,62% @18f : keep"),
        (1.19, "57%,62%:keep"),
    ],
)
def test_an_entry_selects_in_its_own_frame_however_it_is_written(video, model, at, value):
    result = render(video, PLAIN, shots=[{"at": at, "object": value}])
    assert np.abs(result[20] - FRAMES[20])[core(REDS[20])].max() <= 1


def test_a_shot_whose_style_has_no_cels_says_that_it_leaves_out_a_colour(video, model, capsys):
    (file := video.with_name("shots.toml")).write_text('[[shot]]\nat = 0\nstyle = "aozora"\n')
    options = "--style", "scene", "--duration", "0.1", "--quiet", "--shots", file
    objects = "--object", f"{ON_RED}:colour=blue", "--object", f"{ON_RED}:keep"
    assert not run("stylize", video, video.with_name("out.mp4"), *options, *objects)
    printed = " ".join(capsys.readouterr().err.split())
    assert printed.count("is left out") == 1
    assert ":colour=blue is left out of this shot, because the style draws no cels" in printed


def test_an_entry_within_the_last_frame_of_a_shot_selects_in_that_shot(video, model):
    result = render(video, PLAIN, shots=[{"at": 0.38, "object": "34%,31%:keep"}])
    assert np.abs(result[2] - FRAMES[2])[core(REDS[2])].max() <= 1


@pytest.mark.parametrize(("action", "has_face", "copied"), [("only", 1, 0), ("keep", 1, 0), ("only", 0, 8)])
def test_an_update_that_adds_a_person_renders_the_shots_without_their_matte_too(
    video, model, monkeypatch, action, has_face, copied
):
    monkeypatch.setattr(
        importlib.import_module("scenivid.engine.build"), "_load_face_models", lambda request: (None, None)
    )
    monkeypatch.setattr(ObjectTracks, "_search_faces", lambda *_: (None, [0] * has_face))
    settings = replace(PLAIN, codec=None, pixel_format=None, update=True, faces="anime")
    values = [f"{ON_BLUE}:only", f"{ON_RED}:{action}"]
    steps = values[:1], values, values
    reports = [scenivid.stylize(video, video.with_name("o.mp4"), settings, object=one) for one in steps]
    assert [report.frames_copied for report in reports] == [0, copied, 24]


def test_an_update_renders_only_the_shots_in_which_a_changed_object_appears(video, model):
    output, settings = video.with_name("out.mp4"), replace(PLAIN, codec=None, pixel_format=None, update=True)
    red, blue = f"{ON_RED}:keep", f"{ON_BLUE}:keep"
    steps = [], [red], [red, blue], [red, blue], [blue], [f"{ON_RED}:only"], []
    copied = [scenivid.stylize(video, output, settings, object=values).frames_copied for values in steps]
    assert copied == [0, 8, 8, 24, 8, 0, 0]


def test_resumed_and_split_runs_are_the_same(tmp_path, model):
    video = make_video(tmp_path / "in.mkv", [*SHOTS, (9, lambda index: [(20, 20 + index, RED)])])
    check_resumed_and_split_runs(
        video, replace(PLAIN, codec=None, pixel_format=None, object=f"{ON_RED}:keep")
    )


def test_the_command_line_shows_the_progress_of_following_unless_it_is_cached(video, model, capsys):
    words = "stylize", video, video.with_name("out.mp4"), "--style=aozora", "--progress=json", "--overwrite"
    for first in "following the objects", video.name:
        assert run(*words, "--object", f"{ON_RED}:keep") == 0
        events = map(json.loads, capsys.readouterr().err.splitlines())
        states = [event for event in events if event["event"] == "progress"]
        assert states[0]["name"] == first
        assert [state["name"] for state in states if state["finished"]] == [video.name]


def test_a_worker_that_updates_reports_all_shots_and_objects_as_one_step(video, model):
    output, settings = video.with_name("out.mp4"), replace(PLAIN, codec=None, pixel_format=None, update=True)
    scenivid.stylize(video, output, settings)
    settings, states = replace(settings, object=(f"{ON_RED}:keep", f"{ON_BLUE}:keep")), []
    with show_steps(states.append):
        stylize_video(video, output, settings, pool=InlinePool(ModelCache()))
    done = [state.done for state in states]
    assert {state.total for state in states} == {52} and done == sorted(done) and 40 < done[-1] < 52


def test_images_and_excerpts_get_the_thing_of_their_source(video, model, tmp_path):
    excerpt = render(video, PLAIN, object=f"{ON_RED.partition('@')[0]}@2f:keep", start="20f")
    assert np.abs(excerpt[0] - FRAMES[20])[core(REDS[20])].max() <= 1
    (folder := tmp_path / "frames").mkdir()
    for number, frame in enumerate(FRAMES[:4]):
        Image.fromarray(np.uint8(frame)).save(folder / f"{number}.png")
    value = point_at(30, 30, 0) + ":keep"
    assert np.abs(render(folder, PLAIN, object=value)[3] - FRAMES[3])[core(REDS[3])].max() <= 1
    image = render(folder / "0.png", replace(PLAIN, codec=None, pixel_format=None), "out.png", object=value)
    assert np.abs(image[0] - FRAMES[0])[core(REDS[0])].max() <= 1


def test_a_held_drawing_holds_its_kept_thing(video, model):
    result = render(video, PLAIN, object=f"{ON_RED}:keep", twos=True)
    for frame in range(8):
        shown = range(max(frame - 2, 0), frame + 1)
        assert any(np.abs(result[frame] - FRAMES[one])[core(REDS[one])].max() <= 1 for one in shown)


@pytest.mark.parametrize(
    "words",
    [
        ["-display_rotation", "90", "-i", "IN", "-c", "copy"],
        ["-i", "IN", "-vf", "pad=iw:ih+64:0:32", "-c:v", "ffv1"],
        [
            "-i",
            "IN",
            "-vf",
            "format=yuv420p10le,setparams=colorspace=bt2020nc:color_primaries=bt2020:color_trc=arib-std-b67",
            "-c:v",
            "ffv1",
        ],
    ],
    ids=["rotated", "bars", "hdr"],
)
def test_a_point_counts_in_the_frame_as_it_is_shown(video, model, words):
    source = video.with_name("other.mkv" if "ffv1" in words else "other.mov")
    arguments = [str(video) if word == "IN" else word for word in words]
    subprocess.run([get_ffmpeg_exe(), "-v", "error", *arguments, str(source)], check=True)
    filmed = render(source, PLAIN, style="none", duration="4f")
    is_red = filmed[..., 0] > filmed[..., 1] + 80
    y, x = 100 * np.argwhere(is_red[0]).mean(0) / is_red[0].shape
    kept = render(source, PLAIN, duration="4f", object=f"{x:.1f}%,{y:.1f}%:keep")
    middle = cv2.erode(np.uint8(is_red[3]), np.ones((9, 9))) > 0
    assert np.abs(kept - filmed)[3][middle].max() <= 2 < np.abs(kept - filmed)[3].mean()


def test_a_thing_that_an_excerpt_lacks_gets_a_note(video, model):
    settings = replace(PLAIN, object=f"{ON_RED}:keep", start="8f", duration="8f")
    assert any(
        "none of the frames" in note
        for note in scenivid.stylize(video, video.with_name("o.mkv"), settings).notes
    )


@pytest.mark.parametrize(
    ("value", "reason"),
    [
        ("120%,5%@0:keep", "outside the frame"),
        ("5%,5%@9:keep", "beyond the end"),
        ("5%,90%@0:keep", "nothing is selected"),
        (f"{ON_RED}:draw", "a style that draws cels"),
    ],
)
def test_a_wrong_object_is_refused_in_one_line_and_nothing_is_written(video, model, capsys, value, reason):
    assert run("stylize", video, video.with_name("out.mp4"), "--style", "aozora", "--object", value)
    errors = [line for line in capsys.readouterr().err.splitlines() if "error" in line.lower()]
    assert len(errors) == 1 and reason in errors[0]
    assert [path.name for path in video.parent.iterdir()] == [video.name]


def test_without_the_extra_one_line_says_what_to_install(video, capsys, monkeypatch):
    monkeypatch.setitem(sys.modules, "transformers", None)
    monkeypatch.setattr(sam, "load_sam", sam.load_sam.__wrapped__)
    assert run(
        "stylize", video, video.with_name("out.mp4"), "--style", "aozora", "--object", f"{ON_RED}:keep"
    )
    assert "[objects]" in capsys.readouterr().err.replace("\n", "")
    assert [path.name for path in video.parent.iterdir()] == [video.name]


def test_frames_that_come_from_no_file_are_refused():
    with pytest.raises(ConfigError, match="needs a file"):
        list(scenivid.frames([np.uint8(FRAMES[0])], style="aozora", object=f"{ON_RED}:keep"))


@pytest.mark.torch
def test_cuda_keeps_and_paints_the_same_things(video, model, monkeypatch):
    from simulated_cuda.device import SimulatedCuda

    values = [f"{ON_RED}:keep", f"{ON_BLUE}:colour=#20c040"]
    with SimulatedCuda(monkeypatch).use():
        result = render(
            video, SCENE, object=values, device="cuda", flow="dis", batch=4, duration="4f", sky="day"
        )
    assert np.abs(result[3] - FRAMES[3])[core(REDS[3])].max() <= 1
    assert np.abs(np.median(result[3][core((90, 70))], 0) - (32, 192, 64)).max() < 25
    assert 8 <= model.encoded < 16  # every frame of the shot, but not once for each thing

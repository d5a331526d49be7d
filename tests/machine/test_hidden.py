"""Hidden and system files are ignored wherever a user's folder is listed."""

import ctypes
import stat

import pytest
from PIL import Image
from systems import only_windows_has

import scenivid
from scenivid.batch.sources import find_sources
from scenivid.keyframes.files import list_images
from scenivid.machine.hidden import is_hidden
from scenivid.video.digests import stat_digest
from scenivid.video.reading.images.stills import frame_paths

on_windows = only_windows_has("these attributes")
HIDDEN, SYSTEM = stat.FILE_ATTRIBUTE_HIDDEN, stat.FILE_ATTRIBUTE_SYSTEM


def write_image(path):
    path.parent.mkdir(parents=True, exist_ok=True)
    Image.new("RGB", (32, 32), "teal").save(path, "PNG")
    return path


def set_attributes(path, attributes):
    assert ctypes.windll.kernel32.SetFileAttributesW(str(path), attributes)


@pytest.fixture(
    params=[
        ("Thumbs.db", 0),
        ("desktop.ini", 0),
        ("._1.png", 0),
        ("$RECYCLE.BIN/S-1-5-21/$R1.png", 0),
        ("System Volume Information/1.png", 0),
        pytest.param(("Folder.png", HIDDEN), marks=on_windows),
        pytest.param(("3.png", SYSTEM), marks=on_windows),
        pytest.param(("private/1.png", HIDDEN), marks=on_windows),
    ],
    ids=lambda value: value[0],
)
def add_hidden(request):
    """Adds a hidden image, or a hidden folder with an image, to a folder."""
    name, attributes = request.param

    def add(folder):
        write_image(folder / name)
        if attributes:
            set_attributes(folder / name.partition("/")[0], attributes)

    return add


def test_it_is_no_frame_and_no_source_of_a_batch(add_hidden, tmp_path):
    frames = [write_image(tmp_path / f"{number}.png") for number in (1, 2)]
    digest = stat_digest(tmp_path)
    add_hidden(tmp_path)
    assert frame_paths(tmp_path) == frames
    assert stat_digest(tmp_path) == digest
    sources, skipped = find_sources(tmp_path, tmp_path / "out", "auto")
    assert ([source.path for source in sources], skipped) == ([tmp_path], [])


def test_it_is_no_keyframe_and_does_not_conceal_those_in_a_subfolder(add_hidden, tmp_path):
    keyframe = write_image(tmp_path / "painted" / "1.png")
    add_hidden(tmp_path)
    assert list_images(tmp_path) == [keyframe]


def test_an_output_folder_with_nothing_else_counts_as_empty(add_hidden, tmp_path):
    for number in (1, 2):
        write_image(tmp_path / "in" / f"{number}.png")
    add_hidden(output := tmp_path / "out")
    before = set(output.rglob("*"))
    scenivid.stylize(tmp_path / "in", output, style="none")
    assert len(frame_paths(output)) == 2
    assert before < set(output.rglob("*"))


def test_a_hidden_folder_is_read_if_it_is_named(tmp_path):
    image = write_image(tmp_path / ".private" / "1.png")
    assert list_images(image.parent) == frame_paths(image.parent) == [image]


@on_windows
def test_a_folder_with_a_custom_icon_is_visible(tmp_path):
    set_attributes(tmp_path, SYSTEM)
    assert not is_hidden(tmp_path)

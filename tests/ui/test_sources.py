"""What may be stylized, and that nothing else can be read."""

from __future__ import annotations

from pathlib import Path

import pytest
from small_runs import make_clip
from systems import HAS_LINKS

from scenivid.errors import InputError
from scenivid.ui.service import UiService
from scenivid.ui.storage import clean_name


@pytest.fixture
def named(service: UiService) -> Path:
    """The folder whose files may be named."""
    return service.sources.folders[0]


def test_a_file_below_a_named_folder_is_found_by_its_path_and_by_its_name(
    service: UiService, named: Path
) -> None:
    (named / "deep").mkdir()
    clip = make_clip(named / "deep" / "in.mkv")
    for name in (str(clip), "deep/in.mkv"):
        found = service.sources.find("me", name)
        assert (found.path, found.width, found.height, found.still) == (clip, 96, 64, False)


@pytest.mark.parametrize(
    "name",
    ["../out.mkv", "deep/../../out.mkv", "/etc/passwd", "link/out.mkv", "link.mkv", "nothing.mkv", "..", "\0",
     "~", "file:///etc/passwd", "concat:/etc/passwd", "http://127.0.0.1/", "-", "a" * 5000],
)  # fmt: skip
def test_nothing_else_is_read_and_nobody_learns_whether_it_is_there(
    name: str, service: UiService, named: Path, tmp_path: Path
) -> None:
    outside = make_clip(tmp_path / "out.mkv")
    if HAS_LINKS:
        (named / "link.mkv").symlink_to(outside)
        (named / "link").symlink_to(tmp_path, target_is_directory=True)
    with pytest.raises(InputError, match=r"no such file in|enter a file name"):
        service.sources.find("me", name)


def test_without_folders_no_path_is_read(service: UiService, tmp_path: Path) -> None:
    object.__setattr__(service.sources, "folders", ())
    with pytest.raises(InputError, match="--folder"):
        service.sources.find("me", str(make_clip(tmp_path / "in.mkv")))


def test_an_upload_belongs_to_its_user(service: UiService, clip: Path) -> None:
    name, part = service.sources.begin_upload("one", "../../evil name?.mkv")
    part.write_bytes(clip.read_bytes())
    found = service.sources.finish_upload("one", name, part)
    assert found.title == "evil name_.mkv" and service.storage.uploads("one") in found.path.parents
    assert service.sources.find("one", name) == found
    for stranger, asked in (("other", name), ("one", "upload:../one"), ("one", "upload:" + "0" * 16)):
        with pytest.raises(InputError, match="upload the file first"):
            service.sources.find(stranger, asked)


def test_an_upload_that_is_not_a_video_is_deleted(service: UiService) -> None:
    name, part = service.sources.begin_upload("me", "notes.mp4")
    part.write_text("This is a text file.")
    with pytest.raises(InputError, match=r"^notes\.mp4: not a video file"):
        service.sources.finish_upload("me", name, part)
    assert not list(service.storage.uploads("me").iterdir())


@pytest.mark.parametrize("text", ["#EXTM3U\n/etc/passwd\n", "ffconcat version 1.0\nfile /etc/passwd\n"])
def test_a_playlist_that_names_other_files_is_refused(text: str, service: UiService) -> None:
    name, part = service.sources.begin_upload("me", "list.mp4")
    part.write_text(text)
    with pytest.raises(InputError, match="playlist"):
        service.sources.finish_upload("me", name, part)


def test_file_names_lose_special_characters() -> None:
    assert clean_name("a/b\\c.mp4") == "c.mp4"
    assert clean_name("\x1b[31mred\n.mp4") == "_[31mred_.mp4"
    assert clean_name("...") == clean_name("") == "unnamed"
    assert clean_name("NUL.mp4") == "_NUL.mp4" and clean_name("com1") == "_com1"  # devices of Windows
    assert clean_name("console.mp4") == "console.mp4"
    assert len(clean_name("ü" * 500 + ".mp4").encode()) < 140

"""Looks that are kept."""

from __future__ import annotations

import tomllib
from pathlib import Path

import pytest

from scenivid.errors import InputError
from scenivid.ui import saved_styles
from scenivid.ui.choices import Choices
from scenivid.ui.storage import Storage


@pytest.fixture
def storage(tmp_path: Path) -> Storage:
    return Storage(tmp_path)


def test_a_style_is_saved_as_command_line_options(storage: Storage) -> None:
    choices = Choices("cel", 0.6, 0.25, consistency=0.4, inference_size=720, start=3.0)
    kept = saved_styles.save(storage, "me", "Küste\n am Abend", choices, b"jpeg")
    (found,) = saved_styles.load_all(storage, "me")
    assert found == saved_styles.SavedStyle(
        kept.id, "Küste am Abend", Choices("cel", 0.6, 0.25, consistency=0.4, inference_size=720)
    )
    file = saved_styles.file_of(storage, "me", kept.id, ".toml")
    assert tomllib.loads(file.read_text(encoding="utf-8")) == {
        "style": "cel", "strength": 0.6, "ink": 0.25, "consistency": 0.4, "inference_size": 720
    }  # fmt: skip
    assert saved_styles.file_of(storage, "me", kept.id, ".jpg").read_bytes() == b"jpeg"
    assert found.as_json()["command"] == (
        "scenivid batch videos stylized --style cel --strength 0.6 --ink 0.25 --consistency 0.4"
        " --inference-size 720"
    )


def test_a_saved_style_belongs_to_its_user_and_can_be_deleted(storage: Storage) -> None:
    kept = saved_styles.save(storage, "me", "", Choices(), b"")
    assert (
        saved_styles.load_all(storage, "me")[0].name == "anime"
        and saved_styles.load_all(storage, "other") == []
    )
    for user, number in (("other", kept.id), ("me", "../looks"), ("me", "0" * 16)):
        with pytest.raises(InputError, match="no saved style"):
            saved_styles.delete(storage, user, number)
    saved_styles.delete(storage, "me", kept.id)
    assert saved_styles.load_all(storage, "me") == [] and not list(storage.saved_styles("me").iterdir())


def test_only_the_style_that_was_deleted_last_can_be_restored(storage: Storage) -> None:
    first, second = (saved_styles.save(storage, "me", name, Choices(), b"") for name in "ab")
    for style in first, second:
        saved_styles.delete(storage, "me", style.id, undo=True)
    assert saved_styles.load_all(storage, "me") == []
    for user, style in ("me", first), ("other", second):
        with pytest.raises(InputError, match="no saved style"):
            saved_styles.restore(storage, user, style.id)
    assert (
        [saved_styles.restore(storage, "me", second.id)] == saved_styles.load_all(storage, "me") == [second]
    )
    assert {file.stem for file in storage.saved_styles("me").iterdir()} == {second.id}

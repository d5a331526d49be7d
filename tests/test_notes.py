"""The codes of notes."""

import re
from pathlib import Path

from scenivid.notes import Note, note_code

ROOT = Path(__file__).parents[1]


def test_no_code_hides_another():
    assert [note_code(f"a.mp4: {note}; more") for note in Note] == [note.name.lower() for note in Note]
    assert note_code("something else") is None


def test_every_note_is_part_of_a_message():
    sources = "".join(path.read_text("utf-8") for path in ROOT.glob("scenivid/*/**/*.py"))
    assert [note for note in Note if f"{{Note.{note.name}}}" not in sources and note not in sources] == []


def test_the_front_end_knows_the_same_codes():
    table = re.search(
        r"const NOTES.*?= {(.*?)}", (ROOT / "web/src/ui/errors.tsx").read_text("utf-8"), re.DOTALL
    )
    assert set(re.findall(r"(\w+):", table[1])) == {note.name.lower() for note in Note}

"""The notes that have a code, by which the web UI translates or hides them, and those that `--quiet` hides.

Notes are plain strings in the API and in stored runs. A message therefore includes its `Note`, and keeps its
code wherever the text is stored or sent. Rewording one leaves only the notes of earlier runs without a code.
"""

from __future__ import annotations

from enum import StrEnum


class Note(StrEnum):
    """The fixed part of a note. Its name in lower case is the code, and the first that fits applies."""

    NO_SKY = "No sky was replaced"
    NO_PERSON_TO_DRAW = "No face was drawn: no person was found"
    NO_FACE = "No face was drawn"
    NO_PERSON = "No person was found"
    NO_FACE_MODELS = "the face models are missing"
    NO_GLOW = "No glow was added"
    NO_CELS = "the style draws no cels"
    MASK_UNIFORM = "The mask selects"
    MASK_DARK = "The mask is dark everywhere"
    GREEN_SCREEN = "the source looks like a green or blue screen"
    TONE_MAPPED = "was tone-mapped to SDR"
    DEINTERLACED = "interlaced: deinterlaced"
    TRANSPARENCY_LOST = "can't store transparency: the frames were composited over black"
    DECODER_LOSS = "decord loses"
    DECODER_FALLBACK = "using PyAV instead"
    ENCODER_FALLBACK = "encoding on the CPU"
    NOT_RESUMABLE = "is written in one pass"
    TIMESTAMPS_ROUNDED = "has a time base of"
    TIMESTAMPS_SHIFTED = "all timestamps are shifted"
    PIXEL_FORMAT = "for compatibility with players"


_HARMLESS = (
    Note.TONE_MAPPED,
    Note.DEINTERLACED,
    Note.DECODER_FALLBACK,
    Note.ENCODER_FALLBACK,
    Note.NOT_RESUMABLE,
    Note.TIMESTAMPS_ROUNDED,
    Note.TIMESTAMPS_SHIFTED,
    Note.PIXEL_FORMAT,
    "an image sequence stores no timestamps or metadata",
    "everything was rendered, because",
)
"""Parts of the notes that only say how a complete result was made."""


def is_shortfall(text: str) -> bool:
    """Whether a note may mean that the result is less than was asked for. Any new note does."""
    return not any(part in text for part in _HARMLESS)


def note_code(text: str) -> str | None:
    """The code of a note; None if it has none."""
    return next((note.name.lower() for note in Note if note in text), None)

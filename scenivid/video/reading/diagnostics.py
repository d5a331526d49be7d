"""What is found while a source is read: notes, and the number of frames lost to damage."""

from __future__ import annotations

from pathlib import Path

from scenivid.errors import InputError


class ReadDiagnostics:
    """Notes and a count, filled by the reader's thread and asked by the consumer's."""

    def __init__(self, path: Path, strict: bool = False, before: ReadDiagnostics | None = None) -> None:
        """
        Args:
            path: the source, for messages.
            strict: damage is an error.
            before: what was known already.
        """
        self._path = path
        self.strict = strict
        """Whether damage is an error."""
        self._notes: list[str] = list(before.notes) if before is not None else []
        self.frames_lost: int = before.frames_lost if before is not None else 0
        """Frames that damage took, as far as the source tells."""
        self.chained = False
        """Whether frames so far depend on more than a decoder would know after seeking to them."""
        self.resized = False
        """Whether a change of size has been told of."""

    @property
    def notes(self) -> tuple[str, ...]:
        """Sentences, each once, in the order in which they were found."""
        return tuple(self._notes)

    def note(self, text: str) -> None:
        """Add a note for the user that isn't about damage."""
        if text not in self._notes:
            self._notes.append(text)

    def damage(self, text: str, lost: int = 0) -> None:
        """Report damage that could be repaired or skipped, and the number of frames lost.

        Raises:
            InputError: `strict` was asked for.
        """
        self.loss(f"damaged: {text}", lost)

    def loss(self, text: str, lost: int = 0) -> None:
        """Like `damage`, but the cause isn't the file itself.

        Raises:
            InputError: `strict` was asked for.
        """
        if self.strict:
            raise InputError(f"{self._path}: {text} (without --strict, this is only a warning)")
        self.frames_lost += lost
        self.note(text)

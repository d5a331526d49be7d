"""Notes for the user and the count of lost frames, collected while a source is read."""

from __future__ import annotations

from pathlib import Path

from scenivid.errors import InputError


class ReadDiagnostics:
    """Collects the notes for the user and the number of lost frames while a source is being read."""

    def __init__(self, path: Path, strict: bool = False, initial: ReadDiagnostics | None = None) -> None:
        """Start with a copy of the notes and the lost frames of `initial`; `path` is for messages."""
        self._path = path
        self.strict = strict
        """Whether damage is an error."""
        self._notes: list[str] = list(initial.notes) if initial is not None else []
        self.frames_lost: int = initial.frames_lost if initial is not None else 0
        """Frames lost to damage, as far as that is known."""
        self.stateful = False
        """Whether frames depend on earlier ones through the deinterlacer, so that seeking changes them."""
        self.resized = False
        """Whether a change of frame size has been noted."""

    @property
    def notes(self) -> tuple[str, ...]:
        """The distinct notes, in order of discovery."""
        return tuple(self._notes)

    def note(self, text: str) -> None:
        """Add a note for the user that isn't about damage."""
        if text not in self._notes:
            self._notes.append(text)

    def damage(self, text: str, lost: int = 0) -> None:
        """Report repaired or skipped damage and the frames lost to it; raises InputError in strict mode."""
        self.loss(f"damaged: {text}", lost)

    def loss(self, text: str, lost: int = 0) -> None:
        """Report a problem other than damage, such as a file that grew; raises InputError in strict mode."""
        if self.strict:
            raise InputError(f"{self._path}: {text} (without --strict, this is only a warning)")
        self.frames_lost += lost
        self.note(text)

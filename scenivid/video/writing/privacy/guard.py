"""The one guard that everything passes which is copied from the source, apart from audio."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass

from scenivid.video.container import plain_text
from scenivid.video.writing.privacy.risks import Risk, tag_risks

LOCATION_NOTE = "the result keeps the GPS location of its source: pass --strip-location before you share it"
UNREADABLE_NOTE = (
    "the result keeps a track or metadata that may hold GPS positions: "
    "pass --strip-location before you share it"
)
_MAX_NAMES = 8
"""A note counts any further things instead of naming them."""


@dataclass(frozen=True)
class Privacy:
    """What a result must not reveal."""

    strip_location: bool = True
    keep_cover: bool = False
    """Whether images of the source may be copied as they are."""


class Guard:
    """Admits or omits each thing by its risk, and collects the notes on them."""

    def __init__(self, privacy: Privacy) -> None:
        self._privacy = privacy
        self._images: dict[str, None] = {}
        self._locations: dict[str, None] = {}
        """The names of what was omitted, in order and once each."""
        self._kept = Risk.NONE

    def admits(self, name: str, risk: Risk) -> bool:
        """Whether to copy the thing that a note would call `name`."""
        if Risk.IMAGE in risk and not self._privacy.keep_cover:
            is_certain = risk is Risk.IMAGE or not self._privacy.strip_location
            (self._images if is_certain else self._locations)[name] = None
            return False
        if risk & (Risk.POSITION | Risk.UNREADABLE) and self._privacy.strip_location:
            self._locations[name] = None
            return False
        self._kept |= risk
        return True

    def filter_tags(self, tags: Mapping[str, str]) -> dict[str, str]:
        """The tags of a file or a track that may be copied."""
        risks = tag_risks(list(tags.items()))
        return {
            name: text
            for (name, text), risk in zip(tags.items(), risks, strict=True)
            if self.admits(f"tag {plain_text(name)}", risk)
        }

    @property
    def notes(self) -> list[str]:
        """One note for each reason to omit things, and a warning if the result may reveal the location."""
        notes = []
        if Risk.POSITION in self._kept:
            notes.append(LOCATION_NOTE)
        elif Risk.UNREADABLE in self._kept:
            notes.append(UNREADABLE_NOTE)
        if self._locations:
            reason = "may hold GPS positions; pass --keep-location to keep the location"
            notes.append(f"{_list_names(self._locations)} omitted: {reason}")
        if self._images:
            notes.append(f"{_list_names(self._images)} omitted: may show the source as it was filmed")
        return notes


def _list_names(names: Collection[str]) -> str:
    rest = len(names) - _MAX_NAMES
    return ", ".join(list(names)[:_MAX_NAMES]) + (f" and {rest} more" if rest > 0 else "")

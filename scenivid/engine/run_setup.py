"""Describes what a run uses, for its first line: the style, the device, the decoder and the optical flow."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any

from scenivid.engine.style_source import ModelSource, PrestylizedSource, StyleSource, find_style_source

if TYPE_CHECKING:
    from scenivid.engine.settings import StylizeSettings

_DECODERS = {
    "pyav": "decoding with PyAV",
    "pillow": "decoding with Pillow",
    "images": "reading image files",
}
_FLOWS = {
    "dis": "DIS",
    "raft-large": "RAFT (large)",
    "raft-small": "RAFT (small)",
}


@dataclass(frozen=True)
class RunSetup:
    """The main choices of a run, with each 'auto' resolved. `str` gives them as one line."""

    task: str
    """What is done to the frames, such as "Style anime" or "Deflickering"."""
    device: str
    decoder: str
    flow: str

    @classmethod
    def of(cls, settings: StylizeSettings, resolved: Mapping[str, Any]) -> RunSetup:
        """Read the choices from `Session.resolved` or `Report.settings`."""
        decoder = resolved["decoder"].partition(" ")[0]  # the reason for the choice follows the name
        return cls(_describe_task(find_style_source(settings)), resolved["device"], decoder, resolved["flow"])

    def __str__(self) -> str:
        device = "the CPU" if self.device == "cpu" else f"the GPU ({self.device})"
        decoder = _DECODERS.get(self.decoder, f"decoding with {self.decoder}")
        parts = [f"{self.task} on {device}", decoder]
        if self.flow != "none":
            place = " on the CPU" if self.flow == "dis" and self.device != "cpu" else ""
            parts.append(f"optical flow with {_FLOWS.get(self.flow, self.flow)}{place}")
        return ", ".join(parts)


def _describe_task(source: StyleSource) -> str:
    if isinstance(source, PrestylizedSource):
        return "Deflickering"
    if isinstance(source, ModelSource):
        return f"Style {Path(source.style).name}"
    if source.background is None or source.background.style == "none":
        return "Painted keyframes"
    return f"Painted keyframes over style {Path(source.background.style).name}"

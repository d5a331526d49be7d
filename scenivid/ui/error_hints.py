"""Turns errors written for the command line into text for the page, with buttons that fix them."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import Any

_DAMAGE = re.compile(
    r"[;,]? \(?(?:add --duration (?P<until>[\d.]+)\b|pass over).*--on-error skip\)?(?: to use what there is)?"
)
_RESTART = re.compile(r",?:? ?(?:restore that, or )?begin again without --resume.*")
_REPLACEMENTS = {
    " (scenivid frame)": "",
    "what `scenivid frame` has written": "a frame that you saved here",
}
_MEMORY = "out of memory"
_SMALLER_INFERENCE_SIDE = 360
"""Painting size, in pixels, offered when memory ran out: two thirds of the usual one, for less than half of
the memory."""


@dataclass(frozen=True)
class ErrorHint:
    """An error for the page."""

    text: str
    offers: tuple[dict[str, Any], ...] = ()
    """Buttons: `label`, and the `settings` with which the job would succeed."""


def explain_error(error: str, start: float | None = None) -> ErrorHint:
    """The page's text for an error, and the fixes it offers.

    Args:
        error: in one line.
        start: where the part that was asked for begins, in seconds.
    """
    for typed, said in _REPLACEMENTS.items():
        error = error.replace(typed, said)
    if found := _DAMAGE.search(error):
        offers = []
        until = float(found["until"] or 0) - (start or 0)
        if until > 0:
            settings = {"duration": round(until, 3)}
            offers.append({"label": f"Use the first {until:.1f} s", "settings": settings})
        offers.append({"label": "Skip damaged frames", "settings": {"on_error": "skip"}})
        return ErrorHint(error[: found.start()] + error[found.end() :], tuple(offers))
    if found := _RESTART.search(error):
        return ErrorHint(error[: found.start()], ({"label": "Start over", "settings": {}},))
    if error.startswith(_MEMORY):
        label = f"Stylize at {_SMALLER_INFERENCE_SIDE}p"
        return ErrorHint(_MEMORY, ({"label": label, "settings": {"paint": _SMALLER_INFERENCE_SIDE}},))
    return ErrorHint(error)

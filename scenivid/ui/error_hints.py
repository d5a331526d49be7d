"""Rewrites command-line error messages for the web UI, and turns their advice into buttons."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import Any

from scenivid.errors import KEPT_ADVICE, RESTART_ADVICE

_DAMAGE = re.compile(
    r"[;,]? \(?(?:add --duration (?P<until>[\d.]+)\b|pass over).*--on-error skip\)?(?: to use what there is)?"
)
_RESTART = re.compile(rf",?:? ?(?:restore that, or )?{RESTART_ADVICE}.*")
_KEPT = re.compile(rf" \([^(]*{KEPT_ADVICE}\)")
_MEMORY = "out of memory"
_SMALLER_INFERENCE_SIDE = 360
"""Offered when memory ran out, in pixels; it needs less than half the memory of the default size."""


@dataclass(frozen=True)
class ErrorHint:
    """An error message for the web UI, with the fixes that it offers."""

    text: str
    offers: tuple[dict[str, Any], ...] = ()
    """Buttons: `label`, and the `settings` with which the job would succeed."""


def explain_error(error: str) -> ErrorHint:
    """Convert a one-line error."""
    error = _KEPT.sub("", error).replace(" (scenivid frame)", "")
    if match := _DAMAGE.search(error):
        offers = []
        until = float(match["until"] or 0)
        if until > 0:
            settings = {"duration": until}
            offers.append({"label": f"Use the first {until:.1f} s", "settings": settings})
        offers.append({"label": "Skip damaged frames", "settings": {"on_error": "skip"}})
        return ErrorHint(error[: match.start()] + error[match.end() :], tuple(offers))
    if match := _RESTART.search(error):
        return ErrorHint(error[: match.start()], ({"label": "Start over", "settings": {}},))
    if error.startswith(_MEMORY):
        label = f"Stylize at {_SMALLER_INFERENCE_SIDE}p"
        return ErrorHint(
            _MEMORY, ({"label": label, "settings": {"inference_size": _SMALLER_INFERENCE_SIDE}},)
        )
    return ErrorHint(error)

"""Settings that can change while one watches: the look, and how much of the picture shows the source."""

from __future__ import annotations

import threading
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

import numpy as np
import numpy.typing as npt

from scenivid.engine.settings import OPTIONS, Option, StylizeSettings
from scenivid.errors import ConfigError
from scenivid.styles.zoo import entries

_STYLE_OPTIONS = {name: OPTIONS[name] for name in ("strength", "ink", "consistency")}
_OPTIONS = _STYLE_OPTIONS | {"split": Option("", "number", 0, 1)}


class LiveControls:
    """The current look; may be used from any thread."""

    def __init__(self, settings: StylizeSettings) -> None:
        """`settings`: where the dials stand at first."""
        self._lock = threading.Lock()
        self._settings, self._split = settings, 0.0
        here = [entry.name for entry in entries() if entry.path is not None]
        self.styles = here if settings.style in here else [settings.style, *here]
        """Names to choose from."""

    @property
    def settings(self) -> StylizeSettings:
        """The look."""
        with self._lock:
            return self._settings

    def turn(self, values: Mapping[str, Any]) -> None:
        """Change some of them: `style`, `strength`, `ink`, `consistency`, and `split`, as `wiped` has it.

        Raises:
            ConfigError: one is unknown or out of range; nothing is turned then.
        """
        for name, value in values.items():
            if name == "style":
                if value not in self.styles:
                    raise ConfigError(f"unknown style {value!r}; available: {', '.join(self.styles)}")
            elif name not in _OPTIONS:
                raise ConfigError(
                    f"unknown parameter {name!r}; valid parameters: style, {', '.join(_OPTIONS)}"
                )
            else:
                _OPTIONS[name].check(name, value)
        with self._lock:
            look = {name: value for name, value in values.items() if name != "split"}
            self._settings = replace(self._settings, **look)
            self._split = values.get("split", self._split)

    def wiped(self, before: npt.NDArray[Any], after: npt.NDArray[Any]) -> npt.NDArray[Any]:
        """`after`, with the frame as it came on the left, up to the share `split` of the width."""
        edge = round(self._split * before.shape[1])
        return np.concatenate([before[:, :edge, :3], after[:, edge:, :3]], axis=1) if edge else after

    def as_json(self) -> dict[str, Any]:
        """The current values."""
        with self._lock:
            shares = {name: getattr(self._settings, name) for name in _STYLE_OPTIONS}
            return {"style": self._settings.style, "styles": self.styles, "split": self._split, **shares}

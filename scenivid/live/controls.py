"""Settings that the viewer can change during a live stream: the style and the before/after split."""

from __future__ import annotations

import threading
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

import numpy as np

from scenivid.engine.default_style import with_default
from scenivid.engine.settings import StylizeSettings
from scenivid.errors import ConfigError
from scenivid.options import OPTIONS, PLAIN_STYLE, Option
from scenivid.pixels import Pixels
from scenivid.styles.zoo import entries

_STYLE_OPTIONS = {name: OPTIONS[name] for name in ("strength", "ink", "consistency")}
_OPTIONS = _STYLE_OPTIONS | {"split": Option("", "number", 0, 1)}


class LiveControls:
    """The current style settings and split position. All methods may be called from any thread."""

    def __init__(self, settings: StylizeSettings) -> None:
        self._lock = threading.Lock()
        self.settings = settings = with_default(settings, PLAIN_STYLE)
        """`update` replaces them as a whole, so reading them needs no lock."""
        self._split = 0.0
        installed = [entry.name for entry in entries(plugins=False) if entry.path is not None]
        self.styles = installed if settings.style in installed else [settings.style, *installed]
        """Names of the styles that the viewer offers."""

    def update(self, values: Mapping[str, Any]) -> None:
        """Set any of `style`, `strength`, `ink`, `consistency` and `split`.

        Raises:
            ConfigError: a name is unknown or a value is out of range; nothing is changed then.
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
            changes = {name: value for name, value in values.items() if name != "split"}
            self.settings = replace(self.settings, **changes)
            self._split = values.get("split", self._split)

    def split_screen(self, before: Pixels, after: Pixels) -> Pixels:
        """Return `after`, with the left fraction `split` of its width replaced by `before`."""
        edge = round(self._split * before.shape[1])
        return np.concatenate([before[:, :edge, :3], after[:, edge:, :3]], axis=1) if edge else after

    def as_json(self) -> dict[str, Any]:
        with self._lock:
            options = {name: getattr(self.settings, name) for name in _STYLE_OPTIONS}
            return {"style": self.settings.style, "styles": self.styles, "split": self._split, **options}

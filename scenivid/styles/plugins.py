"""Styles that installed packages add through the entry point group `scenivid.styles`.

    [project.entry-points."scenivid.styles"]
    posterize = "my_package:Posterize"

The entry point's name is the style's. Its object is a subclass of `Stylizer` that has `card` as a class
attribute and takes no arguments. Listing the styles imports the class, and only a run instantiates it.
"""

from __future__ import annotations

import logging
import sys
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, redirect_stdout
from dataclasses import dataclass, replace
from functools import cache
from typing import TYPE_CHECKING, Any

from scenivid.errors import CheckpointError, ScenividError, first_line, is_out_of_memory
from scenivid.styles.card import ModelCard
from scenivid.styles.checked import CheckedStylizer
from scenivid.styles.identity import card_digest, plain_values
from scenivid.styles.interface import StyleState, Stylizer, StylizerWrapper
from scenivid.styles.names import PUBLISHED_STYLES, is_valid_name
from scenivid.styles.paths import find_weights
from scenivid.styles.presets import built_in

if TYPE_CHECKING:
    from importlib.metadata import EntryPoint

    from torch import Tensor

    from scenivid.imaging.colour import Matrix
    from scenivid.pixels import PlanarImage

GROUP = "scenivid.styles"
ARCHITECTURE = "plugin"
"""Replaces the architecture on a plug-in's card, so that no model family takes the model for its own."""
_log = logging.getLogger(__name__)


@dataclass(frozen=True)
class Plugin:
    """A style of an installed package. Each method raises `CheckpointError` if the package's code fails."""

    entry_point: EntryPoint
    package: str
    """The package's name and version."""

    @property
    def name(self) -> str:
        return self.entry_point.name.lower()

    def read_card(self) -> ModelCard:
        """Import the class, and return its card under the style's name."""
        with self._loading():
            card = self._import_class().card
            values = plain_values({"params": card.params, "figures": card.figures})
            return replace(card, name=self.name, architecture=ARCHITECTURE, **values)

    def identify(self) -> str:
        """Return the text that stands for the model in a fingerprint."""
        return f"{self.package} {card_digest(self.read_card())}"

    def load(self) -> Stylizer:
        """Create the model."""
        with self._loading():
            return CheckedStylizer(_PluginStylizer(self._import_class()(), self, self.read_card()))

    @contextmanager
    def translate_errors(self) -> Iterator[None]:
        """Attribute any error to the package, except for a lack of memory, from which a run may recover."""
        try:
            yield
        except (Exception, SystemExit) as exc:
            if isinstance(exc, ScenividError) or is_out_of_memory(exc):
                raise
            raise CheckpointError(
                f"the style {self.name} of the package {self.package} failed"
                f" ({type(exc).__name__}: {first_line(exc)}); update or uninstall that package"
            ) from exc

    @contextmanager
    def _loading(self) -> Iterator[None]:
        with self.translate_errors(), redirect_stdout(sys.stderr):  # stdout may carry JSON or a video
            yield

    def _import_class(self) -> type[Stylizer]:
        loaded = self.entry_point.load()
        if not (isinstance(loaded, type) and issubclass(loaded, Stylizer)):
            raise TypeError(f"{self.entry_point.value} must be a subclass of scenivid.Stylizer")
        if not isinstance(getattr(loaded, "card", None), ModelCard):
            raise TypeError(f"{self.entry_point.value} must have a ModelCard as its class attribute `card`")
        return loaded


def find_plugin(model: str) -> Plugin | None:
    """The plug-in of this name, ignoring case. Packages are searched only if no other model has the name."""
    name = model.lower()
    is_taken = name in built_in() or any(name == entry.name for entry in PUBLISHED_STYLES)
    if is_taken or not is_valid_name(name) or find_weights(model):
        return None
    return next((plugin for plugin in _discover() if plugin.name == name), None)


def plugin_names() -> list[str]:
    """The names of the plug-ins, without importing any."""
    return [plugin.name for plugin in _discover() if find_plugin(plugin.name) is plugin]


def plugin_cards() -> Mapping[str, ModelCard]:
    """Import every plug-in, and return the cards by name. An unusable one is left out with a warning."""
    cards = {}
    for plugin in _discover():
        if find_plugin(plugin.name) is not plugin:
            _warn_once(
                f"the style {plugin.name!r} of the package {plugin.package} is ignored:"
                " it needs a name of letters, digits, - and _ that no other style has"
            )
            continue
        try:
            cards[plugin.name] = plugin.read_card()
        except (ScenividError, MemoryError, RuntimeError) as exc:  # the last two for a lack of memory
            _warn_once(str(exc))
    return cards


class _PluginStylizer(StylizerWrapper):
    """Reports the errors of a plug-in's model as those of its package."""

    def __init__(self, stylizer: Stylizer, plugin: Plugin, card: ModelCard) -> None:
        super().__init__(stylizer)
        self.card = card
        self._plugin = plugin

    def for_size(self, *arguments: Any, **keywords: Any) -> Stylizer:
        with self._plugin.translate_errors():
            return _PluginStylizer(self.stylizer.for_size(*arguments, **keywords), self._plugin, self.card)

    def paint(
        self, rgb: PlanarImage, cut: bool, state: StyleState | None
    ) -> tuple[PlanarImage, StyleState | None]:
        with self._plugin.translate_errors():
            styled, state = self.stylizer.paint(rgb, cut, state)
        return styled, state

    def paint_planes(
        self, rgb: PlanarImage, matrix: Matrix
    ) -> tuple[PlanarImage, PlanarImage, PlanarImage | None] | None:
        with self._plugin.translate_errors():
            return self.stylizer.paint_planes(rgb, matrix)

    def translate(
        self, image: Tensor, cuts: Sequence[bool], state: StyleState | None, tile: int | None
    ) -> tuple[Tensor, StyleState | None]:
        with self._plugin.translate_errors():
            return self.stylizer.translate(image, cuts, state, tile)


@cache
def _discover() -> tuple[Plugin, ...]:
    """Read the metadata of all packages. The result is sorted, so all workers resolve a shared name alike."""
    from importlib.metadata import entry_points

    try:
        points = entry_points(group=GROUP)
    except (OSError, TypeError, ValueError) as exc:
        _log.warning("no plug-in styles are loaded: a package has a damaged entry_points.txt (%s)", exc)
        return ()
    plugins = (Plugin(point, f"{point.dist.name} {point.dist.version}") for point in points if point.dist)
    return tuple(sorted(plugins, key=lambda plugin: (plugin.name, plugin.package)))


@cache
def _warn_once(message: str) -> None:
    """The web UI lists the styles many times."""
    _log.warning("%s", message)

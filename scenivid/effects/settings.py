"""The table of effects, and the compositing options of a run as one value.

A new effect gets a row in `EFFECTS` and a field in `Effects`; see "Adding an effect" in CONTRIBUTING.md.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field, fields
from enum import Enum, auto
from pathlib import Path
from typing import Any

from scenivid.effects.textures.parameters import Textures
from scenivid.options import SettingsFields
from scenivid.styles.style_file import SKIES

__all__ = ["EFFECTS", "SKIES", "Effect", "Effects", "Phase", "collect_effects"]


class Phase(Enum):
    """The parts of compositing, in their order."""

    DRAWING = auto()
    """Adds to the stylized frame. It is opaque from half of the style's strength.

    On CUDA, its canvases are on the device: a layer uses formulas (`imaging.placement`), or `Scene.on_host`.
    """
    TEXTURE = auto()
    """Grades the whole frame, or redraws it in another medium. It fades with the style's strength."""
    MASKING = auto()
    """Restores parts of the source, with `scene.result.mix(scene.source, share)`."""


@dataclass(frozen=True)
class Effect:
    """Says when a compositing layer is used, and how it is created."""

    name: str
    """The field of `Effects` that turns it on, unless its value is None, False, 0 or empty."""
    layer: str
    """What creates the `Layer`, as 'module:name' within this package. Only runs that use it import it."""
    phase: Phase = Phase.DRAWING
    arguments: tuple[str, ...] = ()
    """What `layer` is given after the value of `name`: fields of `Effects` or of `layers.LayerContext`."""
    follows_motion: bool = False
    """Whether the layer needs `Scene.motion` or `Scene.source`, which a run prepares only on demand."""


EFFECTS = (
    Effect(
        "sky",
        "layers:create_sky",
        arguments=("sky_seed", "sky_drift", "sky_eager", "first_sky", "later_frames", "scene_model"),
        follows_motion=True,
    ),
    Effect("faces", "people.layer:Faces", arguments=("line_width", "face_models_note"), follows_motion=True),
    Effect("faces", "pets:Pets", arguments=("scene_model",), follows_motion=True),
    Effect("glow", "light:Glow"),
    Effect("grade", "layers:Grading", Phase.TEXTURE),
    Effect(
        "textures",
        "textures.layer:TextureLayer",
        Phase.TEXTURE,
        arguments=("ink", "consistency"),
        follows_motion=True,
    ),
    Effect("only", "masks.only:Only", Phase.MASKING, follows_motion=True),
)
"""All effects, back to front. Journals store the states of the layers in use in this order, so a row may be
inserted anywhere, but not moved. The engine adds the layer of `mask`, which needs the source's timing."""


@dataclass(frozen=True)
class Effects:
    """The compositing options of a run, with the style's defaults applied. New fields go last."""

    sky: str | Path | None = None
    """'auto', 'day', 'dusk', 'night' or an image file; None keeps the source's sky."""
    glow: float = 0.0
    """Strength of bloom and diffusion, 0..1."""
    faces: float = 0.0
    """Strength of anime faces, 0..1; 0 is off."""
    only: str | None = None
    """'people', 'subjects' or 'background': the rest of the frame stays as filmed."""
    mask: Path | None = None
    """The user's matte: white is stylized, black stays as filmed."""
    textures: Textures = Textures()
    """The medium that is imitated: screentone, watercolour, film and so on."""
    grade: Callable[[Any], Any] | None = None
    """The part of the style's colour grade that its model doesn't apply: sRGB to sRGB, float32 [3, h, w]."""
    sky_seed: int = 0
    """0 composes the sky from the source's weather, and any other number at random."""
    sky_drift: float | None = None
    """The speed of the clouds, relative to the usual one; None follows the filmed clouds."""
    sky_eager: bool = False
    """Whether a doubtful sky is replaced too."""
    line_width: float = 1.0
    """The relative width of the style's outlines, which a drawn jaw matches."""
    optional: frozenset[str] = field(default=frozenset(), compare=False)
    """The names of those that come with the default style or a learned one. Finding nothing to draw is worth
    no note, and a failed download of their models isn't repeated on the same day."""

    @property
    def _active(self) -> list[Effect]:
        return [effect for effect in EFFECTS if getattr(self, effect.name)]

    @property
    def draws(self) -> bool:
        """Whether anything is added to the stylized frame."""
        return any(effect.phase is not Phase.MASKING for effect in self._active)

    @property
    def follow_motion(self) -> bool:
        """Whether any effect carries a history along the optical flow."""
        return any(effect.follows_motion for effect in self._active)

    def __bool__(self) -> bool:
        return bool(self._active) or self.mask is not None


def collect_effects(
    options: SettingsFields, textures: Textures, grade: Callable[[Any], Any] | None
) -> Effects:
    """Fill each field of `Effects` from the option of the same name, unless it is converted here."""
    values: dict[str, Any] = {item.name: getattr(options, item.name, None) for item in fields(Effects)}
    values |= {
        "sky": None if options.sky == "keep" else options.sky,
        "only": None if options.only == "all" else options.only,
        "sky_eager": options.sky_detect == "eager",
        "faces": options.face_strength if options.faces == "anime" else 0.0,
        "textures": textures,
        "grade": grade,
        "line_width": None,  # the plan sets it, and only for styles that draw their own outlines
    }
    return Effects(**{name: value for name, value in values.items() if value is not None})

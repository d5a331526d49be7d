"""Nodes that stylize a batch of images, either as the deflickered frames of one video or independently."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

import torch
from torch import Tensor

import scenivid
from scenivid.effects.settings import SKIES
from scenivid.options import LIVE, OPTIONS, STYLE_FILES, options_used_in

from .host import CONSISTENCY, DEVICE, STYLE_DEFAULT, UNSET, arrays, batch_of, widget
from .painted import ScenividChooseFrames, ScenividMakeSheet, ScenividPaintLike, ScenividSteadyPainted

_OPTIONS = {
    "strength": widget("strength"),
    "ink": widget("ink"),
    "paint": ("INT", {"default": 0, "min": 0, "max": 4096, "step": 8,
                      "tooltip": "Inference size, as the shorter side; 0 is the style's default"}),
    "device": DEVICE,
}  # fmt: skip
_FIRST_EFFECTS = {
    "sky": ([STYLE_DEFAULT, *SKIES], {"tooltip": "Replace the sky; auto follows the time of day"}),
    "glow": widget("glow"),
    "faces": widget("faces"),
    "face_strength": widget("face_strength"),
    "only": (["everything", *OPTIONS["only"].choices[1:]], {"tooltip": "The rest stays as filmed"}),
    "mask": ("MASK", {"tooltip": "One mask, or one for each image: 1 is stylized, 0 stays as filmed"}),
    "line_width": widget("line_width"),
}
"""A saved workflow stores its values by position, so these keep their order."""
_EFFECTS = _FIRST_EFFECTS | {
    name: widget(name)
    for name in options_used_in(STYLE_FILES | LIVE)
    if name not in (*_OPTIONS, *_FIRST_EFFECTS, "consistency", "inference_size")  # the last is `paint` above
    and OPTIONS[name].kind != "file"
}
"""Optional inputs, so that saved workflows without them still load."""


def _styles() -> list[str]:
    from scenivid.styles.zoo import entries

    return [entry.name for entry in entries() if entry.is_ready]


class ScenividStylizeFrames:
    """Stylizes and deflickers the consecutive frames of one video."""

    CATEGORY = "scenivid"
    FUNCTION = "stylize"
    RETURN_TYPES = ("IMAGE",)
    RETURN_NAMES = ("images",)
    DESCRIPTION = "Stylizes and deflickers the frames of one video, in order."

    @classmethod
    def INPUT_TYPES(cls) -> dict[str, Any]:
        return {
            "required": {"images": ("IMAGE",), "style": (_styles(),), "consistency": CONSISTENCY, **_OPTIONS},
            "optional": _EFFECTS,
        }

    def stylize(
        self,
        images: Tensor,
        style: str,
        consistency: float,
        strength: float = 1.0,
        ink: float = UNSET,
        paint: int = 0,
        device: str = "auto",
        mask: Tensor | None = None,
        **effects: Any,
    ) -> tuple[Tensor]:
        """Stylize the frames.

        Args:
            images: [T, H, W, 3 or 4], float in [0, 1].
            mask: [T or 1, h, w], float in [0, 1].
            effects: the other optional inputs.

        Returns:
            The same shape, float32 in [0, 1], on the same device.
        """
        settings = _settings(style, consistency, strength, ink, paint, device, effects)
        return (_stylize(images, [arrays(images)], settings, mask),)


class ScenividStylizePictures:
    """Stylizes unrelated images independently."""

    CATEGORY = "scenivid"
    FUNCTION = "stylize"
    RETURN_TYPES = ("IMAGE",)
    RETURN_NAMES = ("images",)
    DESCRIPTION = "Stylizes each image of a batch independently."

    @classmethod
    def INPUT_TYPES(cls) -> dict[str, Any]:
        return {"required": {"images": ("IMAGE",), "style": (_styles(),), **_OPTIONS}, "optional": _EFFECTS}

    def stylize(
        self,
        images: Tensor,
        style: str,
        strength: float = 1.0,
        ink: float = UNSET,
        paint: int = 0,
        device: str = "auto",
        mask: Tensor | None = None,
        **effects: Any,
    ) -> tuple[Tensor]:
        """Stylize; see `ScenividStylizeFrames`."""
        settings = _settings(style, 0.0, strength, ink, paint, device, effects)
        return (_stylize(images, [[each] for each in arrays(images)], settings, mask),)


NODE_CLASS_MAPPINGS = {
    "ScenividStylizeFrames": ScenividStylizeFrames,
    "ScenividStylizePictures": ScenividStylizePictures,
    "ScenividSteadyPainted": ScenividSteadyPainted,
    "ScenividChooseFrames": ScenividChooseFrames,
    "ScenividMakeSheet": ScenividMakeSheet,
    "ScenividPaintLike": ScenividPaintLike,
}
NODE_DISPLAY_NAME_MAPPINGS = {
    "ScenividStylizeFrames": "Stylize frames of a video (scenivid)",
    "ScenividStylizePictures": "Stylize images (scenivid)",
    "ScenividSteadyPainted": "Deflicker stylized frames (scenivid)",
    "ScenividChooseFrames": "Choose frames to paint (scenivid)",
    "ScenividMakeSheet": "Make a sheet of key poses (scenivid)",
    "ScenividPaintLike": "Paint a video like painted frames (scenivid)",
}


def _settings(
    style: str,
    consistency: float,
    strength: float,
    ink: float,
    paint: int,
    device: str,
    effects: dict[str, Any],
) -> scenivid.StylizeSettings:
    # A widget always has a value; one that is still at its default is left to the style file.
    options = {"consistency": consistency, "strength": strength, "inference_size": paint or "auto", **effects}
    defaults = scenivid.StylizeSettings
    return scenivid.StylizeSettings(
        style=style,
        ink=None if ink < 0 else ink,
        device=device,
        **{
            name: value
            for name, value in options.items()
            if not _is_unset(name, value) and value != getattr(defaults, name)
        },
    )


def _is_unset(name: str, value: str | float) -> bool:
    if isinstance(value, str):
        return value in (STYLE_DEFAULT, "everything")
    return value < 0 <= OPTIONS[name].minimum


def _stylize(
    images: Tensor, videos: Iterable[Any], settings: scenivid.StylizeSettings, mask: Tensor | None
) -> Tensor:
    """Stylize each of `videos`, which have one size, and return all frames as one batch like `images`."""
    if mask is not None:
        mask = mask.reshape(-1, 1, *mask.shape[-2:]).to(images.device, torch.float32)
        if len(mask) not in (1, len(images)):
            raise scenivid.InputError(
                f"expected 1 mask or {len(images)}, one for each image, got {len(mask)}"
            )
    result = batch_of((pixels for video in videos for pixels, _ in scenivid.frames(video, settings)), images)
    if mask is None:
        return result
    weight = torch.nn.functional.interpolate(mask, images.shape[1:3], mode="bilinear").clamp(0, 1)
    return torch.lerp(images.float(), result, weight[:, 0, :, :, None])

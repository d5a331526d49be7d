"""Pairs of photographs and what an open diffusion model makes of them, by diffusers.

Three ways, by what the model is: `img2img` noises the photograph and paints it anew; `controlnet` does so
along its edges (or along itself), so that more may change; `edit` tells an editing model what to do. Every
pair has a seed of its own, so that it is the same whenever it is made.
"""

from __future__ import annotations

import inspect
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from importlib import import_module
from pathlib import Path
from typing import Any, Literal

import cv2
import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from scenivid.errors import CheckpointError, ConfigError, DataError, DependencyError
from scenivid.machine.devices import has_native_bf16
from scenivid.pixels import to_float, to_pixels
from scenivid.training.data.datasets import ImageSet
from scenivid.training.run.random_state import generator
from scenivid.weights.connection import mirror_url, offline
from scenivid.weights.download import reachable

_HUB = "https://huggingface.co"
_REVISIONS = {
    "stabilityai/stable-diffusion-xl-base-1.0": "462165984030d82259a11f4367a4eed129e94a7b",
    "diffusers/controlnet-canny-sdxl-1.0": "eb115a19a10d14909256db740ed109532ab1483c",
}
"""Commits of the models that are taken if nobody names others."""
_NON_COMMERCIAL = re.compile(r"^license(_name)?:.*(\bnc\b|non-?commercial)", re.IGNORECASE | re.MULTILINE)
"""In the head of a model's card: cc-by-nc-4.0, or "other" with the name flux-1-dev-non-commercial-license."""
_BLANK_STD = 0.01
"""Standard deviation below which a picture is blank: a model's content filter returns such ones."""


@dataclass(frozen=True)
class DiffusionSettings:
    """The diffusion model and its parameters."""

    kind: Literal["img2img", "controlnet", "edit"] = "controlnet"
    model: str = "stabilityai/stable-diffusion-xl-base-1.0"
    """A name on Hugging Face, or the folder of a downloaded model; in safetensors, others are refused.

    "NAME@COMMIT" is that revision; without it, the newest when the run begins, which it then keeps.
    """
    controlnet: str = "diffusers/controlnet-canny-sdxl-1.0"
    """The ControlNet, named as `model`; it must fit that."""
    control: Literal["edges", "picture"] = "edges"
    """What the ControlNet was trained on: Canny's edges, or pictures themselves (its "tile" models)."""
    prompt: str = "anime background art, painted landscape, clear light"
    negative: str = "photograph, people, text, watermark, frame"
    side: int = 768
    """Side, in pixels, at which the model works; a pair is reduced afterwards to photo.size."""
    strength: float = 0.6
    """0 keeps the photograph, 1 forgets it; not for edit."""
    steps: int = 30
    """Denoising steps; the share `strength` of them is run."""
    guidance: float = 6.0
    """How much the prompt counts; 0 or 1 for distilled ("turbo") models."""
    image_guidance: float = 1.5
    """How much the photograph counts, for edit models that ask for it."""
    control_scale: float = 0.7
    """How much the control counts."""
    precision: Literal["auto", "fp16", "bf16", "fp32"] = "auto"
    """auto: bf16 where the GPU knows it, fp16 on others, fp32 on the CPU."""
    offload: bool = False
    """Keep on the GPU only the part that is at work: slower, and less memory."""

    def __post_init__(self) -> None:
        if not 0 < self.strength <= 1:
            raise ConfigError("diffusion.strength must be above 0 and at most 1")
        if self.side % 16:
            raise ConfigError("diffusion.side must be a multiple of 16")
        # As diffusers' own `get_timesteps`: what isn't a whole step is not made.
        if self.kind != "edit" and int(self.steps * self.strength) < 1:
            raise ConfigError("diffusion: steps x strength must be at least 1, or no denoising step is run")


class DiffusionPairs:
    """Crops of photographs, and the pipeline's pictures of them.

    Args:
        models: what made them, for the manifest.
        photos: crops of `settings.side` pixels.
        pipeline: of diffusers; it is given what of the settings its call knows.
        size: side of the pairs, in pixels.
        device: whose noise is drawn on the CPU, so that it is the same on all.
    """

    name = "diffusers"
    costly = True

    def __init__(
        self,
        photos: ImageSet,
        pipeline: Any,
        settings: DiffusionSettings,
        size: int,
        seed: int = 0,
        models: Sequence[str] = (),
    ) -> None:
        self.photos, self.pipeline, self.settings, self.size, self.seed = (
            photos,
            pipeline,
            settings,
            size,
            seed,
        )
        self.models = tuple(models)
        self._known = _accepted_arguments(pipeline)

    def pairs(self, first: int, count: int) -> tuple[Tensor, Tensor]:
        """Pairs `first` …: see `PairSource`; one whose picture is blank has a blank anime side."""
        real = to_float(torch.stack([self.photos[i] for i in range(first, first + count)]))
        seeds = [generator(self.seed, 13, first + i) for i in range(count)]
        if self.settings.kind == "edit":  # few of these models take several pictures at once
            pictures = torch.cat([self._paint(real[i : i + 1], seeds[i : i + 1]) for i in range(count)])
        else:
            pictures = self._paint(real, seeds)
        return _resize(real, self.size), _resize(pictures, self.size)

    def _paint(self, real: Tensor, seeds: list[torch.Generator]) -> Tensor:
        settings, count = self.settings, len(real)
        words: dict[str, Any] = {
            "prompt": [settings.prompt] * count,
            "negative_prompt": [settings.negative] * count,
            "image": real,
            "strength": settings.strength,
            "num_inference_steps": settings.steps,
            "guidance_scale": settings.guidance,
            "image_guidance_scale": settings.image_guidance,
            "controlnet_conditioning_scale": settings.control_scale,
            "generator": seeds,
            "output_type": "pt",
        }
        if settings.kind == "controlnet":
            words["control_image"] = canny_edges(real) if settings.control == "edges" else real
        if settings.kind == "edit":
            words |= {
                name: value[0] for name, value in words.items() if name in ("prompt", "negative_prompt")
            }
            words["generator"] = seeds[0]
        given = words if self._known is None else {k: v for k, v in words.items() if k in self._known}
        pictures: Tensor = torch.as_tensor(self.pipeline(**given).images).float().cpu()
        if pictures.shape[:2] != (count, 3):
            raise DataError(f"the pipeline returned {tuple(pictures.shape)} for {count} images")
        return pictures.clamp(0, 1)


def is_blank(picture: Tensor) -> bool:
    """Whether a picture, [3, H, W], shows nothing."""
    return float(picture.std()) < _BLANK_STD


def canny_edges(images: Tensor) -> Tensor:
    """Canny's edges in white on black, as ControlNets are trained on; [N, 3, H, W] in [0, 1]."""
    found = []
    for image in to_pixels(images):
        grey = cv2.cvtColor(np.ascontiguousarray(image.permute(1, 2, 0).numpy()), cv2.COLOR_RGB2GRAY)
        found.append(torch.from_numpy(cv2.Canny(grey, 100, 200)))
    return (torch.stack(found).float() / 255)[:, None].expand(-1, 3, -1, -1)


def check_diffusers(settings: DiffusionSettings) -> None:
    """Check, within seconds, that the models are available; nothing is loaded.

    Raises:
        DependencyError: diffusers or transformers isn't installed.
        CheckpointError: a model is neither in a folder nor in the cache, and Hugging Face can't be reached.
    """
    missing = missing_models(settings)
    if missing and (offline() or not reachable(mirror_url(f"{_HUB}/"))):
        raise CheckpointError(_unavailable_message(missing))


def missing_models(settings: DiffusionSettings) -> list[str]:
    """Names of the models that must be downloaded.

    Raises:
        DependencyError: diffusers or transformers isn't installed.
        CheckpointError: a folder that isn't there, or holds no model.
    """
    _import_diffusers()
    return [model for model in _models(settings) if _cached_file(model) is None]


def models_of(settings: DiffusionSettings) -> tuple[str, ...]:
    """Which models are here for these settings, "NAME@COMMIT" or a folder."""
    found = []
    for model in _models(settings):
        file = _cached_file(model)
        name = _split_revision(model)[0]
        found.append(name if file is None or Path(name).is_dir() else f"{name}@{file.parent.name}")
    return tuple(found)


def non_commercial_models(models: Sequence[str]) -> tuple[str, ...]:
    """Those of `models_of` whose cards name a licence that forbids it; of a model without a card, nothing is
    known."""
    return tuple(model for model in models if _NON_COMMERCIAL.search(_card_metadata(model)))


def pin_revisions(settings: DiffusionSettings, models: Sequence[str]) -> DiffusionSettings:
    """The settings with the model revisions that a run began with, as `models_of` returned them."""
    begun = {_split_revision(model)[0]: model for model in models}
    model, controlnet = settings.model, settings.controlnet
    return replace(settings, model=begun.get(model, model), controlnet=begun.get(controlnet, controlnet))


def open_pipeline(settings: DiffusionSettings, device: torch.device) -> Any:
    """Load the pipeline, downloaded where need be.

    Raises:
        DependencyError, CheckpointError: as `check_diffusers`, or the model isn't one of the kind.
    """
    check_diffusers(settings)
    library = _import_diffusers()
    dtype = _dtype(settings.precision, device)
    how: dict[str, Any] = {"torch_dtype": dtype, "use_safetensors": True}
    (name, revision), guide = _split_revision(settings.model), _split_revision(settings.controlnet)
    try:
        if settings.kind == "controlnet":
            how["controlnet"] = library.ControlNetModel.from_pretrained(guide[0], revision=guide[1], **how)
        loader = library.DiffusionPipeline if settings.kind == "edit" else library.AutoPipelineForImage2Image
        pipeline = loader.from_pretrained(name, revision=revision, **how)
    except (OSError, ValueError, KeyError) as exc:
        reason = (str(exc).strip().splitlines() or [type(exc).__name__])[0]
        raise CheckpointError(f"{_unavailable_message(_models(settings))} ({reason})") from exc
    if settings.offload and device.type == "cuda":
        pipeline.enable_model_cpu_offload(device=device)
    else:
        pipeline = pipeline.to(device)
    pipeline.set_progress_bar_config(disable=True)
    return pipeline


def _models(settings: DiffusionSettings) -> list[str]:
    return [settings.model, *([settings.controlnet] if settings.kind == "controlnet" else [])]


def _split_revision(model: str) -> tuple[str, str | None]:
    """Name, or folder, and revision."""
    if Path(model).is_dir():
        return model, None
    name, _, revision = model.partition("@")
    return name, revision or _REVISIONS.get(name)


def _cached_file(model: str) -> Path | None:
    """A file of a model in a folder, or in Hugging Face's cache, whose folders are named by commits."""
    name, revision = _split_revision(model)
    folder, files = Path(name), ("model_index.json", "config.json")
    if folder.is_dir():
        for file in files:
            if (folder / file).is_file():
                return folder / file
        raise CheckpointError(f"{name} contains no diffusers model (no model_index.json, no config.json)")
    if folder.is_absolute() or name.startswith((".", "~")) or name.count("/") != 1:
        raise CheckpointError(f"no such folder: {name}")
    for file in files:
        found = import_module("huggingface_hub").try_to_load_from_cache(name, file, revision=revision)
        if isinstance(found, str):
            return Path(found)
    return None


def _card_metadata(model: str) -> str:
    """The settings at the top of a model's card, README.md; empty where it can't be had."""
    name, revision = _split_revision(model)
    try:
        if Path(name).is_dir():
            card = Path(name) / "README.md"
        else:
            hub = import_module("huggingface_hub")
            card = Path(hub.hf_hub_download(name, "README.md", revision=revision))
        return card.read_text(encoding="utf-8", errors="replace").partition("\n---")[0]
    except (OSError, ValueError):
        return ""


def _import_diffusers() -> Any:
    try:
        import diffusers
        import transformers  # noqa: F401  (its text encoders)
    except ImportError as exc:
        raise DependencyError("pairs from diffusion models need: pip install 'scenivid[pairs]'") from exc
    return diffusers


def _unavailable_message(models: list[str]) -> str:
    named = " and ".join(models)
    where = "give its folder as diffusion.model or diffusion.controlnet"
    return f"{named} is not available: download it elsewhere ({_HUB}) and {where}"


def _accepted_arguments(pipeline: Any) -> frozenset[str] | None:
    """Names that the pipeline's call knows; None if it takes any."""
    known: Mapping[str, inspect.Parameter] = inspect.signature(pipeline.__call__).parameters
    if any(one.kind is inspect.Parameter.VAR_KEYWORD for one in known.values()):
        return None
    return frozenset(known)


def _dtype(precision: str, device: torch.device) -> torch.dtype:
    if precision == "auto":
        if device.type != "cuda":
            return torch.float32
        # `torch.cuda.is_bf16_supported` also says so of cards that only emulate it.
        return torch.bfloat16 if has_native_bf16(device) else torch.float16
    return {"fp16": torch.float16, "bf16": torch.bfloat16, "fp32": torch.float32}[precision]


def _resize(images: Tensor, size: int) -> Tensor:
    if images.shape[-2:] == (size, size):
        return images
    small: Tensor = F.interpolate(images, (size, size), mode="bicubic", antialias=True)
    return small.clamp(0, 1)

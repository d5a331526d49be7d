"""Generates pairs by stylizing photographs with an open diffusion model, through diffusers.

There are three kinds of model. `img2img` adds noise to the photograph and denoises it. `controlnet` does the
same, conditioned on its edges or on the photograph itself, which allows a higher strength. `edit` gives an
instruction to an editing model. Every pair has its own seed, so it is reproducible.
"""

from __future__ import annotations

import inspect
import re
from collections.abc import Sequence
from dataclasses import dataclass, replace
from importlib import import_module
from pathlib import Path
from typing import Any, Literal

import cv2
import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from scenivid.errors import CheckpointError, ConfigError, DataError
from scenivid.machine.devices import has_native_bf16
from scenivid.machine.lazy import optional_import
from scenivid.pixels import to_pixels
from scenivid.training.data.datasets import ImageSet, stack_images
from scenivid.training.recipe import changeable
from scenivid.training.run.random_state import generator
from scenivid.weights.connection import mirror_url, offline
from scenivid.weights.download import reachable

_HUB = "https://huggingface.co"
_REVISIONS = {
    "stabilityai/stable-diffusion-xl-base-1.0": "462165984030d82259a11f4367a4eed129e94a7b",
    "diffusers/controlnet-canny-sdxl-1.0": "eb115a19a10d14909256db740ed109532ab1483c",
}
"""Pinned commits of the default models."""
_NON_COMMERCIAL = re.compile(r"^license(_name)?:.*(\bnc\b|non-?commercial)", re.IGNORECASE | re.MULTILINE)
"""Matches model card metadata such as cc-by-nc-4.0, or "other" named flux-1-dev-non-commercial-license."""
_BLANK_STD = 0.01
"""Standard deviation below which an image is blank, as those from a model's content filter are."""


@dataclass(frozen=True)
class DiffusionSettings:
    """The diffusion model and its parameters."""

    kind: Literal["img2img", "controlnet", "edit"] = "controlnet"
    model: str = "stabilityai/stable-diffusion-xl-base-1.0"
    """A Hugging Face name, or the folder of a downloaded model. Only safetensors weights are accepted.

    "NAME@COMMIT" selects a revision. Otherwise a run uses the newest when it starts, and keeps it on resume.
    """
    controlnet: str = "diffusers/controlnet-canny-sdxl-1.0"
    """The ControlNet, specified like `model`, with which it must be compatible."""
    control: Literal["edges", "picture"] = "edges"
    """What the ControlNet was trained on: Canny edges, or the images themselves ("tile" models)."""
    prompt: str = "anime background art, painted landscape, clear light"
    negative: str = "photograph, people, text, watermark, frame"
    side: int = 768
    """Side, in pixels, at which the model works; a pair is reduced afterwards to photo.size."""
    strength: float = 0.6
    """Denoising strength: 0 keeps the photograph and 1 ignores it. Edit models don't use it."""
    steps: int = 30
    """Denoising steps; the fraction `strength` of them is run."""
    guidance: float = 6.0
    """Classifier-free guidance scale; 0 or 1 for distilled ("turbo") models."""
    image_guidance: float = 1.5
    """Image guidance scale, for edit models that accept one."""
    control_scale: float = 0.7
    """The ControlNet's conditioning scale."""
    precision: Literal["auto", "fp16", "bf16", "fp32"] = "auto"
    """auto: bf16 where the GPU supports it, fp16 on others, fp32 on the CPU."""
    offload: bool = changeable(False)
    """Whether to keep only the active component on the GPU, which is slower but needs less memory."""

    def __post_init__(self) -> None:
        if not 0 < self.strength <= 1:
            raise ConfigError("diffusion.strength must be above 0 and at most 1")
        if self.side % 16:
            raise ConfigError("diffusion.side must be a multiple of 16")
        # The step count is rounded down, as in diffusers' `get_timesteps`.
        if self.kind != "edit" and int(self.steps * self.strength) < 1:
            raise ConfigError("diffusion: steps x strength must be at least 1, or no denoising step is run")


@dataclass
class DiffusionPairs:
    """A `PairProvider` of photograph crops and a diffusion pipeline's outputs for them.

    The noise is drawn on the CPU, so that it is the same for all devices.

    Args:
        photos: crops of `settings.side` pixels.
        pipeline: a diffusers pipeline. It is given only the arguments that it accepts.
        size: side of the pairs, in pixels.
    """

    photos: ImageSet
    pipeline: Any
    settings: DiffusionSettings
    size: int
    seed: int = 0

    def pairs(self, first: int, count: int) -> tuple[Tensor, Tensor]:
        """Generate pairs from index `first`. An output that the content filter rejects is returned blank."""
        real = stack_images(self.photos, first, count)
        seeds = [generator(self.seed, 13, first + i) for i in range(count)]
        if self.settings.kind == "edit":  # few of these models take a batch
            outputs = torch.cat([self._generate(real[i : i + 1], seeds[i : i + 1]) for i in range(count)])
        else:
            outputs = self._generate(real, seeds)
        return _resize(real, self.size), _resize(outputs, self.size)

    def _generate(self, real: Tensor, seeds: list[torch.Generator]) -> Tensor:
        settings, count = self.settings, len(real)
        arguments: dict[str, Any] = {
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
            arguments["control_image"] = canny_edges(real) if settings.control == "edges" else real
        if settings.kind == "edit":
            arguments |= {
                name: value[0] for name, value in arguments.items() if name in ("prompt", "negative_prompt")
            }
            arguments["generator"] = seeds[0]
        accepted = _accepted_arguments(self.pipeline, arguments)
        outputs: Tensor = torch.as_tensor(self.pipeline(**accepted).images).float().cpu()
        if outputs.shape[:2] != (count, 3):
            raise DataError(f"the pipeline returned {tuple(outputs.shape)} for {count} images")
        return outputs.clamp(0, 1)


def is_blank(image: Tensor) -> bool:
    """Whether an image, [3, H, W], is almost uniform."""
    return float(image.std()) < _BLANK_STD


def canny_edges(images: Tensor) -> Tensor:
    """Canny's edges in white on black, as ControlNets are trained on; [N, 3, H, W] in [0, 1]."""
    edges = []
    for image in to_pixels(images):
        grey = cv2.cvtColor(np.ascontiguousarray(image.permute(1, 2, 0).numpy()), cv2.COLOR_RGB2GRAY)
        edges.append(torch.from_numpy(cv2.Canny(grey, 100, 200)))
    return (torch.stack(edges).float() / 255)[:, None].expand(-1, 3, -1, -1)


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
        CheckpointError: a model's folder is missing or contains no model.
    """
    _import_diffusers()
    return [model for model in _models(settings) if _cached_file(model) is None]


def models_of(settings: DiffusionSettings) -> tuple[str, ...]:
    """Identify the local models for these settings, each as "NAME@COMMIT" or as a folder."""
    names = []
    for model in _models(settings):
        file = _cached_file(model)
        name = _split_revision(model)[0]
        names.append(name if file is None or Path(name).is_dir() else f"{name}@{file.parent.name}")
    return tuple(names)


def non_commercial_models(models: Sequence[str]) -> tuple[str, ...]:
    """Select the models whose cards name a non-commercial licence. Those without a card are not selected."""
    return tuple(model for model in models if _NON_COMMERCIAL.search(_card_metadata(model)))


def pin_revisions(settings: DiffusionSettings, models: Sequence[str]) -> DiffusionSettings:
    """The settings with the model revisions that a run began with, as `models_of` returned them."""
    pinned = {_split_revision(model)[0]: model for model in models}
    model, controlnet = settings.model, settings.controlnet
    return replace(settings, model=pinned.get(model, model), controlnet=pinned.get(controlnet, controlnet))


def open_pipeline(settings: DiffusionSettings, device: torch.device) -> Any:
    """Load the pipeline, downloading it if necessary.

    Raises:
        DependencyError, CheckpointError: as `check_diffusers`, or the model doesn't fit `settings.kind`.
    """
    check_diffusers(settings)
    library = _import_diffusers()
    dtype = _dtype(settings.precision, device)
    options: dict[str, Any] = {"torch_dtype": dtype, "use_safetensors": True}
    (name, revision), controlnet = _split_revision(settings.model), _split_revision(settings.controlnet)
    try:
        if settings.kind == "controlnet":
            options["controlnet"] = library.ControlNetModel.from_pretrained(
                controlnet[0], revision=controlnet[1], **options
            )
        loader = library.DiffusionPipeline if settings.kind == "edit" else library.AutoPipelineForImage2Image
        pipeline = loader.from_pretrained(name, revision=revision, **options)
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
    """Split a model specification into its name or folder, and its revision."""
    if Path(model).is_dir():
        return model, None
    name, _, revision = model.partition("@")
    return name, revision or _REVISIONS.get(name)


def _cached_file(model: str) -> Path | None:
    """Find a model's config file, in its folder or in the Hugging Face cache's folder for its commit."""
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
        cached = import_module("huggingface_hub").try_to_load_from_cache(name, file, revision=revision)
        if isinstance(cached, str):
            return Path(cached)
    return None


def _card_metadata(model: str) -> str:
    """Read the YAML header of a model's README.md; empty if it is unavailable."""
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
    with optional_import("making pairs by diffusion", "pairs"):
        import diffusers
        import transformers  # noqa: F401  (its text encoders)
    return diffusers


def _unavailable_message(models: list[str]) -> str:
    named = " and ".join(models)
    hint = "give its folder as diffusion.model or diffusion.controlnet"
    return f"{named} is not available: download it elsewhere ({_HUB}) and {hint}"


def _accepted_arguments(pipeline: Any, arguments: dict[str, Any]) -> dict[str, Any]:
    """Select the arguments that the pipeline accepts."""
    parameters = inspect.signature(pipeline.__call__).parameters
    if any(parameter.kind is inspect.Parameter.VAR_KEYWORD for parameter in parameters.values()):
        return arguments
    return {name: value for name, value in arguments.items() if name in parameters}


def _dtype(precision: str, device: torch.device) -> torch.dtype:
    if precision == "auto":
        if device.type != "cuda":
            return torch.float32
        # `torch.cuda.is_bf16_supported` is also true for GPUs that only emulate it.
        return torch.bfloat16 if has_native_bf16(device) else torch.float16
    return {"fp16": torch.float16, "bf16": torch.bfloat16, "fp32": torch.float32}[precision]


def _resize(images: Tensor, size: int) -> Tensor:
    if images.shape[-2:] == (size, size):
        return images
    small: Tensor = F.interpolate(images, (size, size), mode="bicubic", antialias=True)
    return small.clamp(0, 1)

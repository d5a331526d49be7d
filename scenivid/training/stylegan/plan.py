"""Estimates the size and peak memory of StyleGAN2 training, for a dry run."""

from __future__ import annotations

import copy
from functools import partial

import torch

from scenivid.machine.devices import resolve_device
from scenivid.perception.efficientnet import EfficientNetLite0
from scenivid.perception.perceptual import untrained_distance
from scenivid.perception.semantic import untrained_encoder
from scenivid.training.losses.feature_critic import FeatureCritic
from scenivid.training.run.distributed import World
from scenivid.training.run.memory import allocate_optimizer_state, format_estimate, peak_bytes
from scenivid.training.stylegan.constraints import ConstraintLosses, Constraints
from scenivid.training.stylegan.discriminator import Discriminator
from scenivid.training.stylegan.gan import Gan, GanSettings
from scenivid.training.stylegan.network import Generator, StyleGAN2Params
from scenivid.training.stylegan.realism import CHUNK, RealismSettings, embed, sample


def describe(
    params: StyleGAN2Params,
    gan: GanSettings,
    realism: RealismSettings,
    steps: int,
    constraints: Constraints | None = None,
) -> str:
    """Summarise the parameter counts, steps and peak memory per device, without allocating the networks."""
    with torch.device("meta"):
        parts = {"generator": Generator(params), "discriminator": Discriminator(params)}
    peak = peak_bytes(lambda: simulate_step(params, gan, realism, constraints), resolve_device("auto"))
    schedule = f"{steps:,} steps of {gan.batch} images per process at {params.size} px"
    return f"{format_estimate(parts, peak)}\n{schedule}"


def simulate_step(
    params: StyleGAN2Params,
    settings: GanSettings,
    realism: RealismSettings,
    constraints: Constraints | None = None,
) -> None:
    """Run one step, regularisers included, with everything that training allocates, for `peak_bytes`."""
    cpu = torch.device("cpu")
    real = torch.empty(settings.batch, 3, params.size, params.size)
    critic = FeatureCritic.untrained(params.size, settings.features_side) if settings.features else None
    g = Generator(params)
    source = copy.deepcopy(g).eval().requires_grad_(False) if constraints is not None else None
    gan = Gan(g, Discriminator(params), settings, 0, World(cpu), critic)
    extra = None
    if constraints is not None and source is not None and constraints.active:
        encoder = untrained_encoder(constraints.encoder)
        lpips = untrained_distance("lpips") if constraints.wants_lpips else None
        direction = encoder.global_embedding(real[:1])[0]
        directed = constraints.semantic * constraints.directional > 0
        losses = ConstraintLosses(source, encoder, lpips, constraints, direction if directed else None)
        extra = partial(losses.losses, rng=torch.Generator(cpu))
    backbone_count = 1 if constraints is None else 2  # for FD-EffNet, and for segmenting pairs
    backbones = [
        EfficientNetLite0().requires_grad_(False).eval()
        for _ in range(backbone_count if realism.every else 0)
    ]
    allocate_optimizer_state(*filter(None, (gan.g_optimizer, gan.d_optimizer, gan.critic_optimizer)))
    if backbones:
        embed(sample(gan.ema, 0, 0, min(CHUNK, realism.images)), backbones[0], realism.side)
    gan.discriminator_step(real, 0)
    gan.generator_step(0, extra)

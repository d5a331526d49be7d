"""Converts a file without a model card to a style: a training checkpoint, or Scenimefy's generator."""

from __future__ import annotations

import hashlib
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from torch import nn

from scenivid.errors import CheckpointError
from scenivid.styles.card import ModelCard
from scenivid.styles.checkpoint import architectures, load_strictly, read_tensors
from scenivid.styles.licensing import licence_fields, non_commercial
from scenivid.styles.translator.network import Translator
from scenivid.weights.catalogue import NON_COMMERCIAL
from scenivid.weights.torch_file import read_state, read_torch


def _convert_run(path: Path, name: str, checkpoint: Mapping[str, Any]) -> tuple[nn.Module, ModelCard]:
    """Extract the averaged generator from a checkpoint of `train translator` or `train lite`, with a card.

    Raises:
        CheckpointError: another program wrote the checkpoint, or its weights don't match its recipe.
    """
    recipe, state = checkpoint["recipe"], checkpoint["state"]
    program = recipe.get("program")
    if program not in ("translator", "lite"):
        if program == "style":
            raise CheckpointError(f"{path} is only for resuming; import the .safetensors file beside it")
        message = f"{path} is a checkpoint of `scenivid train {program}`: it contains no style"
        if program in ("stylegan", "finetune"):
            message += "; `scenivid train pairs` and `train translator` create one"
            message += " from the stylegan2.pt in the same folder"
        raise CheckpointError(message)
    architecture = recipe.get("generator", "lite")
    params = recipe["network"] if program == "lite" and architecture == "lite" else recipe[architecture]
    network = architectures()[architecture](params)
    if "ema" in state:
        tensors = state["ema"]
    else:  # a recipe can turn the average off; the translator's generator is inside a wrapper module
        tensors = {key.removeprefix("net."): value for key, value in state["g"].items()}
    load_strictly(network, tensors, str(path))
    inputs = (Path(recipe[key]) for key in ("pairs", "start", "teacher") if isinstance(recipe.get(key), str))
    return network, ModelCard(
        name=name,
        architecture=architecture,
        params=params,
        description=f"Checkpoint of `scenivid train {program}` after {checkpoint.get('step')} steps",
        **licence_fields(
            recipe.get("licence", ""), recipe.get("commercial_use", False), non_commercial((), inputs)
        ),
        data=recipe.get("data", ()),
        recipe=f"scenivid train {program}, {checkpoint.get('step')} steps",
    )


def convert_checkpoint(path: Path, name: str, pickled: bool) -> tuple[nn.Module, ModelCard]:
    """Load a training checkpoint or Scenimefy's published generator; return it with a new model card."""
    if pickled:
        checkpoint = read_torch(path)
        if isinstance(checkpoint, Mapping) and {"recipe", "state"} <= checkpoint.keys():
            return _convert_run(path, name, checkpoint)
        if isinstance(checkpoint, Mapping) and {"g_ema", "g"} & checkpoint.keys():
            raise CheckpointError(
                f"{path} is a StyleGAN2: it generates images and can't stylize them; `scenivid train pairs` "
                "and `train translator` make a style with it"
            )
        # Keys start with "module." if it was saved from DataParallel.
        tensors = {key.removeprefix("module."): value for key, value in read_state(path).items()}
    else:
        tensors = read_tensors(path)
    network = Translator()
    load_strictly(network, tensors, str(path))
    digest = hashlib.sha256(path.read_bytes()).hexdigest()
    card = ModelCard(
        name=name,
        architecture="translator",
        description="Generator of Scenimefy (Jiang et al., ICCV 2023), converted from the user's own copy",
        licence=f"{NON_COMMERCIAL}; if the file is not theirs, its own",
        commercial_use=False,
        data=("real: LHQ landscapes", "anime: frames of nine films by Makoto Shinkai"),
        recipe="published weights",
        notes=f"converted from {path.name}, sha256 {digest}",
    )
    return network, card

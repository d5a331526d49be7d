"""Makes a style from a file without a card: the checkpoint of a training run, or the official generator."""

from __future__ import annotations

import hashlib
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from torch import nn

from scenivid.errors import CheckpointError
from scenivid.styles.checkpoint import ModelCard, architectures, load_strictly, read_tensors
from scenivid.styles.licensing import licence_fields, non_commercial
from scenivid.styles.translator.network import Translator
from scenivid.weights.catalogue import NON_COMMERCIAL
from scenivid.weights.torch_file import read_state, read_torch


def _convert_run(path: Path, name: str, held: Mapping[str, Any]) -> tuple[nn.Module, ModelCard]:
    """The averaged generator of a run of `train translator` or `train lite`, and a card.

    Args:
        held: what the checkpoint.pt at `path` holds.

    Raises:
        CheckpointError: a run of another program, or its weights don't fit its recipe.
    """
    recipe, state = held["recipe"], held["state"]
    program = recipe.get("program")
    if program not in ("translator", "lite"):
        how = (
            "`scenivid train pairs` and `train translator` create one from the stylegan2.pt in the same "
            "folder"
        )
        if program == "style":
            raise CheckpointError(f"{path} is only for resuming; import the .safetensors file beside it")
        raise CheckpointError(
            f"{path} is a checkpoint of `scenivid train {program}`: it contains no style"
            + (f"; {how}" if program in ("stylegan", "finetune") else "")
        )
    kind = recipe.get("generator", "lite")
    params = recipe["network"] if program == "lite" and kind == "lite" else recipe[kind]
    network = architectures()[kind](params)
    if "ema" in state:
        tensors = state["ema"]
    else:  # recipes may keep no average; the translator's generator lies in a wrapper
        tensors = {key.removeprefix("net."): value for key, value in state["g"].items()}
    load_strictly(network, tensors, str(path))
    inputs = (Path(recipe[key]) for key in ("pairs", "start", "teacher") if isinstance(recipe.get(key), str))
    return network, ModelCard(
        name=name,
        architecture=kind,
        params=params,
        description=f"Checkpoint of `scenivid train {program}` after {held.get('step')} steps",
        **licence_fields(
            recipe.get("licence", ""), recipe.get("commercial_use", False), non_commercial((), inputs)
        ),
        data=recipe.get("data", ()),
        recipe=f"scenivid train {program}, {held.get('step')} steps",
    )


def convert_checkpoint(path: Path, name: str, pickled: bool) -> tuple[nn.Module, ModelCard]:
    """The network in a file without a card: a checkpoint of our training, or the official generator."""
    if pickled:
        held = read_torch(path)
        if isinstance(held, Mapping) and {"recipe", "state"} <= held.keys():
            return _convert_run(path, name, held)
        if isinstance(held, Mapping) and {"g_ema", "g"} & held.keys():
            raise CheckpointError(
                f"{path} is a StyleGAN2: it generates images and can't stylize them; `scenivid train pairs` "
                "and `train translator` make a style with it"
            )
    return _convert_official(path, name, pickled)


def _convert_official(path: Path, name: str, pickled: bool) -> tuple[Translator, ModelCard]:
    if pickled:  # saved from a parallel wrapper, its names begin with "module."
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

"""Write a run of train/recipes/scenes-stylegan.toml as the built-in source networks.

    python train/export_stylegan.py runs/scenes/stylegan2.pt scenivid/weights/stylegan2_scenes.safetensors

Fine-tuning needs only the averaged generator and the discriminator. They are stored as float16.
"""

from __future__ import annotations

import argparse
from dataclasses import asdict
from pathlib import Path

import torch

from scenivid.styles.checkpoint import ModelCard, save_checkpoint
from scenivid.training.stylegan.discriminator import load_discriminator
from scenivid.training.stylegan.network import BUILT_IN, load_generator


def export(checkpoint: Path, out: Path) -> None:
    """Convert a checkpoint to safetensors, with a model card."""
    generator = load_generator(checkpoint)
    networks = {"g_ema": generator, "d": load_discriminator(checkpoint, generator.params)}
    card = ModelCard(
        name=BUILT_IN.name,
        architecture="stylegan2",
        params=asdict(generator.params),
        description="A StyleGAN2 of outdoor scenes and its discriminator, to fine-tune on paintings.",
        licence="Apache-2.0",
        commercial_use=True,
        data=("photographs of the Debian package endless-sky-data: public domain, CC-BY-SA-3.0 and 4.0",),
        recipe="train/recipes/scenes-stylegan.toml",
    )
    save_checkpoint(out, torch.nn.ModuleDict(networks), card, torch.float16)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("checkpoint", type=Path)
    parser.add_argument("out", type=Path)
    args = parser.parse_args()
    export(args.checkpoint, args.out)


if __name__ == "__main__":
    main()

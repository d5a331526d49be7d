"""Train the sky segmenter. Running the same command again resumes it.

    PYTHONPATH=train python -m sky.train data/sky runs/sky

The decoder is trained first, on cached features of the frozen ImageNet encoder: such a sample costs a
fifteenth of one that trains the whole network. Then encoder and decoder are fine-tuned together. The run's
folder holds sky_segmenter.safetensors, rewritten at every checkpoint.
"""

from __future__ import annotations

import argparse
import time
from collections import deque
from collections.abc import Sequence
from pathlib import Path

import cv2
import numpy as np
import torch
from pytorch_optimizer import SOAP
from torch import Tensor
from torch.nn import functional

from scenivid.perception.efficientnet import load_efficientnet
from scenivid.perception.sky import Graph
from scenivid.perception.sky_network import encode, locate, refine
from scenivid.styles.card import ModelCard
from sky.corrections import Corrections, is_held_out
from sky.dataset import read_photos
from sky.network import SkyNetwork
from sky.samples import Sampler

SIZES = (160, 288), (192, 256), (256, 160), (192, 256)
"""Height and width of the samples, taken in turns."""
BATCH, FRESH, REFINED = 16, 4, 6
"""Samples in a step with a frozen encoder; how many of them are new; how many train the finest levels."""
TUNING_BATCH = 6
CACHED = 2400
"""Samples kept for each size, about 0.3 MB each."""
DECODER_RATE, ENCODER_RATE = 4e-3, 4e-5
FALSE_SKY_WEIGHT = 1.5
"""Cost of a false sky pixel relative to a missed one."""
CHECKPOINT_STEPS = 100
CARD = ModelCard(
    name="sky-segmenter",
    architecture="sky_segmenter",
    description="Sky segmentation: a fine-tuned EfficientNet-Lite0 with a small decoder.",
    licence="Apache-2.0",
    commercial_use=True,
    data=("See sky_segmenter.md for the photographs, their licences and the teacher.",),
)


class FeatureCache:
    """Recent samples of one size with their encoder features, computed by OpenVINO."""

    def __init__(self, network: SkyNetwork, size: tuple[int, int]) -> None:
        graph = Graph(network.arrays())
        pixels, image = graph.image(size)
        self._encoder = graph.compile(pixels, encode(graph, image))
        self._samples: deque[list[Tensor]] = deque(maxlen=CACHED)

    def __len__(self) -> int:
        return len(self._samples)

    def add(self, rgba: np.ndarray) -> None:
        """Encode a sample and keep it."""
        maps = self._encoder([rgba[None, ..., :3] / np.float32(127.5) - 1]).to_tuple()
        stored = [torch.from_numpy(part[0]).permute(1, 2, 0).half().contiguous() for part in maps]
        self._samples.append([*stored, _halved(rgba)])

    def batch(self, rng: np.random.Generator) -> tuple[list[Tensor], Tensor]:
        """The feature maps and half-size RGBA of the newest samples and of random earlier ones."""
        chosen = [*range(-FRESH, 0), *rng.integers(len(self), size=BATCH - FRESH)]
        *maps, rgba = (_stacked(parts) for parts in zip(*(self._samples[i] for i in chosen), strict=True))
        return maps, rgba


def loss_of(network: SkyNetwork, maps: Sequence[Tensor], rgba: Tensor) -> Tensor:
    """Cross-entropy at two scales, soft IoU, and a penalty on the most confident false sky.

    Args:
        rgba: the samples at stride 2, [N, 4, H, W] in 0..255.
    """
    half = (rgba[:, :3] / 127.5 - 1).contiguous(memory_format=torch.channels_last)
    sky = 1 - rgba[:, 3:] / 255
    features, coarse, presence = locate(network, maps, half)
    fine = refine(network, *(part[:REFINED] for part in (features, coarse, maps[0], half)))
    coarse_sky = functional.avg_pool2d(sky, 4)
    share = coarse_sky.mean((1, 2, 3))
    worst = (functional.softplus(coarse) * (coarse_sky < 0.02)).flatten(1).topk(12).values
    return (
        _pixel_loss(coarse, coarse_sky)
        + _pixel_loss(fine, sky[:REFINED])
        + 0.05 * worst.mean()
        + 0.1 * functional.binary_cross_entropy_with_logits(presence.flatten(), (share * 50).clamp(max=1))
    )


def _pixel_loss(logits: Tensor, sky: Tensor) -> Tensor:
    entropy = sky * functional.softplus(-logits) + FALSE_SKY_WEIGHT * (1 - sky) * functional.softplus(logits)
    # The error relative to the sky's area gives a narrow strip of sky as much weight as a wide one.
    error = (logits.sigmoid() - sky).abs().mean((1, 2, 3)) / (sky.mean((1, 2, 3)) + 0.08)
    return entropy.mean() + 0.25 * error.mean()


def _halved(rgba: np.ndarray) -> Tensor:
    return torch.from_numpy(cv2.resize(rgba, None, fx=0.5, fy=0.5, interpolation=cv2.INTER_AREA))


def _stacked(images: Sequence[Tensor]) -> Tensor:
    return torch.stack(list(images)).float().permute(0, 3, 1, 2)


def rate_factor(step: int, frozen: int, tuned: int) -> tuple[float, float]:
    """Factors of the decoder's and the encoder's learning rate: warm-up, a plateau and a linear decay."""
    if step < frozen:
        return min((step + 1) / 30, 1, 0.05 + (frozen - step) / (0.4 * frozen)), 0
    remaining = 1 - (step - frozen) / tuned
    return 0.05 * remaining, min((step - frozen + 1) / 30, remaining)


def train(sampler: Sampler, run: Path, frozen: int, tuned: int) -> None:
    """Train for `frozen` steps of the decoder and `tuned` steps of the whole network, or resume."""
    torch.manual_seed(0)
    network = SkyNetwork(load_efficientnet())
    decoder = [*network.decoder.parameters(), *network.norms.parameters()]
    optimizers = (
        SOAP(decoder, DECODER_RATE, betas=(0.9, 0.99), weight_decay=0.02, precondition_frequency=40),
        torch.optim.Adam(network.encoder.parameters(), ENCODER_RATE, fused=True),
    )
    checkpoint, first = run / "checkpoint.pt", 0
    if checkpoint.exists():
        first, weights, states = torch.load(checkpoint, weights_only=True)
        network.load_state_dict(weights)
        for optimizer, state in zip(optimizers, states, strict=True):
            optimizer.load_state_dict(state)
    caches = {size: FeatureCache(network, size) for size in set(SIZES) if first < frozen}
    losses = []
    for step in range(first, frozen + tuned):
        rng, size = np.random.default_rng(step), SIZES[step % len(SIZES)]
        if step < frozen:
            # After a resume the cache is empty; a full batch of new samples refills it without overfitting.
            for _ in range(FRESH if len(caches[size]) >= 200 else BATCH):
                caches[size].add(sampler(rng, size))
            maps, rgba = caches[size].batch(rng)
        else:
            caches.clear()
            network.eval()  # The batch is too small for batch statistics.
            samples = [sampler(rng, size) for _ in range(TUNING_BATCH)]
            image = _stacked([torch.from_numpy(sample[..., :3]) for sample in samples]) / 127.5 - 1
            maps, rgba = encode(network, image), _stacked([_halved(sample) for sample in samples])
        loss = loss_of(network, maps, rgba)
        network.zero_grad()
        loss.backward()
        torch.nn.utils.clip_grad_norm_(decoder, 1.0)
        torch.nn.utils.clip_grad_norm_(network.encoder.parameters(), 1.0)
        factors = rate_factor(step, frozen, tuned)
        for optimizer, rate, factor in zip(optimizers, (DECODER_RATE, ENCODER_RATE), factors, strict=True):
            optimizer.param_groups[0]["lr"] = rate * factor
            optimizer.step()
        losses.append(loss.item())
        if (step + 1) % CHECKPOINT_STEPS == 0 or step + 1 == frozen + tuned:
            states = [optimizer.state_dict() for optimizer in optimizers]
            torch.save((step + 1, network.state_dict(), states), run / "checkpoint.partial")
            (run / "checkpoint.partial").replace(checkpoint)
            network.export(run / "sky_segmenter.safetensors", CARD)
            print(f"step {step + 1}: loss {np.mean(losses):.4f}, {time.process_time():.0f} s CPU", flush=True)
            losses.clear()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("data", type=Path, help="folder filled by sky.prepare and sky.teacher")
    parser.add_argument("run", type=Path, help="folder for the checkpoint and the weights")
    parser.add_argument("--frozen", type=int, default=2100, help="steps with a frozen encoder")
    parser.add_argument("--tuned", type=int, default=600, help="steps that fine-tune the whole network")
    args = parser.parse_args()
    torch.set_num_threads(1)
    cv2.setNumThreads(1)
    photos = read_photos(args.data / "photos", args.data / "teacher", Corrections.read())
    kept = [photo for photo in photos if not is_held_out(photo.name)]
    print(f"{len(kept)} photographs, {sum(photo.sky_share > 0.003 for photo in kept)} with sky", flush=True)
    args.run.mkdir(parents=True, exist_ok=True)
    train(Sampler(kept, args.data / "cutouts"), args.run, args.frozen, args.tuned)


if __name__ == "__main__":
    main()

"""Teach the networks of the embedded styles, and write the styles.

python train/learn_looks.py --photos data/open/photos --portraits data/open/portraits --out runs/looks

Lessons are painted first, then one look after the other is learnt. The same command goes on with a run that
was stopped. `--steps 0` writes changed grades with the weights that are there; a new look
draws as `aozora` does.
"""

from __future__ import annotations

import argparse
import copy
import logging
from collections import Counter
from dataclasses import asdict, replace
from pathlib import Path
from typing import Any

import numpy as np
import torch
from flattening.critic import Critic
from flattening.examples import Examples, tiled_batch
from flattening.lessons import write_lessons
from flattening.looks import LOOKS
from flattening.losses import TILED_WEIGHTS, WEIGHTS, losses
from flattening.student import Student
from measure.card import Words, write_markdown
from pytorch_optimizer import SOAP
from torch import Tensor

from scenivid.machine.atomic import whole
from scenivid.styles.checkpoint import ModelCard, load_checkpoint, save_checkpoint
from scenivid.styles.int8 import Spans
from scenivid.styles.places import embedded_dir
from scenivid.styles.pyramid.network import Pyramid, PyramidParams
from scenivid.styles.pyramid.shape import MULTIPLE
from scenivid.styles.zoo import embedded, find
from scenivid.training.recipe import load_recipe
from scenivid.training.run.program import set_learning_rate, update_ema
from scenivid.weights.torch_file import read_torch

_log = logging.getLogger(__name__)

PAINTED_AT = 720
"""Shorter side of a painting, in pixels."""
SIDE = 112
"""Of a crop, in pixels."""
_TILED, _TILED_SIDE = 5, 176
"""One step in so many is on tiles alone, in a crop of that side: what is regular beats with the network's
coarsest grid, which a small crop hardly shows."""
_WARMUP, _DECAY = 50, 0.3
"""Steps in which the learning rate rises, and the last share of a run, in which it falls to 0."""
_CROPS_SPANNED = 60
"""Crops on which the greatest values within the network are measured."""
_KEEP = 500
"""Steps between two checkpoints."""


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--photos", type=Path, default=Path("data/open/photos"))
    parser.add_argument("--portraits", type=Path, help="the open data set's painted heads")
    parser.add_argument("--out", type=Path, default=Path("runs/looks"))
    parser.add_argument("--looks", nargs="+", choices=list(LOOKS), default=list(LOOKS))
    parser.add_argument("--steps", type=int, default=30000, help="of each look")
    parser.add_argument("--batch", type=int, default=4, help="crops a step")
    parser.add_argument("--learning-rate", type=float, default=2e-3)
    parser.add_argument("--begin", help="name or file of one of the looks, whose weights are learnt further")
    args = parser.parse_args()
    logging.basicConfig(level=logging.INFO, format="%(asctime)s %(message)s")
    args.out.mkdir(parents=True, exist_ok=True)
    if not args.steps:
        for name in args.looks:
            drawn = name if name in embedded() else "aozora"
            network, _ = load_checkpoint(embedded_dir() / f"{drawn}.safetensors")
            recipe = "" if drawn == name else f"the network of {drawn} with another colour grade"
            write_style(args.out, name, network.state_dict(), network.params, recipe)
        return
    write_lessons(args.photos, args.out / "lessons", args.portraits)
    torch.set_flush_denormal(True)  # saturated sigmoids leave gradients that processors multiply slowly
    for name in args.looks:
        learn(name, Examples(args.out / "lessons", list(LOOKS).index(name)), args)


def learn(name: str, examples: Examples, args: argparse.Namespace) -> None:
    """Train a look, or go on training it; the style is written beside each checkpoint."""
    torch.manual_seed(0)
    net = Student(PyramidParams())
    if args.begin:
        begun, card = load_checkpoint(find(args.begin))
        net.begin_with(begun.state_dict(), LOOKS[card.name].emphasis)
    average = copy.deepcopy(net).requires_grad_(False)
    optimizer = SOAP(net.matrices.values(), betas=(0.95, 0.99), weight_decay=0.01, precondition_frequency=40)
    critic = Critic()
    adam = torch.optim.Adam(critic.parameters(), 1e-3, betas=(0.5, 0.99))
    checkpoint, first = args.out / f"{name}.pt", 0
    parts = {"net": net, "average": average, "optimizer": optimizer, "critic": critic, "adam": adam}
    if checkpoint.exists():
        held = read_torch(checkpoint)
        first = held.pop("step")
        for key, state in held.items():
            parts[key].load_state_dict(state)

    def write(steps: int) -> None:
        weights = average.emphasised(LOOKS[name].emphasis)
        params = PyramidParams(spans=measured_spans(average, examples))
        begin = f", fine-tuned from {args.begin} as it was before this run" if args.begin else ""
        write_style(args.out, name, weights, params, f"train/learn_looks.py, {steps} steps{begin}")

    if first >= args.steps:  # a finished run, perhaps with another emphasis
        write(first)
    sums: Counter[str] = Counter()
    for step in range(first, args.steps):
        share = min(1, (step + 1) / _WARMUP, (1 - step / args.steps) / _DECAY)
        set_learning_rate(optimizer, args.learning_rate * share)
        random = np.random.default_rng((1, step))
        shift = int(random.integers(MULTIPLE)), int(random.integers(MULTIPLE))
        tiled = step % _TILED == _TILED - 1
        photo, wanted = (
            tiled_batch(random, _TILED_SIDE, shift)
            if tiled
            else examples.batch(random, args.batch, SIDE, shift)
        )
        torch.manual_seed(step)
        drawn = net(photo)
        apart, weights = losses(drawn, wanted, shift), TILED_WEIGHTS if tiled else WEIGHTS
        if not tiled:
            adam.zero_grad()
            (critic(wanted[:2], 1) + critic(drawn[:2].detach(), 0)).backward()
            adam.step()
            apart["critic"] = critic(drawn[1:], 1)
            sums.update({key: loss.item() for key, loss in apart.items()}, steps=1)
        optimizer.zero_grad(set_to_none=True)
        sum(weights[key] * apart[key] for key in weights).backward(inputs=list(net.matrices.values()))
        torch.nn.utils.clip_grad_norm_(net.matrices.values(), 0.5)
        optimizer.step()
        update_ema(average.matrices, net.matrices, min(0.997, (1 + step) / (10 + step)))
        if (step + 1) % _KEEP == 0 or step + 1 == args.steps:
            means = ", ".join(f"{key} {sums[key] / max(sums['steps'], 1):.4f}" for key in WEIGHTS)
            _log.info("%s, step %d of %d: %s", name, step + 1, args.steps, means)
            sums.clear()
            write(step + 1)
            with whole(checkpoint) as file:
                torch.save({key: part.state_dict() for key, part in parts.items()} | {"step": step + 1}, file)


def write_style(
    folder: Path, name: str, weights: dict[str, Tensor], params: PyramidParams, recipe: str
) -> None:
    """Write a style and its model card.

    Args:
        recipe: how new weights were made. Empty for the built-in weights, which alone have the lineage and
            the figures in train/cards.
    """
    look = LOOKS[name]
    network = Pyramid(replace(params, look=look.grade, shading=look.shading, patches=look.patches))
    network.load_state_dict(weights)
    words = load_recipe(Words, Path(__file__).parent / "cards" / f"{name}.toml")
    if recipe:
        words = replace(words, recipe=recipe, figures=())
    written: dict[str, Any] = {key: value for key, value in asdict(words).items() if value}
    card = ModelCard(
        name,
        "pyramid",
        asdict(network.params),
        paint=PAINTED_AT,
        ink=look.ink,
        commercial_use=True,
        **written | {"figures": dict(words.figures)},
    )
    save_checkpoint(folder / f"{name}.safetensors", network, card, torch.float16)
    write_markdown(card, folder / f"{name}.md")


@torch.no_grad()
def measured_spans(student: Student, examples: Examples) -> Spans:
    """See `PyramidParams.spans`."""
    spans = {student.drawing.convolutions[name]: (0.0, 0.0) for name in student.drawing.params.blocks()}

    def note(layer: torch.nn.Module, seen: tuple[Tensor]) -> None:
        spans[layer] = round(seen[0].min().item(), 2), round(seen[0].max().item(), 2)

    hooks = [layer.register_forward_pre_hook(note) for layer in spans]
    student(examples.batch(np.random.default_rng(2), _CROPS_SPANNED, SIDE, (0, 0))[0])
    for hook in hooks:
        hook.remove()
    return tuple(spans.values())


if __name__ == "__main__":
    main()

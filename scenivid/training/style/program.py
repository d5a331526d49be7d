"""The training step of `train style`: losses, optimiser updates and the moving average of the weights."""

from __future__ import annotations

import copy
from collections.abc import Mapping
from dataclasses import asdict
from typing import Any

import torch
from torch import Tensor

from scenivid.errors import DependencyError
from scenivid.imaging.ink import compose
from scenivid.styles.pyramid.network import Pyramid, PyramidParams
from scenivid.training.data.datasets import BatchStream
from scenivid.training.run.acceleration import adam, compile_if, move_to_device
from scenivid.training.run.distributed import World
from scenivid.training.run.log import grid
from scenivid.training.run.program import Stateful, constant_then_linear, set_learning_rate, update_ema
from scenivid.training.style.batches import StyleBatches
from scenivid.training.style.distillation import Distiller, PostProcessing, fit_post_processing
from scenivid.training.style.filters import Pixels
from scenivid.training.style.losses import TILE_WEIGHTS, EdgeDiscriminator, Reconstruction, shift_loss
from scenivid.training.style.recipe import Recipe
from scenivid.training.style.student import Student

_CLIP = 0.5
"""Largest norm of the gradient."""


class StyleProgram:
    """The network in training, its moving average and the discriminator, for the shared training loop.

    Args:
        start: the style to fine-tune; required if the recipe sets `teacher`, `pairs` or `examples`.
    """

    def __init__(
        self, recipe: Recipe, pairs: Mapping[str, list[Pixels]], world: World, start: Pyramid | None = None
    ) -> None:
        self.recipe, self.world = recipe, world
        self.post_processing = PostProcessing(recipe.grade, recipe.shading, recipe.patch_strength)
        self.distiller: Distiller | None = None
        self.weights = asdict(recipe.weights)
        if recipe.distils:
            assert start is not None
            self.post_processing = fit_post_processing(recipe, start, pairs)
            self.distiller = Distiller(start, self.post_processing, recipe.ink).to(world.device)
            self.weights |= {"dice": 0.0, "stray": 0.0}  # there is no line field to compare with
        self.batches = batches = StyleBatches(pairs, recipe, world.size)
        torch.manual_seed(recipe.run.seed)
        self.net = Student(PyramidParams(widths=recipe.widths))
        if start is not None:
            self.net.load_exported(start.state_dict(), recipe.emphasis)
        self.net.to(world.device)
        self.ema = copy.deepcopy(self.net).requires_grad_(False)
        self.optimizer = soap(self.net)
        self.discriminator = move_to_device(EdgeDiscriminator(), world.device)
        self.d_optimizer = adam(self.discriminator.parameters(), 1e-3, (0.5, 0.99), world.device)
        self.reconstruction = Reconstruction()
        compile_if(self.reconstruction, recipe.compile)
        self.stream = BatchStream({"batch": batches}, 1, recipe.workers, world.rank, world.size)

    def state(self) -> Mapping[str, Stateful]:
        names = "net", "ema", "optimizer", "discriminator", "d_optimizer"
        return {name: getattr(self, name) for name in names}

    def step(self, index: int) -> Mapping[str, Tensor | float]:
        """Run one optimiser step; return the unweighted losses, or none for a batch of synthetic bricks."""
        recipe, batch = self.recipe, self.stream.batch(index)["batch"]
        schedule = constant_then_linear(index, recipe.run.steps, 1 - recipe.decay)
        rate = recipe.learning_rate * min(schedule, (index + 1) / max(recipe.warmup, 1))
        set_learning_rate(self.optimizer, rate)
        photo, target = (self._on_device(batch[key][0]) for key in ("photo", "target"))
        tiles = bool(batch["tiles"])
        output, target = self._output_and_target(self.net, photo, target)
        # Tiles have another size, and are too rare to be worth a second compilation.
        losses = (self.reconstruction.forward if tiles else self.reconstruction)(output, target, tiles)
        losses["shift"] = shift_loss(output[0], output[-1], *batch["shift"][0].tolist())
        if not tiles and self.distiller is not None:
            losses |= self.distiller.texture_loss(output, target)
        if not tiles and recipe.weights.adversarial and index >= recipe.adversarial_from:
            self._update_discriminator(target[:2], output[:2].detach())
            losses["adversarial"] = self.discriminator(output[1:], 1.0)
        scales = TILE_WEIGHTS if tiles else dict.fromkeys(losses, 1.0)
        total = torch.stack([self.weights[name] * scales[name] * loss for name, loss in losses.items()]).sum()
        parameters = list(self.net.matrices.values())
        self.optimizer.zero_grad(set_to_none=True)
        torch.autograd.backward(total, inputs=parameters)
        self.world.average_gradients(parameters)
        torch.nn.utils.clip_grad_norm_(parameters, _CLIP)
        self.optimizer.step()
        update_ema(self.ema.matrices, self.net.matrices, min(recipe.ema, (1 + index) / (10 + index)))
        detached = {name: loss.detach() for name, loss in losses.items()}
        return {} if tiles else self.world.mean_metrics(detached)

    @torch.no_grad()
    def samples(self) -> Tensor:
        """A grid whose rows are inputs, targets and outputs, with outlines drawn."""
        photo, target = map(self._on_device, self.batches.fixed(8))
        ink = 0.0 if self.distiller else self.recipe.ink
        images = reversed(self._output_and_target(self.ema, photo, target))
        return grid([photo, *(compose(image[:, :3], image[:, 3:4], ink) for image in images)])

    def _output_and_target(self, net: Student, photo: Tensor, target: Tensor) -> tuple[Tensor, Tensor]:
        output = net(photo)
        if self.distiller is None:
            return output, target
        return self.distiller.post_process(output), self.distiller.target(photo, target, output[:, 3:4])

    def _on_device(self, images: Tensor) -> Tensor:
        return images.to(self.world.device, non_blocking=True).permute(0, 3, 1, 2)

    def _update_discriminator(self, real: Tensor, fake: Tensor) -> None:
        self.d_optimizer.zero_grad(set_to_none=True)
        (self.discriminator(real, 1.0) + self.discriminator(fake, 0.0)).backward()
        self.world.average_gradients(list(self.discriminator.parameters()))
        self.d_optimizer.step()


def soap(student: Student) -> Any:
    """The SOAP optimiser (Vyas et al. 2024): Adam in the eigenbasis of each matrix's gradient covariance.

    Raises:
        DependencyError: pytorch-optimizer isn't installed.
    """
    try:
        from pytorch_optimizer import SOAP
    except ImportError as exc:
        raise DependencyError("training a style needs: pip install 'scenivid[torch]'") from exc
    return SOAP(student.matrices.values(), betas=(0.95, 0.99), weight_decay=0.01, precondition_frequency=40)

"""The training step of `train style`: losses, optimiser updates and the moving average of the weights."""

from __future__ import annotations

import copy
from collections.abc import Mapping
from dataclasses import asdict, astuple
from typing import Any

import torch
from torch import Tensor, nn
from torch.func import functional_call

from scenivid.errors import DependencyError
from scenivid.imaging.ink import compose
from scenivid.machine.pip import install_command
from scenivid.styles.int8 import CalibrationRanges
from scenivid.styles.pyramid.network import Pyramid, PyramidParams, UngradedPyramid
from scenivid.training.data.datasets import BatchStream
from scenivid.training.run.acceleration import adam, compile_if, move_to_device
from scenivid.training.run.distributed import World
from scenivid.training.run.log import grid
from scenivid.training.run.program import Stateful, constant_then_linear, set_learning_rate, update_ema
from scenivid.training.style.batches import StyleBatches
from scenivid.training.style.distillation import Distiller, PostProcessing, fit_post_processing
from scenivid.training.style.filters import Pixels
from scenivid.training.style.losses import TILE_WEIGHTS, EdgeDiscriminator, Reconstruction, shift_loss
from scenivid.training.style.recipe import Emphasis, Recipe

_CLIP = 0.5
"""Largest norm of the gradient."""
_MIXING = (1.0, 0.05, 0.05, 0.05)
_HEADS = {
    "head1": (_MIXING, (0.7, 0, 0, 0)),
    "head0": ((*_MIXING, 2.5, 2.5, 5, 3, 4, 3), (0.3, 0, 0, 0, 0, 0, 0, -3, -2, 0)),
}
"""Scale and initial value of each output channel of a head, in the order in which the network reads them."""
_STEM_GAIN = 14.0
"""Gain on the first kernels, because neighbouring pixels differ by only a small part of their range."""
_INITIAL_GAIN = {"stem": 1.0, "down": 1.0, "head": 0.08}
"""Scale of the random initial kernels by layer; 0.5 for the others."""
_COLOUR_KERNELS = 4
"""Kernels of a stem that are initialised to see colours; the others see differences of brightness."""


class Student(nn.Module):
    """The U-Net without its colour grade, reparametrised: one matrix per convolution, all of similar scale.

    The optimiser whitens the rows and columns of a matrix, so kernel and bias share one.
    """

    def __init__(self, params: PyramidParams) -> None:
        super().__init__()
        self.drawing = UngradedPyramid(params).requires_grad_(False)
        self.matrices = nn.ParameterDict()
        for name, scales in _HEADS.items():
            self.register_buffer(name, torch.tensor(scales), persistent=False)
        for name, shape in params.layers().items():
            kernel = torch.randn(shape).flatten(2)
            kernel *= _INITIAL_GAIN.get(name[:-1], 0.5) / kernel[0].numel() ** 0.5
            if name.startswith("stem"):
                edges = (1.5 * kernel.mean(1, keepdim=True) + 0.3 * kernel)[_COLOUR_KERNELS:]
                kernel = torch.cat([0.15 * kernel[:_COLOUR_KERNELS], edges - edges.mean(2, keepdim=True)])
            self.matrices[name] = nn.functional.pad(kernel.flatten(1), (0, 1))

    def weights(self) -> dict[str, Tensor]:
        """Compute the U-Net's state dict of kernels and biases from the trainable matrices."""
        weights = {}
        for name, shape in self.drawing.params.layers().items():
            kernel, bias = self.matrices[name][:, :-1], self.matrices[name][:, -1]
            if name in _HEADS:
                scale, initial = self.get_buffer(name)
                kernel, bias = scale[:, None] * kernel, scale * bias + initial
            elif name.startswith("stem"):
                kernel = _STEM_GAIN * kernel
            kernel = kernel.reshape(shape).contiguous(memory_format=torch.channels_last)
            weights[f"convolutions.{name}.weight"] = kernel
            weights[f"convolutions.{name}.bias"] = bias.contiguous()
        return weights

    @torch.no_grad()
    def export_weights(self, emphasis: Emphasis) -> dict[str, Tensor]:
        """Return a CPU state dict for a weights file, with the `emphasis` gains in its last layer."""
        weights = {name: weight.cpu() for name, weight in self.weights().items()}
        gains, added = _emphasis(emphasis)
        weights["convolutions.head0.weight"] *= gains[:, None, None, None]
        weights["convolutions.head0.bias"] = gains * weights["convolutions.head0.bias"] + added
        return weights

    @torch.no_grad()
    def load_exported(self, weights: Mapping[str, Tensor], emphasis: Emphasis) -> None:
        """Set the trainable matrices from a saved state dict, undoing the last layer's `emphasis` gains."""
        for name, matrix in self.matrices.items():
            kernel, bias = (weights[f"convolutions.{name}.{kind}"].float() for kind in ("weight", "bias"))
            kernel = kernel.flatten(1)
            if name == "head0":
                gains, added = _emphasis(emphasis)
                kernel, bias = kernel / gains[:, None], (bias - added) / gains
            if name in _HEADS:
                scale, initial = torch.tensor(_HEADS[name])
                kernel, bias = kernel / scale[:, None], (bias - initial) / scale
            elif name.startswith("stem"):
                kernel = kernel / _STEM_GAIN
            matrix.copy_(torch.cat([kernel, bias[:, None]], 1))

    @torch.no_grad()
    def calibration_ranges(self, photos: Tensor) -> CalibrationRanges:
        """Return the (min, max) of each residual convolution's input on `photos`, for int8 quantization."""
        ranges = {self.drawing.convolutions[name]: (0.0, 0.0) for name in self.drawing.params.blocks()}

        def record(layer: nn.Module, inputs: tuple[Tensor, ...]) -> None:
            ranges[layer] = round(inputs[0].min().item(), 2), round(inputs[0].max().item(), 2)

        hooks = [layer.register_forward_pre_hook(record) for layer in ranges]
        self(photos)
        for hook in hooks:
            hook.remove()
        return tuple(ranges.values())

    def forward(self, photo: Tensor) -> Tensor:
        result: Tensor = functional_call(self.drawing, self.weights(), (photo,))
        return result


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
        self.reconstruction = Reconstruction(line_art=recipe.sketch is not None)
        compile_if(self.net, recipe.compile)
        compile_if(self.reconstruction, recipe.compile)
        self.stream = BatchStream({"batch": batches}, 1, recipe.workers, world)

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
        # Tiles have another size, and are too rare to be worth a second compilation.
        output, target = self._for_losses((self.net.forward if tiles else self.net)(photo), photo, target)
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
        photo, target = (part.to(self.world.device).permute(0, 3, 1, 2) for part in self.batches.fixed(8))
        ink = 0.0 if self.distiller else self.recipe.ink
        images = reversed(self._for_losses(self.ema(photo), photo, target))
        return grid([photo, *(compose(image[:, :3], image[:, 3:4], ink) for image in images)])

    def _for_losses(self, output: Tensor, photo: Tensor, target: Tensor) -> tuple[Tensor, Tensor]:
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
        raise DependencyError(f"training a style needs: {install_command('torch')}") from exc
    return SOAP(student.matrices.values(), betas=(0.95, 0.99), weight_decay=0.01, precondition_frequency=40)


def _emphasis(emphasis: Emphasis) -> Tensor:
    """Convert the recipe's `emphasis` to a gain and a bias for each channel of the last layer, [2, 10]."""
    flatness, crispness, line, detail_bias, detail_gain = astuple(emphasis)
    gains = [1, 1, 1, 1, flatness, flatness, crispness, detail_gain, line, line]
    return torch.tensor([gains, [0] * 7 + [detail_bias, 0, 0]])

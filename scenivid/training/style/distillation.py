"""Distils a style, pairs or example images: a LUT is fitted to the colours, and the network learns the rest.

A frozen copy of the starting network, the *anchor*, runs on every batch. Where it preserves detail (eyes,
small faces, letters), and wherever the teacher has no target (pasted heads, tiles), its output is the target.
So a new style treats faces as the built-in ones do, without training data of faces.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace
from functools import partial

import numpy as np
import torch
from torch import Tensor, nn

from scenivid.imaging.ink import compose
from scenivid.styles.colour_lut import apply_to_tensor, bake_lut, lut_to_tensor
from scenivid.styles.pyramid.lut import LutModule
from scenivid.styles.pyramid.network import Pyramid, UngradedPyramid
from scenivid.styles.pyramid.palette import Palette
from scenivid.styles.pyramid.params import GradeFunction
from scenivid.training.style import examples
from scenivid.training.style.filters import Array, Pixels, from_pixels
from scenivid.training.style.grading import compose_grades, fit_grade, limit_grade, transfer_grade
from scenivid.training.style.losses import DETAIL_TARGET
from scenivid.training.style.recipe import Recipe
from scenivid.training.style.teachers import PHOTO, TARGET

_FITTED_PIXELS = 400_000
"""Pixels on which a LUT is fitted."""
_MAX_MEASURED_PHOTOS = 24
"""Photographs whose colours and texture are compared with those of the examples."""


@dataclass(frozen=True, eq=False)
class PostProcessing:
    """The colour grade, cel shading and patch merging that follow the network."""

    grade: GradeFunction
    shading: float
    patches: float
    texture_change: Tensor | None = None
    """With example images, the log ratios by which to change non-flat area and edge sharpness."""


class Distiller(nn.Module):
    """Prepares outputs and targets, [N, 5, H, W], for the losses, using the frozen starting model."""

    def __init__(self, start: Pyramid, post: PostProcessing, ink: float) -> None:
        super().__init__()
        self.anchor = UngradedPyramid(replace(start.params, shading=0.0, patches=0.0)).requires_grad_(False)
        self.anchor.load_state_dict(start.state_dict())
        self.ink = ink
        self.lut: Tensor
        self.texture_change: Tensor | None
        self.register_buffer("lut", lut_to_tensor(bake_lut(post.grade)))
        self.register_buffer("texture_change", post.texture_change)

    def post_process(self, output: Tensor) -> Tensor:
        """Grade an output and draw its outlines, so that teachers don't have to supply an outline map."""
        colours = compose(apply_to_tensor(self.lut, output[:, :3].clamp(0, 1)), output[:, 3:4], self.ink)
        return torch.cat([colours, output[:, 3:]], 1)

    @torch.no_grad()
    def target(self, photo: Tensor, teacher_target: Tensor, line: Tensor) -> Tensor:
        """Return the teacher's target, with the frozen starting model's output where detail must be kept."""
        anchor = self.post_process(self.anchor(photo))
        anchored = torch.maximum(teacher_target[:, 4:], anchor[:, 4:]).clamp(0, 1)
        mixed = torch.lerp(torch.cat([teacher_target[:, :3], line], 1), anchor[:, :4], anchored)
        return torch.cat([mixed, anchor[:, 4:] * (0.999 / DETAIL_TARGET)], 1)

    def texture_loss(self, output: Tensor, target: Tensor) -> dict[str, Tensor]:
        """Return losses for matching the example images' texture and for colour drift; empty without any."""
        if self.texture_change is None:
            return {}
        change = examples.texture_statistics(output) - examples.texture_statistics(target)
        error = change - self.texture_change
        drift = nn.functional.avg_pool2d(output[:, :3] - target[:, :3], 8)
        return {"texture": error.square().sum(), "drift": drift.abs().mean() + drift.diff(dim=1).abs().mean()}


def fit_post_processing(recipe: Recipe, start: Pyramid, pairs: Mapping[str, list[Pixels]]) -> PostProcessing:
    """Fit the colour grade, the cel shading and the flattening of a style to its teacher or its examples.

    With both, the targets in `pairs` are recoloured in place to the palette of the examples.

    Raises:
        DataError: `examples` has no usable image.
    """
    photos = pairs["photo"]
    if recipe.teacher is None and recipe.pairs is None:
        post = PostProcessing(start.params.look, start.params.shading, start.params.patches)
    else:
        grade = _fit_teacher_grade(photos, recipe)
        post = PostProcessing(grade, recipe.shading, recipe.patch_strength)
    if recipe.examples is None:
        return post
    references = examples.read_examples(recipe.examples, recipe.paint)
    measured = photos[:: -(-len(photos) // _MAX_MEASURED_PHOTOS)]
    fit_transfer = partial(transfer_grade, examples=references, skin=recipe.skin, seed=recipe.run.seed)
    if recipe.teacher is None and recipe.pairs is None:
        grade = fit_transfer(post.grade, [_planes(pair[::4, ::4], PHOTO) for pair in measured])
        sources = [_planes(pair, PHOTO) for pair in measured[::2]]
        current = [stylize_with_grade(start, source, recipe.ink, grade) for source in sources]
    else:
        recolour = fit_transfer(Palette(strength=0.0), [_planes(pair[::4, ::4], TARGET) for pair in measured])
        for pair in photos:
            _set_target(pair, recolour(_planes(pair, TARGET)))
        grade, current = compose_grades(post.grade, recolour), [_planes(pair, TARGET) for pair in measured]
    change = examples.texture_change(examples.mean_texture(current), examples.mean_texture(references))
    return replace(post, grade=grade, texture_change=change)


@torch.no_grad()
def stylize_with_grade(network: Pyramid, photo: Array, ink: float, grade: GradeFunction) -> Array:
    """Stylize an image, [3, h, w], with another grade and outlines; it is cropped to the network's stride."""
    height, width = (side // network.multiple * network.multiple for side in photo.shape[1:])
    output = UngradedPyramid.forward(network, torch.from_numpy(photo[None, :, :height, :width]))
    colours = torch.from_numpy(grade(output[0, :3].clamp(0, 1).numpy()))
    return np.asarray(compose(colours[None], output[:, 3:4], ink)[0].numpy(), np.float32)


def _fit_teacher_grade(pairs: list[Pixels], recipe: Recipe) -> LutModule:
    """Fit a LUT to the pairs. Limiting it changes their targets too, or the network would undo it."""
    stride = max(1, sum(pair.shape[0] * pair.shape[1] for pair in pairs) // _FITTED_PIXELS)
    pixels = np.concatenate([pair.reshape(-1, 1, pair.shape[2])[::stride] for pair in pairs])
    grade = fit_grade(_planes(pixels, PHOTO), _planes(pixels, TARGET))
    if not recipe.limit_grade:
        return grade
    limited = limit_grade(grade, _planes(pixels, PHOTO), _planes(pixels, TARGET), recipe.skin)
    for pair in pairs:
        photo = _planes(pair, PHOTO)
        _set_target(pair, _planes(pair, TARGET) + limited(photo) - grade(photo))
    return limited


def _set_target(pair: Pixels, planes: Array) -> None:
    pair[..., TARGET] = (255 * planes.clip(0, 1) + 0.5).transpose(1, 2, 0)


def _planes(pair: Pixels, channels: slice) -> Array:
    return from_pixels(pair[..., channels].transpose(2, 0, 1))

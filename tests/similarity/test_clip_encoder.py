"""CLIP against open_clip's own pipeline. The real weights are used if they are cached."""

from __future__ import annotations

from pathlib import Path

import av
import numpy as np
import open_clip
import pytest
import torch
from PIL import Image

from scenivid.evaluation import networks
from scenivid.similarity.clip_encoder import MEAN, STD, load_clip
from scenivid.weights.catalogue import CLIP

real = pytest.mark.skipif(not CLIP.is_cached, reason="CLIP's weights are not in the cache")
EXAMPLE = Path(__file__).resolve().parents[2] / "scenivid" / "training" / "learn" / "example.mp4"
SAME = 0.995
"""Lowest cosine between embeddings of a resized image. open_clip rounds it to 8 bits, which alone gives
cosines of 0.996 to 0.998."""


@pytest.fixture(scope="module")
def photo() -> Image.Image:
    with av.open(str(EXAMPLE)) as file:
        return next(file.decode(video=0)).to_image()


@pytest.fixture(scope="module")
def reference():
    """Embeds a Pillow image as open_clip does, with its own loader and OpenAI's preprocessing."""
    network, _, preprocess = open_clip.create_model_and_transforms("ViT-B-32-quickgelu", str(CLIP.path))
    encode = torch.no_grad()(network.eval().encode_image)
    return lambda image: encode(preprocess(image)[None], normalize=True)[0]


def to_tensor(image: Image.Image) -> torch.Tensor:
    return torch.from_numpy(np.array(image)).permute(2, 0, 1)[None] / 255


@pytest.mark.parametrize("size", [(256, 256), (64, 64), (640, 360), (301, 533), (227, 224)])
def test_the_metrics_resize_and_crop_as_open_clip_does(photo, size):
    image = photo.resize(size)
    expected = open_clip.image_transform(224, is_train=False)(image)
    pixels = networks._embed_centre(lambda crop: crop, torch.device("cpu"), to_tensor(image))[0]
    mean, std = torch.tensor([MEAN, STD]).view(2, 3, 1, 1)
    assert float((pixels - (expected * std + mean)).abs().mean()) < 0.5 / 255  # only the rounding differs


@real
@pytest.mark.slow
def test_the_metrics_embed_images_as_open_clip_does(photo, reference):
    embed = networks.load_clip(torch.device("cpu"), download=False)
    unscaled = photo.resize((301, 224))
    torch.testing.assert_close(embed(to_tensor(unscaled))[0], reference(unscaled), atol=1e-5, rtol=0)
    assert float(embed(to_tensor(photo))[0] @ reference(photo)) > SAME
    assert float(embed(to_tensor(photo))[0] @ reference(photo.rotate(180))) < 0.95


@real
@pytest.mark.slow
def test_the_losses_embed_squares_and_their_patches_as_open_clip_does(photo, reference):
    encoder = load_clip(download=False)
    for side in (64, 256):
        image = photo.resize((side, side))
        assert float(encoder.global_embedding(to_tensor(image))[0] @ reference(image)) > SAME
    square = photo.resize((448, 448))
    patch = encoder.patch_embeddings(to_tensor(square), torch.tensor([[0.5, 0.25, 1.0, 0.75]]))[0, 0]
    torch.testing.assert_close(patch, reference(square.crop((224, 112, 448, 336))), atol=1e-5, rtol=0)

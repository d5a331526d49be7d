"""The scene model (perception/scene_*.py), with small random weights in place of DINOv2's."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor

import numpy as np
import pytest
from safetensors.numpy import save_file
from scene.compiled import CompiledScene

from scenivid.errors import CheckpointError
from scenivid.perception import people_parser
from scenivid.perception.scene_encoder import load_encoder
from scenivid.perception.scene_layers import HEAD_WIDTH, PATCH, TAPS, classify, encode
from scenivid.perception.scene_model import (
    PARSER_CLASSES,
    PET_WEIGHTS,
    SKY_MAPS,
    SKY_WEIGHTS,
    WEIGHTS,
    SceneClass,
    cuda_scene_model,
    load_scene_model,
    network_size,
)
from scenivid.perception.segmenter import read_weights
from scenivid.pixels import IMAGENET_MEAN, IMAGENET_STD

WIDTH = 2 * HEAD_WIDTH
GRID = 5
"""Patches along each side of the stored positions."""


@pytest.fixture(scope="module")
def published():
    """A narrow DINOv2 under Hugging Face's names."""
    rng = np.random.default_rng(0)
    arrays = {
        "embeddings.cls_token": rng.normal(size=(1, 1, WIDTH)),
        "embeddings.mask_token": np.zeros((1, WIDTH)),
        "embeddings.position_embeddings": rng.normal(size=(1, 1 + GRID**2, WIDTH)),
    }

    def add_layer(name, *shape):
        fan_in = np.prod(shape[1:])
        arrays[f"{name}.weight"] = rng.normal(0, fan_in**-0.5, shape)
        arrays[f"{name}.bias"] = rng.normal(0, 0.2, shape[0])

    add_layer("embeddings.patch_embeddings.projection", WIDTH, 3, PATCH, PATCH)
    for block in range(12):
        prefix = f"encoder.layer.{block}"
        for name in ("attention.query", "attention.key", "attention.value", "output.dense"):
            add_layer(f"{prefix}.attention.{name}", WIDTH, WIDTH)
        add_layer(f"{prefix}.mlp.fc1", WIDTH // 2, WIDTH)
        add_layer(f"{prefix}.mlp.fc2", WIDTH, WIDTH // 2)
        for number in (1, 2):
            add_layer(f"{prefix}.norm{number}", WIDTH)
            arrays[f"{prefix}.layer_scale{number}.lambda1"] = rng.normal(0, 0.5, WIDTH)
    return {name: array.astype(np.float32) for name, array in arrays.items()}


@pytest.fixture(scope="module")
def encoder(published, tmp_path_factory):
    path = tmp_path_factory.mktemp("encoder") / "model.safetensors"
    save_file(published, path)
    return load_encoder(weights=path)


@pytest.fixture(scope="module")
def decoder(tmp_path_factory):
    """The built-in decoders, with only as many inputs as the narrow encoder has outputs."""
    arrays = read_weights(WEIGHTS) | read_weights(PET_WEIGHTS) | read_weights(SKY_WEIGHTS)
    for name in "reduce.weight", "pets_reduce.weight", "sky_reduce.weight":
        arrays[name] = arrays[name][:, : len(TAPS) * WIDTH].copy()
    path = tmp_path_factory.mktemp("decoder") / "decoder.safetensors"
    save_file(arrays, path)
    return path


@pytest.fixture(scope="module")
def model(encoder, decoder):
    return CompiledScene(classify, encoder | read_weights(decoder), allow_bf16=False)


def image(rows, columns):
    return np.random.default_rng(rows).random((rows * PATCH, columns * PATCH, 3), np.float32)


@pytest.mark.parametrize(("rows", "columns"), [(1, 1), (7, 4), (2, 9)])
def test_each_cell_gets_a_probability_of_each_class(model, rows, columns):
    maps = model(image(rows, columns))
    assert maps.shape == (SKY_MAPS.stop, 2 * rows, 2 * columns)
    assert maps.dtype == np.float32
    assert 0 <= maps.min() <= maps.max() <= 1
    np.testing.assert_allclose(maps[: len(SceneClass)].sum(0), 1, atol=1e-5)


def test_a_result_depends_on_no_other_call(model):
    images = [image(7, 4), image(3, 3), 1 - image(7, 4)] * 2
    alone = [model(one) for one in images]
    assert not np.array_equal(alone[0], alone[2])
    with ThreadPoolExecutor(3) as pool:
        for result, expected in zip(pool.map(model, images), alone, strict=True):
            np.testing.assert_array_equal(result, expected)


def test_8_bit_weights_give_nearly_the_same_probabilities(model, published, decoder, tmp_path):
    save_file(published, tmp_path / "model.safetensors")
    quantized, rgb = load_scene_model(tmp_path / "model.safetensors", decoder=decoder), image(7, 4)
    # Rounding errs by about 1 % in each layer, whereas a wrong scale or zero point ruins the features.
    assert np.abs(quantized(rgb) - model(rgb)).mean() < 0.01
    assert np.abs(model(1 - rgb) - model(rgb)).mean() > 0.05


def test_the_encoder_is_read_again_only_after_it_has_changed(published, decoder, tmp_path, monkeypatch):
    monkeypatch.setenv("SCENIVID_HOME", str(tmp_path))
    path, rgb = tmp_path / "model.safetensors", image(3, 4)
    save_file(published, path)
    first = load_scene_model(path, decoder=decoder)(rgb)
    with monkeypatch.context() as patch:
        patch.delattr("scenivid.perception.scene_model.read_encoder")
        np.testing.assert_array_equal(load_scene_model(path, decoder=decoder)(rgb), first)
    path.write_bytes(b"damaged")
    with pytest.raises(CheckpointError, match="scenivid weights fetch dino"):
        load_scene_model(path, decoder=decoder)


def test_the_built_in_decoders_take_the_features_of_dinov2_small():
    assert read_weights(WEIGHTS)["reduce.weight"].shape[1] == len(TAPS) * 384
    assert read_weights(PET_WEIGHTS)["pets_reduce.weight"].shape[1] == len(TAPS) * 384
    assert read_weights(SKY_WEIGHTS)["sky_reduce.weight"].shape[1] == len(TAPS) * 384


@pytest.mark.parametrize(
    ("frame", "patches"),
    [((1920, 1080), (32, 18)), ((90, 160), (18, 32)), ((500, 500), (24, 24)), ((1, 10_000), (1, 2400))],
)
def test_a_frame_is_seen_in_whole_patches_of_the_same_number(frame, patches):
    assert network_size(*frame) == (PATCH * patches[0], PATCH * patches[1])


def test_each_exclusive_class_of_the_parser_belongs_to_one_class():
    members = sorted(member for one in SceneClass for member in PARSER_CLASSES[one])
    assert members == list(range(people_parser.EYE))


@pytest.mark.parametrize("content", [b"", WEIGHTS.read_bytes()], ids=["damaged", "another network"])
def test_a_wrong_encoder_is_reported(tmp_path, content):
    (tmp_path / "model.safetensors").write_bytes(content)
    with pytest.raises(CheckpointError, match="scenivid weights fetch dino"):
        load_encoder(weights=tmp_path / "model.safetensors")


@pytest.mark.usefixtures("own_home")
def test_a_missing_encoder_is_not_downloaded_unasked(tmp_path, monkeypatch):
    monkeypatch.setenv("TORCH_HOME", str(tmp_path))
    with pytest.raises(CheckpointError, match="dinov2-small"):
        load_encoder()


@pytest.mark.torch
def test_the_model_on_the_device_agrees_with_openvino(model, encoder, decoder, monkeypatch):
    from simulated_cuda import SimulatedCuda

    cuda, rgb = SimulatedCuda(monkeypatch), image(7, 4)
    with cuda.use():
        classes = cuda_scene_model(encoder, cuda.device, decoder)(rgb)
    np.testing.assert_allclose(classes, model(rgb), atol=1e-3)


@pytest.mark.torch
def test_the_features_are_those_of_timm(published, encoder):
    import timm
    import torch

    from scenivid.similarity.dino import _to_timm_names

    reference = timm.create_model(
        "vit_small_patch14_dinov2", img_size=GRID * PATCH, embed_dim=WIDTH, num_heads=2, mlp_ratio=0.5
    )
    reference.norm = torch.nn.LayerNorm(WIDTH, 1e-6, elementwise_affine=False)
    reference.load_state_dict(_to_timm_names({name: torch.tensor(one) for name, one in published.items()}))
    rgb = image(GRID, GRID)  # at other sizes, timm interpolates the positions in its own way
    normalised = torch.tensor((rgb - IMAGENET_MEAN) / IMAGENET_STD).float().permute(2, 0, 1)[None]
    with torch.no_grad():
        maps = reference.get_intermediate_layers(
            normalised, [tap - 1 for tap in TAPS], reshape=True, norm=True
        )
    features = CompiledScene(encode, encoder, allow_bf16=False)(rgb)
    np.testing.assert_allclose(features, torch.cat(maps, 1)[0], atol=1e-3)

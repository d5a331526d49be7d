"""The networks that are committed for the browser app."""

import gzip
from functools import partial
from pathlib import Path

import numpy as np
import onnxruntime
import torch

from scenivid.styles.onnx.export import WithFlats, load_graded, unexported_keys
from scenivid.styles.presets import built_in
from scenivid.styles.pyramid.network import UngradedPyramid

NETWORKS = Path(__file__).resolve().parents[2] / "web" / "networks"


def ungraded(network, image):
    return UngradedPyramid.forward(network, image)[:, :4].clamp(0, 1)


def test_they_are_the_current_models_of_all_styles_that_the_app_can_run():
    names = [name for name in built_in() if not unexported_keys(name)]
    assert sorted(path.name for path in NETWORKS.iterdir()) == sorted(f"{name}.onnx.gz" for name in names)
    image = torch.rand(1, 3, 48, 80, generator=torch.Generator().manual_seed(0))
    for name in names:
        session = onnxruntime.InferenceSession(gzip.decompress((NETWORKS / f"{name}.onnx.gz").read_bytes()))
        with torch.inference_mode():
            network, card = load_graded(name)
            expected = WithFlats(partial(ungraded, network), card)(image).numpy()
        error = np.abs(session.run(None, {"image": image.numpy()})[0] - expected).max()
        assert error < 1e-3, "run `python web/export_styles.py --trace` and commit the result"

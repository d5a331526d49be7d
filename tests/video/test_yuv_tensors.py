"""The conversion to 4:2:0 on a device, with the writer's swscale as the reference."""

import numpy as np
import pytest
import torch

from scenivid.video.colour_tags import SWSCALE_MATRICES, output_tags
from scenivid.video.info import ColorInfo
from scenivid.video.rgb import plane_view
from scenivid.video.writing.encoding.codecs import CODECS
from scenivid.video.writing.encoding.encoders import Encoding
from scenivid.video.writing.encoding.frames import FrameConverter, stored_layout
from scenivid.video.yuv_tensors import rgb_to_yuv420


@pytest.mark.parametrize("full_range", [False, True])
@pytest.mark.parametrize("matrix", SWSCALE_MATRICES)
def test_it_differs_from_the_writer_only_by_rounding(matrix, full_range):
    pixels = np.random.default_rng(0).integers(0, 256, (1, 3, 64, 96), np.uint8)
    pixels[0, :, :4] = np.reshape([0, 0, 255], (3, 1, 1))  # its Cb rounds to 256 in full range
    pixels[..., 0] = pixels[..., 1]  # swscale weights the left border differently
    encoding = Encoding(CODECS["h264"], "libx264", "yuv420p", {}, np.uint8)
    tags = output_tags(ColorInfo(matrix, full_range, "bt709", "bt709", True), encoding.pix_fmt)
    (expected,) = FrameConverter(encoding, tags)(pixels)
    luma, chroma = rgb_to_yuv420(torch.from_numpy(pixels), stored_layout(encoding, tags))
    offset = 0.5 * full_range  # swscale centres full-range chroma on 127.5, and ITU-T H.273 on 128
    for actual, plane, bias in zip([luma[0], *chroma[0]], expected.planes, (0, offset, offset), strict=True):
        difference = actual.numpy().astype(int) - plane_view(plane)
        assert np.abs(difference).max() <= 1
        assert difference[4:].mean() == pytest.approx(bias, abs=0.05)

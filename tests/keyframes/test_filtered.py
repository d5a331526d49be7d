"""Filtered keyframes are told from redrawn ones."""

import cv2
import numpy as np
import pytest
from keyframes.puppets import Puppet, draw_source, paint

from scenivid.keyframes.filtered import is_filtered

PUPPET = Puppet(120)
FRAME = draw_source(PUPPET)
FIGURE = PUPPET.silhouette(8)
FILTERS = {
    "inverted": lambda rgb: 255 - rgb,
    "posterized": lambda rgb: rgb[..., ::-1] // 64 * 64,
    "gradient map": lambda rgb: cv2.applyColorMap(rgb, cv2.COLORMAP_JET),
    "inked": lambda rgb: rgb // 32 * 32 & ~cv2.Canny(rgb, 150, 300)[..., None],
    "embossed": lambda rgb: cv2.merge(
        [cv2.Sobel(cv2.cvtColor(rgb, cv2.COLOR_RGB2GRAY), -1, 1, 0, delta=128)] * 3
    ),
}


@pytest.mark.parametrize("name", FILTERS)
def test_a_filter_is_recognized_only_on_its_own_frame(name):
    assert is_filtered(FRAME, FILTERS[name](FRAME), FIGURE)
    assert not is_filtered(FRAME, FILTERS[name](draw_source(Puppet(126, pattern=1))), FIGURE)


def test_a_redrawn_figure_is_not_filtered_and_neither_is_a_blank_image():
    blank = np.zeros_like(FRAME)
    for frame, painting in (FRAME, paint(PUPPET)), (FRAME, blank), (blank, FRAME):
        assert not is_filtered(frame, painting, FIGURE)

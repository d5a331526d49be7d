"""The transparent pixels of example and reference images don't count as paint."""

import numpy as np
import pytest
from PIL import Image, ImageDraw

from scenivid.training.data.images import decode_without_bars, keep_decodable, scan
from scenivid.video.reading.images.cutouts import fill_transparent
from scenivid.video.reading.images.stills import read_image

RED, BLUE, OUTLINE = (200, 30, 30), (30, 60, 200), (0, 0, 0)


def _character():
    """An outlined figure on a ground that is transparent, and green for whoever ignores that."""
    image = Image.new("RGBA", (320, 240), (0, 255, 0, 0))
    draw = ImageDraw.Draw(image)
    draw.ellipse((130, 20, 190, 90), RED, OUTLINE, 2)
    draw.rectangle((120, 90, 200, 220), BLUE, OUTLINE, 2)
    return image


def _shares(pixels):
    return [(pixels == colour).all(-1).mean() for colour in (RED, BLUE, OUTLINE)]


@pytest.mark.parametrize("read", [read_image, lambda path: decode_without_bars(scan(path.parent)[0])])
def test_a_cutout_has_only_its_own_colours_in_their_proportions(tmp_path, read):
    _character().save(tmp_path / "figure.png")
    rgba, filled = np.asarray(_character()), np.asarray(read(tmp_path / "figure.png"))
    opaque = rgba[..., 3] > 0
    assert np.array_equal(filled[opaque], rgba[opaque][:, :3])
    assert sum(_shares(filled)) == pytest.approx(1)
    # The copies overlap at random, so the shares are only close.
    assert _shares(filled) == pytest.approx(_shares(rgba[opaque][:, :3]), abs=0.05)


@pytest.mark.parametrize("dtype", [np.uint8, np.uint16])
def test_line_art_is_drawn_on_white(dtype):
    white = np.iinfo(dtype).max
    rgba = np.zeros((240, 320, 4), dtype)
    rgba[:, 20::40, 3] = white
    assert np.array_equal(fill_transparent(rgba), np.repeat(white - rgba[..., 3:], 3, axis=2))


def test_an_empty_example_is_skipped(tmp_path, caplog):
    Image.new("RGBA", (64, 64)).save(tmp_path / "empty.png")
    assert keep_decodable(scan(tmp_path)) == []
    assert "entirely transparent" in caplog.text

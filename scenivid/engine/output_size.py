"""Computes the output size from `--size` and `--quality`."""

from __future__ import annotations

from fractions import Fraction

from scenivid.engine.run_settings import RunSettings
from scenivid.errors import ConfigError
from scenivid.video.size import FrameShape, OutputSize

DRAFT_SIDE = 540
"""Shorter side, in pixels, to which `--quality draft` reduces a video unless `--size` is given."""


def output_shape(settings: RunSettings, source: tuple[int, int, Fraction], image: bool = False) -> FrameShape:
    """Return the size at which frames are processed and written.

    Args:
        source: width, height and pixel aspect ratio.
        image: the output is a single image, which may have odd sides and is never reduced for a draft.

    Raises:
        ConfigError: a frame would have more than `settings.reading.max_pixels` pixels.
    """
    source = FrameShape(*source)
    short_side = min(source.width, source.height)
    if settings.size is not None:
        size = OutputSize.parse(settings.size)
    elif settings.quality == "draft" and short_side > DRAFT_SIDE and not image:
        size = OutputSize(scale=Fraction(DRAFT_SIDE, short_side))
    else:
        return source
    shape = size.apply_to(source, even=not image)
    if shape.width * shape.height > (limit := settings.reading.max_pixels):
        raise ConfigError(
            f"--size {settings.size} gives {shape.width}x{shape.height}, more than {limit}"
            " pixels: choose a smaller size, or raise --max-pixels"
        )
    return shape

"""Options for reading a source."""

from __future__ import annotations

from dataclasses import dataclass
from fractions import Fraction

from scenivid.errors import ConfigError

MAX_PIXELS = 200_000_000
"""The default limit on a frame's pixels. It exceeds any camera, and already needs gigabytes of memory."""
DEINTERLACE = ("auto", "off")
ON_ERROR = ("stop", "skip", "keep")


@dataclass(frozen=True)
class ReadSettings:
    """Options for reading a source: its size limit, deinterlacing, frame rate and handling of damage."""

    max_pixels: int = MAX_PIXELS
    """Frames with more pixels than this are rejected from their header, before decoding."""
    deinterlace: str = "auto"
    """'auto' deinterlaces frames that are marked as interlaced; 'off' leaves them as they are."""
    on_error: str = "stop"
    """'stop' raises at a frame that can't be decoded; 'skip' and 'keep' skip and count it."""
    strict: bool = False
    """Treat any damage as an error, even if it could be concealed or skipped."""
    rate_hz: Fraction | None = None
    """Frame rate of an image sequence; None for 24."""
    keep_profiles: bool = False
    """Don't convert images from their ICC profile to sRGB, because the writer embeds the profile."""

    def __post_init__(self) -> None:
        if self.max_pixels < 1:
            raise ConfigError(f"max_pixels must be at least 1, got {self.max_pixels}")
        if self.deinterlace not in DEINTERLACE:
            raise ConfigError(
                f"deinterlace must be one of {', '.join(DEINTERLACE)}, got {self.deinterlace!r}"
            )
        if self.on_error not in ON_ERROR:
            raise ConfigError(f"on_error must be one of {', '.join(ON_ERROR)}, got {self.on_error!r}")
        if self.rate_hz is not None and not 0 < self.rate_hz <= 1000:
            raise ConfigError(f"fps must be above 0 and at most 1000, got {float(self.rate_hz):g}")

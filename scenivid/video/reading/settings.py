"""Options for reading a source."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from fractions import Fraction
from typing import TYPE_CHECKING

from scenivid.errors import ConfigError
from scenivid.machine.arguments import convert_flag_fields

if TYPE_CHECKING:
    from scenivid.video.info import VideoInfo

MAX_PIXELS = 200_000_000
"""The default limit on a frame's pixels. It exceeds any camera, and already needs gigabytes of memory."""
DEINTERLACE = ("auto", "off")
ON_ERROR = ("stop", "skip", "keep")
ORDERS = ("auto", "name", "time", "counter", "wrapped", "value")
TONE_MAPS = ("auto", "phone", "standard")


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
    tone_map: str = field(default="auto", repr=False)  # the repr is part of stored keys of the keyframe cache
    """The curve that converts HDR to SDR; 'auto' is 'phone' for HLG with a phone's metadata."""
    order: str = field(default="auto", repr=False)
    """How the names of an image sequence are read; 'auto' compares the images if the readings disagree."""
    known_orders: tuple[str, ...] = field(default=(), repr=False)
    """Readings that 'auto' takes without comparing images: the first that the names allow, if any."""

    def __post_init__(self) -> None:
        convert_flag_fields(self, ReadSettings)
        if self.max_pixels < 1:
            raise ConfigError(f"max_pixels must be at least 1, got {self.max_pixels}")
        if self.deinterlace not in DEINTERLACE:
            raise ConfigError(
                f"deinterlace must be one of {', '.join(DEINTERLACE)}, got {self.deinterlace!r}"
            )
        if self.on_error not in ON_ERROR:
            raise ConfigError(f"on_error must be one of {', '.join(ON_ERROR)}, got {self.on_error!r}")
        if self.tone_map not in TONE_MAPS:
            raise ConfigError(f"tone_map must be one of {', '.join(TONE_MAPS)}, got {self.tone_map!r}")
        if self.order not in ORDERS:
            raise ConfigError(f"order must be one of {', '.join(ORDERS)}, got {self.order!r}")
        if self.rate_hz is not None and not 0 < self.rate_hz <= 1000:
            raise ConfigError(f"fps must be above 0 and at most 1000, got {float(self.rate_hz):g}")

    def for_result_of(self, source: VideoInfo) -> ReadSettings:
        """Adopt the source's order and tone mapping, since a result may lack what chose them."""
        tone_map = source.color.tone_map if source.color.hdr else self.tone_map
        return replace(self, tone_map=tone_map, known_orders=(*self.known_orders, source.order))

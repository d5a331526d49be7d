"""What a stream says of its pictures beside their colours: the brightness of HDR10, 360°, 3D.

FFmpeg gives these as C structs beside the first frame (libavutil/mastering_display_metadata.h, spherical.h,
stereo3d.h).
"""

from __future__ import annotations

import struct
from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Any, cast

from av.sidedata.sidedata import Type
from av.video.frame import VideoFrame

PROJECTIONS = ("equirectangular", "cubemap", "tile", "half", "rectilinear", "fisheye", "parametric")
"""AVSphericalProjection."""
LAYOUTS = (
    "flat", "side by side", "top and bottom", "frames in turn", "checkerboard", "quincunx", "rows", "columns",
    "of an unknown kind",
)  # fmt: skip
"""AVStereo3DType."""
_DYNAMIC = {
    Type.DYNAMIC_HDR_PLUS: "HDR10+",
    Type.DYNAMIC_HDR_VIVID: "HDR Vivid",
    Type.DOVI_METADATA: "Dolby Vision",
    Type.DOVI_RPU_BUFFER: "Dolby Vision",
}
"""Instructions for displays that change from scene to scene."""


@dataclass(frozen=True)
class HdrLevels:
    """For what brightness HDR was graded, so that displays needn't guess (SMPTE ST 2086, CTA-861.3)."""

    primaries: tuple[float, ...] = ()
    """x and y of red, green, blue and white of the display on which it was graded; empty where unknown."""
    luminance: tuple[float, float] = (0.0, 0.0)
    """Darkest and brightest light of that display, in cd/m²; 0 where unknown."""
    content: tuple[int, int] = (0, 0)
    """Brightest pixel and brightest mean of a frame (MaxCLL, MaxFALL), in cd/m²; 0 where unknown."""

    def up_to(self, peak: float) -> HdrLevels:
        """Those of the same picture with no light above `peak` cd/m²."""
        darkest, brightest = self.luminance
        most, mean = (min(value, round(peak)) for value in self.content)
        return replace(self, luminance=(darkest, min(brightest, peak)), content=(most, mean))


@dataclass(frozen=True)
class SphericalMapping:
    """How a picture lies around its viewer."""

    projection: str
    """One of `PROJECTIONS`."""
    turned: tuple[float, float, float] = (0.0, 0.0, 0.0)
    """Yaw, pitch and roll in degrees."""
    bounds: tuple[int, int, int, int] = (0, 0, 0, 0)
    """Shares that are missing at left, top, right and bottom, in units of 2⁻³²."""
    padding: int = 0
    """Pixels around each face of a cube."""


@dataclass(frozen=True)
class SideData:
    """All that is known; None for what the stream doesn't say."""

    levels: HdrLevels | None = None
    sphere: SphericalMapping | None = None
    stereo: tuple[str, bool] | None = None
    """One of `LAYOUTS`, and whether the right eye comes first."""
    dynamic: tuple[str, ...] = ()
    """Names of what changes from scene to scene, such as HDR10+."""
    captions: bool = False
    """Whether there is room for closed captions beside the frames; they may be empty."""

    def without(self, kept: SideData) -> list[str]:
        """Names of those that `kept` lacks."""
        return [
            *(["levels of HDR10"] if self.levels and not kept.levels else []),
            *([f"360° ({self.sphere.projection})"] if self.sphere and not kept.sphere else []),
            *([f"3D ({self.stereo[0]})"] if self.stereo and not kept.stereo else []),
            *self.dynamic,
        ]


def read_side_data(frame: VideoFrame) -> SideData:
    """The marks of a decoded frame, which has those of its container too."""
    try:
        found = {kind: bytes(data) for kind, data in cast(Mapping[Type, Any], frame.side_data).items()}
    except ValueError:  # PyAV 18.0 knows not every kind, and then gives none
        return SideData()
    levels = None
    if Type.MASTERING_DISPLAY_METADATA in found or Type.CONTENT_LIGHT_LEVEL in found:
        levels = _levels(found.get(Type.MASTERING_DISPLAY_METADATA), found.get(Type.CONTENT_LIGHT_LEVEL))
    return SideData(
        levels,
        _sphere(found[Type.SPHERICAL]) if Type.SPHERICAL in found else None,
        _stereo(found[Type.STEREO3D]) if Type.STEREO3D in found else None,
        tuple(dict.fromkeys(name for kind, name in _DYNAMIC.items() if kind in found)),
        Type.A53_CC in found,
    )


def _levels(display: bytes | None, content: bytes | None) -> HdrLevels:
    levels = HdrLevels()
    if display is not None:
        *pairs, has_primaries, has_luminance = struct.unpack_from("=22i", display)
        values = [over / under if under else 0.0 for over, under in zip(pairs[::2], pairs[1::2], strict=True)]
        if has_primaries:
            levels = replace(levels, primaries=tuple(values[:8]))
        if has_luminance:
            levels = replace(levels, luminance=(values[8], values[9]))
    if content is not None:
        levels = replace(levels, content=struct.unpack_from("=2I", content))
    return levels


def _sphere(data: bytes) -> SphericalMapping:
    projection, yaw, pitch, roll, *bounds, padding = struct.unpack_from("=4i5I", data)
    name = PROJECTIONS[projection] if 0 <= projection < len(PROJECTIONS) else "unknown"
    left, top, right, bottom = bounds
    return SphericalMapping(
        name, (yaw / 2**16, pitch / 2**16, roll / 2**16), (left, top, right, bottom), padding
    )


def _stereo(data: bytes) -> tuple[str, bool] | None:
    layout, flags = struct.unpack_from("=2i", data)
    if layout == 0:
        return None
    return LAYOUTS[layout] if layout < len(LAYOUTS) else LAYOUTS[-1], bool(flags & 1)

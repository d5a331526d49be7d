"""Side data of a video stream: HDR10 levels, 360° projection and 3D layout.

FFmpeg gives these as C structs with the first frame (libavutil/mastering_display_metadata.h, spherical.h,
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
"""Kinds of dynamic HDR metadata, which changes from scene to scene."""


@dataclass(frozen=True)
class HdrLevels:
    """Static HDR metadata: the mastering display and content light levels (SMPTE ST 2086, CTA-861.3)."""

    primaries: tuple[float, ...] = ()
    """x and y of red, green, blue and white of the display on which it was graded; empty where unknown."""
    luminance: tuple[float, float] = (0.0, 0.0)
    """Darkest and brightest light of that display, in cd/m²; 0 where unknown."""
    content: tuple[int, int] = (0, 0)
    """Brightest pixel and brightest mean of a frame (MaxCLL, MaxFALL), in cd/m²; 0 where unknown."""

    def up_to(self, peak: float) -> HdrLevels:
        """The levels of the same video after limiting it to `peak` cd/m²."""
        darkest, brightest = self.luminance
        max_cll, max_fall = (min(value, round(peak)) for value in self.content)
        return replace(self, luminance=(darkest, min(brightest, peak)), content=(max_cll, max_fall))


@dataclass(frozen=True)
class SphericalMapping:
    """The projection of a 360° video."""

    projection: str
    """One of `PROJECTIONS`."""
    turned: tuple[float, float, float] = (0.0, 0.0, 0.0)
    """Yaw, pitch and roll in degrees."""
    bounds: tuple[int, int, int, int] = (0, 0, 0, 0)
    """The cropped fractions of the sphere at left, top, right and bottom, in units of 2⁻³²."""
    padding: int = 0
    """Pixels around each face of a cube."""


@dataclass(frozen=True)
class SideData:
    """The side data of a stream; fields that it lacks are None or empty."""

    levels: HdrLevels | None = None
    sphere: SphericalMapping | None = None
    stereo: tuple[str, bool] | None = None
    """One of `LAYOUTS`, and whether the right eye comes first."""
    dynamic: tuple[str, ...] = ()
    """Names of the dynamic HDR metadata, such as HDR10+."""
    captions: bool = False
    """Whether the frames carry closed caption data, which may be empty."""

    def without(self, kept: SideData) -> list[str]:
        """The names, for messages, of the side data that `kept` lacks."""
        return [
            *(["levels of HDR10"] if self.levels and not kept.levels else []),
            *([f"360° ({self.sphere.projection})"] if self.sphere and not kept.sphere else []),
            *([f"3D ({self.stereo[0]})"] if self.stereo and not kept.stereo else []),
            *self.dynamic,
        ]


def frame_side_data(frame: VideoFrame) -> Mapping[Type, Any] | None:
    """A frame's raw side data; None if PyAV doesn't know one of its types, and then returns none of them."""
    try:
        return cast(Mapping[Type, Any], frame.side_data)
    except ValueError:
        return None


def read_side_data(frame: VideoFrame) -> SideData:
    """Read the side data of a decoded frame, which includes that of its container."""
    by_type = {kind: bytes(data) for kind, data in (frame_side_data(frame) or {}).items()}
    levels = None
    if Type.MASTERING_DISPLAY_METADATA in by_type or Type.CONTENT_LIGHT_LEVEL in by_type:
        levels = _parse_levels(
            by_type.get(Type.MASTERING_DISPLAY_METADATA), by_type.get(Type.CONTENT_LIGHT_LEVEL)
        )
    return SideData(
        levels,
        _parse_sphere(by_type[Type.SPHERICAL]) if Type.SPHERICAL in by_type else None,
        _parse_stereo(by_type[Type.STEREO3D]) if Type.STEREO3D in by_type else None,
        tuple(dict.fromkeys(name for kind, name in _DYNAMIC.items() if kind in by_type)),
        Type.A53_CC in by_type,
    )


def _parse_levels(display: bytes | None, content: bytes | None) -> HdrLevels:
    levels = HdrLevels()
    if display is not None:
        *pairs, has_primaries, has_luminance = struct.unpack_from("=22i", display)
        values = [num / den if den else 0.0 for num, den in zip(pairs[::2], pairs[1::2], strict=True)]
        if has_primaries:
            levels = replace(levels, primaries=tuple(values[:8]))
        if has_luminance:
            levels = replace(levels, luminance=(values[8], values[9]))
    if content is not None:
        levels = replace(levels, content=struct.unpack_from("=2I", content))
    return levels


def _parse_sphere(data: bytes) -> SphericalMapping:
    projection, yaw, pitch, roll, *bounds, padding = struct.unpack_from("=4i5I", data)
    name = PROJECTIONS[projection] if 0 <= projection < len(PROJECTIONS) else "unknown"
    left, top, right, bottom = bounds
    return SphericalMapping(
        name, (yaw / 2**16, pitch / 2**16, roll / 2**16), (left, top, right, bottom), padding
    )


def _parse_stereo(data: bytes) -> tuple[str, bool] | None:
    layout, flags = struct.unpack_from("=2i", data)
    if layout == 0:
        return None
    return LAYOUTS[layout] if layout < len(LAYOUTS) else LAYOUTS[-1], bool(flags & 1)

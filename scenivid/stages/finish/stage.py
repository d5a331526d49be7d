"""The last stage on the host: full size, lines, the share of the source, and bytes."""

from __future__ import annotations

import cv2
import numpy as np

from scenivid.imaging import colour
from scenivid.imaging.colour import RGB_MATRIX
from scenivid.imaging.ink import TINT
from scenivid.pixels import Clip, Depth, Pixels, StoredClip
from scenivid.stages.finish.ink_planes import ChromaInk, LumaInk, mean_tint
from scenivid.stages.finish.planes import GuideStats, Ink, finish_plane, write_plane
from scenivid.stages.formats import convert_format, convert_layout
from scenivid.stages.frame import Frame, planes_of, with_state
from scenivid.stages.plan import Plan, finished


class Finish:
    """Bring a frame to full size, draw its lines, blend it with the source, and round."""

    name, workers = "finish", 1

    def __init__(self, plan: Plan) -> None:
        self._plan = plan

    def __call__(self, frame: Frame) -> Frame:
        if frame.skipped:
            return frame
        source = frame.source
        done: Clip | StoredClip
        if frame.kept:
            done = convert_format(source, self._plan.depth, self._plan.stored)
        elif isinstance(source, StoredClip):
            done = self._stored(frame, source)
        else:
            depth = self._plan.depth or np.uint8
            done = finished(source, self._pixels(frame, source.array[0], depth)[None], depth)
        result = Frame(
            source,
            frame.number,
            frame.segment,
            frame.letterboxed,
            cut=frame.cut,
            motion=frame.motion,
            sought=frame.sought,
            result=done,
        )
        return with_state(result, self)

    def _pixels(self, frame: Frame, source: Pixels, depth: Depth) -> Pixels:
        """RGB, [3, H, W]."""
        plan, painted, steadied = self._plan, frame.painted, frame.steadied
        if steadied is not None:
            flat, line = colour.to_rgb(steadied.luma, steadied.chroma, RGB_MATRIX), steadied.line
        else:
            assert painted is not None
            flat, line = painted[:3], painted[3] if len(painted) > 3 else None
        pens: list[Ink | None] = [None] * 3
        if line is not None and plan.ink > 0:
            pens = [LumaInk(line, plan.size, plan.ink, tint) for tint in TINT]
        picture: colour.Plane = np.empty((3, *plan.size), np.float32)
        if plan.small != plan.size:
            assert frame.guide is not None
            stats, full = GuideStats(frame.guide), _grey(source)
            for plane, out, pen in zip(flat, picture, pens, strict=True):
                finish_plane(plane, stats, full, out, ink=pen)
        elif any(pens):
            for plane, out, pen in zip(flat, picture, pens, strict=True):
                write_plane(plane, out, colour.FLOATS, pen)
        else:
            picture = flat
        done: Pixels = np.empty((3, *plan.size), depth)
        white, own = np.iinfo(depth).max, np.iinfo(source.dtype).max
        kind = cv2.CV_8U if depth is np.uint8 else cv2.CV_16U
        for plane, before, out in zip(picture, source, done, strict=True):
            share = (1 - plan.blend) * white / own
            cv2.addWeighted(plane, plan.blend * white, before, share, 0, dst=out, dtype=kind)
        return done

    def _stored(self, frame: Frame, source: StoredClip) -> StoredClip:
        plan, layout = self._plan, self._plan.stored
        assert layout is not None and frame.guide is not None
        planes = frame.steadied
        if planes is None:
            planes = planes_of(frame, plan)
        light, tint = colour.levels(layout.full_range)
        luma: colour.Plane = np.empty(source.luma.shape[1:], np.uint8)
        chroma: colour.Plane = np.empty(source.chroma.shape[1:], np.uint8)
        pens: tuple[Ink | None, ...] = (None, None, None)
        if planes.line is not None and plan.ink > 0:
            matrix = colour.MATRICES[layout.matrix]
            pen = LumaInk(planes.line, plan.size, plan.ink, mean_tint(matrix), light.scale, half=True)
            pens = pen, *ChromaInk.both(pen, matrix, tint.scale)
        if plan.small != plan.size:
            own = colour.levels(source.layout.full_range)[0]
            full = source.luma[0]
            finish_plane(planes.luma, GuideStats(frame.guide), full, luma, own, light, pens[0])
            small = (planes.chroma.shape[2], planes.chroma.shape[1])
            stats = GuideStats(cv2.resize(frame.guide, small, interpolation=cv2.INTER_AREA))
            full = cv2.resize(full, (chroma.shape[2], chroma.shape[1]), interpolation=cv2.INTER_AREA)
            for plane, out, drawn in zip(planes.chroma, chroma, pens[1:], strict=True):
                finish_plane(plane, stats, full, out, own, tint, drawn)
        else:
            write_plane(planes.luma, luma, light, pens[0])
            for plane, out, drawn in zip(planes.chroma, chroma, pens[1:], strict=True):
                write_plane(plane, out, tint, drawn)
        if plan.blend < 1:
            kept = convert_layout(source, layout)
            cv2.addWeighted(luma, plan.blend, kept.luma[0], 1 - plan.blend, 0, dst=luma)
            for plane, out in zip(kept.chroma[0], chroma, strict=True):
                cv2.addWeighted(out, plan.blend, plane, 1 - plan.blend, 0, dst=out)
        return StoredClip(luma[None], chroma[None], layout, source.pts, source.durations)

    def state(self) -> object:
        return None

    def restore(self, state: None) -> None:
        """Do nothing: this stage has no state."""


def _grey(pixels: Pixels) -> colour.Plane:
    """Luma of integer RGB, [3, H, W], as float32 in [0, 1], [H, W]."""
    unit = 1 / np.iinfo(pixels.dtype).max
    red, green, blue = pixels
    part: colour.Plane = cv2.addWeighted(
        red, RGB_MATRIX.red * unit, green, RGB_MATRIX.green * unit, 0, dtype=cv2.CV_32F
    )
    grey: colour.Plane = cv2.addWeighted(part, 1, blue, RGB_MATRIX.blue * unit, 0, dtype=cv2.CV_32F)
    return grey

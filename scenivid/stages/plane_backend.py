"""The backend for the CPU: single frames as luma and chroma planes. See `Backend` for the operations."""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterable, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

import cv2
import numpy as np

from scenivid.anime.drawing.colours import Drawing
from scenivid.imaging import colour
from scenivid.imaging.colour import RGB_MATRIX
from scenivid.imaging.fields import Field
from scenivid.imaging.ink import TINT
from scenivid.imaging.planes import Plane, Planes, State, copy_state, is_finite
from scenivid.imaging.resampling import AREA_FACTOR, resize
from scenivid.imaging.trees import Tree, leaves, with_leaves
from scenivid.machine.cores import available_cores
from scenivid.machine.lazy import torch
from scenivid.motion.consistency import estimate_motion
from scenivid.motion.dis import Effort
from scenivid.motion.estimators import FlowEstimator
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.motion.planes import MotionAnalyser
from scenivid.motion.sampler import FlowSampler
from scenivid.pixels import Clip, Pixels, PlanarImage, StoredClip
from scenivid.stages.backend import Warp
from scenivid.stages.bars import Letterboxed
from scenivid.stages.deflicker.planes import PlaneDeflicker
from scenivid.stages.finish.planes import Ink, finish_plane, write_plane
from scenivid.stages.formats import FrameFormat, convert_format, convert_layout, with_pixels
from scenivid.stages.frame import Frame, rgb_to_planes
from scenivid.stages.shots import SegmentEdges, ShotTracker, frame_checksum
from scenivid.styles.interface import StyleState, Stylizer


@dataclass(eq=False)
class PlaneBackend:
    """The `Backend` for a `Frame`. It imports PyTorch only for a network that needs it."""

    format: FrameFormat
    shots: ShotTracker
    device: torch.device | str = "cpu"
    """Where a neural flow estimator runs."""
    keeps_rgb: bool = False
    """Whether `thumbnails` and `blend_source` will be called, which need both images as RGB."""
    # With only one part for each core, a stage that waits would leave its core idle.
    max_active: int | None = field(default_factory=lambda: available_cores() + 1)

    def split(self, clips: Iterable[Clip | StoredClip], first: int) -> Generator[Frame, None, None]:
        for number, clip in enumerate(clips, first):
            yield Frame(clip, number, SegmentEdges(frame_checksum(clip)))

    def wrap(self, stage: Callable[[Frame], Any]) -> Callable[[Frame], Any]:
        return stage

    def wait(self, part: Frame) -> None:
        """Do nothing, since all operations are synchronous."""

    def prepare(self, part: Frame) -> Frame:
        rgb, planes, guide = self._downscale(part.source)
        return replace(part, rgb=rgb, planes=planes, guide=guide)

    def mark_shot(self, part: Frame) -> Frame:
        """Find the scene cuts and black bars of consecutive prepared frames."""
        status = self.shots.observe(part.source, part.segment.mark)
        if status.bars:
            letterboxed = Letterboxed(part.source, status.bars)
            part = self.prepare(replace(part, source=letterboxed.filled, letterboxed=(letterboxed,)))
        return replace(part, segment=status.segment, cut=status.cut, handover=status.handover)

    def motion_analyser(
        self, estimator: FlowEstimator | None, effort: Effort
    ) -> MotionAnalyser | _NeuralMotion:
        name = "none" if estimator is None else estimator.name
        if name in ("none", "dis"):
            return MotionAnalyser(*self.format.inference_size, name, effort)
        return _NeuralMotion(estimator, self.device)

    def estimate_motion(self, part: Frame, analyser: MotionAnalyser | _NeuralMotion) -> PlaneMotion | None:
        assert part.planes is not None
        return analyser.step(part.planes, part.cut)

    def upload(self, images: Sequence[PlanarImage]) -> PlanarImage:
        return images[0]

    def stylize(
        self, part: Frame, frames: slice, stylizer: Stylizer, state: StyleState | None
    ) -> tuple[PlanarImage | Planes, StyleState | None] | None:
        content = part.rgb if part.stylized is None else part.stylized
        assert isinstance(content, np.ndarray)
        if self.format.layout is not None and not self.keeps_rgb:
            arrays = stylizer.paint_planes(content, self.format.matrix)
            if arrays is not None and all(is_finite(plane) for plane in arrays if plane is not None):
                return Planes(*arrays), state
        output, state = stylizer.paint(content, part.cut, state)
        return (output, state) if is_finite(output) else None

    def with_stylized(self, part: Frame, outputs: Sequence[PlanarImage | Planes | None]) -> Frame:
        return replace(part, stylized=outputs[0], rgb=part.rgb if self.keeps_rgb else None)

    def thumbnails(self, part: Frame, size: tuple[int, int]) -> list[tuple[PlanarImage, PlanarImage]]:
        assert part.rgb is not None and isinstance(part.stylized, np.ndarray)
        source, stylized = (
            np.stack([_resize_area(plane, size) for plane in image[:3]])
            for image in (part.rgb, part.stylized)
        )
        return [(source, stylized)]

    def blend_source(self, part: Frame, masks: Sequence[Plane | None]) -> Frame:
        stylized, mask = part.stylized, masks[0]
        if mask is None:
            return replace(part, rgb=None)
        assert part.rgb is not None and isinstance(stylized, np.ndarray)
        out = np.empty(stylized.shape, np.float32)
        np.subtract(part.rgb, stylized[:3], out=out[:3])
        out[:3] *= mask
        out[:3] += stylized[:3]
        np.multiply(stylized[3:], 1 - mask, out=out[3:])
        return replace(part, stylized=out, rgb=None)

    def deflicker(
        self, part: Frame, index: int, history: PlaneDeflicker | None, consistency: float, sensitive: bool
    ) -> tuple[Planes, PlaneDeflicker]:
        assert part.planes is not None
        history = history or PlaneDeflicker(consistency)
        stylized = self._stylized_planes(part)
        return history.step(part.planes, stylized, part.motion, part.cut, sensitive), history

    def unstack(self, fields: Tree) -> list[Tree]:
        return [fields]

    def stack(self, frames: Sequence[Tree]) -> Tree:
        return frames[0]

    def source_luma(self, part: Frame) -> Field:
        assert part.guide is not None
        return part.guide[None]

    def drawing(self, part: Frame) -> Drawing | None:
        planes = self._stylized_planes(part)
        return None if planes.line is None else Drawing(planes.luma[None], planes.chroma, planes.line[None])

    def with_drawing(self, part: Frame, drawing: Drawing) -> Frame:
        (luma,), chroma, (line,) = leaves(drawing)
        if line.shape == luma.shape:
            return replace(part, stylized=Planes(luma, chroma, line), planes=None)
        return replace(part, stylized=Planes(luma, chroma), strokes=line, planes=None)

    def warper(self, part: Frame, size: Sequence[int]) -> Warp:
        assert part.motion is not None
        sampler = FlowSampler(np.moveaxis(part.motion.flow, 2, 0), tuple(size))

        def warp(fields: Tree, frames: slice) -> Tree:
            return with_leaves(fields, sampler.linear_planes([one[0] for one in leaves(fields)])[:, None])

        return warp

    def entered(self, part: Frame, size: Sequence[int]) -> Field:
        assert part.motion is not None
        return resize(part.with_margins(part.motion).entered, tuple(size))[None]

    def with_deflickered(self, part: Frame, outputs: Sequence[Planes | None]) -> Frame:
        return replace(part, stylized=outputs[0], planes=None)

    def save_history(self, history: PlaneDeflicker | None) -> object:
        return history is None, {} if history is None else copy_state(history.state())

    def load_history(self, saved: tuple[bool, State], consistency: float) -> PlaneDeflicker | None:
        is_reset, arrays = saved
        if is_reset:
            return None
        history = PlaneDeflicker(consistency)
        history.restore(arrays)
        return history

    def finish(self, part: Frame, blend: float, ink: float) -> Frame:
        if part.failed:
            result = convert_format(part.source, self.format.depth, self.format.layout)
        elif isinstance(part.source, StoredClip):
            result = self._finish_yuv(part, part.source, blend, ink)
        else:
            result = self._finish_rgb(part, part.source, blend, ink)
        return replace(part, rgb=None, planes=None, guide=None, stylized=None, strokes=None, result=result)

    def _downscale(self, source: Clip | StoredClip) -> tuple[PlanarImage, Planes, Plane]:
        """Compute a frame's `rgb`, `planes` and `guide`."""
        size, matrix = self.format.inference_size, self.format.matrix
        if isinstance(source, Clip):
            rgb, unit = np.empty((3, *size), np.float32), np.float32(1 / np.iinfo(source.array.dtype).max)
            for plane, out in zip(source.array[0], rgb, strict=True):
                np.multiply(_resize_once(plane, size), unit, out=out)
            planes = rgb_to_planes(rgb, RGB_MATRIX)
            return rgb, planes, planes.luma
        source_matrix, levels = colour.MATRICES[source.layout.matrix], colour.levels(source.layout.full_range)
        luma = colour.to_values(_resize_once(source.luma[0], size), levels[0])
        planes = Planes(luma, _chroma_at(source, (size[0] // 2, size[1] // 2)))
        stored = source.chroma.shape[2], source.chroma.shape[3]  # `to_rgb` enlarges it, if necessary
        chroma = planes.chroma if source.luma.shape[1:] == size else _chroma_at(source, min(stored, size))
        rgb = colour.to_rgb(luma, chroma, source_matrix, clamped=True)
        return rgb, planes if matrix == source_matrix else rgb_to_planes(rgb, matrix), luma

    def _stylized_planes(self, frame: Frame) -> Planes:
        """The stylized frame as planes, whose chroma is subsampled only if the result's is."""
        assert frame.stylized is not None
        if isinstance(frame.stylized, Planes):
            return frame.stylized
        return rgb_to_planes(frame.stylized, self.format.matrix, full_chroma=self.format.layout is None)

    def _finish_rgb(self, frame: Frame, source: Clip, blend: float, ink: float) -> Clip:
        size, depth, stylized = self.format.size, self.format.depth or np.uint8, frame.stylized
        assert stylized is not None and frame.guide is not None
        if isinstance(stylized, Planes):
            colours, line = colour.to_rgb(stylized.luma, stylized.chroma, RGB_MATRIX), stylized.line
        else:
            colours, line = stylized[:3], stylized[3] if len(stylized) > 3 else None
        line = line if frame.strokes is None else frame.strokes
        pens = [Ink(ink, tint, line if ink > 0 else None) for tint in TINT]
        image: Plane = np.empty((3, *size), np.float32)
        if self.format.upscales:
            full = _luma(source.array[0])
            for plane, out, pen in zip(colours, image, pens, strict=True):
                finish_plane(plane, frame.guide, full, out, ink=pen)
        elif colours.shape != image.shape or (line is not None and ink > 0):
            for plane, out, pen in zip(colours, image, pens, strict=True):
                write_plane(plane, out, colour.FLOATS, pen)
        else:
            image = colours
        pixels: Pixels = np.empty((3, *size), depth)
        white = np.iinfo(depth).max
        source_weight = (1 - blend) * white / np.iinfo(source.array.dtype).max
        dtype = cv2.CV_8U if depth is np.uint8 else cv2.CV_16U
        for plane, original, out in zip(image, source.array[0], pixels, strict=True):
            cv2.addWeighted(plane, blend * white, original, source_weight, 0, dst=out, dtype=dtype)
        return with_pixels(source, pixels[None], depth)

    def _finish_yuv(self, frame: Frame, source: StoredClip, blend: float, ink: float) -> StoredClip:
        layout, matrix, planes = self.format.layout, self.format.matrix, self._stylized_planes(frame)
        assert layout is not None and frame.guide is not None
        luma_levels, chroma_levels = colour.levels(layout.full_range)
        luma: colour.Plane = np.empty(source.luma.shape[1:], np.uint8)
        chroma: colour.Plane = np.empty(source.chroma.shape[1:], np.uint8)
        pens = [Ink()] * 3
        line = planes.line if frame.strokes is None else frame.strokes
        if line is not None and ink > 0:
            pens = Ink.for_yuv(line, ink, matrix, chroma.shape[1:])
        if self.format.upscales:
            full, full_levels = source.luma[0], colour.levels(source.layout.full_range)[0]
            finish_plane(planes.luma, frame.guide, full, luma, full_levels, luma_levels, pens[0])
            guide = _resize_area(frame.guide, planes.chroma.shape[1:])
            half = _resize_area(full, chroma.shape[1:])
            for plane, out, pen in zip(planes.chroma, chroma, pens[1:], strict=True):
                finish_plane(plane, guide, half, out, full_levels, chroma_levels, pen)
        else:
            write_plane(planes.luma, luma, luma_levels, pens[0])
            for plane, out, pen in zip(planes.chroma, chroma, pens[1:], strict=True):
                write_plane(plane, out, chroma_levels, pen)
        if blend < 1:
            original = convert_layout(source, layout)
            for out, plane in zip((luma, *chroma), (original.luma[0], *original.chroma[0]), strict=True):
                cv2.addWeighted(out, blend, plane, 1 - blend, 0, dst=out)
        return StoredClip(luma[None], chroma[None], layout, source.pts, source.durations)


class _NeuralMotion:
    """The equivalent of `MotionAnalyser` for an estimator that takes tensors."""

    def __init__(self, estimator: FlowEstimator | None, device: torch.device | str) -> None:
        self._estimator, self._device = estimator, device
        self._last: Plane | None = None

    def step(self, source: Planes, cut: bool) -> PlaneMotion | None:
        previous = self._last
        self._last = colour.to_rgb(source.luma, source.chroma, RGB_MATRIX)[None].clip(0, 1)
        if previous is None or cut:
            return None
        with torch.inference_mode():
            pair = (torch.from_numpy(image).to(self._device) for image in (self._last, previous))
            motion = estimate_motion(self._estimator, *pair)
        flow = np.ascontiguousarray(motion.flow[0].permute(1, 2, 0).cpu().numpy())
        assumed = None if motion.assumed is None else motion.assumed[0, 0].cpu().numpy()
        return PlaneMotion(flow, motion.confidence[0, 0].cpu().numpy(), assumed)

    def state(self) -> State:
        return {} if self._last is None else {"last": self._last}

    def restore(self, state: State | None) -> None:
        self._last = np.asarray(state["last"], np.float32) if state else None


def _chroma_at(source: StoredClip, size: tuple[int, int]) -> Plane:
    """Return a frame's Cb and Cr as floats of that height and width, [2, h, w]."""
    values = np.empty((2, *size), np.float32)
    for plane, out in zip(source.chroma[0], values, strict=True):
        colour.to_values(_resize_once(plane, size), colour.levels(source.layout.full_range)[1], out)
    return values


def _resize_once(plane: colour.Plane, size: tuple[int, ...]) -> colour.Plane:
    """Resize in one step. The repeated halving of `resize` loses detail at a third of the size."""
    if plane.shape == size:
        return plane
    if AREA_FACTOR * size[0] <= plane.shape[0]:
        return _resize_area(plane, size)
    return cv2.resize(plane, (size[1], size[0]), interpolation=cv2.INTER_LINEAR)


def _resize_area(plane: colour.Plane, size: tuple[int, ...]) -> colour.Plane:
    return cv2.resize(plane, (size[1], size[0]), interpolation=cv2.INTER_AREA)


def _luma(pixels: Pixels) -> colour.Plane:
    """Luma of integer RGB, [3, H, W], as float32 in [0, 1], [H, W]."""
    (red, green, blue), unit = pixels, 1 / np.iinfo(pixels.dtype).max
    luma = cv2.addWeighted(red, RGB_MATRIX.red * unit, green, RGB_MATRIX.green * unit, 0, dtype=cv2.CV_32F)
    return np.asarray(cv2.addWeighted(luma, 1, blue, RGB_MATRIX.blue * unit, 0, dtype=cv2.CV_32F))

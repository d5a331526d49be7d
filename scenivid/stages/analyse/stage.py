"""The first stage on the host: shrink a frame, find out whether a shot begins, and how things moved."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

import cv2
import numpy as np

from scenivid.imaging import colour
from scenivid.imaging.colour import RGB_MATRIX
from scenivid.imaging.planes import PlaneMotion, Planes, State, copy_state
from scenivid.imaging.resampling import AREA_FACTOR, resize
from scenivid.machine.lazy import torch
from scenivid.motion.consistency import estimate_motion, working_size
from scenivid.motion.estimators import FlowEstimator
from scenivid.motion.planes import MotionAnalyser
from scenivid.pixels import Clip, Pixels, PlanarImage, StoredClip
from scenivid.stages.analyse.cuts import THUMBNAIL_SIDE, BgrThumbnail
from scenivid.stages.analyse.key_frames import IntervalSelector
from scenivid.stages.analyse.twos import TwosSelector
from scenivid.stages.bars import Letterboxed, clip_luma
from scenivid.stages.frame import Frame, matrix_of, rgb_to_planes, with_state
from scenivid.stages.plan import Plan

if TYPE_CHECKING:
    from torch import Tensor


class Analyse:
    """Shrink a frame, find out whether a shot begins, and how things moved."""

    name, workers = "analyse", 1

    def __init__(
        self, plan: Plan, estimator: FlowEstimator | None, device: torch.device | str = "cpu"
    ) -> None:
        """`device`: the estimator's."""
        self._plan = plan
        self._motion: MotionAnalyser | _FieldMotion | None = None
        if plan.twos:
            self._motion = TwosSelector(*plan.small)
        elif plan.key_frames > 1:
            self._motion = IntervalSelector(*plan.small, plan.key_frames, plan.own)
        elif plan.reuse is not None:
            self._motion = MotionAnalyser(*plan.small, effort=plan.reuse.effort)
        elif plan.consistency > 0:
            name = "none" if estimator is None else estimator.name
            known = name in ("none", "dis")
            self._motion = MotionAnalyser(*plan.small, name) if known else _FieldMotion(estimator, device)

    def __call__(self, frame: Frame) -> Frame:
        rgb, planes, guide = self._shrunk(frame.source)
        shots = self._plan.shots
        seen = shots.look(_thumbnail(planes, matrix_of(self._plan)), clip_luma(frame.source))
        if seen.bars:
            barred = Letterboxed(frame.source, seen.bars)
            frame = replace(frame, source=barred.picture, letterboxed=(barred,))
            rgb, planes, guide = self._shrunk(frame.source)
        edges, cut = shots.segment(frame.segment.mark, seen), seen.cut
        done = replace(frame, segment=edges, rgb=rgb, planes=planes, guide=guide, cut=cut)
        if isinstance(self._motion, IntervalSelector | TwosSelector):
            sought = self._motion.seek(planes, cut, edges.ends, frame.source.pts[0])
            done = replace(done, sought=sought, motion=sought.motion)
            if done.skipped:
                return replace(done, rgb=None, planes=None)
        elif self._motion is not None:
            done = replace(done, motion=self._motion.step(planes, cut))
        return with_state(done, self)

    def _shrunk(self, source: Clip | StoredClip) -> tuple[PlanarImage | None, Planes, colour.Plane]:
        """RGB, planes of the result's matrix, and luma of the source's own, at the painting size."""
        small = self._plan.small
        if isinstance(source, StoredClip):
            matrix = matrix_of(self._plan)
            if self._plan.reuse is not None and matrix == colour.MATRICES[source.layout.matrix]:
                planes = _planes(source, small)  # RGB is made later, of the tiles that need it
                return None, planes, planes.luma
            return _shrunk(source, small, matrix)
        rgb = _small_rgb(source.array[0], small)
        planes = rgb_to_planes(rgb, RGB_MATRIX)
        return rgb, planes, planes.luma

    def state(self) -> object:
        return {} if self._motion is None else copy_state(self._motion.state())

    def restore(self, state: State) -> None:
        if self._motion is not None:
            self._motion.restore(state)


class _FieldMotion:
    """`MotionAnalyser` for any estimator."""

    def __init__(self, estimator: FlowEstimator | None, device: torch.device | str) -> None:
        self._estimator, self._device = estimator, device
        self._last: Tensor | None = None

    def step(self, source: Planes, cut: bool) -> PlaneMotion | None:
        now = torch.from_numpy(colour.to_rgb(source.luma, source.chroma, RGB_MATRIX))[None].clamp_(0, 1)
        before, self._last = self._last, now
        if before is None or cut:
            return None
        with torch.inference_mode():
            motion = estimate_motion(self._estimator, now.to(self._device), before.to(self._device))
        flow = np.ascontiguousarray(motion.flow[0].permute(1, 2, 0).cpu().numpy())
        assumed = None if motion.assumed is None else motion.assumed[0, 0].cpu().numpy()
        return PlaneMotion(flow, motion.confidence[0, 0].cpu().numpy(), assumed)

    def state(self) -> State:
        return {} if self._last is None else {"last": self._last.numpy()}

    def restore(self, state: State) -> None:
        self._last = torch.from_numpy(np.asarray(state["last"], np.float32)) if state else None


def _shrunk(
    source: StoredClip, size: tuple[int, int], matrix: colour.Matrix
) -> tuple[PlanarImage, Planes, colour.Plane]:
    """RGB, planes of `matrix`, and luma of the source's own matrix, at the painting size."""
    own, planes = colour.MATRICES[source.layout.matrix], _planes(source, size)
    chroma = planes.chroma if source.luma.shape[1:] == size else chroma_at(source, size)
    rgb = colour.to_rgb(planes.luma, chroma, own, clamped=True)
    return rgb, planes if matrix == own else rgb_to_planes(rgb, matrix), planes.luma


def _planes(source: StoredClip, size: tuple[int, int]) -> Planes:
    luma = colour.to_values(_resized(source.luma[0], size), colour.levels(source.layout.full_range)[0])
    return Planes(luma, chroma_at(source, (size[0] // 2, size[1] // 2)))


def chroma_at(source: StoredClip, size: tuple[int, int]) -> colour.Plane:
    """Cb and Cr of a frame at a height and width, [2, h, w]."""
    values = np.empty((2, *size), np.float32)
    for plane, out in zip(source.chroma[0], values, strict=True):
        colour.to_values(_resized(plane, size), colour.levels(source.layout.full_range)[1], out)
    return values


def _small_rgb(planes: Pixels, size: tuple[int, int]) -> PlanarImage:
    """`stages.finish.tensors.downscale` of one frame, [3, H, W], as an array."""
    small = np.empty((3, *size), np.float32)
    for plane, out in zip(planes, small, strict=True):
        np.multiply(_resized(plane, size), np.float32(1 / np.iinfo(planes.dtype).max), out=out)
    return small


def _thumbnail(planes: Planes, matrix: colour.Matrix) -> BgrThumbnail:
    """What the cut detector looks at."""
    size = working_size(planes.luma.shape[0], planes.luma.shape[1], THUMBNAIL_SIDE)
    luma, *chroma = (resize(plane, size) for plane in (planes.luma, *planes.chroma))
    rgb = colour.to_rgb(luma, np.stack(chroma), matrix, clamped=True)
    return np.asarray(cv2.merge([cv2.convertScaleAbs(plane, alpha=255) for plane in rgb[::-1]]), np.uint8)


def _resized(plane: colour.Plane, size: tuple[int, ...]) -> colour.Plane:
    """As `plane_tools.resize`, but at once: its steps lose detail of frames that are painted at a third."""
    if plane.shape == size:
        return plane
    much_smaller = AREA_FACTOR * size[0] <= plane.shape[0]
    how = cv2.INTER_AREA if much_smaller else cv2.INTER_LINEAR
    return cv2.resize(plane, (size[1], size[0]), interpolation=how)

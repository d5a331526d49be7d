"""The backend for GPUs: batches of float RGB tensors on one device. See `Backend` for the operations.

On CUDA, each stage has its own stream, and copies go through pinned memory, so the host doesn't wait.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterable, Sequence
from dataclasses import dataclass, replace
from math import prod
from operator import itemgetter
from typing import cast

import numpy as np
import torch
from torch import Tensor

from scenivid.anime.drawing.colours import Drawing
from scenivid.imaging.fields import Field, resize_to, split
from scenivid.imaging.ink import compose
from scenivid.imaging.planes import Plane
from scenivid.imaging.tensors import resize_area, sample_border, sampling_grid
from scenivid.imaging.trees import Tree, leaves, map_leaves, with_leaves
from scenivid.machine.transfers import download, record_event, upload
from scenivid.motion.consistency import Motion, estimate_motion
from scenivid.motion.dis import Dis, Effort
from scenivid.motion.entering import find_entered
from scenivid.motion.estimators import FlowEstimator
from scenivid.motion.warp import resize_flow
from scenivid.pixels import Clip, Layout, PlanarImage, StoredClip, luma, to_float, to_pixels
from scenivid.stages.backend import Warp
from scenivid.stages.batches import Batch, group_frames
from scenivid.stages.deflicker.tensors import DeflickerState, deflicker
from scenivid.stages.finish.tensors import downscale, finish
from scenivid.stages.formats import FULL_SIZE_PIXELS, FrameFormat, with_pixels
from scenivid.stages.shots import ShotTracker
from scenivid.styles.interface import StyleState, Stylizer
from scenivid.video.yuv_tensors import rgb_to_yuv420


@dataclass(eq=False)
class TensorBackend:
    """The `Backend` for a `Batch`. It also runs on the CPU, where it serves as the reference."""

    format: FrameFormat
    shots: ShotTracker
    device: torch.device
    batch_size: int
    tile: int | None = None
    """Side of the tiles in which the model runs, in pixels; None for whole frames."""
    max_active: int | None = None
    output_layout: Layout | None = None
    """If set, results are converted to YUV on the device, unless the host must add bars or apply alpha."""

    def split(self, clips: Iterable[Clip | StoredClip], first: int) -> Generator[Batch, None, None]:
        return group_frames(clips, first, self.batch_size, self.shots)

    def wrap(self, stage: Callable[[Batch], Batch]) -> Callable[[Batch], Batch]:
        return _on_own_stream(stage, self.device) if self.device.type == "cuda" else stage

    def wait(self, part: Batch) -> None:
        if part.ready is not None:
            part.ready.synchronize()

    @torch.inference_mode()
    def prepare(self, part: Batch) -> Batch:
        pixels = upload(part.source.pixels, self.device)  # `split` has found the cuts and bars
        small = [downscale(pixels[frames], self.format.inference_size) for frames in self._chunks(part)]
        return replace(part, pixels=pixels, rgb=torch.cat(small))

    def motion_analyser(self, estimator: FlowEstimator | None, effort: Effort) -> _BatchMotion:
        is_sharp = isinstance(estimator, Dis) and effort is Effort.SHARP
        return _BatchMotion(Dis(effort) if is_sharp else estimator)

    @torch.inference_mode()
    def estimate_motion(self, part: Batch, analyser: _BatchMotion) -> Motion:
        assert part.rgb is not None
        return analyser.step(part.rgb)

    def upload(self, images: Sequence[PlanarImage]) -> Tensor:
        return upload(torch.from_numpy(np.stack(images)), self.device)

    @torch.inference_mode()
    def stylize(
        self, part: Batch, frames: slice, stylizer: Stylizer, state: StyleState | None
    ) -> tuple[Tensor, StyleState | None] | None:
        content = part.rgb if part.stylized is None else part.stylized
        assert content is not None
        output, state = stylizer.translate(content[frames], part.cuts[frames], state, self.tile)
        output = output.float()  # a sum in fp16 would overflow
        return (output, state) if bool(torch.isfinite(output.sum())) else None

    @torch.inference_mode()
    def with_stylized(self, part: Batch, outputs: Sequence[Tensor | None]) -> Batch:
        assert part.rgb is not None
        template = next((output for output in outputs if output is not None), part.rgb[:1])
        frames = [torch.zeros_like(template) if output is None else output for output in outputs]
        return replace(part, stylized=frames[0] if len(frames) == 1 else torch.cat(frames))

    with_deflickered = with_stylized

    @torch.inference_mode()
    def thumbnails(self, part: Batch, size: tuple[int, int]) -> list[tuple[PlanarImage, PlanarImage]]:
        assert part.rgb is not None and part.stylized is not None
        small = resize_area(torch.cat([part.rgb, part.stylized[:, :3]]), size).cpu().numpy()
        return list(zip(*np.split(small, 2), strict=True))

    @torch.inference_mode()
    def blend_source(self, part: Batch, masks: Sequence[Plane | None]) -> Batch:
        assert part.rgb is not None and part.stylized is not None
        frames = []
        for source, frame, mask in zip(part.rgb, part.stylized, masks, strict=True):
            if mask is not None:
                weight = torch.from_numpy(mask).to(self.device)
                frame = torch.cat((torch.lerp(frame[:3], source, weight), frame[3:] * (1 - weight)))
            frames.append(frame)
        return replace(part, stylized=torch.stack(frames))

    @torch.inference_mode()
    def deflicker(
        self, part: Batch, index: int, history: DeflickerState | None, consistency: float, sensitive: bool
    ) -> tuple[Tensor, DeflickerState]:
        assert part.rgb is not None and part.stylized is not None and part.motion is not None
        frame = slice(index, index + 1)
        return deflicker(
            part.rgb[frame],
            part.stylized[frame],
            history,
            part.motion.at(index),
            consistency,
            sensitive=sensitive,
        )

    def unstack(self, fields: Tree) -> list[Tree]:
        return [map_leaves(itemgetter(slice(n, n + 1)), fields) for n in range(len(leaves(fields)[0]))]

    def stack(self, frames: Sequence[Tree]) -> Tree:
        return map_leaves(lambda *fields: torch.cat(fields), *frames)

    def source_luma(self, part: Batch) -> Field:
        assert part.rgb is not None
        return luma(part.rgb)

    def drawing(self, part: Batch) -> Drawing | None:
        assert part.stylized is not None
        return Drawing.from_rgb(part.stylized) if part.stylized.shape[1] > 3 else None

    def with_drawing(self, part: Batch, drawing: Drawing) -> Batch:
        return replace(part, stylized=cast(Tensor, drawing.rgb()), strokes=cast(Tensor, drawing.line))

    def warper(self, part: Batch, size: Sequence[int]) -> Warp:
        assert part.motion is not None
        grid = sampling_grid(resize_flow(part.motion.flow, (size[0], size[1])))

        def warp(fields: Tree, frames: slice) -> Tree:
            return with_leaves(fields, split(sample_border(torch.cat(leaves(fields), 1), grid[frames])))

        return warp

    def entered(self, part: Batch, size: Sequence[int]) -> Field:
        assert part.motion is not None
        flow = resize_flow(part.motion.flow, (size[0], size[1]))
        margins = part.margins
        if len(set(margins)) == 1:
            return find_entered(flow, margins[0])
        return torch.stack([find_entered(one, bars) for one, bars in zip(flow, margins, strict=True)])

    def save_history(self, history: DeflickerState | None) -> object:
        return history

    def load_history(self, saved: DeflickerState | None, consistency: float) -> DeflickerState | None:
        return saved

    @torch.inference_mode()
    def finish(self, part: Batch, blend: float, ink: float) -> Batch:
        depth = self.format.depth or np.uint8
        dtype = torch.uint8 if depth is np.uint8 else torch.uint16
        pixels = torch.empty((len(part.source), 3, *self.format.size), dtype=dtype, device=self.device)
        for frames in self._chunks(part):
            pixels[frames] = to_pixels(self._finish_frames(part, frames, blend, ink), dtype)
        if self.output_layout is None or any(part.letterboxed) or part.source.opacity is not None:
            result: Clip | StoredClip = with_pixels(part.source, download(pixels).numpy(), depth)
        else:
            chunks = [rgb_to_yuv420(pixels[frames], self.output_layout) for frames in self._chunks(part)]
            y, cbcr = (download(torch.cat(planes)).numpy() for planes in zip(*chunks, strict=True))
            result = StoredClip(y, cbcr, self.output_layout, part.source.pts, part.source.durations)
        return replace(part, pixels=None, rgb=None, stylized=None, strokes=None, result=result)

    def _chunks(self, part: Batch) -> list[slice]:
        """The frames that are processed together at the output size, where a whole batch needs gigabytes."""
        step = max(1, FULL_SIZE_PIXELS // prod(self.format.size))
        return [slice(start, start + step) for start in range(0, len(part.source), step)]

    def _finish_frames(self, part: Batch, frames: slice, blend: float, ink: float) -> Tensor:
        assert part.pixels is not None and part.rgb is not None and part.stylized is not None
        source, image = to_float(part.pixels[frames]), part.stylized[frames, :3]
        line = part.stylized[frames, 3:] if part.strokes is None else part.strokes[frames]
        has_lines = line.shape[1] > 0 and ink > 0
        if self.format.upscales:
            image = finish(image, luma(part.rgb[frames]), luma(source), line if has_lines else None, ink)
        else:
            image = resize_to(image, self.format.size)
            if has_lines:
                image = compose(image, resize_to(line, self.format.size), ink)
        if blend < 1:
            image = torch.lerp(source, image, blend)
        for index in range(len(image)):
            if frames.start + index in part.failed:
                image[index] = source[index]
        return image


class _BatchMotion:
    """Keeps the last frame of a batch, to which the first frame of the next one is compared."""

    def __init__(self, estimator: FlowEstimator | None) -> None:
        self._estimator = estimator
        self._last: Tensor | None = None

    def step(self, frames: Tensor) -> Motion:
        previous = torch.cat([frames[:1] if self._last is None else self._last, frames[:-1]])
        self._last = frames[-1:].clone()  # a view would keep the whole batch
        return estimate_motion(self._estimator, frames, previous)

    def state(self) -> Tensor | None:
        return self._last

    def restore(self, state: Tensor | None) -> None:
        self._last = state


def _on_own_stream(stage: Callable[[Batch], Batch], device: torch.device) -> Callable[[Batch], Batch]:
    """Run a stage on a new CUDA stream. The stream waits for the previous stage; the host does not."""
    stream = torch.cuda.Stream(device)  # type: ignore[no-untyped-call]
    stream.wait_stream(torch.cuda.current_stream(device))  # which has converted the weights

    def run(batch: Batch) -> Batch:
        with torch.cuda.stream(stream):
            if batch.ready is not None:
                stream.wait_event(batch.ready)
            for tensor in batch.tensors():
                if tensor.is_cuda:  # or the allocator could reuse its memory while this stream still reads it
                    tensor.record_stream(stream)
            return replace(stage(batch), ready=record_event(device))

    return run

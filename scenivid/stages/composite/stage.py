"""The compositing stage. It runs on the host for single frames and for CUDA batches alike."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any

import numpy as np

from scenivid.effects.canvas import Canvas
from scenivid.effects.layers import drawing_layers, face_models, masking_layers, texture_layers
from scenivid.effects.outcomes import Outcomes
from scenivid.effects.scene import ANALYSIS_SIDE, Layer, Scene, StatefulLayer
from scenivid.effects.settings import Effects
from scenivid.imaging.letterbox import Bars
from scenivid.imaging.tensors import enlarge
from scenivid.motion.consistency import Motion, working_size
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.motion.warp import resize_flow
from scenivid.pixels import Clip, StoredClip
from scenivid.stages.bars import Letterboxed
from scenivid.stages.deflicker.tensors import DEFAULT_CONSISTENCY
from scenivid.stages.formats import convert_format
from scenivid.stages.frame import Frame
from scenivid.stages.pipeline import Closeable

if TYPE_CHECKING:
    from scenivid.stages.batches import Batch
    from scenivid.stages.composite.overlay import Overlay

_FULL_FROM = 0.5
"""`--strength` from which skies, faces and glow are opaque. Textures fade over the whole range."""


class Composite:
    """Apply the layers to finished frames."""

    name, workers = "composite", 1

    def __init__(
        self,
        effects: Effects,
        strength: float,
        notes: list[str],
        mask: Layer | None = None,
        overlay: Overlay | None = None,
        ink: float | None = None,
        consistency: float = DEFAULT_CONSISTENCY,
        pixel_aspect: float = 1.0,
        outcomes: Outcomes | None = None,
    ) -> None:
        """Load what the layers need.

        Args:
            mask: a last layer that applies `effects.mask`.
            overlay: transparent keyframes, which lie on top of all that is drawn.
            ink, consistency: the options of those names, which textures follow too.
            pixel_aspect, outcomes: as in `Scene`.

        Raises:
            InputError: a sky file can't be used.
            CheckpointError: a model can't be loaded.
        """
        faces = face_models(notes) if effects.faces > 0 else None
        self.has_face_models = faces is not None
        self._drawing = drawing_layers(effects, faces)
        self._masking = masking_layers(effects, self._drawing)
        self._textures = texture_layers(effects, 1.0 if ink is None else ink, consistency)
        if mask is not None:
            self._masking.append(mask)
        self._strength = strength
        self._tracks = effects.follow_motion
        self._reads_source = self._tracks or mask is not None or overlay is not None
        self._overlay = overlay
        self._pixel_aspect, self._outcomes = pixel_aspect, outcomes or Outcomes()
        self._started = False

    def __call__(self, part: Frame | Batch) -> Frame | Batch:
        if isinstance(part, Frame) and part.skipped:
            return part
        if isinstance(part, Frame):
            assert part.result is not None
            motion = part.step_motion or part.motion
            done = self._frame(part.source, part.result, part.cut, part.number, motion, *part.letterboxed)
            part = replace(part, result=done)
        else:
            part = replace(part, result=self._batch(part))
        return replace(part, segment=part.segment.with_state(self.name, self.state))

    def state(self) -> object:
        layers = *self._drawing, *self._textures, *self._masking
        states = [layer.state() if isinstance(layer, StatefulLayer) else None for layer in layers]
        return self._started or None, states

    def restore(self, state: tuple[object, list[Any]]) -> None:
        self._started = state[0] is not None  # earlier releases saved the previous frame here
        for layer, saved in zip((*self._drawing, *self._textures, *self._masking), state[1], strict=True):
            if isinstance(layer, StatefulLayer):
                layer.restore(saved)

    def close(self) -> None:
        """Close the files that layers have open."""
        for layer in self._masking:
            if isinstance(layer, Closeable):
                layer.close()

    def _batch(self, batch: Batch) -> Clip:
        result = batch.result
        assert result is not None
        if batch.ready is not None:
            batch.ready.synchronize()  # the finished pixels are copied to the host asynchronously
        pixels, opacities = np.empty_like(result.array), []
        motion = (batch.step_motion or batch.motion) if self._tracks else None
        motions = [None] * len(pixels) if motion is None else _download(motion)
        for index, (cut, letterboxed) in enumerate(zip(batch.cuts, batch.letterboxed, strict=True)):
            source, styled = (clip.part(index, index + 1) for clip in (batch.source, result))
            done = self._frame(source, styled, cut, batch.number + index, motions[index], letterboxed)
            assert isinstance(done, Clip)
            pixels[index] = done.array[0]
            if done.opacity is not None:
                opacities.append(done.opacity)
        return Clip(pixels, result.pts, result.durations, np.concatenate(opacities) if opacities else None)

    def _frame(
        self,
        source: Clip | StoredClip,
        styled: Clip | StoredClip,
        cut: bool,
        number: int,
        motion: PlaneMotion | None,
        letterboxed: Letterboxed | None = None,
    ) -> Clip | StoredClip:
        if self._masking and isinstance(styled, StoredClip):  # mixing needs one colour matrix
            source = convert_format(source, None, styled.layout)
        cut, self._started = cut or not self._started, True
        result = Canvas.of(styled)
        scene = Scene(
            Canvas.of(source) if self._reads_source else result,
            result,
            cut=cut,
            time_s=source.pts[0],
            number=number,
            bars=letterboxed.bars if letterboxed else Bars(),
            motion=None if cut else motion,
            pixel_aspect=self._pixel_aspect,
            outcomes=self._outcomes,
        )
        _draw(scene, self._drawing, min(1.0, self._strength / _FULL_FROM))
        _draw(scene, self._textures, self._strength)
        if self._overlay is not None:
            if self._overlay.alone:
                scene = replace(scene, result=replace(scene.result, alpha=np.empty_like(scene.result.luma)))
            self._overlay(scene)
        for layer in self._masking:
            layer(scene)
        return scene.result.as_clip(styled)


def _draw(scene: Scene, layers: list[Layer], opacity: float) -> None:
    plain = scene.result.copy() if layers and opacity < 1 else None
    for layer in layers:
        layer(scene)
    if plain is not None:
        scene.result.mix(plain, 1.0 - opacity)


def _download(motion: Motion) -> list[PlaneMotion]:
    """Copy a batch's motion to the host, at about the size at which it was estimated."""
    size = working_size(motion.flow.shape[2], motion.flow.shape[3], ANALYSIS_SIDE)
    flows = resize_flow(motion.flow, size).permute(0, 2, 3, 1).contiguous().cpu().numpy()
    confidences = enlarge(motion.confidence, size)[:, 0].cpu().numpy()
    assumed = (
        [None] * len(flows) if motion.assumed is None else enlarge(motion.assumed, size)[:, 0].cpu().numpy()
    )
    return [PlaneMotion(*fields) for fields in zip(flows, confidences, assumed, strict=True)]

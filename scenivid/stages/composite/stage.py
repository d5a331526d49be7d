"""The compositing stage. It takes single frames and CUDA batches alike, and draws frame by frame."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from contextvars import copy_context
from dataclasses import replace
from itertools import accumulate
from typing import TYPE_CHECKING, Any

import cv2
import numpy as np

from scenivid.effects.layers import LayerContext, create_layers
from scenivid.effects.outcomes import Outcomes
from scenivid.effects.scene import Layer, Scene, StatefulLayer
from scenivid.effects.settings import Effects, Phase
from scenivid.effects.turns import Turn
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.planes import Plane
from scenivid.pixels import Clip, StoredClip
from scenivid.stages.deflicker.formulas import DEFAULT_CONSISTENCY
from scenivid.stages.finish.planes import size_for_inference
from scenivid.stages.formats import concatenate_clips, convert_format
from scenivid.stages.frame import Frame, with_decided, with_state
from scenivid.stages.pipeline import Closeable, PooledStage, Product
from scenivid.stages.stylize.fetch import render_within_bars

if TYPE_CHECKING:
    from scenivid.effects.sky.fades import LaterFrames
    from scenivid.effects.sky.layer import SkyState
    from scenivid.keyframe_rendering.renderer import KeyframeRenderer
    from scenivid.perception.scene_model import SceneModel
    from scenivid.stages.batches import Batch

_FULL_FROM = 0.5
"""`--strength` from which skies, faces and glow are opaque. Textures fade over the whole range."""


class Overlay:
    """Lay tracked keyframes with transparency over the result, or replace the result with them."""

    def __init__(self, keyframes: KeyframeRenderer, opacity: float, alone: bool) -> None:
        """If `alone` is true, the output consists of the paint with its alpha channel."""
        self._keyframes = keyframes
        self._opacity = opacity
        self.alone = alone

    def __call__(self, scene: Scene, /) -> None:
        height, width = size = scene.source.size
        rgb = scene.source.read(size=size_for_inference(height, width, self._keyframes.short_side))
        layer = render_within_bars(self._keyframes, np.moveaxis(rgb, 2, 0), scene.time_s, scene.bars, size)
        *colours, alpha = (
            cv2.resize(plane, (width, height), interpolation=cv2.INTER_LINEAR) for plane in layer
        )
        if scene.result.alpha is not None:
            np.multiply(alpha, self._opacity, out=scene.result.alpha)
        left, top, across, down = cv2.boundingRect((alpha > 0).view(np.uint8))
        if across:
            box = np.s_[top : top + down, left : left + across]
            straight = np.dstack([plane[box] for plane in colours]) / np.maximum(alpha[box], 1e-6)[..., None]
            # With straight alpha, the colour is pure paint wherever there is any.
            cover = np.sign(alpha[box]) if self.alone else alpha[box] * np.float32(self._opacity)
            scene.result.over((left, top, left + across, top + down), np.minimum(straight, 1), cover)


class Composite(PooledStage):
    """Apply the layers to finished frames, several at once. The result doesn't depend on how many."""

    name = "composite"
    provides: Product = "composited"
    needs: tuple[Product, ...] = ("result",)
    uses = ("matte", "overlays", "persons", "corrected")

    def __init__(
        self,
        effects: Effects,
        strength: float,
        mask: Layer | None = None,
        overlay: Overlay | None = None,
        ink: float | None = None,
        consistency: float = DEFAULT_CONSISTENCY,
        pixel_aspect: float = 1.0,
        outcomes: Outcomes | None = None,
        workers: int = 1,
        batch_workers: int = 1,
        first_sky: SkyState | None = None,
        face_models_note: str | None = None,
        later_frames: LaterFrames | None = None,
        device: str | None = None,
        scene_model: SceneModel | None = None,
        cuts_out: bool = False,
    ) -> None:
        """Load what the layers need.

        Args:
            mask: a last layer that applies `effects.mask`.
            overlay: transparent keyframes, which lie on top of all that is drawn.
            ink, consistency: the options of those names, which textures follow too.
            pixel_aspect, outcomes: as in `Scene`.
            workers: the number of single frames that are composited at once.
            batch_workers: the same for the frames of a batch.
            first_sky, face_models_note, later_frames, scene_model: as in `LayerContext`.
            device: the CUDA device on which the sky and the glow are drawn; None for the host.
            cuts_out: masks make the frame transparent, instead of restoring the source.

        Raises:
            InputError: a sky file can't be used.
            CheckpointError: a model can't be loaded.
        """
        context = LayerContext(
            1.0 if ink is None else ink, consistency, first_sky, face_models_note, later_frames, scene_model
        )
        self._drawing = create_layers(effects, Phase.DRAWING, context)
        self._textures = create_layers(effects, Phase.TEXTURE, context)
        self._masking = create_layers(effects, Phase.MASKING, context)
        if mask is not None:
            self._masking.append(mask)
        self.device = device if effects.sky or effects.glow else None
        self._strength = strength
        self._optional = effects.optional
        self._tracks = effects.follow_motion
        self._reads_source = self._tracks or mask is not None or overlay is not None
        self._overlay = overlay
        self._cuts_out = cuts_out
        self._pixel_aspect = pixel_aspect
        self._outcomes = outcomes or Outcomes()
        self._started = False
        self.workers = workers
        self._batch_workers = batch_workers
        self._last_turn: Turn | None = None
        self._turns: dict[int, tuple[Turn, bool]] = {}
        self._follows_segment = False

    def admit(self, frame: Frame) -> Frame:
        """Give a frame its turn. A frame that follows a segment waits until that segment's state is saved."""
        if not frame.skipped:
            self._last_turn = Turn(self._last_turn)
            self._turns[frame.number] = self._last_turn, self._follows_segment
            self._follows_segment = frame.segment.ends
        return frame

    def __call__(self, part: Frame | Batch) -> Frame | Batch:
        if not isinstance(part, Frame):
            return with_state(replace(part, result=self._batch(part)), self)
        if part.skipped:
            return part
        turn, waits = self._turns.pop(part.number, (Turn(), False))
        try:
            if waits:
                turn.wait_for_earlier_frames()
            decided: dict[str, Any] = {}
            result = self._frame(turn, part, decided)
            return with_state(with_decided(replace(part, result=result), **decided), self)
        finally:
            turn.end()

    def state(self) -> object:
        layers = *self._drawing, *self._textures, *self._masking
        states = [layer.state() if isinstance(layer, StatefulLayer) else None for layer in layers]
        return self._started, states

    def restore(self, state: tuple[bool, list[Any]]) -> None:
        self._started, states = state
        for layer, saved in zip((*self._drawing, *self._textures, *self._masking), states, strict=True):
            if isinstance(layer, StatefulLayer):
                layer.restore(saved)

    def close(self) -> None:
        """Close the files that layers have open, and forget the frames that were never composited."""
        self._last_turn = None
        self._turns = {}
        for layer in self._masking:
            if isinstance(layer, Closeable):
                layer.close()

    def _batch(self, batch: Batch) -> Clip:
        result = batch.result
        assert result is not None
        if batch.ready is not None:
            batch.ready.synchronize()  # the finished pixels are copied to the host asynchronously
        count = len(batch.cuts)
        motions = batch.download_motion() if self._tracks else [None] * count
        lights = batch.download_light()

        def composite(index: int, turn: Turn) -> Any:
            try:
                frame = Frame(
                    source=batch.source.part(index, index + 1),
                    result=result.part(index, index + 1),
                    cut=batch.cuts[index],
                    handover=batch.handovers[index],
                    number=batch.number + index,
                    motion=motions[index],
                    mattes=batch.mattes[index : index + 1],
                    overlays=batch.overlays[index : index + 1],
                    casts=batch.casts[index : index + 1],
                    light=lights[index],
                    letterboxed=tuple(filter(None, [batch.letterboxed[index]])),
                )
                return self._frame(turn, frame, {})
            finally:
                turn.end()

        turns = accumulate(range(count - 1), lambda previous, _: Turn(previous), initial=Turn())
        with ThreadPoolExecutor(self._batch_workers, "scenivid-worker") as pool:
            frames = [pool.submit(copy_context().run, composite, i, turn) for i, turn in enumerate(turns)]
            return concatenate_clips([frame.result() for frame in frames])

    def _frame(self, turn: Turn, frame: Frame, decided: dict[str, Any]) -> Clip | StoredClip:
        source = frame.source
        styled = frame.result
        assert styled is not None
        if self._masking and isinstance(styled, StoredClip):  # mixing needs one colour matrix
            source = convert_format(source, None, styled.layout)
        with turn.in_order("start"):
            cut = frame.cut or not self._started
            self._started = True
        result = self._open(styled)
        overlays = frame.own_overlays
        scene = Scene(
            self._open(source) if self._reads_source else result,
            result,
            cut=cut,
            time_s=source.pts[0],
            number=frame.number,
            bars=frame.bars,
            motion=None if cut else frame.tracking_motion,
            pixel_aspect=self._pixel_aspect,
            outcomes=self._outcomes,
            turn=turn,
            matte=frame.mattes[0] if frame.mattes else None,
            cast=frame.casts[0] if frame.casts else None,
            light=frame.light,
            handover=frame.handover,
            overlays=overlays.opacity if overlays else None,
            optional=self._optional,
            decided=decided,
        )
        _draw(scene, self._drawing, min(1.0, self._strength / _FULL_FROM))
        if self._textures or self._overlay or self._masking:
            scene = scene.to_host()
        _draw(scene, self._textures, self._strength)
        if self._overlay is not None:
            if self._overlay.alone:
                scene = replace(scene, result=replace(scene.result, alpha=np.empty_like(scene.result.luma)))
            self._overlay(scene)
        if self._cuts_out and self._masking and scene.result.alpha is None:
            scene = replace(scene, result=replace(scene.result, alpha=read_alpha(styled)))
        for layer in self._masking:
            layer(scene)
        if scene.result.is_on_host:
            return scene.result.as_clip(styled)
        from scenivid.stages.composite.tensors import download_clip

        assert isinstance(styled, Clip)
        return download_clip(scene.result, styled)

    def _open(self, frame: Clip | StoredClip) -> Canvas:
        if self.device is None:
            return Canvas.of(frame)
        from scenivid.stages.composite.tensors import upload_canvas

        assert isinstance(frame, Clip), "the tensor backend gives RGB to its effects"
        return upload_canvas(frame, self.device)


def read_alpha(frame: Clip | StoredClip) -> Plane:
    assert isinstance(frame, Clip), "a run with alpha passes RGB"
    if frame.opacity is None:
        return np.ones(frame.array.shape[2:], np.float32)
    return np.asarray(frame.opacity[0, 0] / np.iinfo(frame.opacity.dtype).max, np.float32)


def _draw(scene: Scene, layers: list[Layer], opacity: float) -> None:
    plain = scene.result.copy() if layers and opacity < 1 else None
    for layer in layers:
        layer(scene)
    if plain is not None:
        scene.result.mix(plain, 1.0 - opacity)

"""Calls SAM 2.1 (Ravi et al. 2024) as transformers implements it. Only this module imports that package.

The model's session would keep every frame. Each call therefore gets a new one, with the few memories that the
caller has kept.
"""

from __future__ import annotations

import threading
from collections.abc import Sequence
from copy import copy
from dataclasses import dataclass
from functools import cached_property, lru_cache
from importlib import import_module
from math import isqrt
from pathlib import Path
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.errors import CheckpointError, first_line
from scenivid.imaging.planes import Plane
from scenivid.imaging.windows import find_window
from scenivid.machine.devices import has_native_bf16
from scenivid.machine.lazy import optional_import, torch
from scenivid.objects.selection import Box, Point
from scenivid.weights.catalogue import SAM

Image = NDArray[np.uint8]
"""RGB, [h, w, 3]."""
Mask = NDArray[np.bool_]
Features = dict[str, Any]
"""What the image encoder has computed for a frame. That takes most of a sample's time."""
Memory = dict[str, Any]
"""A frame with the thing's mask, as the model attends to it."""
_Window = tuple[slice, slice]
"""Rows and columns of the model's coarsest features."""

_CPU_SIDE = 448
"""Of the model's square input. Its attention windows tile this size, whereas 512 is padded to 672."""
_SCOUT_SIDE = 224
"""The next smaller one that they tile. It takes less than a third of the time."""
_GPU_SIDE = 1024
_STRIDES = 4, 8, 16
"""Input pixels for each cell of the three levels of features. The logits have the first."""
_MARGIN = 3
"""Cells around a thing in which it is looked for first."""
_LARGEST_WINDOW = 0.75
"""The share of the frame beyond which a window saves too little."""
_FOUND_NEARBY = 3.0
"""The least logit of the thing's presence in a window. With less, the whole frame is searched."""
_MEAN, _DEVIATION = (0.485, 0.456, 0.406), (0.229, 0.224, 0.225)
_SURE = 8.0
"""The logit with which a mask is given as a prompt."""
_CORNER_LABELS = [2, 3]
"""The labels that mark two points as the corners of a box."""


@dataclass(frozen=True, eq=False)
class Guess:
    """One answer of the model."""

    logits: Plane
    """Positive on the thing. They cover the whole frame, but are square."""
    score: float
    """For a prompt, the IoU that the model expects. In tracking, the logit that the thing is present."""


class Sam:
    """The model on one device. It keeps no state."""

    def __init__(self, weights: Path, device: str) -> None:
        from safetensors import SafetensorError
        from safetensors.torch import load_file
        from transformers import Sam2VideoInferenceSession

        self._device = torch.device(device)
        self._dtype = torch.bfloat16 if has_native_bf16(self._device) else torch.float32
        self._side = _CPU_SIDE if self._device.type == "cpu" else _GPU_SIDE
        model = _make_network(self._side)
        try:
            model.load_state_dict(load_file(weights))
        except (OSError, RuntimeError, SafetensorError) as exc:
            raise CheckpointError(f"{weights} can't be loaded ({first_line(exc)}): delete it") from exc
        for layer in model.vision_encoder.modules():
            if isinstance(layer, torch.nn.Linear):  # autocast would convert them for each frame
                layer.to(self._dtype)
        self._model = model.to(self._device)
        self._session_class: Any = Sam2VideoInferenceSession
        self._window_lock = threading.Lock()

    @cached_property
    def scout(self) -> Sam | None:
        """The same weights with a small input, which is enough to rule a frame out. A GPU needs none."""
        return self._share_weights(_SCOUT_SIDE) if self._device.type == "cpu" else None

    def encode(self, image: Image) -> Features:
        square = cv2.resize(image, (self._side, self._side), interpolation=cv2.INTER_AREA)
        pixels = ((square / 255 - _MEAN) / _DEVIATION).astype(np.float32)
        with torch.inference_mode(), self._autocast():
            output = self._model.get_image_features(self._upload(pixels).permute(2, 0, 1)[None])
        positions = output.fpn_position_encoding[-1:]  # those of the finer levels are large, and unused
        return {"vision_feats": output.fpn_hidden_states, "vision_pos_embeds": positions}

    def propose(self, features: Features, points: Sequence[Point], box: Box | None) -> list[Guess]:
        """The three readings of a prompt, from a detail to a whole, and the one for an unambiguous prompt."""
        readings = self._decode(features, points, box, None, is_ambiguous=True)
        return readings + self._decode(features, points, box, None, is_ambiguous=False)

    def outline(self, features: Features, box: Box) -> Guess:
        """The thing that fills a box."""
        return self._decode(features, [], box, None, is_ambiguous=False)[0]

    def refine(self, features: Features, points: Sequence[Point], box: Box | None, mask: Mask) -> Guess:
        """Answer the same prompt again, beginning with a mask of the size of its logits."""
        logits = np.where(mask, _SURE, -_SURE).astype(np.float32)
        return self._decode(features, points, box, self._upload(logits)[None, None], False)[0]

    def remember(self, features: Features, mask: Mask) -> Memory:
        """Encode a frame in which the thing is known to have this mask, of any size."""
        session = self._open_session(features, 0)
        square = cv2.resize(mask.astype(np.float32), (self._side, self._side)) > 0.5
        session.add_mask_inputs(0, 0, self._upload(square)[None, None])
        session.obj_with_new_inputs = [0]
        with self._autocast():
            self._model(session, 0, frame=torch.empty(0))  # the session has the frame's features
        memory: Memory = session.output_dict_per_obj[0]["cond_frame_outputs"][0]
        return memory

    def find(self, features: Features, selected: Memory, recent: Sequence[Memory]) -> Guess:
        """Look for the thing in a frame. `recent` are other samples, with the nearest one last."""
        nearby = self._find_nearby(features, selected, recent) if self._device.type == "cpu" else None
        return nearby or self._track(features, selected, recent)

    def _find_nearby(self, features: Features, selected: Memory, recent: Sequence[Memory]) -> Guess | None:
        """Look only around the recent masks; None unless the thing is clearly and entirely there.

        Things share a frame's features, but each needs its own attention, whose time grows with the area.
        """
        cells = self._side // _STRIDES[-1]
        own, near = (_bound_masks(memories, cells) for memories in ([selected], recent or [selected]))
        size = [
            max(one.stop - one.start, other.stop - other.start) for one, other in zip(own, near, strict=True)
        ]
        if not recent or size[0] * size[1] > _LARGEST_WINDOW * cells**2:
            return None
        own, near = (_resize_window(window, size, cells) for window in (own, near))
        features = {
            name: [_crop(level, near, cells) for level in levels] for name, levels in features.items()
        }
        recent = [_crop_memory(memory, near, cells) for memory in recent]
        with self._window_lock:
            _set_window(self._windowed._model, size)
            guess = self._windowed._track(features, _crop_memory(selected, own, cells), recent)
        scale = _STRIDES[-1] // _STRIDES[0]
        padding = [(scale * part.start, scale * (cells - part.stop)) for part in near]
        logits = np.pad(guess.logits, padding, constant_values=-_SURE)
        is_cut_off = np.count_nonzero(np.pad(guess.logits, padding, "edge") > 0) > np.count_nonzero(
            logits > 0
        )
        return None if is_cut_off or guess.score < _FOUND_NEARBY else Guess(logits, guess.score)

    def _track(self, features: Features, selected: Memory, recent: Sequence[Memory]) -> Guess:
        index = len(recent) + 1
        session = self._open_session(features, index)
        session.output_dict_per_obj[0]["cond_frame_outputs"][0] = selected
        session.output_dict_per_obj[0]["non_cond_frame_outputs"].update(enumerate(recent, 1))
        with self._autocast():
            output = self._model(session, index, frame=torch.empty(0), run_mem_encoder=False)
        return Guess(_download(output.pred_masks[0, 0]), _download(output.object_score_logits).item())

    @cached_property
    def _windowed(self) -> Sam:
        return self._share_weights(self._side)

    def _share_weights(self, side: int) -> Sam:
        other = copy(self)
        other._side, other._model = side, _make_network(side)
        other._model.load_state_dict(self._model.state_dict(), assign=True)
        return other

    def _decode(
        self, features: Features, points: Sequence[Point], box: Box | None, mask: Any, is_ambiguous: bool
    ) -> list[Guess]:
        model = self._model
        places = [*([box[:2], box[2:]] if box else []), *((point.x, point.y) for point in points)]
        labels = [*(_CORNER_LABELS if box else []), *(int(point.adds) for point in points)]
        with torch.inference_mode(), self._autocast():
            *fine, coarse = features["vision_feats"]
            levels = zip(
                [*fine, coarse + model.no_memory_embedding], model.backbone_feature_sizes, strict=True
            )
            *fine, coarse = (level.permute(1, 2, 0).reshape(1, -1, *size) for level, size in levels)
            coordinates = self._upload(np.array([[places]], np.float32) * self._side)
            prompt = model.prompt_encoder(coordinates, self._upload(np.array([[labels]])), None, mask)
            positions = model.get_image_wide_positional_embeddings()
            masks, scores, *_ = model.mask_decoder(coarse, positions, *prompt, is_ambiguous, fine)
        return list(map(Guess, _download(masks[0, 0]), _download(scores[0, 0]).tolist()))

    def _open_session(self, features: Features, index: int) -> Any:
        device = self._device
        session = self._session_class(
            inference_device=device, inference_state_device=device, dtype=torch.float32
        )
        session.obj_id_to_idx(0)
        session.cache.cache_vision_features(index, features)
        return session

    def _autocast(self) -> Any:
        return torch.autocast(self._device.type, torch.bfloat16, enabled=self._dtype != torch.float32)

    def _upload(self, array: NDArray[Any]) -> torch.Tensor:
        return torch.from_numpy(array).to(self._device)


@lru_cache(maxsize=1)
def load_sam(device: str) -> Sam:
    """Load the model once for a process, and download its weights if they are missing.

    Raises:
        DependencyError: the extra `objects` isn't installed.
        CheckpointError: the weights are unavailable.
    """
    from scenivid.weights.download import load_published

    with optional_import("--object", "objects"):
        import_module("torch")
        from transformers import Sam2VideoModel  # noqa: F401
    return load_published(SAM, lambda weights: Sam(weights, device))[1]


def _make_network(side: int) -> Any:
    """The tiny model for a square input, with uninitialized weights."""
    from transformers import Sam2VideoConfig, Sam2VideoModel
    from transformers.initialization import no_init_weights

    config = Sam2VideoConfig(
        image_size=side,
        memory_attention_rope_feat_sizes=[side // 16] * 2,
        prompt_encoder_config={"image_size": side},
        vision_config={"backbone_feature_sizes": [[side // stride] * 2 for stride in _STRIDES]},
    )
    with no_init_weights():
        model: Any = Sam2VideoModel(config)
    return model.eval()


def _set_window(model: Any, size: Sequence[int]) -> None:
    """Let a network track in features of this height and width. Its configuration allows only squares."""
    model.backbone_feature_sizes = [[side * _STRIDES[-1] // stride for side in size] for stride in _STRIDES]
    model.prompt_encoder.image_embedding_size = tuple(size)
    model.config.memory_attention_rope_feat_sizes = size[::-1]
    model.memory_attention.position_ids = model.memory_attention.precompute_positions(model.config)


def _bound_masks(memories: Sequence[Memory], cells: int) -> _Window:
    """The window around their masks, with its margin."""
    masks = np.any([_download(memory["pred_masks"][0, 0]) > 0 for memory in memories], 0)
    rows, columns = find_window(masks.reshape(cells, -1, cells, len(masks) // cells).any((1, 3)), _MARGIN)
    return slice(rows.start, min(rows.stop, cells)), slice(columns.start, min(columns.stop, cells))


def _resize_window(window: _Window, size: Sequence[int], cells: int) -> _Window:
    """Keep its centre, as far as the frame allows."""
    centred = ((part.start + part.stop - side) // 2 for part, side in zip(window, size, strict=True))
    top, left = (min(max(start, 0), cells - side) for start, side in zip(centred, size, strict=True))
    return slice(top, top + size[0]), slice(left, left + size[1])


def _crop(tokens: torch.Tensor, window: _Window, cells: int) -> torch.Tensor:
    """Cut a window out of square features of any level, [h * w, 1, c]."""
    scale = isqrt(len(tokens)) // cells
    return tokens.reshape(cells, scale, cells, scale, 1, -1)[window[0], :, window[1]].flatten(0, 3)


def _crop_memory(memory: Memory, window: _Window, cells: int) -> Memory:
    return memory | {
        name: _crop(memory[name], window, cells) for name in ("maskmem_features", "maskmem_pos_enc")
    }


def _download(tensor: torch.Tensor) -> Plane:
    return np.asarray(tensor.float().cpu().numpy())

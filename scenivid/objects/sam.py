"""Calls SAM 2.1 (Ravi et al. 2024) as transformers implements it. Only this module imports that package.

The model's session would keep every frame. Each call therefore gets a new one, with the few memories that the
caller has kept.
"""

from __future__ import annotations

from collections.abc import Sequence
from copy import copy
from dataclasses import dataclass
from functools import cached_property, lru_cache
from importlib import import_module
from pathlib import Path
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.errors import CheckpointError, first_line
from scenivid.imaging.planes import Plane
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

_CPU_SIDE = 448
"""Of the model's square input. Its attention windows tile this size, whereas 512 is padded to 672."""
_SCOUT_SIDE = 224
"""The next smaller one that they tile. It takes less than a third of the time."""
_GPU_SIDE = 1024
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

    @cached_property
    def scout(self) -> Sam | None:
        """The same weights with a small input, which is enough to rule a frame out. A GPU needs none."""
        if self._device.type != "cpu":
            return None
        scout = copy(self)
        scout._side, scout._model = _SCOUT_SIDE, _make_network(_SCOUT_SIDE)
        scout._model.load_state_dict(self._model.state_dict(), assign=True)
        return scout

    def encode(self, image: Image) -> Features:
        square = cv2.resize(image, (self._side, self._side), interpolation=cv2.INTER_AREA)
        pixels = ((square / 255 - _MEAN) / _DEVIATION).astype(np.float32)
        with torch.inference_mode(), self._autocast():
            output = self._model.get_image_features(self._upload(pixels).permute(2, 0, 1)[None])
        return {"vision_feats": output.fpn_hidden_states, "vision_pos_embeds": output.fpn_position_encoding}

    def propose(self, features: Features, points: Sequence[Point], box: Box | None) -> list[Guess]:
        """The three readings of a prompt, from a detail to a whole, and the one for an unambiguous prompt."""
        readings = self._decode(features, points, box, None, is_ambiguous=True)
        return readings + self._decode(features, points, box, None, is_ambiguous=False)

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
        return self._run(session, 0, "cond_frame_outputs")

    def find(self, features: Features, selected: Memory, recent: Sequence[Memory]) -> tuple[Guess, Memory]:
        """Look for the thing in a frame. `recent` are the preceding samples, with the nearest one last."""
        index = len(recent) + 1
        session = self._open_session(features, index)
        session.output_dict_per_obj[0]["cond_frame_outputs"][0] = selected
        session.output_dict_per_obj[0]["non_cond_frame_outputs"].update(enumerate(recent, 1))
        memory = self._run(session, index, "non_cond_frame_outputs")
        score = _download(memory["object_score_logits"]).item()
        return Guess(_download(memory["pred_masks"][0, 0]), score), memory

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

    def _run(self, session: Any, index: int, kind: str) -> Memory:
        with self._autocast():
            self._model(session, index, frame=torch.empty(0))  # the session has the frame's features
        memory: Memory = session.output_dict_per_obj[0][kind][index]
        return memory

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
        vision_config={"backbone_feature_sizes": [[side // stride] * 2 for stride in (4, 8, 16)]},
    )
    with no_init_weights():
        model: Any = Sam2VideoModel(config)
    return model.eval()


def _download(tensor: torch.Tensor) -> Plane:
    return np.asarray(tensor.float().cpu().numpy())

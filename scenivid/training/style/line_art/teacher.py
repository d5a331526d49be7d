"""Turns a photograph into line art over simplified colours.

A pencil sketch is traced into strokes, and each stroke is kept or dropped by its salience, so lines are long
and have a clean width. Detections of people, faces and nature only raise or lower the salience.
Lengths are in pixels, for frames with a shorter side of about 540.
"""

from __future__ import annotations

from pathlib import Path

import cv2
import numpy as np
import torch

from scenivid.errors import CheckpointError
from scenivid.imaging.geometry import sample_at
from scenivid.imaging.ramps import smoothstep
from scenivid.machine.cores import Threads
from scenivid.machine.openvino_import import core, cpu_settings
from scenivid.pixels import pad, unpad
from scenivid.styles.checkpoint import load_checkpoint
from scenivid.styles.pyramid.network import Pyramid, UngradedPyramid
from scenivid.styles.zoo import find
from scenivid.training.style.filters import Array, blur, blur_along, domain_transform, kuwahara, orientation
from scenivid.training.style.line_art.strokes import draw_strokes, normals, smooth_along, trace_strokes
from scenivid.training.style.line_art.subjects import Subjects, find_subjects
from scenivid.training.style.recipe import ANCHOR

_GAMMA = 0.6
"""Photographs are brightened for sketching, so that dark skin and clothes get as many lines as light ones."""
_SCALES = {0.9: 0.55, 0.5: 0.6}
"""Weight of the sketch at each scale. The fine one places lines, and the coarse one ignores texture."""
_ACCENT = 0.3
"""Darkness with which chins and lids are added to the sketch."""
_SALIENT = 0.08, 0.11
"""Salience at which a stroke begins to be drawn, and at which it has its full width."""
_LENGTH_GAIN = (6, 16, 40, 120), (0.2, 0.5, 0.95, 1.6)
"""Lengths of strokes, and the factors on their salience."""
_SUBJECT_GAIN = {"silhouette": 4.5, "features": 2.6, "skin": 0.85, "hair": 0.62, "nature": 0.09}
"""Factors on the salience within the masks of `Subjects`."""
_CLUTTER = 0.1
"""Mean darkness of unaligned pencil marks, on the calmer side of a stroke, that halves its salience."""
_WINDING = 0.07
"""Mean curvature, in radians per pixel, that halves it outside people: such strokes trace texture."""
_SIDE = 5
"""Distance from a stroke at which the colours of its two sides are compared."""
_BORDER = 0.035, 0.2
"""Difference between those colours over which a fold comes to count as the border of an object."""
_BORDER_GAIN = 0.45, 1.9
"""Factors on the salience of a fold and of a border."""
_INNER_WIDTH = 1.6
_BORDER_WIDTH = 2.6
_TAPER = 7
_BRUSH_RADIUS = 8
_LEGIBLE = 0.06, 0.13
"""Contrast over which letters, wires and windows come to be spared by the brush."""
_PLAIN = 9, 0.2
"""Sigma and tolerance of the edge-aware blur between the lines."""
_CREASE = cv2.getStructuringElement(cv2.MORPH_ELLIPSE, (7, 7))
"""Dark creases that are narrower than this are replaced by their line, which they would thicken."""
_SMALL_FACE = 24
"""Half the width of a face whose features are too small for landmarks, so its dark accents are kept."""
_CALM = 14, 0.7, 0.22
"""Sigma, tolerance and amount of a blur that lowers the contrast within busy backgrounds."""


class LineArtTeacher:
    """Draws training targets.

    Args:
        sketch: an ONNX model from RGB in 0..1, NCHW with multiples of 4, to one channel in which paper is 1.

    Raises:
        CheckpointError: the sketch model is missing, or doesn't have that interface.
    """

    def __init__(self, sketch: Path) -> None:
        try:
            model = core().read_model(sketch.read_bytes())
            self._sketcher = core().compile_model(model, "CPU", cpu_settings(False, Threads(1, 1, 1)))
            self._sketch(np.zeros((32, 32, 3), np.float32), 1)
        except (OSError, RuntimeError, cv2.error) as exc:
            raise CheckpointError(
                f"sketch: can't run {sketch}; give the path of an ONNX sketch model, such as tiny_lines.onnx"
            ) from exc
        self._painter = load_checkpoint(find(ANCHOR))[0]

    def __call__(self, rgb: Array, _: Array | None = None) -> Array:
        """Return the target, [H, W, 5]: RGB, the outline map and the mask of detail to keep."""
        subjects, bright = find_subjects(rgb), rgb**_GAMMA
        clear = (bright + (blur(bright, 1) - blur(bright, 10)).clip(-0.05, 0.05)).clip(0, 1)
        sketch = np.sum([weight * self._sketch(clear, scale) for scale, weight in _SCALES.items()], 0)
        line = ink_sketch(sketch + _ACCENT * blur(subjects.accents, 1.2), bright, subjects)
        painted, fine = np.dsplit(self._paint(rgb), [3])
        fine = fine[..., 0] * (1 - subjects.face) * (1 - subjects.nature)  # small faces, letters and wires
        detail = np.maximum(subjects.eyes, fine * subjects.skin)
        colours = simplify_colours(painted, line, smoothstep(fine, 0.1, 0.6), subjects)
        return np.dstack([colours, line, detail * (1 - cv2.dilate(line, np.ones((3, 3))))])

    def _sketch(self, rgb: Array, scale: float) -> Array:
        """The darkness of the pencil, [H, W]."""
        size = rgb.shape[1::-1]
        small = cv2.resize(rgb, [4 * round(scale * side / 4) for side in size], interpolation=cv2.INTER_AREA)
        paper = self._sketcher(np.ascontiguousarray(small.transpose(2, 0, 1))[None])[0][0, 0]
        return np.asarray(1 - cv2.resize(paper, size, interpolation=cv2.INTER_CUBIC), np.float32)

    @torch.inference_mode()
    def _paint(self, rgb: Array) -> Array:
        """The ungraded colours of the default style, which paints backgrounds well, and its detail mask."""
        assert isinstance(self._painter, Pyramid)
        image, padding = pad(torch.from_numpy(rgb)[None].permute(0, 3, 1, 2), Pyramid.multiple)
        painted = unpad(UngradedPyramid.forward(self._painter, image), padding)[0, [0, 1, 2, 4]].clamp(0, 1)
        return np.ascontiguousarray(painted.permute(1, 2, 0).numpy())


def ink_sketch(sketch: Array, rgb: Array, subjects: Subjects) -> Array:
    """Choose the salient strokes of a sketch, [H, W], and draw them as an outline map."""
    grey = np.dstack([sketch] * 3)
    smooth = blur_along(blur(sketch, 0.7), orientation(grey, 2).tangent, 1.6)
    ridges = (smooth - 0.9 * blur(smooth, 3.5)).clip(0)
    clutter = blur(sketch.clip(0) * (1 - orientation(grey, 4).coherence) * (1 - subjects.skin), 5)
    salience, colours = ridges.copy(), blur(rgb, 2)
    for name, gain in _SUBJECT_GAIN.items():
        salience *= gain ** getattr(subjects, name)
    figure, drawn = np.maximum(subjects.silhouette, subjects.skin), []
    for stroke in trace_strokes(ridges):
        across, length = _SIDE * normals(stroke), len(stroke)
        step = sample_at(colours, stroke + across) - sample_at(colours, stroke - across)
        step = smooth_along(step, 8)
        border = smoothstep(np.abs(step).max(1) + np.ptp(step, axis=1), *_BORDER)
        crowded = np.minimum(*(sample_at(clutter, stroke + side * across) for side in (-2, 2)))
        bend = np.linalg.norm(np.gradient(normals(stroke), axis=0), axis=1)
        winding = smooth_along(bend, 16) * (1 - sample_at(figure, stroke))
        score = (
            sample_at(salience, stroke)
            * np.interp(border, (0, 1), _BORDER_GAIN)
            / (1 + (crowded / _CLUTTER) ** 2 + (winding / _WINDING) ** 4)
        )
        weight = smoothstep(smooth_along(score, 14) * float(np.interp(length, *_LENGTH_GAIN)), *_SALIENT)
        weight *= 1 - smooth_along(sample_at(subjects.face * (1 - subjects.silhouette), stroke), 2)
        heavy = np.maximum(0.6 * border, smooth_along(sample_at(subjects.silhouette, stroke), 6))
        from_end = np.minimum(np.arange(length), np.arange(length)[::-1])
        taper = np.maximum(np.sqrt((from_end + 1) / _TAPER).clip(0, 1), heavy)
        drawn.append((stroke, weight * taper * np.interp(heavy, (0, 1), (_INNER_WIDTH, _BORDER_WIDTH))))
    return draw_strokes(drawn, sketch.shape)


def simplify_colours(painted: Array, line: Array, detail: Array, subjects: Subjects) -> Array:
    """Remove wrinkles, stubble and weave from people, and paint the rest in broad patches."""
    small_faces = subjects.skin * (1 - smoothstep(blur(subjects.skin, _SMALL_FACE), 0.45, 0.7))
    accents = smoothstep(cv2.dilate((blur(painted, 3) - painted).max(2), np.ones((3, 3))), 0.01, 0.04)
    kept = np.maximum.reduce([subjects.features, subjects.brows, detail, small_faces * accents])
    inked = smoothstep(blur(line, 2), 0.02, 0.2) * (0.25 + 0.6 * subjects.person) * (1 - subjects.skin)
    filled = _mix(painted, np.asarray(cv2.morphologyEx(painted, cv2.MORPH_CLOSE, _CREASE)), inked)
    guide = np.dstack([blur(filled**_GAMMA, 0.8), 2 * line, kept])
    plain = _mix(filled, domain_transform(filled, guide, *_PLAIN), 0.4 + 0.5 * subjects.person)
    broad = kuwahara(filled, _BRUSH_RADIUS)
    lost = cv2.dilate(blur(np.abs(broad - filled).max(2), 1), np.ones((3, 3)))
    background = _mix(plain, broad, np.maximum(1 - smoothstep(lost, *_LEGIBLE), subjects.nature))
    *reach, amount = _CALM
    calm = domain_transform(background, np.dstack([blur(guide[..., :3], 3), 2 * line]), *reach)
    background = _mix(background, calm, amount * (1 - subjects.nature))
    return _mix(_mix(background, plain, subjects.person), painted, kept)


def _mix(image: Array, other: Array, amount: Array) -> Array:
    return np.asarray(image + amount[..., None] * (other - image), np.float32)

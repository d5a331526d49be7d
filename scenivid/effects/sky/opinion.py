"""The scene model says what is sky and what stands in it. The segmenter says where the sky ends.

The model is slow, so its latest result is carried along the flow. The matte stage renews that result while it
follows people. In other shots, the model runs for the sky alone, and more rarely.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

import cv2
import numpy as np

from scenivid.effects.scene import Scene
from scenivid.imaging.filters import square_kernel
from scenivid.imaging.jit.kernels import lerp
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.pointwise import Range
from scenivid.imaging.ramps import smoothstep
from scenivid.imaging.resampling import resize, resize_linear
from scenivid.motion.consistency import working_size
from scenivid.motion.masks import find_mismatch, measure_gain, refill
from scenivid.motion.sampler import displace
from scenivid.perception.scene_model import SKY_MAPS, SceneModel, network_size


@dataclass(frozen=True)
class _Schedule:
    """When the model runs for the sky alone. Areas are shares of the frame that the segmenter calls sky."""

    interval_s: float = 2.0
    shortest_interval_s: float = 0.45
    """Just above the matte stage's usual interval, so that a shot with people seldom pays twice."""
    unseen_area: float = 0.08
    """What the model hasn't seen, since it has entered the frame or has changed."""
    least_area: float = 0.005
    """Less sky is worth no run. If this much is unseen and yet vetoed, the model runs early."""
    entering_interval_s: float = 0.12
    entering_area: float = 0.001
    """It runs this soon for that much sky which enters in line with the ground, and may be a pale roof."""


@dataclass(frozen=True)
class _Belief:
    """How the model's results are read. They are log-odds."""

    limit: float = 5.0
    history: float = 0.4
    """Weight of the earlier results. It is below one half, so that one certain result corrects a mistake."""
    sky: Range = (-1.0, 1.0)
    """From a full veto to none."""
    hole_cells: int = 12
    """The largest island that isn't vetoed. In a plain sky, DINOv2 uses single patches for other purposes."""
    thing: Range = (-1.5, 0.0)
    """From plain sky to something that stands in it."""
    thing_margin: float = 1 / 64
    """How far such a thing may reach beyond its cells, as a fraction of the long side."""
    thing_rate: float = 0.2
    """Share of the way to the latest result that `Opinion.things` moves in a frame."""


_SCHEDULE = _Schedule()
_BELIEF = _Belief()
_SIDE = 128
"""Long side of the planes, in pixels, so that each cell of the model has about 2×2 of them."""


@dataclass(frozen=True, eq=False)
class Opinion:
    """The scene model's latest result in a shot, and how the footage has moved since."""

    odds: Plane
    """The log-odds of `SKY_MAPS` in the frame that the model saw, [2, h, w]."""
    image: Plane
    """That frame as RGB, [3, h, w]."""
    observed_s: float
    """Its time."""
    flow: Plane
    """From the current frame back to it, in pixels, [h, w, 2]. Warping only once keeps the borders sharp."""
    things: Plane
    """1 on and around what stands in the sky of the current frame, [h, w]."""

    @classmethod
    def outdated(cls, things: Plane) -> Opinion:
        """One that matches no frame, so that it vetoes nothing and is renewed at once."""
        blank = np.zeros((3, *things.shape), np.float32)
        return cls(blank[:2] - _BELIEF.limit, blank, -np.inf, cv.merge(list(blank[:2])), things)

    def follow(self, scene: Scene) -> Opinion:
        """Move onto the next frame, and take in the matte stage's result if it has one for that."""
        now = self
        if scene.motion is not None:
            step = scene.motion.flow_at(self.things.shape)
            now = replace(
                now, flow=cv.merge(step) + displace(now.flow, step), things=displace(now.things, step)
            )
        if (maps := _find_shared(scene)) is not None:
            now = now.update(maps, scene)
        latest = _mark_things(displace(now.odds[1], now.flow))
        return replace(now, things=lerp(now.things, latest, _BELIEF.thing_rate))

    def update(self, maps: Plane, scene: Scene) -> Opinion:
        """Add the model's result for the current frame."""
        seen = _start(maps, scene, self.things.shape)
        odds, _, known = self._match(seen.image)
        return replace(seen, odds=lerp(seen.odds, odds, _BELIEF.history * known), things=self.things)

    def allow(self, scene: Scene) -> tuple[Plane, Plane]:
        """0 where `Scene.small` has no sky, and 1 elsewhere; and 1 where the model hasn't seen it."""
        odds, alike, known = self._match(_read_image(scene, self.things.shape))
        allowed = 1 - alike * (1 - smoothstep(odds[0], *_BELIEF.sky))
        return resize(allowed, scene.small.shape[:2]), resize(1 - known, scene.small.shape[:2])

    def find_entered_ground(self, size: tuple[int, ...]) -> Plane:
        """1 where what has entered the frame continues the model's ground, whatever its colour."""
        is_ground = displace(self.odds[0], self.flow) < min(_BELIEF.sky)
        return resize((1 - self._find_inside()) * is_ground, size)

    def _find_inside(self) -> Plane:
        """1 where the current frame shows what was within the frame that the model saw."""
        return displace(np.ones_like(self.things), self.flow, border=cv2.BORDER_CONSTANT)

    def _match(self, image: Plane) -> tuple[Plane, Plane, Plane]:
        """Carry the odds to the current image, and refill them by colour where the flow has failed.

        Returns:
            The odds; 1 where they come from the same colour; and 1 where that was also within the frame.
        """
        planes = np.array([displace(plane, self.flow) for plane in (*self.odds, *self.image)])
        expected = planes[-3:]
        expected *= measure_gain(expected.mean(0), image.mean(0))
        planes = lerp(planes, refill(planes, expected, image), find_mismatch(image, expected))
        alike = 1 - find_mismatch(image, planes[-3:])
        return planes[:-3], alike, alike * self._find_inside()


def consult(opinion: Opinion | None, model: SceneModel, scene: Scene, sky: Plane) -> tuple[Opinion, Plane]:
    """Judge the segmenter's probability of sky, which has the size of `Scene.small`.

    Args:
        opinion: has followed the shot up to this frame; None if the shot has none yet.

    Returns:
        The opinion, renewed if that was due, and the highest probability of sky that it allows.
    """
    if opinion is None:
        maps = _find_shared(scene)
        size = working_size(*scene.display_size, _SIDE)
        opinion = _start(_run(model, scene) if maps is None else maps, scene, size)
    allowed, unseen = opinion.allow(scene)
    age_s = abs(float(scene.time_s) - opinion.observed_s)
    if _is_due(age_s, sky, unseen, allowed) or _may_be_roof(age_s, sky, allowed, opinion):
        opinion = opinion.update(_run(model, scene), scene)
        allowed, _ = opinion.allow(scene)
    return opinion, allowed


def _is_due(age_s: float, sky: Plane, unseen: Plane, allowed: Plane) -> bool:
    if sky.mean() < _SCHEDULE.least_area:
        return False
    is_new = (sky * unseen).mean() > _SCHEDULE.unseen_area
    is_disputed = (sky * unseen * (1 - allowed)).mean() > _SCHEDULE.least_area
    return age_s >= (_SCHEDULE.shortest_interval_s if is_new or is_disputed else _SCHEDULE.interval_s)


def _may_be_roof(age_s: float, sky: Plane, allowed: Plane, opinion: Opinion) -> bool:
    if age_s < _SCHEDULE.entering_interval_s:
        return False
    return bool((sky * allowed * opinion.find_entered_ground(sky.shape)).mean() > _SCHEDULE.entering_area)


def _find_shared(scene: Scene) -> Plane | None:
    return scene.matte.scene.observed_sky if scene.matte and scene.matte.scene else None


def _run(model: SceneModel, scene: Scene) -> Plane:
    return model(scene.reduced.read(size=network_size(*scene.display_size)))[SKY_MAPS]


def _start(maps: Plane, scene: Scene, size: tuple[int, ...]) -> Opinion:
    cells = np.log((maps + 1e-6) / (1 - maps + 1e-6)).clip(-_BELIEF.limit, _BELIEF.limit)
    cells[0] = _fill_holes(cells[0])
    odds = np.array([resize_linear(plane, size) for plane in cells])
    still = np.zeros((*size, 2), np.float32)
    return Opinion(odds, _read_image(scene, size), float(scene.time_s), still, _mark_things(odds[1]))


def _fill_holes(odds: Plane) -> Plane:
    """Withdraw the vetoes that are tiny islands in the sky."""
    _, regions, boxes, _ = cv.connectedComponentsWithStats((odds < max(_BELIEF.sky)).view(np.uint8))
    is_hole = boxes[:, cv2.CC_STAT_AREA] <= _BELIEF.hole_cells
    is_hole[0] = False  # the sky
    return np.where(is_hole[regions], np.float32(_BELIEF.limit), odds)


def _read_image(scene: Scene, size: tuple[int, ...]) -> Plane:
    return np.array(cv.split(resize(scene.small, size)))


def _mark_things(odds: Plane) -> Plane:
    margin = square_kernel(max(odds.shape) * _BELIEF.thing_margin)
    return np.asarray(cv.blur(cv.dilate(smoothstep(odds, *_BELIEF.thing), margin), margin.shape))

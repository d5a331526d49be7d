"""The stages of a run, in the order in which frames pass them, for either backend."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any

from scenivid.keyframes.rendering.renderer import KeyframeRenderer
from scenivid.motion.dis import Effort
from scenivid.motion.estimators import FlowEstimator
from scenivid.stages.analyse.stage import Analyse, MotionPlan
from scenivid.stages.backend import Backend
from scenivid.stages.deflicker.stage import Deflicker
from scenivid.stages.finish.stage import Finish
from scenivid.stages.interpolate.hold import Hold
from scenivid.stages.interpolate.stage import Interpolate
from scenivid.stages.pipeline import Stage
from scenivid.stages.plan import Plan
from scenivid.stages.reuse.stages import DeflickerTiles, Select, StylizeTiles
from scenivid.stages.stylize.fetch import Fetch, PropagateKeyframes
from scenivid.stages.stylize.guard import Guard
from scenivid.stages.stylize.palette_transfer import PaletteStylizer, read_palette
from scenivid.stages.stylize.stage import FailurePolicy, Stylize
from scenivid.styles.interface import Stylizer, UpscalingStylizer

if TYPE_CHECKING:
    from scenivid.engine.prestylized.reader import PrestylizedReader


@dataclass(frozen=True, eq=False)
class Styled:
    """Where paintings come from."""

    painter: Stylizer
    larger: tuple[int, int] | None = None
    """Height and width to which frames are enlarged before they are painted, if they are."""
    like: Path | None = None
    """A picture whose palette the paintings get."""
    made: PrestylizedReader | KeyframeRenderer | None = None
    """Paintings that there are already: `painter` then leaves them as they are."""
    composite: Stage | None = None
    """The compositing stage, if the run has one."""
    window: Stylizer | None = None
    """The model compiled for `Grid.window`, if results are reused; `painter` is then for `Grid.band`."""

    def stylizer(self) -> Stylizer:
        """`painter` with the enlargement and the palette."""
        style = self.painter if self.larger is None else UpscalingStylizer(self.painter, self.larger)
        return style if self.like is None else PaletteStylizer(style, read_palette(self.like))


def list_stages(
    plan: Plan, backend: Backend[Any], styled: Styled, estimator: FlowEstimator | None, notes: list[str]
) -> list[Stage]:
    """The stages in the order in which frames pass them."""
    motion = MotionPlan(plan.key_frames, plan.twos) if plan.consistency > 0 else None
    effort = plan.reuse.effort if plan.reuse else Effort.BRISK
    failures = FailurePolicy(plan.on_error, notes)
    stages: list[Stage] = [Analyse(backend, motion, estimator, effort, plan.own)]
    if isinstance(styled.made, KeyframeRenderer):
        stages.append(PropagateKeyframes(styled.made, plan.size, plan.workers))
    elif styled.made is not None:
        stages.append(Fetch(backend, styled.made.picture))
    if plan.reuse is not None and styled.window is not None:
        tiles = StylizeTiles(
            backend.format, plan.reuse.grid, styled.painter, styled.window, failures, plan.workers
        )
        stages += [Select(plan.reuse, plan.consistency), tiles, DeflickerTiles(tiles)]
    else:
        stages.append(Stylize(backend, styled.stylizer(), failures, plan.workers))
        if plan.guard:
            stages.append(Guard(backend))
        if plan.consistency > 0:
            stages.append(Deflicker(backend, plan.consistency))
    if plan.key_frames > 1:
        stages.append(Interpolate(plan.small))
    stages.append(Finish(backend, plan.blend, plan.ink))
    if styled.composite is not None:
        stages.append(styled.composite)
    if plan.twos:
        stages.append(Hold())
    return stages

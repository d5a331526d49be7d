"""The stages of a run, in the order in which frames pass them: as planes on the host, or as tensors."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from scenivid.keyframes.rendering.renderer import KeyframeRenderer
from scenivid.machine.lazy import torch
from scenivid.motion.estimators import FlowEstimator
from scenivid.stages.analyse.stage import Analyse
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
from scenivid.stages.stylize.stage import Stylize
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


def on_planes(
    plan: Plan,
    styled: Styled,
    estimator: FlowEstimator | None,
    device: torch.device | str,
    notes: list[str],
) -> list[Stage]:
    """The stages for planes: only networks run on `device`, the rest on the host."""
    made = styled.made
    row: list[Stage] = [Analyse(plan, estimator, device)]
    if isinstance(made, KeyframeRenderer):
        row.append(PropagateKeyframes(plan, made))
    elif made is not None:
        row.append(Fetch(plan, made))
    if plan.reuse is not None and styled.window is not None:
        tiles = StylizeTiles(plan, plan.reuse, styled.painter, styled.window, notes)
        row += [Select(plan, plan.reuse), tiles, DeflickerTiles(plan.reuse, tiles)]
    else:
        row.append(Stylize(plan, styled.stylizer(), notes))
        if plan.guard:
            row.append(Guard())
        if plan.consistency > 0:
            row.append(Deflicker(plan))
    if plan.key_frames > 1:
        row.append(Interpolate(plan))
    row.append(Finish(plan))
    if styled.composite is not None:
        row.append(styled.composite)
    if plan.twos:
        row.append(Hold())
    return row


def on_tensors(
    plan: Plan,
    styled: Styled,
    estimator: FlowEstimator | None,
    device: torch.device | str,
    notes: list[str],
) -> list[Stage]:
    """The stages for whole tensors, all of them on `device`, as CUDA wants them."""
    from scenivid.stages import tensors

    made = styled.made
    row: list[Stage] = [tensors.Analyse(plan, estimator, torch.device(device))]
    if made is not None:
        assert not isinstance(made, KeyframeRenderer), (
            "carried strokes are for planes, see `build.needs_planes`"
        )
        row.append(tensors.Fetch(plan, made))
    row.append(tensors.Stylize(plan, styled.stylizer(), notes))
    if plan.guard:
        row.append(tensors.Watch())
    if plan.consistency > 0:
        row.append(tensors.Deflicker(plan))
    row.append(tensors.Finish(plan))
    return row if styled.composite is None else [*row, styled.composite]

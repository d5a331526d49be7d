"""Compares the web UI's preview of a frame with the same frame of a render.

    python eval/preview_agreement.py CLIP... [--frame 12] [--style anime] [--images FOLDER]

For each clip, it prints whether both drew with the same sky and the same light, and how far their pixels are
apart. "alone" is a preview without the analysis of the earlier frames, as it is shown provisionally.
"""

from __future__ import annotations

import argparse
import io
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any
from unittest.mock import patch

import numpy as np
from PIL import Image

from scenivid.effects.scene import Scene
from scenivid.effects.sky.layer import Sky, SkyState
from scenivid.engine import StylizeSettings
from scenivid.engine.model_cache import ModelCache
from scenivid.engine.run import stylize_cached
from scenivid.imaging.trees import leaves
from scenivid.pixels import interleave
from scenivid.ui.choices import Choices
from scenivid.ui.sources import SourceFile
from scenivid.ui.stills import StillRenderer
from scenivid.video.open import open_video, probe

_COMPARED_SIZE = (160, 90)
"""Images are reduced to this, because deflickering changes their fine detail."""


@dataclass(frozen=True)
class Decisions:
    """What a frame was drawn with."""

    sky: SkyState
    light: list[float]

    def same_sky(self, other: Decisions) -> bool:
        return _describe(self.sky) == _describe(other.sky)

    def same_light(self, other: Decisions) -> bool:
        return bool(np.allclose(self.light, other.light, atol=0.005))


def _describe(sky: SkyState) -> tuple[object, ...]:
    if sky.layout is None or sky.tracking is None:
        return ()
    drift_s = round(sky.time_s - sky.layout.start_s, 3)
    return sky.presence.opacity, sky.hour, vars(sky.layout) | {"start_s": drift_s}, repr(sky.tracking.pose)


@contextmanager
def record_decisions() -> Iterator[dict[int, Decisions]]:
    """Record what the sky layer sees, by frame number. A preview's frame has the number 0."""
    found: dict[int, Decisions] = {}
    follow = Sky.follow

    def record(layer: Sky, scene: Scene) -> Any:
        result = follow(layer, scene)
        light = [np.asarray(one).item() for one in leaves(scene.light)] if scene.light else []
        found[scene.number] = Decisions(result[0], light)
        return result

    with patch.object(Sky, "follow", record):
        yield found


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("clips", nargs="+", type=Path)
    parser.add_argument("--frame", type=int, default=12)
    parser.add_argument("--style", default="anime", help="a style that has a sky")
    parser.add_argument("--images", type=Path, help="write render, alone and preview side by side")
    options = parser.parse_args()
    cache = ModelCache()
    stills = StillRenderer("cpu")
    agreeing = {"alone": 0, "preview": 0}
    for clip in options.clips:
        info = probe(clip)
        settings = StylizeSettings(
            options.style, device="cpu", duration=(2 * options.frame + 1) / (2 * info.rate_hz)
        )
        with TemporaryDirectory() as folder, record_decisions() as run:
            stylize_cached(cache, clip, Path(folder, "out.mp4"), settings)
            with open_video(Path(folder, "out.mp4")) as reader:
                *_, last = reader.clips(1)
                at = max(0.0, float(last.pts[0] - reader.info.start) - 0.002)
        images = [Image.fromarray(interleave(last.array[0]))]
        line = f"{clip.stem:32} sky {run[max(run)].sky.presence.opacity:.1f}"
        for name, wait_s in ("alone", 0.0), ("preview", np.inf):
            with record_decisions() as drawn:
                still = stills.still(
                    "", SourceFile.from_info("", clip, info), at, Choices(style=options.style), wait_s=wait_s
                )
            images.append(Image.open(io.BytesIO(still.after)))
            rendered, shown = (np.asarray(images[index].resize(_COMPARED_SIZE), float) for index in (0, -1))
            sky = drawn[0].same_sky(run[max(run)])
            light = drawn[0].same_light(run[max(run)])
            agreeing[name] += sky and light
            line += f" | {name}: sky {sky:d}, light {light:d}, levels {abs(rendered - shown).mean():4.1f}"
        print(line, flush=True)
        if options.images:
            row = np.hstack([np.asarray(image.resize(images[-1].size).reduce(2)) for image in images])
            Image.fromarray(row).save(options.images / f"{clip.stem}.png")
    print(f"agreeing, of {len(options.clips)}: {agreeing}")
    sys.exit(agreeing["preview"] < len(options.clips))


if __name__ == "__main__":
    main()

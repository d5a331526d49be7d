"""Make the videos of the web UI's start page: python -m media.make_web_ui_clips

Writes scenivid/ui/static/looks.mp4, a 2×2 grid (examples/demo.mp4, then each style, as
web/src/http/main.ts lists them), and sky-*.webp, the thumbnails of the skies. Run it again when a style has
changed.
"""

from __future__ import annotations

from contextlib import closing
from pathlib import Path

import cv2
import numpy as np
from PIL import Image

from media.make_demo_clip import DEMO, SIZE, read_frames, write_video
from scenivid import StylizeSettings, frames

ROOT = Path(__file__).resolve().parents[1]
CLIP = ROOT / "examples" / "clip.mp4"
STATIC = ROOT / "scenivid" / "ui" / "static"
STYLES = ("none", "anime", "watercolor", "gouache")
SKY_CROP = np.s_[20:470, 560:1235]
"""The part of the example that shows a sky."""
SKY_TILE = (180, 120)
"""Width and height of its thumbnail."""


def write_skies() -> None:
    """Write a thumbnail of each sky; that of `auto` has a slanted band of each."""
    tiles = {}
    for sky in "day", "dusk", "night":
        with closing(frames(CLIP, StylizeSettings(sky=sky))) as styled:
            tiles[sky] = cv2.resize(next(styled).pixels[SKY_CROP], SKY_TILE, interpolation=cv2.INTER_AREA)
    y, x = np.mgrid[: SKY_TILE[1], : SKY_TILE[0]]
    band = np.clip((x + (y - SKY_TILE[1] // 2) // 4) * 3 // SKY_TILE[0], 0, 2)
    tiles["auto"] = np.choose(band[..., None], list(tiles.values()))
    for sky, pixels in tiles.items():
        Image.fromarray(pixels).save(STATIC / f"sky-{sky}.webp", quality=85)


def main() -> None:
    """Write the clip in each style as tiles of one video, which keeps them in sync."""
    variants = zip(*(list(read_frames(DEMO, style)) for style in STYLES), strict=True)
    grids = (np.vstack([np.hstack(four[:2]), np.hstack(four[2:])]) for four in variants)
    write_video(grids, STATIC / "looks.mp4", (2 * SIZE[0], 2 * SIZE[1]), 29)  # every browser decodes 1080p


if __name__ == "__main__":
    main()
    write_skies()

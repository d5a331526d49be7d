"""Make the videos of the web UI's start page: python examples/make_web_ui_clips.py

Writes scenivid/ui/static/looks.mp4, a 2×2 grid (examples/clip.mp4, then each style, as
web/src/http/main.ts lists them), and sky-*.webp, the thumbnails of the skies. Run it again when a style has
changed. It takes half a minute.
"""

from __future__ import annotations

from contextlib import closing
from pathlib import Path

import av
import cv2
import numpy as np
from PIL import Image

from scenivid import StylizeSettings, frames

ROOT = Path(__file__).resolve().parents[1]
CLIP, STATIC = ROOT / "examples" / "clip.mp4", ROOT / "scenivid" / "ui" / "static"
STYLES = ("none", "anime", "dusk", "night")
TILE = 960, 540
"""Width and height of each tile: together they are 1080p, which every browser decodes."""
SKY_CROP, SKY_TILE = np.s_[20:470, 560:1235], (180, 120)
"""The part of the example that shows a sky, and the width and height of its thumbnail."""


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
    variants = [
        [
            cv2.resize(frame.pixels, TILE, interpolation=cv2.INTER_AREA)
            for frame in frames(CLIP, StylizeSettings(style=style, faces="keep"))
        ]
        for style in STYLES
    ]
    height, width = variants[0][0].shape[:2]
    with av.open(str(STATIC / "looks.mp4"), "w", options={"movflags": "+faststart"}) as file:
        stream = file.add_stream("libx264", rate=24, options={"crf": "27", "preset": "veryslow"})
        context = stream.codec_context
        context.width, context.height, context.pix_fmt = 2 * width, 2 * height, "yuv420p"
        for four in zip(*variants, strict=True):
            grid = np.concatenate([np.concatenate(four[:2], axis=1), np.concatenate(four[2:], axis=1)])
            file.mux(stream.encode(av.VideoFrame.from_ndarray(np.ascontiguousarray(grid), "rgb24")))
        file.mux(stream.encode())


if __name__ == "__main__":
    main()
    write_skies()

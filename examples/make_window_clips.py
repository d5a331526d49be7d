"""What moves on the window's first page: python examples/make_window_clips.py

Writes scenivid/ui/static/looks.mp4, a picture of four (examples/clip.mp4, then each look of it, as `empty.js`
lists them). Run it again when a look has changed. It takes half a minute.
"""

from __future__ import annotations

from pathlib import Path

import av
import cv2
import numpy as np

from scenivid import StylizeSettings, frames

ROOT = Path(__file__).resolve().parents[1]
CLIP, STATIC = ROOT / "examples" / "clip.mp4", ROOT / "scenivid" / "ui" / "static"
LOOKS = ("none", "anime", "dusk", "night")
TILE = 960, 540
"""Width and height of each of the four: together they are 1080p, which every browser decodes."""


def main() -> None:
    """Paint the clip in each look, and write the four together: one film is always in step with itself."""
    ways = [
        [
            cv2.resize(frame.pixels, TILE, interpolation=cv2.INTER_AREA)
            for frame in frames(CLIP, StylizeSettings(style=look, faces="keep"))
        ]
        for look in LOOKS
    ]
    height, width = ways[0][0].shape[:2]
    with av.open(str(STATIC / "looks.mp4"), "w", options={"movflags": "+faststart"}) as file:
        stream = file.add_stream("libx264", rate=24, options={"crf": "27", "preset": "veryslow"})
        context = stream.codec_context
        context.width, context.height, context.pix_fmt = 2 * width, 2 * height, "yuv420p"
        for four in zip(*ways, strict=True):
            whole = np.concatenate([np.concatenate(four[:2], axis=1), np.concatenate(four[2:], axis=1)])
            file.mux(stream.encode(av.VideoFrame.from_ndarray(np.ascontiguousarray(whole), "rgb24")))
        file.mux(stream.encode())


if __name__ == "__main__":
    main()

"""Use scenivid's streaming, timing and audio with your own style: any function of a frame.

python examples/your_own_style.py examples/clip.mp4 out.mp4
"""

from __future__ import annotations

import sys
from pathlib import Path

import numpy as np

from scenivid import Clip, WriterSettings, open_video, open_writer


def poster(image: np.ndarray) -> np.ndarray:
    """Posterize to six levels per channel; [N, 3, H, W] in [0, 1]."""
    return (image * 5).round() / 5


source, output = Path(sys.argv[1]), Path(sys.argv[2])
with (
    open_video(source) as reader,
    open_writer(output, reader.info, WriterSettings(overwrite=True)) as writer,
):
    for clip in reader.clips(batch=8):
        white = np.iinfo(clip.array.dtype).max  # 255, or 65535 for more than 8 bits
        styled = (poster(clip.array / white) * white).round().astype(clip.array.dtype)
        writer.write(Clip(styled, clip.pts, clip.durations))
print(f"{output}: {reader.info.width}x{reader.info.height}, decoded by {reader.decoder}")

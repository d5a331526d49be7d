"""Measure how much of the planning of cels an added keyframe repeats.

    python eval/keyframe_replanning.py PAIR…

Each PAIR is as for keyframe_pairs.py. It gets a keyframe for each second, and then one more at half a second.
Printed are the processor seconds of `keyframe_settings` for both, and their ratio.
"""

from __future__ import annotations

import argparse
import shutil
import time
from bisect import bisect_left
from pathlib import Path
from tempfile import TemporaryDirectory

from keyframe_pairs import Variant, read_video, write_keyframes
from PIL import Image

from scenivid import StylizeSettings, keyframe_settings
from scenivid.keyframes.frame import frame_file_name

_ADDED_S = 0.5


def time_planning(source: Path, keyframes: Path) -> float:
    began = time.process_time()
    keyframe_settings(source, keyframes, StylizeSettings(), propagation="cels")
    return time.process_time() - began


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("pairs", nargs="+", type=Path)
    for pair in parser.parse_args().pairs:
        with TemporaryDirectory() as folder:
            source = Path(shutil.copy(pair / "source.mp4", folder))  # nothing is cached for a copy
            write_keyframes(pair, "second", Variant.parse("new"), False, keyframes := Path(folder, "keys"))
            first_s = time_planning(source, keyframes)
            times, images = read_video(pair / "reference.mp4")
            number = bisect_left(times, _ADDED_S)
            Image.fromarray(images[number]).save(keyframes / frame_file_name(source, times[number]))
            again_s = time_planning(source, keyframes)
        print(
            f"{pair.name}: {first_s:.1f} s, then {again_s:.1f} s, ratio {again_s / first_s:.2f}", flush=True
        )


if __name__ == "__main__":
    main()

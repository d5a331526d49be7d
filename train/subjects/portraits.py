"""Draw glasses on some portraits, since few of the labelled ones have thin rims.

    PYTHONPATH=train python -m subjects.glasses data/subjects

Reads OUT/heads, and writes OUT/glasses.
"""

from __future__ import annotations

import argparse
from pathlib import Path

import numpy as np
from people.faces import find_face
from people.labels import read_label, read_rgb
from people.variants import with_glasses

from subjects.labels import Label
from subjects.prepare import save

_MAX_YAW = 0.6
"""In radians. On a head that is turned further, the far lens would be drawn over the nose."""


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("out", type=Path, help="folder filled by subjects.prepare")
    out = parser.parse_args().out
    rng = np.random.default_rng(0)
    for path in sorted((out / "heads").glob("*.jpg"))[::3]:
        rgb, label = read_rgb(path), read_label(path)
        if Label.GLASSES in label or Label.SKIN not in label:
            continue
        if (face := find_face(rgb)) and abs(face.yaw) < _MAX_YAW:
            save(out / "glasses", path.stem, *with_glasses(rng, rgb, label, face))


if __name__ == "__main__":
    main()

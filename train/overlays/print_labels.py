"""Label the lines of text in photographs with RapidOCR's detector. Repeating the command resumes it.

PYTHONPATH=train python -m overlays.print_labels DATA --out runs/print_labels.jsonl
"""

from __future__ import annotations

import argparse
import json
import zlib
from pathlib import Path

import cv2
import numpy as np

from overlays.samples import read_photograph

_FOLDERS = {"boxed": 1, "things": 2, "people/street": 10}
"""Every n-th photograph of each folder is labelled."""
_HELD_OUT = 4
"""One in so many photographs of `boxed` is left for measurements."""


def is_held_out(path: Path) -> bool:
    """Whether neither output of the network was trained on a photograph."""
    return path.parent.name == "boxed" and zlib.crc32(path.name.encode()) % _HELD_OUT == 0


def read_labels(path: Path) -> dict[str, np.ndarray]:
    """The corners of each photograph's lines, (x, y) in pixels, [N, 4, 2], by its path within DATA."""
    rows = map(json.loads, path.read_text("utf-8").splitlines())
    return {row["photograph"]: np.array(row["lines"], np.float32).reshape(-1, 4, 2) for row in rows}


def _list_photographs(data: Path) -> list[Path]:
    paths = (one for folder, step in _FOLDERS.items() for one in sorted(data.glob(f"{folder}/*.jpg"))[::step])
    return [one for one in paths if not is_held_out(one)]


def main() -> None:
    from rapidocr import RapidOCR

    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("data", type=Path, help="folder with the photographs that the model card lists")
    parser.add_argument("--out", type=Path, default=Path("runs/print_labels.jsonl"))
    args = parser.parse_args()
    cv2.setNumThreads(1)
    settings = {
        "Global.log_level": "error",
        "Det.limit_side_len": 32,  # a photograph isn't enlarged
        "EngineConfig.onnxruntime.intra_op_num_threads": 1,
    }
    detector = RapidOCR(params=settings)
    args.out.parent.mkdir(parents=True, exist_ok=True)
    with args.out.open("a", buffering=1, encoding="utf-8") as out:
        labelled = read_labels(args.out)
        for path in _list_photographs(args.data):
            name = path.relative_to(args.data).as_posix()
            if name in labelled:
                continue
            bgr = cv2.cvtColor(read_photograph(path), cv2.COLOR_RGB2BGR)
            boxes = detector(bgr, use_cls=False, use_rec=False).boxes
            lines = [] if boxes is None else np.asarray(boxes).tolist()
            out.write(json.dumps({"photograph": name, "lines": lines}) + "\n")


if __name__ == "__main__":
    main()

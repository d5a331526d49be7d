"""Label images with the teacher, a U²-Net-p sky model in ncnn's format (`pip install ncnn`).

    PYTHONPATH=train python -m sky.teacher MODEL.param data/sky/photos data/sky/teacher --side 256

Writes one square grey PNG for each image. Labels that exist are kept, and images that `corrections.toml`
lists as unusable, probed or without sky are skipped.
"""

from __future__ import annotations

import argparse
import re
from pathlib import Path

import cv2
import numpy as np

from sky.corrections import Corrections

_MEAN, _DEVIATION = (0.485, 0.456, 0.406), (0.229, 0.224, 0.225)


def _resized(layers: str, side: int) -> str:
    """The model for another input size. Its upsampling layers state their output sizes for 384."""

    def scaled(line: re.Match[str]) -> str:
        return re.sub(r" ([34])=(\d+)", lambda size: f" {size[1]}={int(size[2]) * side // 384}", line[0])

    return re.sub(r"(?m)^Interp .*", scaled, layers)


def main() -> None:
    import ncnn

    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("model", type=Path, help="the teacher's .param file; its .bin is next to it")
    parser.add_argument("images", type=Path, help="folder of JPEG images")
    parser.add_argument("out", type=Path, help="folder for the labels")
    parser.add_argument("--side", type=int, default=384, help="input size, a multiple of 32")
    args = parser.parse_args()
    network = ncnn.Net()
    network.opt.num_threads, network.opt.use_vulkan_compute = 1, False
    layers = _resized(args.model.read_text("ascii"), args.side)
    if network.load_param_mem(layers) or network.load_model(str(args.model.with_suffix(".bin"))):
        parser.error(f"{args.model} and its .bin file are not an ncnn model")
    args.out.mkdir(parents=True, exist_ok=True)
    corrections = Corrections.read()
    for path in sorted(args.images.glob("*.jpg")):
        target = args.out / f"{path.stem}.png"
        if target.exists() or not corrections.has_label(path.stem) or path.stem in corrections.probed:
            continue
        bgr = cv2.resize(cv2.imread(str(path)), (args.side, args.side), interpolation=cv2.INTER_AREA)
        planes = (
            ((bgr[..., ::-1] / 255 - _MEAN) / _DEVIATION).transpose(2, 0, 1).astype(np.float32, order="C")
        )
        with network.create_extractor() as extractor:
            extractor.input("input.1", ncnn.Mat(planes))
            sky = np.array(extractor.extract("1959")[1])[0]
        cv2.imwrite(str(target), np.rint(sky.clip(0, 1) * 255).astype(np.uint8))


if __name__ == "__main__":
    main()

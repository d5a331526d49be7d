"""Finished pictures of 1080 beside what the teacher makes of them, and the same picture at several sizes.

    python train/evaluate_finished.py --style cel --open data/open --out out/cel/finished.json

All is shrunk to 540 before it is compared. L1 and mean gradient are over whole pictures; `edges` is the
gradient where the teacher's is among the strongest 5 %, over the teacher's there. Also the same stylised at
540, 720 and 1080: mean differences in levels of 255. Only photographs that are large enough count.
"""

from __future__ import annotations

import argparse
import json
import statistics
from pathlib import Path

import torch
import torch.nn.functional as F
from measure.pictures import load_photos, stylised, teacher
from torch import Tensor

from scenivid.styles.zoo import card_of
from scenivid.training.painter.filters import slope

SMALL, MIDDLE, FULL = 540, 720, 1080
LUMA = torch.tensor([0.2126, 0.7152, 0.0722])[:, None, None]


def luma(rgb: Tensor) -> Tensor:
    return (rgb * LUMA).sum(1, keepdim=True)


def shrunk(image: Tensor, short: int) -> Tensor:
    scale = short / min(image.shape[-2:])
    size = [round(side * scale) for side in image.shape[-2:]]
    return F.interpolate(image, size, mode="bicubic", antialias=True).clamp(0, 1)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--style", default="aozora")
    parser.add_argument("--open", type=Path, default=Path("data/open"), help="folder of prepare_open_data.py")
    parser.add_argument("--photos", type=int, default=8)
    parser.add_argument("--out", type=Path, required=True)
    args = parser.parse_args()
    card = card_of(args.style)
    paint, painted_at = teacher(card), card.paint or SMALL
    photos = [photo for _, photo in load_photos(args.open / "heldout", FULL) if min(photo.shape[-2:]) == FULL]
    rows = []
    for photo in photos[:: max(1, len(photos) // args.photos)][: args.photos]:
        photo = photo[..., :FULL, :1600]
        full, taught = stylised(args.style, photo), shrunk(paint(shrunk(photo, painted_at)), SMALL)
        ours = shrunk(full, SMALL)
        steep, of_ours = slope(luma(taught)), slope(luma(ours))
        strongest = steep >= steep.flatten().quantile(0.95)
        sizes = {side: shrunk(stylised(args.style, shrunk(photo, side)), SMALL) for side in (SMALL, MIDDLE)}
        sizes[FULL] = ours
        rows.append(
            {
                "l1_to_teacher": float((ours - taught).abs().mean()),
                "gradient_over_teacher": float(of_ours.mean() / steep.mean()),
                "edges_over_teacher": float(of_ours[strongest].mean() / steep[strongest].mean()),
                "720_beside_1080": 255 * float((sizes[MIDDLE] - sizes[FULL]).abs().mean()),
                "540_beside_1080": 255 * float((sizes[SMALL] - sizes[FULL]).abs().mean()),
            }
        )
    figures = {"photographs": len(rows)} | {
        key: round(statistics.mean(row[key] for row in rows), 4) for key in rows[0]
    }
    args.out.write_text(json.dumps(figures, indent=1) + "\n", "utf-8")
    print(json.dumps(figures, indent=1))


if __name__ == "__main__":
    main()

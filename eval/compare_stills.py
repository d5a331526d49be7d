"""Compare folders of stylized photographs: how near they come to anime, and how much content they keep.

    python eval/compare_stills.py PHOTOS ANIME --results FIRST SECOND

Each folder of results has an image for every photograph, under its name and with any suffix.
ANIME holds frames or paintings of the target style. Both networks see the central square of an image at
224 px, so give all folders images of one size, such as crops of 256 px. The table has:

    CMMD      the distance to ANIME on the embeddings of CLIP ViT-B/32, as in `scenivid eval images`
    Content   the mean cosine between DINOv2-small's embeddings of a result and of its photograph
"""

from __future__ import annotations

import argparse
from collections.abc import Mapping, Sequence
from pathlib import Path

from torch import Tensor

from scenivid.errors import DataError, ScenividError
from scenivid.evaluation.images import embed_files
from scenivid.evaluation.networks import load_clip, load_dino
from scenivid.machine.devices import resolve_device
from scenivid.similarity.distances import gaussian_mmd
from scenivid.video.reading.images.stills import frame_paths


def find_results(folder: Path, photos: Sequence[Path]) -> list[Path]:
    """The result of each photograph, in their order."""
    by_stem = {path.stem: path for path in frame_paths(folder)}
    if missing := [photo.name for photo in photos if photo.stem not in by_stem]:
        raise DataError(
            f"{folder} lacks results for {len(missing)} of the photographs, such as {missing[0]}: "
            "name each result like its photograph"
        )
    return [by_stem[photo.stem] for photo in photos]


def compare(photo_folder: Path, anime_folder: Path, result_folders: Sequence[Path]) -> str:
    """Measure the photographs and each folder of results, and return a Markdown table."""
    photos, anime = frame_paths(photo_folder), frame_paths(anime_folder)
    if min(len(photos), len(anime)) < 2:
        raise DataError("CMMD needs at least two photographs and two images of the style")
    if len({photo.stem for photo in photos}) < len(photos):
        raise DataError(f"two photographs in {photo_folder} differ only in their suffix: rename one")
    results = {folder: find_results(folder, photos) for folder in result_folders}
    device = resolve_device("auto")
    networks = {"clip": load_clip(device), "dino": load_dino(device)}
    target = embed_files(anime, {"clip": networks["clip"]})["clip"]
    sources = embed_files(photos, networks)

    def format_row(name: object, vectors: Mapping[str, Tensor]) -> str:
        content = float((vectors["dino"] * sources["dino"]).sum(1).mean())
        return f"| {name} | {gaussian_mmd(vectors['clip'], target):.2f} | {content:.2f} |"

    lines = [
        f"| {len(photos)} images | CMMD to {len(anime)} of the style ↓ | Content ↑ |",
        "|---|--:|--:|",
        format_row("The photographs", sources),
        *(format_row(folder, embed_files(files, networks)) for folder, files in results.items()),
    ]
    return "\n".join(lines)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("photos", type=Path)
    parser.add_argument("anime", type=Path)
    parser.add_argument("--results", type=Path, nargs="+", required=True, metavar="FOLDER")
    args = parser.parse_args()
    try:
        print(compare(args.photos, args.anime, args.results))
    except ScenividError as error:
        raise SystemExit(str(error)) from error


if __name__ == "__main__":
    main()

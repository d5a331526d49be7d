"""Measure the person colour model on model-labelled heads, compared with the filmed colour.

    PYTHONPATH=train python eval/person_colours_accuracy.py DATA [--weights FILE] [--sheet FILE.jpg]

DATA holds the files that train/person_colours/test.csv names. Errors of skin are in CIELAB L*, from the
reference colour of the labelled tone; positive is too light. The filmed colours are those of the lit face
and hair, where the people parser finds them in the unchanged crop.
"""

from __future__ import annotations

import argparse
import sys
import time
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

import cv2
import numpy as np
from person_colours.heads import TONE_GROUPS, LabelledHead, read_heads, relight

from scenivid.errors import ScenividError
from scenivid.imaging.colour import LUMA
from scenivid.imaging.geometry import Array
from scenivid.perception.faces.colours import (
    CROP_PX,
    HAIR_COLOURS,
    WEIGHTS,
    ColourEstimator,
    PersonColours,
    apparent_tone,
    skin_colour,
)
from scenivid.perception.faces.head import brighten
from scenivid.perception.people_parser import FACE, HAIR, people_parser

LIGHTS = {
    "as filmed": (1.0, 1.0, 1.0),
    "−1.5 stops": (2**-1.5,) * 3,
    "tungsten": (1.0, 0.72, 0.42),
    "blue shade": (0.6, 0.78, 1.0),
    "green tubes": (0.75, 1.0, 0.7),
}
"""Factors on linear RGB."""
SKIN_TOLERANCE = 8.0
"""In L*: about one and a half steps of Monk's scale."""
HAIR_TOLERANCE = 16.0
"""In ΔE*ab: accepts the next shade from black to dark blond, but not red for brown, or grey for blond."""
_LIT = (0.5, 0.8)  # the quantiles of luma between which a part is lit: above shadows, below highlights
_FEWEST_PIXELS = 20  # a part that the parser misses is measured at this many of its most probable pixels
_SHEET_COLUMNS = 14
_SWATCH_PX = 20


@dataclass(frozen=True, eq=False)
class Result:
    """One head in one light. Colours are RGB in 0..1."""

    head: LabelledHead
    crop: Array
    filmed_skin: Array
    filmed_hair: Array
    estimate: PersonColours

    @property
    def skins(self) -> list[Array]:
        """As filmed, as estimated, and with the guard. All are on the scale of the reference colours."""
        filmed = skin_colour(apparent_tone(self.filmed_skin))
        return [filmed, self.estimate.skin, skin_colour(self.estimate.guarded_tone(self.filmed_skin))]

    @property
    def hairs(self) -> list[Array]:
        """As filmed, and as estimated; the filmed colour replaces a missing estimate."""
        hair = self.estimate.hair
        return [self.filmed_hair, self.filmed_hair if hair is None else hair]


def measure(heads: Sequence[LabelledHead], data: Path, estimator: ColourEstimator) -> dict[str, list[Result]]:
    """The results in each of `LIGHTS`."""
    results: dict[str, list[Result]] = {light: [] for light in LIGHTS}
    for head in heads:
        crop = head.crop(data, CROP_PX)
        parts = people_parser()(brighten(crop))
        for light, gains in LIGHTS.items():
            lit = relight(crop, gains)
            skin, hair = (_lit_colour(lit, parts[part]) for part in (FACE, HAIR))
            results[light].append(Result(head, lit, skin, hair, estimator(lit)))
    return results


def skin_table(results: dict[str, list[Result]]) -> Iterator[str]:
    """For each method: the mean error, and how many heads are too dark, right and too light."""
    yield from _header("light", "tones", "filmed", "`tone`", "`guarded_tone`")
    for light, all_tones in results.items():
        for name, tones in TONE_GROUPS.items():
            group = [one for one in all_tones if one.head.tone in tones]
            errors = np.array([_lab(one.skins) - _lab([skin_colour(one.head.tone)]) for one in group])[..., 0]
            cells = []
            for error in errors.T:
                dark, pale = (error < -SKIN_TOLERANCE).sum(), (error > SKIN_TOLERANCE).sum()
                cells.append(f"{error.mean():+.1f} ({dark} / {len(error) - dark - pale} / {pale})")
            yield _row(light, name, *cells)


def hair_table(results: dict[str, list[Result]]) -> Iterator[str]:
    """How many heads with visible hair of a natural colour get it right, and the mean ΔE."""
    yield from _header("light", "filmed", "`hair`", "exact class")
    for light, all_heads in results.items():
        group = [one for one in all_heads if one.head.hair in HAIR_COLOURS]
        differences = [_lab(one.hairs) - _lab([np.divide(HAIR_COLOURS[one.head.hair], 255)]) for one in group]
        errors = np.linalg.norm(differences, axis=2).T
        cells = [f"{(one <= HAIR_TOLERANCE).sum()} of {len(one)} (ΔE {one.mean():.1f})" for one in errors]
        yield _row(light, *cells, str(sum(one.estimate.hair_class == one.head.hair for one in group)))


def stability_table(results: dict[str, list[Result]]) -> Iterator[str]:
    """Correlations with the labelled tone, and the mean change of L* from the first light."""
    yield from _header("light", "r, filmed", "r, `tone`", "change, filmed", "`tone`", "`guarded_tone`")
    lightness = {
        light: np.array([_lab(one.skins)[:, 0] for one in group]) for light, group in results.items()
    }
    for light, group in results.items():
        labels = [-one.head.tone for one in group]
        correlations = np.corrcoef(labels, lightness[light].T)[0, 1:3]
        changes = abs(lightness[light] - lightness["as filmed"]).mean(0)
        yield _row(light, *(f"{one:.2f}" for one in correlations), *(f"{one:.1f}" for one in changes))


def describe_repeatability() -> str:
    """The agreement of the second labels with the first."""
    heads = [*read_heads("training"), *read_heads("calibration"), *read_heads("test")]
    first = {(head.file, head.box): head for head in heads}
    pairs = [(first[head.file, head.box], head) for head in read_heads("repeat")]
    steps = np.array([abs(one.tone - other.tone) for one, other in pairs])
    same_hair = sum(one.hair == other.hair for one, other in pairs)
    return (
        f"Of {len(pairs)} heads labelled twice, {(steps == 0).sum()} have the same tone, "
        f"{(steps <= 1).sum()} are within one step, and {same_hair} have the same hair class."
    )


def draw_sheet(results: Iterable[Result]) -> Array:
    """Heads by tone, uint8 RGB. Below each: skin as labelled, filmed, estimated and guarded; then hair."""
    tiles = []
    for one in sorted(results, key=lambda one: one.head.tone):
        rows = [skin_colour(one.head.tone), *one.skins], one.hairs
        swatches = [np.repeat([row], CROP_PX // len(row), 1).repeat(_SWATCH_PX, 0) for row in rows]
        tiles.append(np.pad(np.vstack([one.crop, *swatches]), ((0, 4), (0, 4), (0, 0))))
    tiles += [np.zeros_like(tiles[0])] * (-len(tiles) % _SHEET_COLUMNS)
    lines = [
        np.hstack(tiles[start : start + _SHEET_COLUMNS]) for start in range(0, len(tiles), _SHEET_COLUMNS)
    ]
    return np.asarray(np.rint(np.vstack(lines) * 255), np.uint8)


def _lit_colour(crop: Array, probability: Array) -> Array:
    chosen = probability >= min(0.5, np.sort(probability, axis=None)[-_FEWEST_PIXELS])
    pixels = cv2.resize(crop, chosen.shape, interpolation=cv2.INTER_AREA)[chosen]
    low, high = (int(quantile * len(pixels)) for quantile in _LIT)
    return np.asarray(pixels[np.argsort(pixels @ LUMA)[low:high]].mean(0))


def _lab(colours: Sequence[Array]) -> Array:
    return np.asarray(cv2.cvtColor(np.array([colours], np.float32), cv2.COLOR_RGB2Lab)[0])


def _header(*names: str) -> list[str]:
    return [_row(*names), "|---" * len(names) + "|"]


def _row(*cells: str) -> str:
    return f"| {' | '.join(cells)} |"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("--weights", type=Path, default=WEIGHTS)
    parser.add_argument("--split", choices=["test", "calibration"], default="test")
    parser.add_argument("--sheet", type=Path, help="write the heads as filmed, with their colours")
    args = parser.parse_args()
    estimator = ColourEstimator(args.weights)
    results = measure(read_heads(args.split), args.data, estimator)
    for table in skin_table, hair_table, stability_table:
        print(*table(results), "", sep="\n")
    print(describe_repeatability())
    filmed = results["as filmed"]
    start = time.process_time()
    for one in filmed:
        estimator(one.crop)
    print(f"An estimate takes {1000 * (time.process_time() - start) / len(filmed):.1f} ms of processor time.")
    if args.sheet and not cv2.imwrite(str(args.sheet), draw_sheet(filmed)[..., ::-1]):
        sys.exit(f"Can't write {args.sheet}: give an image file in an existing folder")


if __name__ == "__main__":
    try:
        main()
    except ScenividError as error:
        sys.exit(str(error))

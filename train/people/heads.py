"""Improve the labels of the synthetic portraits, and add variants with drawn glasses.

    PYTHONPATH=train python -m people.heads HEADS data/people

The given labels count most beards as skin and break thin glasses. A linear probe on DINOv2's features,
trained on a few portraits whose facial hair and glasses are known, finds both in all the others.
Writes OUT/heads, OUT/beards, OUT/glasses and OUT/hats; the last three repeat images of the first.
"""

from __future__ import annotations

import argparse
import re
from dataclasses import dataclass
from functools import cache
from pathlib import Path

import cv2
import numpy as np
import torch

from people import labels
from people.faces import canvas_of, find_face, head_coordinates, zone
from people.labels import FACIAL_HAIR, GLASSES, HAIR, SKIN, read_label, read_rgb, target_of, write
from people.variants import with_glasses
from scenivid.imaging.geometry import View, compose, invert, map_points, warp_affine
from scenivid.perception.faces.face import CHEEKS, LIP_BOTTOM, LIP_TOP, Face
from scenivid.similarity.dino import PATCH, DinoEncoder, load_dino

_NUMBERS = np.uint8([0, HAIR, SKIN, labels.CLOTHES, labels.HAT, GLASSES])
_SIDE = 17 * PATCH
# The probe's examples, model-judged from contact sheets.
_BEARDED = re.compile(r"facial-hair-(0\d|21|23|33)|glasses-style-(02|08|44)")
_MOUSTACHED = re.compile(r"facial-hair-(1\d|22|25|29)")
_SHAVEN = re.compile(
    r"makeup-|facial-hair-(31|35|50|54|55)|glasses-style-(0[3679]|1[0238]|2[02-9]|3[025]|56)"
)
_SPECTACLED = re.compile("glasses-style-")
_BARE_EYED = re.compile(r"makeup-|eye-color-|facial-hair-[2-5]")
_CHIN = [199, 175, 208, 428, 171, 396, 32, 262, 140, 369, 170, 395, 169, 394, 135, 364]
_UPPER_LIP = [167, 393, 165, 391, 92, 322]
_EYES = [159, 386, 145, 374, 230, 450, 229, 449]
_NEVER_BEARD = [*CHEEKS[0][:5], *CHEEKS[1][:5], 4, 5, 6, 9, 151, 159, 386, 105, 334, 14]


@dataclass(frozen=True, eq=False)
class Portrait:
    """A portrait's face and the features around it."""

    face: Face
    features: np.ndarray
    """DINOv2's patches of `view_of(face)`, [17, 17, 384]."""

    @property
    def to_patches(self) -> np.ndarray:
        """Affine map from the image to the grid of patches."""
        shift = 0.5 / PATCH - 0.5
        return compose(
            np.array([[1 / PATCH, 0, shift], [0, 1 / PATCH, shift]]), invert(view_of(self.face).matrix)
        )

    def at(self, landmarks: list[int]) -> np.ndarray:
        """The features nearest to mesh points, [n, 384]."""
        x, y = np.rint(map_points(self.to_patches, self.face.points[landmarks, :2])).clip(0, 16).astype(int).T
        return self.features[y, x]


def view_of(face: Face) -> View:
    """The square from the brows to below a long beard."""
    centre = map_points(face.matrix, [face.outline[:, 0].mean(), 1.1])
    return View.square(centre, 4 * face.unit, _SIDE, face.roll)


def describe(path: Path, saved: Path) -> Portrait | None:
    """Find the face and compute its features, or read both from the cache."""
    if not saved.exists():
        rgb = read_rgb(path)
        if (face := find_face(rgb)) is None:
            return None
        crop = torch.from_numpy(view_of(face).read(canvas_of(rgb))).permute(2, 0, 1)[None]
        features = _dino().maps(crop)[0][0].permute(1, 2, 0).half().numpy()
        np.savez(saved, points=face.points, eyes=face.eyes, features=features)
    with np.load(saved) as stored:
        return Portrait(Face(stored["points"], stored["eyes"]), stored["features"].astype(np.float32))


@cache
def _dino() -> DinoEncoder:
    return load_dino(side=_SIDE)


def fit_probe(positive: list[np.ndarray], negative: list[np.ndarray], decay: float) -> np.ndarray:
    """Logistic regression with balanced classes: the weights, then the bias."""
    sides = [torch.from_numpy(np.vstack(side)).float() for side in (positive, negative)]
    weights = torch.zeros(sides[0].shape[1] + 1, requires_grad=True)
    optimizer = torch.optim.LBFGS([weights], max_iter=40, line_search_fn="strong_wolfe")

    def loss() -> torch.Tensor:
        optimizer.zero_grad()
        margins = (
            sign * (side @ weights[:-1] + weights[-1]) for sign, side in zip((-1, 1), sides, strict=True)
        )
        total = (
            sum(torch.nn.functional.softplus(one).mean() for one in margins)
            + decay * weights[:-1].square().sum()
        )
        total.backward()
        return total

    optimizer.step(loss)
    return weights.detach().numpy()


def fit_probes(portraits: dict[str, Portrait], folder: Path) -> tuple[np.ndarray, np.ndarray]:
    """The probes for facial hair and for glasses."""

    def examples(names: re.Pattern[str], landmarks: list[int]) -> list[np.ndarray]:
        return [one.at(landmarks) for name, one in portraits.items() if names.match(name)]

    beardless = examples(_BEARDED, _NEVER_BEARD) + examples(_MOUSTACHED, _NEVER_BEARD)
    for name, one in portraits.items():
        if _SHAVEN.match(name):
            beardless += [one.features[::2, ::2].reshape(-1, 384), *[one.at(_CHIN + _UPPER_LIP)] * 2]
        elif _BEARDED.match(name):
            label = warp_affine(read_label(folder / f"{name}.jpg"), invert(one.to_patches), (17, 17))
            beardless.append(one.features[(label == 0) | (label == 3)][::3])
    bearded = examples(_BEARDED, _CHIN + _UPPER_LIP) + examples(_MOUSTACHED, _UPPER_LIP)
    return fit_probe(bearded, beardless, 0.03), fit_probe(
        examples(_SPECTACLED, _EYES), examples(_BARE_EYED, _EYES), 0.03
    )


def label_facial_hair(rgb: np.ndarray, label: np.ndarray, portrait: Portrait, probe: np.ndarray) -> None:
    """Mark facial hair in `label`. The probe places it, and the portrait's own colours give its border."""
    face = portrait.face
    x, y = head_coordinates(face, label.shape)
    logits = warp_affine(portrait.features @ probe[:-1] + probe[-1], portrait.to_patches, label.shape)
    lips = zone(face, face.mesh[LIP_TOP + LIP_BOTTOM[::-1]], label.shape)
    oval = zone(face, face.outline, label.shape)
    possible = (y > face.mesh[2, 1] - 0.03 - 0.45 * abs(x - face.mesh[2, 0]).clip(0, 1.3) ** 2) & (y < 3.1)
    possible &= (label == SKIN) | ((label == HAIR) | oval) & (logits > 0) & (label > 0)
    sure, bare = possible & ~lips & (logits > 1.5), (label == SKIN) & (logits < -1) & (y > 0.2) & (y < 2.2)
    if sure.sum() > 0.04 * face.unit**2 and bare.any():
        lab = cv2.cvtColor(rgb / np.float32(255), cv2.COLOR_RGB2Lab)
        grain = abs(lab[..., :1] - cv2.GaussianBlur(lab[..., 0], (0, 0), 1.2)[..., None])
        cues = cv2.GaussianBlur(np.dstack([lab / (25, 6, 8), np.log(grain + 0.4)]), (0, 0), 0.02 * face.unit)
        cues = np.dstack([cues, cues[..., :1] ** 2 / 2])
        own = fit_probe([cues[sure][::3]], [cues[bare][::5]], 0.02)
        logits = logits + (cues @ own[:-1] + own[-1]).clip(-3, 1.5) - 6 * cv2.blur(np.float32(lips), (5, 5))
        label[possible & (logits > 0.6)] = FACIAL_HAIR
    label[possible & (label == SKIN) & (logits > -0.4)] = labels.SKIN_OR_FACIAL_HAIR


def label_glasses(label: np.ndarray, portrait: Portrait, probe: np.ndarray) -> bool:
    """Fill the lenses in `label`, so that the class is everything inside the rims. True if any are worn."""
    face = portrait.face
    x, y = head_coordinates(face, label.shape)
    near = (abs(y - 0.1) < 0.6) & (abs(x) < 1.35)
    if (portrait.at(_EYES) @ probe[:-1] + probe[-1]).mean() < 0:
        label[near & (label == GLASSES)] = labels.SKIN_OR_GLASSES
        return False
    for eye, sign in zip(face.lids.mean(1), (-1, 1), strict=True):
        side = near & (sign * (x - face.mesh[6, 0]) > 0.08)
        core = np.hypot((x - eye[0]) / 0.26, (y - eye[1] - 0.04) / 0.16) < 1
        rim = side & (label == GLASSES) & (abs(x - eye[0]) < 0.6)
        hull = cv2.convexHull(cv2.findNonZero(np.uint8(rim | core)))
        lens = cv2.fillConvexPoly(np.zeros_like(label), hull, 1) > 0
        complete = rim.any() and y[rim].min() < -0.12 and y[rim].max() > 0.25 and lens.sum() > 3 * core.sum()
        if not complete:
            label[near & (sign * x > 0) & (label == SKIN)] = labels.SKIN_OR_GLASSES
        label[lens & (label > 0)] = GLASSES
    return True


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("heads", type=Path, help="folder of NAME.jpg and NAME.png")
    parser.add_argument("out", type=Path)
    args = parser.parse_args()
    (args.out / "features").mkdir(parents=True, exist_ok=True)
    paths = sorted(args.heads.glob("*.jpg"))
    found = {path.stem: describe(path, args.out / "features" / f"{path.stem}.npz") for path in paths}
    portraits = {name: one for name, one in found.items() if one is not None}
    beard_probe, glasses_probe = fit_probes(portraits, args.heads)
    for index, path in enumerate(paths):
        rgb, label, portrait = read_rgb(path), _NUMBERS[read_label(path)], portraits.get(path.stem)
        groups = ["heads"]
        if portrait is None:
            lower = label[len(label) * 9 // 20 :]
            lower[lower == SKIN] = labels.SKIN_OR_FACIAL_HAIR
        else:
            face = portrait.face
            # In close-ups and hard light, the given labels take brows, eyes and shadows for hair.
            inner = zone(face, face.mesh[[105, 9, 334, 263, 411, 2, 187, 33]], label.shape)
            if (label[inner] == HAIR).mean() < 0.2:
                label[inner & (label == HAIR)] = labels.PERSON
            label_facial_hair(rgb, label, portrait, beard_probe)
            groups += ["beards"] * bool((label == FACIAL_HAIR).sum() > 0.12 * face.unit**2)
            if label_glasses(label, portrait, glasses_probe):
                groups.append("glasses")
            elif index % 3 == 0 and abs(face.yaw) < 0.6 and not (label == GLASSES).any():
                drawn = with_glasses(np.random.default_rng(index), rgb, label, face)
                write(target_of(args.out, "glasses", path.stem), *drawn)
        groups += ["hats"] * bool((label == labels.HAT).mean() > 0.03)
        for group in groups:
            write(target_of(args.out, group, path.stem), rgb, label)


if __name__ == "__main__":
    main()

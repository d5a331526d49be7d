"""Training samples for segmentation: crops and composites of labelled images, with camera artefacts."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import cv2
import numpy as np
from numpy.random import Generator
from numpy.typing import NDArray
from PIL import ExifTags, Image, ImageOps

from scenivid.errors import ConfigError, DataError
from scenivid.imaging.jit.kernels import ease
from scenivid.imaging.planes import cv
from scenivid.training.data.files import ImageEntry
from scenivid.training.data.images import decode, keep_decodable, scan
from scenivid.video.formats import JPEG

Pixels = NDArray[Any]
Size = tuple[int, int]
UNKNOWN = 255
"""The label of pixels that don't count."""
_DYE_FLARE = 25.0
"""Added to 8-bit levels before their logarithm is taken, so that the noise in black cloth isn't amplified."""
_DYED_CONTRAST = (0.07, 0.35)
"""Range of the largest standard deviation of log brightness that a dyed region keeps."""


@dataclass(frozen=True)
class LabelledFolder:
    """A folder of labelled images, and how it is sampled. One folder may be listed several times."""

    folder: Path = Path("data/segmenter")
    """Holds NAME.jpg and NAME.png, whose grey levels or palette indices are label numbers."""
    share: float = 1.0
    """Relative frequency among the sources."""
    zoom: tuple[float, ...] = (0.6, 1.0)
    """Range of the crop's size divided by the image's. Beyond 1, the image is mirrored."""
    focus: tuple[str, ...] = ()
    """Classes near which the crop is centred, if the image has any."""
    paste: float = 0.0
    """Fraction of the samples in which the foregrounds of one to three images are pasted onto a backdrop."""
    heights: tuple[int, ...] = ()
    """The source is used only for the recipe's `sizes` of these heights; none = all."""

    def __post_init__(self) -> None:
        if len(self.zoom) != 2 or not 0 < self.zoom[0] <= self.zoom[1]:
            raise ConfigError(f"zoom must be [smallest, largest] and above 0, got {list(self.zoom)}")
        if self.share <= 0 or not 0 <= self.paste <= 1:
            raise ConfigError("a source's share must be above 0, and its paste between 0 and 1")

    def serves(self, height: int) -> bool:
        """Whether samples of this height are drawn from the source."""
        return not self.heights or height in self.heights


@dataclass(frozen=True)
class Camouflage:
    """Gives some classes the colour of others, so that the network must tell them by shape and texture."""

    classes: tuple[str, ...] = ()
    like: tuple[str, ...] = ()
    """The classes whose colour in the same sample they get."""
    colours: tuple[tuple[int, ...], ...] = ()
    """Colours as 8-bit RGB, of which one is chosen if the sample has none of those."""
    share: float = 0.1
    """Fraction of the samples."""

    def __post_init__(self) -> None:
        if not (self.like or self.colours) or any(len(colour) != 3 for colour in self.colours):
            raise ConfigError("a camouflage needs classes in like, or colours as [red, green, blue]")


@dataclass(frozen=True)
class Augmentation:
    """Random changes that apply to all sources."""

    roll_degrees: float = 8.0
    """Standard deviation of the rotation."""
    any_roll: float = 0.0
    """Fraction of the samples that are rotated by any angle."""
    backdrops: Path | None = None
    """Folder of labelled images without foreground, for `paste`."""
    darken: tuple[str, ...] = ()
    """Classes that are sometimes made darker and browner, or paler, for skin tones that the data lacks."""
    recolour: tuple[str, ...] = ()
    """Classes that sometimes get another colour."""
    poor_footage: float = 0.0
    """Fraction of the samples that get coloured light, dim light, black and white, or a low resolution."""
    camouflage: tuple[Camouflage, ...] = ()


class SegmentationSamples:
    """A deterministic data set of augmented crops, uint8 RGB [H, W, 3], with label maps of half the size.

    Args:
        classes: the names of label numbers 0, 1, ...
        labels: how many label numbers there are, including those that allow several classes.
        sizes, batch: consecutive batches have these heights and widths in turns.
        unions: the classes that each further label number allows. Where a setting lists all of them,
            it applies to that number too.

    Raises:
        DataError: a folder has no labelled image, or an image has no label.
    """

    def __init__(
        self,
        sources: Sequence[LabelledFolder],
        augmentation: Augmentation,
        classes: Sequence[str],
        labels: int,
        sizes: Sequence[Size],
        batch: int,
        seed: int,
        unions: Sequence[Sequence[str]] = (),
    ) -> None:
        self._sources, self._augmentation = sources, augmentation
        self._allowed = [*({name} for name in classes), *map(set, unions)]
        self._labels, self._sizes, self._batch, self._seed = labels, sizes, batch, seed
        folders = {source.folder for source in sources} | {augmentation.backdrops}
        self.files = {folder: _labelled_images(folder) for folder in folders if folder is not None}

    def __getitem__(self, index: int) -> tuple[Pixels, Pixels]:
        rng = np.random.default_rng((self._seed, index))
        size = self._sizes[index // self._batch % len(self._sizes)]
        weights = np.array([source.share if source.serves(size[0]) else 0 for source in self._sources])
        source = self._sources[rng.choice(len(weights), p=weights / weights.sum())]
        if rng.random() < source.paste:
            rgb, label = self._composite(rng, source, size)
        else:
            rgb, label = self._crop(rng, source, size)
        for camouflage in self._augmentation.camouflage:
            if rng.random() < camouflage.share:
                rgb = self._camouflage(rng, rgb, label, camouflage)
        if self._augmentation.poor_footage and rng.random() < self._augmentation.poor_footage:
            rgb = as_poor_footage(rng, rgb)
        if rng.random() < 0.04:  # black bars
            bar = rng.integers(2, size[0] // 7)
            rgb[:bar] = rgb[-bar:] = label[:bar] = label[-bar:] = 0
        # Taking the same corner of every 2×2 block would shift the labels by half a pixel.
        halved = label[::2, ::2].copy()
        halved[::2, ::2], halved[1::2, 1::2] = label[1::4, 1::4], label[3::4, 3::4]
        return degrade(rng, rgb), halved

    def _crop(
        self,
        rng: Generator,
        source: LabelledFolder,
        size: Size,
        border: int = cv2.BORDER_REFLECT,
        spread: float = 0,
    ) -> tuple[Pixels, Pixels]:
        """Return a random crop and its labels, shifted sideways by up to `spread` times the crop's width."""
        files = self.files[source.folder]
        rgb, label = _read(files[rng.integers(len(files))], self._labels)
        extent = np.array(label.shape[::-1], float)
        step = np.exp(rng.uniform(*np.log(source.zoom))) * np.sqrt(label.size / (size[0] * size[1]))
        reach = np.array(size[::-1]) * step / 2
        centre = rng.uniform(0, extent)
        positions = np.argwhere(self._select(label[::4, ::4], source.focus))
        if len(positions):
            centre = positions[rng.integers(len(positions)), ::-1] * 4 + rng.normal(0, 0.35, 2) * reach
        # The crop stays inside the image where it fits, and is otherwise aligned with its lower edge.
        centre = np.minimum(np.maximum(centre, reach), np.maximum(extent - reach, (extent[0] / 2, -np.inf)))
        centre[0] += rng.uniform(-2, 2) * spread * reach[0]
        any_roll = rng.random() < self._augmentation.any_roll
        roll = rng.uniform(-180, 180) if any_roll else rng.normal(0, self._augmentation.roll_degrees)
        linear = cv.getRotationMatrix2D((0, 0), roll, step)[:, :2]
        linear *= rng.choice((-1, 1)) * np.exp(rng.normal(0, 0.06)), 1
        matrix = np.column_stack([linear, centre - 0.5 - linear @ (np.array(size[::-1]) - 1) / 2])
        if step > 1.3:
            rgb = cv.GaussianBlur(rgb, (0, 0), 0.38 * step)
        bilinear, nearest = cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP, cv2.INTER_NEAREST | cv2.WARP_INVERSE_MAP
        rgb = cv.warpAffine(rgb, matrix, size[::-1], flags=bilinear, borderMode=cv2.BORDER_REFLECT)
        label = cv.warpAffine(label, matrix, size[::-1], flags=nearest, borderMode=border)
        return self._recolour_classes(rng, rgb, label), label

    def _composite(self, rng: Generator, source: LabelledFolder, size: Size) -> tuple[Pixels, Pixels]:
        assert self._augmentation.backdrops is not None
        backdrops = LabelledFolder(self._augmentation.backdrops, zoom=(0.25, 1.0))
        rgb, label = self._crop(rng, backdrops, size)
        if rng.random() < 0.3:  # shallow depth of field, or a plain wall
            rgb = cv.blur(rgb, (int(rng.choice((3, 5, 9, 61))),) * 2)
        count = rng.choice((1, 2, 3), p=(0.5, 0.35, 0.15))
        for _ in range(count):
            front, front_label = self._crop(rng, source, size, cv2.BORDER_CONSTANT, 0.15 * count)
            inside = (front_label > 0) & (front_label != UNKNOWN)
            rgb, label = blend(rgb, front, inside), np.where(inside, front_label, label)
        if rng.random() < 0.3:  # An occluder, so that a pasted edge doesn't predict the label.
            front, front_label = self._crop(rng, backdrops, size)
            inside = cv.resize(rng.standard_normal((4, 4)), size[::-1], interpolation=cv2.INTER_CUBIC) > 0.9
            rgb, label = blend(rgb, front, inside), np.where(inside, front_label, label)
        return rgb, label

    def _recolour_classes(self, rng: Generator, rgb: Pixels, label: Pixels) -> Pixels:
        if self._augmentation.darken and rng.random() < 0.33:
            inside = self._select(label, self._augmentation.darken)
            gain = rng.uniform(0.35, 0.85) if rng.random() < 0.75 else rng.uniform(1.1, 1.5)
            gains = gain ** np.array([1, 1.17, 1.22])
            rgb = blend(rgb, cv.transform(rgb, np.diag(gains)), inside)
        if self._augmentation.recolour and rng.random() < 0.25:
            inside = self._select(label, self._augmentation.recolour)
            mixing = np.eye(3)[rng.permutation(3)] * np.exp(rng.normal(0, 0.25, (3, 1)))
            rgb = blend(rgb, cv.transform(rgb, np.column_stack([mixing, rng.uniform(0, 35, 3)])), inside)
        return rgb

    def _camouflage(self, rng: Generator, rgb: Pixels, label: Pixels, camouflage: Camouflage) -> Pixels:
        model = rgb[::4, ::4][self._select(label[::4, ::4], camouflage.like)]
        if not len(model) and not camouflage.colours:
            return rgb
        colour = np.median(model, 0) if len(model) else rng.choice(camouflage.colours)
        colour = colour * np.exp(rng.normal(0.04, 0.1) + rng.normal(0, 0.025, 3))
        return dye(rgb, self._select(label, camouflage.classes), colour, rng.uniform(*_DYED_CONTRAST))

    def _select(self, label: Pixels, names: Sequence[str]) -> Pixels:
        """The mask of the pixels that can only be one of these classes."""
        table = np.zeros(UNKNOWN + 1, np.uint8)
        table[: len(self._allowed)] = [allowed.issubset(names) for allowed in self._allowed]
        return np.asarray(cv.LUT(label, table)).view(bool)


def dye(rgb: Pixels, inside: Pixels, colour: Pixels, contrast: float) -> Pixels:
    """Give a region of a uint8 image a mean colour. It keeps its shading, and a little of its own hues.

    Args:
        contrast: the largest standard deviation of the region's log brightness.
    """
    levels = np.log(rgb + np.float32(_DYE_FLARE))
    mean, deviation = (one.ravel() for one in cv.meanStdDev(levels, mask=inside.view(np.uint8)))
    gain = min(contrast / (deviation.mean() + 1e-3), 1)
    mixing = gain * (np.ones((3, 3)) + np.eye(3)) / 4
    matrix = np.column_stack([mixing, np.log(colour + _DYE_FLARE) - mixing @ mean])
    dyed = np.exp(cv.transform(levels, matrix)) - _DYE_FLARE
    return blend(rgb, dyed.clip(0, 255).astype(np.uint8), inside)


def blend(back: Pixels, front: Pixels, inside: Pixels) -> Pixels:
    """Show `front` inside a boolean mask, with a soft edge."""
    alpha = cv.GaussianBlur(inside.astype(np.float32), (3, 3), 0.7)
    return np.asarray(cv.blendLinear(front, back, alpha, 1 - alpha))


def as_poor_footage(rng: Generator, rgb: Pixels) -> Pixels:
    """Apply one fault that is much stronger than those of `degrade`."""
    size = rgb.shape[1::-1]
    fault = rng.choice(("coloured light", "dim light", "black and white", "low resolution"))
    if fault == "black and white":
        return np.asarray(cv.transform(rgb, np.tile(rng.dirichlet((3, 5, 1)), (3, 1))))
    if fault == "low resolution":
        scale = rng.uniform(0.3, 0.6)
        return np.asarray(
            cv.resize(cv.resize(rgb, None, fx=scale, fy=scale, interpolation=cv2.INTER_AREA), size)
        )
    # The light differs between the four corners.
    if fault == "coloured light":
        gains = np.exp(rng.normal(0, 0.3, 3) + rng.normal(0, 0.2, (2, 2, 3)))
        gains /= gains.max(2, keepdims=True)
    else:
        tungsten = np.array([1, 0.8, 0.55]) ** rng.uniform(-0.3, 1)
        gains = rng.uniform(0.2, 0.7, (2, 2, 1)) * tungsten
    return np.asarray(rgb * cv.resize(gains.astype(np.float32), size), np.uint8)


def degrade(rng: Generator, rgb: Pixels) -> Pixels:
    """Change exposure, white balance, contrast and saturation, and add a camera's blur, noise and JPEG."""
    if rng.random() < 0.15:  # patches of sun and hard shadow
        noise = cv.resize(
            rng.standard_normal((5, 5), np.float32), rgb.shape[1::-1], interpolation=cv2.INTER_CUBIC
        )
        lit = (noise * rng.uniform(3, 20)).clip(0, 1)[..., None]
        gain = rng.uniform(0.5, 0.9) + lit * np.array([0.7, 0.62, 0.5], np.float32)
        rgb = (rgb * gain).clip(0, 255).astype(np.uint8)
    saturation = 0 if rng.random() < 0.04 else rng.uniform(0.65, 1.35)
    mixing = saturation * np.eye(3) + (1 - saturation) * np.array([0.3, 0.59, 0.11])
    exposure = rng.uniform(0.25, 0.6) if rng.random() < 0.08 else np.exp(rng.normal(0.03, 0.16))
    rgb = cv.transform(rgb, mixing * exposure * np.exp(rng.normal(0, 0.05, (3, 1))))
    ramp = np.linspace(0, 1, 256) ** np.exp(rng.normal(-0.08, 0.2))
    curve = ramp + rng.uniform(-0.4, 0.5) * (ease(ramp) - ramp)
    rgb = cv.LUT(rgb, np.rint(curve * min(rng.uniform(215, 320), 255)).astype(np.uint8))
    if rng.random() < 0.08:  # motion blur
        rgb = cv.blur(rgb, tuple(rng.permutation([1, int(rng.choice((3, 5, 7)))]).tolist()))
    if rng.random() < 0.4:  # blurs, or sharpens
        amount = rng.uniform(-1, 1)
        rgb = cv.addWeighted(rgb, 1 - amount, cv.GaussianBlur(rgb, (3, 3), 0), amount, 0)
    if rng.random() < 0.25:
        grain = rng.standard_normal((*rgb.shape[:2], 1), np.float32) * rng.uniform(0.7, 2.5) ** 2
        rgb = (rgb + grain).clip(0, 255).astype(np.uint8)
    if rng.random() < 0.2:
        quality = [cv2.IMWRITE_JPEG_QUALITY, int(rng.integers(45, 95))]
        rgb = cv.imdecode(cv.imencode(".jpg", rgb, quality)[1], cv2.IMREAD_COLOR)
    return np.asarray(rgb)


def _labelled_images(folder: Path) -> list[ImageEntry]:
    """List the images directly in a folder. Its PNG files are their labels."""
    entries = scan(folder, min_side=1)
    images = keep_decodable(one for one in entries if one.path.parent == folder and one.suffix != ".png")
    if not images:
        raise DataError(f"{folder} contains no labelled image: expected NAME.jpg with its label NAME.png")
    for image in images:
        if not image.path.with_suffix(".png").is_file():
            raise DataError(f"{image.path} has no label: add {image.key}.png, or remove the image")
    return images


def _read(entry: ImageEntry, labels: int) -> tuple[Pixels, Pixels]:
    rgb, path = np.asarray(decode(entry)), entry.path
    try:
        with Image.open(path.with_suffix(".png")) as numbers:
            if entry.suffix in JPEG:  # a label describes the stored pixels, so it turns with them
                with Image.open(path) as image:
                    tag = ExifTags.Base.Orientation
                    numbers.getexif()[tag] = image.getexif().get(tag, 1)
            label = np.asarray(ImageOps.exif_transpose(numbers), np.uint8)
    except (OSError, ValueError) as exc:
        raise DataError(f"the label of {path} can't be read ({exc}): remove both") from exc
    if label.shape != rgb.shape[:2] or (label + np.uint8(1)).max() > labels:  # UNKNOWN wraps around to 0
        raise DataError(
            f"{path.with_suffix('.png')} must have its image's size and one channel, with numbers from 0 to "
            f"{labels - 1}, or {UNKNOWN} for unknown"
        )
    return rgb, label

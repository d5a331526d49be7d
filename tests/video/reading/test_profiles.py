"""Colour profiles of images: kept where the result is an image too, else the same colours in sRGB."""

from __future__ import annotations

import io
from pathlib import Path
from typing import Any

import av
import cv2
import heic_grids
import numpy as np
import pytest
from colour_profiles import profile
from PIL import Image, ImageCms

from scenivid.engine import StylizeSettings, stylize
from scenivid.video.open import open_video
from scenivid.video.reading.images.profiles import to_srgb
from scenivid.video.reading.images.stills import read_image

SETTINGS = StylizeSettings(style="none", device="cpu", codec=None)
COLOURS = np.array([[230, 40, 30], [40, 210, 60], [128, 128, 128], [20, 90, 200]], np.uint8)


def picture() -> np.ndarray[Any, Any]:
    """Four stripes."""
    return np.repeat(np.repeat(COLOURS[None], 64, 0), 16, 1)


def shown(path: Path) -> np.ndarray[Any, Any]:
    """The stripes as a viewer that heeds profiles shows them."""
    if path.suffix == ".mp4":
        with av.open(str(path)) as file:
            pixels = next(file.decode(video=0)).to_ndarray(format="rgb24")
    else:
        with Image.open(path) as file:
            own, image = file.info.get("icc_profile"), file.convert("RGB")
            if own:
                srgb = ImageCms.createProfile("sRGB")
                image = ImageCms.profileToProfile(image, ImageCms.ImageCmsProfile(io.BytesIO(own)), srgb)
            pixels = np.asarray(image)
    return pixels[32, 8::16].astype(int)


@pytest.mark.parametrize("name", ["display-p3", "adobe-rgb"])
def test_colours_of_stills_look_the_same_whatever_they_become(tmp_path: Path, name: str) -> None:
    frames = tmp_path / "frames"
    frames.mkdir()
    for number in (1, 2, 3):
        Image.fromarray(picture()).save(frames / f"{number}.png", icc_profile=profile(name))
    Image.fromarray(picture()).save(tmp_path / "one.webp", icc_profile=profile(name), lossless=True)
    expected = shown(frames / "1.png")
    assert np.abs(expected - COLOURS).max() > 15
    stylize(frames, tmp_path / "out", SETTINGS)
    stylize(tmp_path / "one.webp", tmp_path / "kept.png", SETTINGS)
    stylize(tmp_path / "one.webp", tmp_path / "converted.tif", SETTINGS)
    for made in (tmp_path / "out" / "2.png", tmp_path / "kept.png", tmp_path / "converted.tif"):
        assert np.abs(shown(made) - expected).max() <= 1, made
    with Image.open(tmp_path / "out" / "2.png") as file:
        assert file.info["icc_profile"] == profile(name)
    stylize(frames, tmp_path / "out.mp4", SETTINGS)
    stylize(tmp_path / "one.webp", tmp_path / "one.mp4", SETTINGS)
    for made in (tmp_path / "out.mp4", tmp_path / "one.mp4"):
        assert np.abs(shown(made) - expected).max() <= 4, made
    assert np.abs(read_image(frames / "1.png")[32, 8::16] - expected).max() <= 1


def test_sixteen_bits_are_converted_as_finely() -> None:
    some = np.random.default_rng(0).integers(0, 256, (64, 64, 3)).astype(np.uint8)
    ramp = np.arange(0, 65536, 8, np.uint16).reshape(1, -1, 1).repeat(3, axis=2)
    for name in ("display-p3", "adobe-rgb"):
        colour = profile(name)
        deep = to_srgb(some.astype(np.uint16) * 257, colour)
        assert np.abs(deep / 257 - to_srgb(some, colour)).max() < 1
        assert len(np.unique(to_srgb(ramp, colour)[..., 1])) > 7000


def test_what_is_srgb_already_or_damaged_stays_as_it_is() -> None:
    srgb = ImageCms.ImageCmsProfile(ImageCms.createProfile("sRGB")).tobytes()
    for known in (srgb, profile("srgb"), b"", b"damaged", profile("adobe-rgb")[:140]):
        assert to_srgb(picture(), known) is not None
        assert (to_srgb(picture(), known) == picture()).all()


@pytest.mark.torch
def test_a_moving_png_with_a_profile_is_converted(tmp_path: Path) -> None:
    frames = [Image.fromarray(np.roll(picture(), 16 * number, axis=1)) for number in range(3)]
    path = tmp_path / "a.png"
    frames[0].save(
        path, save_all=True, append_images=frames[1:], duration=50, icc_profile=profile("display-p3")
    )
    with open_video(path) as reader:
        (clip,) = reader.clips(9)
    assert np.abs(clip.pixels[0, :, 32, 8::16].numpy().T - shown(path)).max() <= 1


@pytest.mark.torch
def test_photographs_of_phones_keep_their_colours(tmp_path: Path) -> None:
    """HEIC holds the profile in a box of its own."""
    colour = profile("display-p3")
    box = (12 + len(colour)).to_bytes(4, "big") + b"colrprof" + colour
    source = heic_grids.heic_grid(tmp_path / "a.heic", picture(), box)
    stylize(source, tmp_path / "a.png", SETTINGS)
    Image.fromarray(picture()).save(tmp_path / "same.png", icc_profile=colour)
    assert np.abs(shown(tmp_path / "a.png") - shown(tmp_path / "same.png")).max() <= 4
    with open_video(source) as reader:
        (clip,) = reader.clips(1)
    assert np.abs(clip.pixels[0, :, 32, 8::16].numpy().T - shown(tmp_path / "same.png")).max() <= 4


def test_a_palette_is_taken_from_the_colours_that_people_see(tmp_path: Path) -> None:
    cv2.imwrite(str(tmp_path / "plain.png"), picture()[..., ::-1])
    Image.fromarray(picture()).save(tmp_path / "p3.png", icc_profile=profile("display-p3"))
    assert (read_image(tmp_path / "plain.png") == picture()).all()
    assert (read_image(tmp_path / "p3.png") != picture()).any()

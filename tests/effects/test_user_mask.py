"""`--mask`: the formats in which other programs save masks, frame matching, and notes."""

from fractions import Fraction

import av
import cv2
import numpy as np
import pytest
from landscapes import as_bytes, landscape
from PIL import Image

import scenivid
from scenivid.effects.masks.layer import EVERYTHING, FAINT, NOTHING
from scenivid.engine.still import stylize_frame
from scenivid.errors import InputError
from scenivid.pixels import Clip
from scenivid.video.open import open_video

HEIGHT, WIDTH, FRAMES = 64, 128, 12
PHOTO = as_bytes(landscape(HEIGHT, WIDTH, skyline=0.3) * np.float32([1, 0.6, 0.4]))
BLACK = np.zeros_like(PHOTO)
VARIABLE_MS = [0, 33, 67, 100, 200, 300, 400, 433, 467, 500, 533, 567]


def box(number=4):
    """1 in a square that moves 8 pixels per frame."""
    inside = np.zeros((HEIGHT, WIDTH), np.uint8)
    inside[16:48, 8 * number : 8 * number + 32] = 1
    return inside


def coloured(background, colour, inside=None):
    return np.array([background, colour], np.uint8)[box() if inside is None else inside]


def video(path, frames, rate=30, times_ms=None, codec="ffv1", pix_fmt="yuv420p"):
    with av.open(str(path), "w") as file:
        stream = file.add_stream(codec, rate=rate, width=WIDTH, height=HEIGHT, pix_fmt=pix_fmt)
        if times_ms:
            stream.codec_context.time_base = Fraction(1, 1000)
        for number, pixels in enumerate(frames):
            frame = av.VideoFrame.from_ndarray(pixels, "rgba" if pixels.shape[2] == 4 else "rgb24")
            if times_ms:
                frame.pts, frame.time_base = times_ms[number], Fraction(1, 1000)
            file.mux(stream.encode(frame))
        file.mux(stream.encode())
    return path


def moving(count=FRAMES):
    return [coloured([0] * 3, [255] * 3, box(number)) for number in range(count)]


def whitening(folder, mask):
    """Settings that turn the selected area white."""
    style = folder / "white.toml"
    style.write_text('base = "none"\n[grade]\nsaturation = 0\nblack = "#ffffff"\nwhite = "#ffffff"\n')
    return scenivid.StylizeSettings(style=str(style), mask=mask, device="cpu", overwrite=True)


def selected(folder, mask, source=None):
    """The share of the style in each pixel, [t, h, w], and the notes about the mask."""
    if source is None:
        Image.fromarray(BLACK).save(source := folder / "black.png")
    notes = scenivid.stylize(source, f"{folder}/out/", whitening(folder, mask)).notes
    shares = [cv2.imread(str(path))[..., 1] / 255 for path in sorted((folder / "out").iterdir())]
    return np.array(shares), [note for note in notes if "mask" in note]


def palette(colours, indices):
    image = Image.fromarray(indices)
    image.putpalette(colours)
    return image


def two_classes():
    classes = box()
    classes[32:] *= 15
    return classes


def outlined():
    return np.where(cv2.erode(box(), np.ones((3, 3))) < box(), np.uint8(255), box())


def bordered():
    image = coloured([0, 0, 0, 255], [255] * 4)
    image[:, :2, 3] = 0
    return image


IMAGES = {
    "0 and 1.png": (lambda: Image.fromarray(box()), "class numbers"),
    "classes.png": (lambda: Image.fromarray(two_classes()), "class numbers"),
    "void outline.png": (lambda: Image.fromarray(outlined()), "class numbers"),
    "16-bit instances.png": (lambda: Image.fromarray(box().astype(np.uint16) * 1001), "class numbers"),
    "DAVIS palette.png": (lambda: palette([0, 0, 0, 128, 0, 0] + [64, 0, 0] * 14, two_classes()), "colours"),
    "viridis.png": (lambda: Image.fromarray(coloured([68, 1, 84, 255], [253, 231, 37, 255])), "colours"),
    "grey palette.png": (lambda: palette([0, 0, 0, 255, 255, 255], box()), None),
    "1-bit.png": (lambda: Image.fromarray(box() > 0), None),
    "matte.jpg": (lambda: Image.fromarray(255 * box()), None),
    "cutout.png": (lambda: Image.fromarray(np.dstack([PHOTO, 254 * box()])), None),
    "cutout.webp": (lambda: Image.fromarray(np.dstack([PHOTO, 255 * box()])), None),
    "black on transparent.png": (lambda: Image.fromarray(np.dstack([0 * box(), 255 * box()])), None),
    "transparent border.png": (lambda: Image.fromarray(bordered()), None),
    "opaque alpha.png": (lambda: Image.fromarray(coloured([0, 0, 0, 255], [255] * 4)), None),
    "alpha channel.tif": (
        lambda: Image.frombytes("RGBX", (WIDTH, HEIGHT), np.dstack([PHOTO, 255 * box()]).tobytes()),
        None,
    ),
}


@pytest.mark.parametrize("name", IMAGES)
def test_the_object_is_selected_however_the_mask_was_saved(tmp_path, name):
    image, note = IMAGES[name]
    image().save(tmp_path / name)
    shares, notes = selected(tmp_path, tmp_path / name)
    assert np.abs(shares[0] - box()).max() < 0.02
    assert [note in text for text in notes] == ([True] if note else [])


@pytest.mark.parametrize(
    ("pixels", "note"),
    [
        (BLACK, NOTHING),
        (np.dstack([PHOTO, 0 * box()]), NOTHING),
        (BLACK + 255, EVERYTHING),
        (np.tile(np.linspace(0, 30, WIDTH).astype(np.uint8), (HEIGHT, 1)), FAINT),
        (np.random.default_rng(0).integers(0, 3, (HEIGHT, WIDTH), np.uint8), NOTHING),
        (PHOTO, "its brightness was used"),
    ],
    ids=["black", "transparent", "white", "dark gradient", "noise", "photograph"],
)
def test_a_mask_that_is_probably_a_mistake_gets_one_note(tmp_path, pixels, note):
    Image.fromarray(pixels).save(tmp_path / "mask.png")
    assert [note in text for text in selected(tmp_path, tmp_path / "mask.png")[1]] == [True]


def test_grey_stays_a_partial_selection_and_a_fade_is_not_read_as_classes(tmp_path):
    levels = [0, 1, 2, 20, 40, 64, 100, 128, 160, 200, 255, 255]
    (masks := tmp_path / "masks").mkdir()
    for number, level in enumerate(levels):
        Image.fromarray(level * box()).save(masks / f"{number}.png")
    shares, notes = selected(tmp_path, masks, video(tmp_path / "in.mkv", [BLACK] * FRAMES))
    assert shares[:, 30, 40] == pytest.approx(np.array(levels) / 255, abs=0.025)
    assert notes == []


@pytest.mark.parametrize(("codec", "pix_fmt"), [("prores_ks", "yuva444p10le"), ("qtrle", "argb")])
def test_an_alpha_video_may_begin_fully_opaque(tmp_path, codec, pix_fmt):
    alphas = [np.ones_like(box()), *(box(number) for number in range(1, FRAMES))]
    frames = [np.dstack([PHOTO, 255 * alpha]) for alpha in alphas]
    mask = video(tmp_path / "mask.mov", frames, codec=codec, pix_fmt=pix_fmt)
    shares, notes = selected(tmp_path, mask, video(tmp_path / "in.mkv", [BLACK] * FRAMES))
    assert np.abs(shares - alphas).max() < 0.02
    assert notes == []


def test_class_colours_survive_lossy_video(tmp_path):
    frames = [coloured([0] * 3, [128, 0, 0], box(number)) for number in range(FRAMES)]
    mask = video(tmp_path / "mask.mp4", frames, codec="libx264")
    shares, _ = selected(tmp_path, mask, video(tmp_path / "in.mkv", [BLACK] * FRAMES))
    assert np.abs(shares - [box(number) for number in range(FRAMES)]).mean() < 0.01


@pytest.mark.parametrize("times_ms", [None, VARIABLE_MS], ids=["constant", "variable"])
@pytest.mark.parametrize("rate", [20, 25, 60])
def test_a_mask_with_the_sources_number_of_frames_is_matched_frame_by_frame(tmp_path, times_ms, rate):
    source = video(tmp_path / "in.mkv", [BLACK] * FRAMES, times_ms=times_ms)
    shares, notes = selected(tmp_path, video(tmp_path / "mask.mkv", moving(), rate), source)
    assert np.abs(shares - [box(number) for number in range(FRAMES)]).max() < 0.02
    assert notes == []


def test_a_preview_shows_the_same_mask_frame_as_the_run(tmp_path):
    settings = whitening(tmp_path, video(tmp_path / "mask.mkv", moving(), 15))
    frame = Clip(BLACK.transpose(2, 0, 1)[None].copy(), (Fraction(3, 10),))
    with open_video(video(tmp_path / "in.mkv", [BLACK] * FRAMES)) as origin:
        assert np.abs(stylize_frame(frame, settings, origin=origin).array[0, 1] / 255 - box(9)).max() < 0.02


@pytest.mark.parametrize(
    ("times_ms", "rate", "numbers", "note"),
    [
        (None, 15, np.arange(FRAMES) // 2, "it has 6 frames at 15 fps, and the input 12 frames at 30 fps"),
        (VARIABLE_MS, 10, np.array(VARIABLE_MS) // 100, "it has 6 frames at 10 fps, and the input 12 frames"),
    ],
)
def test_other_masks_are_matched_by_time_with_a_note(tmp_path, times_ms, rate, numbers, note):
    source = video(tmp_path / "in.mkv", [BLACK] * FRAMES, times_ms=times_ms)
    shares, notes = selected(tmp_path, video(tmp_path / "mask.mkv", moving(6), rate), source)
    assert np.abs(shares - [box(number) for number in numbers]).max() < 0.02
    assert [note in text for text in notes] == [True]


def test_a_short_mask_with_another_rate_is_refused_with_that_rate(tmp_path):
    source = video(tmp_path / "in.mkv", [BLACK] * FRAMES)
    with pytest.raises(InputError, match="has 4 frames, but 6 are needed at its 15 fps"):
        selected(tmp_path, video(tmp_path / "mask.mkv", moving(4), 15), source)

"""`--outside transparent` writes what `--only` and `--mask` leave out as alpha."""

from pathlib import Path

import av
import cv2
import numpy as np
import pytest
from PIL import Image

import scenivid
from scenivid.cli import main

HEIGHT, WIDTH, COUNT = 64, 96, 6
RAMP = np.interp(np.arange(WIDTH), [40, 56], [255, 0]).astype(np.uint8)
"""The mask's rows: it selects the left, and fades out."""
ALPHA = 255 * np.interp(RAMP / 255, [0.02, 0.98], [0, 1])
"""Levels near black and white count as the noise of a compressed mask."""


def save(folder, frames):
    folder.mkdir()
    for number, frame in enumerate(frames):
        Image.fromarray(frame).save(folder / f"{number}.png")
    return folder


def textured(seed=0):
    noise = np.random.default_rng(seed).integers(60, 256, (8, 14, 3), np.uint8)
    image = cv2.resize(noise, (WIDTH + COUNT, HEIGHT), interpolation=cv2.INTER_CUBIC)
    return np.stack([image[:, step : step + WIDTH] for step in range(COUNT)])


def render(source, **options):
    return np.stack([pixels for pixels, _ in scenivid.frames(source, **{"style": "cel", **options})])


def read_alpha(path):
    with av.open(path) as container:
        stream = container.streams.video[0]
        decoder = av.CodecContext.create("libvpx-vp9", "r") if path.suffix == ".webm" else stream
        frames = [frame for packet in container.demux(stream) for frame in decoder.decode(packet)]
    return np.stack([frame.to_ndarray(format="rgba")[..., 3] for frame in frames]).astype(int)


def run(*words):
    with pytest.raises(SystemExit) as left:
        main([str(word) for word in words])
    return left.value.code


@pytest.fixture
def mask(tmp_path):
    Image.fromarray(np.tile(RAMP, (HEIGHT, 1))).save(tmp_path / "mask.png")
    return tmp_path / "mask.png"


@pytest.fixture
def source(tmp_path):
    return save(tmp_path / "in", textured())


@pytest.mark.parametrize("options", [{}, {"interpolate": 3}, {"style": "none"}, {"strength": 0}])
def test_over_its_source_it_gives_the_usual_result(source, mask, options):
    cut = render(source, mask=mask, outside="transparent", **options)
    alpha = cut[..., 3:] / 255
    assert np.abs(cut[..., 3].astype(int) - ALPHA).max() <= 1
    composited = cut[..., :3] * alpha + textured() * (1 - alpha)
    assert np.abs(composited - render(source, mask=mask, **options)).max() <= 2  # rounding


@pytest.mark.parametrize("options", [{}, {"twos": True}])
def test_nothing_is_left_below_transparent_pixels(source, tmp_path, options):
    almost_black = np.tile(np.maximum(RAMP, 10), (HEIGHT, 1))
    Image.fromarray(almost_black).save(tmp_path / "mask.png")
    cut = render(source, mask=tmp_path / "mask.png", outside="transparent", **options)
    assert cut[:, :, :32, 3].min() == 255 and not cut[:, :, 68:, :3].any()
    assert cut[:, :, 56, :3].max(-1).min() > 20  # colours continue beyond the edge


def test_the_alpha_of_the_source_is_multiplied(tmp_path, mask):
    source = save(
        tmp_path / "in", np.concatenate([textured(), np.full((COUNT, HEIGHT, WIDTH, 1), 128, "u1")], -1)
    )
    alpha = render(source, mask=mask, outside="transparent")[..., 3]
    assert np.abs(alpha - ALPHA * (128 / 255)).max() <= 1


def test_black_bars_are_transparent(tmp_path, mask):
    frames = textured()
    frames[:, :10] = frames[:, -10:] = 0
    alpha = render(save(tmp_path / "in", frames), mask=mask, outside="transparent")[..., 3]
    assert not alpha[:, :10].any() and alpha[:, 14:-14, :32].min() == 255


def test_the_edge_of_a_person_has_no_fringe_of_the_background():
    portrait = cv2.imread(str(Path(__file__).with_name("portraits.jpg")), cv2.IMREAD_COLOR_RGB)[:, :320]
    options = {"style": "none", "only": "people", "outside": "transparent"}
    is_person = render([portrait], **options)[0, ..., 3:] > 127
    on_green = np.where(is_person, portrait, np.uint8([40, 160, 40]))
    (cut,) = render([on_green], **options)
    edge = (cut[..., 3] > 20) & (cut[..., 3] < 128)
    cut_green, filmed_green = (np.mean(one[edge, 1].astype(int) - one[edge, 0]) for one in (cut, on_green))
    assert cut_green < filmed_green / 2


@pytest.mark.parametrize("backdrop", [(0, 190, 60), (20, 40, 230), (255, 255, 255)])
@pytest.mark.parametrize("skin", [(70, 45, 35), (235, 190, 165)])
def test_a_mask_leaves_no_fringe_even_if_it_includes_some_backdrop(tmp_path, backdrop, skin):
    distance = np.hypot(*np.mgrid[-48:48, -48:48])
    cover, matte = (np.clip((radius - distance) / 3, 0, 1) for radius in (31, 32))
    for plane in cover, matte:
        plane[48, 76:90] = np.maximum(plane[48, 76:90], 0.4)  # a strand of hair
    frame = np.rint(cover[..., None] * skin + (1 - cover[..., None]) * backdrop).astype(np.uint8)
    cv2.imwrite(str(tmp_path / "matte.png"), np.uint8(255 * matte))
    (cut,) = render([frame], style="none", mask=tmp_path / "matte.png", outside="transparent")
    visible = cut[cut[..., 3] > 20, :3].astype(int)
    shade = np.minimum(visible.sum(axis=1, keepdims=True) / sum(skin), 1)  # a darker edge passes for ink
    assert np.abs(visible - shade * skin).max() <= 20 and shade.min() > 0.7


def test_a_cut_out_has_no_note_about_the_key_colour(tmp_path):
    frame = np.full((48, 64, 3), (60, 190, 0), np.uint8)
    frame[16:32, 24:40] = 255
    cv2.imwrite(str(image := tmp_path / "in.png"), frame)
    cv2.imwrite(str(mask := tmp_path / "matte.png"), frame[..., 2])
    for outside in "keep", "transparent":
        report = scenivid.stylize(image, tmp_path / f"{outside}.png", style="cel", mask=mask, outside=outside)
        assert any("key colour" in note for note in report.notes) == (outside == "keep")


@pytest.mark.torch
def test_cuda_gives_the_same_alpha(source, mask, tmp_path, monkeypatch):
    from simulated_cuda.device import SimulatedCuda

    output = tmp_path / "out.mkv"
    options = {"style": "cel", "glow": 0.5, "flow": "dis", "codec": "ffv1", "batch": 4, "device": "cuda"}
    with SimulatedCuda(monkeypatch).use():
        scenivid.stylize(source, output, mask=mask, outside="transparent", **options)
    assert np.abs(read_alpha(output) - ALPHA).max() <= 1


@pytest.mark.parametrize(
    ("options", "suffix"), [((), ".mov"), (("--workers", 2, "--resume"), ".mov"), (("--crf", 4), ".webm")]
)
def test_an_automatic_name_gets_a_format_with_alpha(source, mask, options, suffix):
    assert (
        run("stylize", source, "--style", "none", "--mask", mask, "--outside", "transparent", *options) == 0
    )
    assert np.abs(read_alpha(source.with_name(f"in-none{suffix}")) - ALPHA).mean() < 2


@pytest.mark.parametrize(("name", "encoder"), [("out.mov", "prores_ks"), ("out.mkv", "ffv1")])
def test_a_named_output_gets_a_codec_with_alpha(source, mask, tmp_path, name, encoder):
    report = scenivid.stylize(source, tmp_path / name, style="none", mask=mask, outside="transparent")
    assert report.settings["encoder"] == encoder
    assert np.abs(read_alpha(report.output) - ALPHA).max() <= 2  # rounded to 8, 10 and 8 bits


def test_a_batch_writes_a_jpeg_as_png(tmp_path, mask):
    (tmp_path / "in").mkdir()
    Image.fromarray(textured()[0]).save(tmp_path / "in/photo.jpg")
    options = "--style", "none", "--mask", mask, "--outside", "transparent"
    assert run("batch", tmp_path / "in", tmp_path / "out", *options) == 0
    assert Image.open(tmp_path / "out/photo.png").getpixel((WIDTH - 1, 0)) == (0, 0, 0, 0)


@pytest.mark.parametrize(
    ("name", "options"),
    [
        ("out.mp4", {}),
        ("out.mp4", {"codec": "vp9"}),
        ("out.mov", {"codec": "prores", "pixel_format": "yuv422p10"}),
        ("out.mov", {"codec": "h264"}),
        ("out.y4m", {}),
        ("out/%03d.jpg", {}),
    ],
)
def test_a_format_without_alpha_is_refused(source, mask, tmp_path, name, options):
    with pytest.raises(scenivid.ConfigError, match="has no alpha"):
        scenivid.stylize(source, tmp_path / name, mask=mask, outside="transparent", **options)
    assert sorted(tmp_path.iterdir()) == [source, mask]


def test_it_is_refused_before_painted_keyframes_are_tracked(source, mask, tmp_path, monkeypatch, capsys):
    monkeypatch.setattr("scenivid.keyframes.prepare.keyframe_settings", None)
    command = "stylize", source, tmp_path / "out.mp4", "--outside=transparent", f"--painted={source}/0.png"
    assert run(*command) and "needs a part to cut out" in capsys.readouterr().err
    assert run(*command, "--mask", mask) and "has no alpha" in capsys.readouterr().err


def test_it_needs_something_to_cut_out(source, tmp_path):
    with pytest.raises(scenivid.ConfigError, match="pass only or mask"):
        scenivid.stylize(source, tmp_path / "out", style="cel", outside="transparent")


def test_a_missing_mask_is_named(source, tmp_path):
    with pytest.raises(scenivid.InputError, match=r"lost\.png can't be read"):
        scenivid.stylize(source, tmp_path / "out", style="cel", mask=tmp_path / "lost.png")


def test_a_shot_without_a_mask_is_opaque(source, mask, tmp_path):
    output, shots = tmp_path / "out.mkv", [{"at": "3f", "cut": True, "mask": str(mask)}]
    scenivid.stylize(source, output, style="none", codec="ffv1", shots=shots, outside="transparent")
    alpha = read_alpha(output)
    assert alpha[:3].min() == 255 and np.abs(alpha[3:] - ALPHA).max() <= 1

"""Effects keep their displayed proportions when pixels are not square."""

from fractions import Fraction

import av
import cv2
import numpy as np
import pytest
from landscapes import as_bytes, by_colour, canvas, draw_layer, landscape

import scenivid
from scenivid.effects.light import NO_GLOW, Glow
from scenivid.effects.scene import Scene
from scenivid.effects.sky.layer import Sky
from scenivid.effects.textures.layer import TextureLayer
from scenivid.effects.textures.parameters import Film, Paper, Pen, Screentone, Textures, Wash
from scenivid.live import sources
from scenivid.video.reading.settings import ReadSettings

HILLS = cv2.GaussianBlur(landscape(216, 384), (0, 0), 1.5)
HILLS[150:190, 100:140], HILLS[150:200, 200:300] = (0.9, 0.9, 0.4), 0.4
LAYERS = {
    "day": lambda _: Sky("day", by_colour),
    "night": lambda _: Sky("night", by_colour),
    "own sky": lambda path: Sky(_chequered(path), by_colour),
    "glow": lambda _: Glow(1.0),
    "screentone": lambda _: TextureLayer(Textures(screentone=Screentone(size=3)), 1, 0.5),
    "wash": lambda _: TextureLayer(Textures(wash=Wash(), paper=Paper()), 1, 0.5),
    "pen and film": lambda _: TextureLayer(Textures(pen=Pen(), film=Film()), 1, 0.5),
}


def _chequered(folder):
    y, x = np.mgrid[:256, :512] // 32
    cv2.imwrite(str(folder / "sky.png"), ((x + y) % 2 * 255).astype(np.uint8))
    return folder / "sky.png"


def _squeezed(rgb, aspect):
    return cv2.resize(rgb, (round(rgb.shape[1] / aspect), len(rgb)), interpolation=cv2.INTER_AREA)


def _drawn(layer, rgb, aspect):
    scene = Scene(canvas(rgb), canvas(rgb), cut=True, pixel_aspect=aspect)
    layer(scene)
    return scene.result.read()


@pytest.mark.parametrize("aspect", [2.0, 0.75])
@pytest.mark.parametrize("name", LAYERS)
def test_an_effect_looks_as_it_does_with_square_pixels(tmp_path, name, aspect):
    expected = _squeezed(_drawn(LAYERS[name](tmp_path), HILLS, 1.0), aspect)
    right, stretched = (
        np.abs(_drawn(LAYERS[name](tmp_path), _squeezed(HILLS, aspect), told) - expected).mean()
        for told in (aspect, 1.0)
    )
    assert right < 0.6 * stretched  # what remains is the error of resampling


@pytest.mark.parametrize(("size", "aspect"), [(None, 2.0), ("50%", 2.0), ("108p", 1.0)])
def test_the_engine_gives_layers_the_pixel_aspect_of_the_output(tmp_path, monkeypatch, size, aspect):
    seen, source = set(), tmp_path / "in.mp4"
    monkeypatch.setattr(Glow, "__call__", lambda _, scene: seen.add(scene.pixel_aspect))
    with av.open(str(source), "w") as file:
        stream = file.add_stream("libx264", rate=25, width=192, height=216)
        stream.codec_context.sample_aspect_ratio = Fraction(2)
        for _ in range(2):
            file.mux(stream.encode(av.VideoFrame.from_ndarray(as_bytes(_squeezed(HILLS, 2)), "rgb24")))
        file.mux(stream.encode())
    settings = scenivid.StylizeSettings(style="none", glow=0.5, size=size, device="cpu")
    scenivid.stylize(source, tmp_path / "out.mp4", settings)
    list(scenivid.frames(source, settings))
    assert seen == {aspect}
    assert {shot.pixels.shape for shot in sources._file(source, ReadSettings())} == {(216, 384, 3)}  # live


def test_glow_without_highlights_gets_a_note():
    assert draw_layer(Glow(1.0), np.full((40, 60, 3), 0.2, np.float32))[1] == [NO_GLOW]
    assert draw_layer(Glow(1.0), HILLS)[1] == []

"""How finely the colour of a result is sampled."""

from __future__ import annotations

import re
from dataclasses import replace
from pathlib import Path

import av
import pytest

from scenivid.video.open import probe
from scenivid.video.writing.encoding.encoders import choose_encoding


@pytest.mark.parametrize(("chroma", "kept"), [("411", "422"), ("440", "444")])
def test_rare_sampling_is_named_and_kept_by_the_next_finer(tmp_path: Path, chroma: str, kept: str) -> None:
    clip = tmp_path / "a.avi"
    with av.open(clip, "w") as file:
        stream = file.add_stream("ffvhuff", 25)
        context = stream.codec_context
        context.width, context.height, context.pix_fmt = 32, 16, f"yuv{chroma}p"
        file.mux([*stream.encode(av.VideoFrame(32, 16, f"yuv{chroma}p")), *stream.encode()])
    (note,) = choose_encoding("h264", probe(clip), None, "cpu").notes
    assert f"(source: {chroma[0]}:{chroma[1]}:{chroma[2]})" in note and f"--pixel-format yuv{kept}p" in note
    assert choose_encoding("prores", probe(clip), None, "cpu").pix_fmt == f"yuv{kept}p10le"


@pytest.mark.parametrize("codec", ["prores", "vp9", "hevc"])
@pytest.mark.parametrize(("source", "bits"), [("prores", 12), ("png", 16), ("ffv1", 8)])
def test_advice_keeps_the_alpha_and_more_than_the_format_in_use(codec: str, source: str, bits: int) -> None:
    clip = probe(Path(__file__).parents[3] / "examples/clip.mp4")
    info = replace(clip, codec=source, chroma="444", bit_depth=bits, alpha=True)
    chosen = choose_encoding(codec, info, None, "cpu")
    assert not (chosen.notes and codec == source)
    for advised in re.findall(r"--pixel-format (\w+) keeps more", " ".join(chosen.notes)):
        better = choose_encoding(codec, info, None, "cpu", pixel_format=advised)
        assert better.pix_fmt != chosen.pix_fmt and ("yuva" in better.pix_fmt) == ("yuva" in chosen.pix_fmt)

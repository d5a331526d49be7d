"""Writes what the browser app takes from the engine: networks, colour LUTs, constants and an example.

python web/export_styles.py build/web [STYLE...]
python web/export_styles.py --trace

The app offers the built-in styles that it can run, and the names or files given as STYLE. The built-in
networks are committed in web/networks, so only STYLE and --trace, which rewrites them, need PyTorch.
"""

from __future__ import annotations

import gzip
import json
import re
import shutil
import sys
import tempfile
from pathlib import Path

import numpy as np
from markdown_it import MarkdownIt
from PIL import Image

from scenivid import StylizeSettings, frames
from scenivid.imaging import ink
from scenivid.stages.deflicker.formulas import MAX_AGE, MOVING_PX, blend_rates
from scenivid.stages.finish import guided
from scenivid.styles.card import MIN_MODEL_STRENGTH, RESIZE_THRESHOLD, ModelCard
from scenivid.styles.colour_lut import NODES, bake_lut
from scenivid.styles.pyramid.params import MULTIPLE, PyramidParams
from scenivid.styles.zoo import card_of

STRENGTHS = MIN_MODEL_STRENGTH, 0.5, 0.7, 0.85, 1.0
"""The strengths for which the app gets a colour LUT; it interpolates between them."""
BUILT_IN = "aozora", "cel", "gouache", "ink"
ROOT = Path(__file__).resolve().parents[1]
NETWORKS = ROOT / "web" / "networks"
CLIP = ROOT / "examples" / "clip.mp4"
SHOWCASE = 960, 540
"""Size of each quarter of the landing page's image."""
PAGE = """<!doctype html>
<html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">
<title>Install scenivid</title><link rel="icon" href="icon.svg">
<style>
:root { color-scheme: light dark; font: 1rem/1.5 system-ui, sans-serif; overflow-wrap: anywhere }
main { max-width: 48rem; margin: auto; padding: 0 .5rem }
pre { padding: .75rem; border-radius: .5rem; background: #8882; white-space: pre-wrap }
table { border-collapse: collapse }
td, th { padding: .3rem .6rem .3rem 0; border-bottom: 1px solid #8886; text-align: left }
</style>
<main>%s</main>
"""


def export_styles(styles: list[str], folder: Path) -> None:
    """Write NAME.onnx.gz for each style, NAME.look.gz for those with a look, and styles.json."""
    folder.mkdir(parents=True, exist_ok=True)
    engine = {
        "ink": {"tint": ink.TINT, "local": ink.LOCAL},
        "finish": {
            "nearly": RESIZE_THRESHOLD,
            **{
                name.lower(): getattr(guided, name)
                for name in ("NOISE", "FOLLOWS", "MOST", "BOOST", "STEEPEN", "CRISP", "AROUND")
            },
        },
        "deflicker": [
            {"still": still, "moving": moving, "moving_px": MOVING_PX, "oldest": MAX_AGE}
            for still, moving in (blend_rates(step / 20) for step in range(21))
        ],
    }
    known = {"styles": [export_style(style, folder) for style in styles], "engine": engine}
    (folder / "styles.json").write_text(json.dumps(known, indent=1))


def export_style(style: str, folder: Path) -> dict[str, object]:
    """Write a style, and return its entry of styles.json."""
    name = re.sub(r"[^\w.-]", "-", Path(style).stem)
    if (packed := folder / f"{name}.onnx.gz").exists():
        sys.exit(f"two styles are called {name}: rename {style}")
    if style in BUILT_IN:
        card, multiple = card_of(style), MULTIPLE
        params: PyramidParams | None = PyramidParams(**card.params)
        shutil.copyfile(NETWORKS / packed.name, packed)
    else:
        card, multiple, params = trace_style(style, packed)
    return {
        "name": name,
        "description": card.description,
        "inference_size": card.inference_size,
        "ink": ink.DEFAULT_INK if card.ink is None else card.ink,
        "multiple": multiple,
        "look": params and export_look(params, folder / f"{name}.look.gz"),
    }


def trace_style(style: str, path: Path) -> tuple[ModelCard, int, PyramidParams | None]:
    """Write a style's network. A Pyramid is written without its colour grade, which the app applies.

    Returns:
        Its card, the number of which the input's sides must be multiples, and a Pyramid's parameters.
    """
    try:
        from torch import Tensor

        from scenivid.styles.onnx.export import WithFlats, export_onnx, load_graded, trace, unexported_keys
        from scenivid.styles.pyramid.network import Pyramid, UngradedPyramid
    except ImportError:
        sys.exit(f'exporting {style} needs PyTorch: pip install ".[onnx]"')

    class Flat(UngradedPyramid):
        def forward(self, x: Tensor) -> Tensor:
            return super().forward(x)[:, :4].clamp(0, 1)

    omitted = card_of(style).drawing_options  # they belong to the model, so the user can't remove them
    if keys := [key for key in unexported_keys(style) if key not in omitted]:
        sys.exit(f"the browser app can't run {style}: remove {', '.join(keys)} from its style file")
    if omitted:
        sys.stderr.write(f"note: the browser app runs {style} without {', '.join(omitted)}\n")
    network, card = load_graded(style)
    params = network.params if isinstance(network, Pyramid) else None
    with tempfile.TemporaryDirectory() as scratch:
        draft = Path(scratch) / "style.onnx"
        if params is None:
            export_onnx(style, draft)
        else:
            (flat := Flat(params)).load_state_dict(network.state_dict())
            trace(WithFlats(flat, card).eval(), MULTIPLE, draft)
        pack(draft.read_bytes(), path)
    return card, int(getattr(network, "multiple", 1)), params


def export_look(params: PyramidParams, path: Path) -> dict[str, object]:
    """Write a colour LUT for each of `STRENGTHS`, and return their description for styles.json."""
    looks = [params.with_strength(strength).look for strength in STRENGTHS]
    tables = np.stack([bake_lut(look) for look in looks])
    colours = np.rint(255 * tables.clip(0, 1)).astype(np.uint8).reshape(-1, 3)
    steps = np.diff(colours, axis=0, prepend=np.uint8(0))  # modulo 256; packed, a third of the colours' size
    pack(steps.tobytes(), path)
    return {"nodes": NODES, "strengths": STRENGTHS, "kept": params.kept}


def pack(data: bytes, path: Path) -> None:
    """Write a file as the page reads it."""
    path.write_bytes(gzip.compress(data, 9, mtime=0))


def write_example(styles: list[str], folder: Path) -> None:
    """Write the example clip, and a 2 x 2 grid of its first frame: the source and three styles."""
    folder.mkdir(parents=True, exist_ok=True)
    shutil.copy(CLIP, folder)
    width, height = SHOWCASE
    grid = Image.new("RGB", (2 * width, 2 * height))
    for index, style in enumerate(["none", *styles[:3]]):
        pixels, _ = next(frames(CLIP, StylizeSettings(style=style, consistency=0.0)))
        grid.paste(Image.fromarray(pixels).resize(SHOWCASE), (index % 2 * width, index // 2 * height))
    grid.save(folder / "styles.webp", quality=85)


def write_installation(path: Path) -> None:
    """Write docs/installation.md as a page, so that the app's link to it works on any server."""
    text = (ROOT / "docs" / "installation.md").read_text(encoding="utf-8")
    text = re.sub(r"\[([^\]]+)\]\((?!https?:)[^)]*\)", r"\1", text)  # the other pages aren't there
    path.write_text(PAGE % MarkdownIt().enable("table").render(text), encoding="utf-8")


def main(site: Path, more: list[str]) -> None:
    """Write everything into the folder of the app."""
    offered = [*BUILT_IN, *more]
    for earlier in site.glob("styles/*.gz"):
        earlier.unlink()
    export_styles(offered, site / "styles")
    write_example(offered, site / "sample")
    write_installation(site / "installation.html")


if __name__ == "__main__":
    if sys.argv[1:] == ["--trace"]:
        for built_in in BUILT_IN:
            trace_style(built_in, NETWORKS / f"{built_in}.onnx.gz")
    else:
        main(Path(sys.argv[1]), sys.argv[2:])

"""What the page takes from the engine: exported networks, its constants, and an example painted by it.

python web/export_styles.py build/web
"""

from __future__ import annotations

import gzip
import json
import shutil
import sys
import tempfile
from pathlib import Path

import numpy as np
import onnx
from PIL import Image
from torch import Tensor, nn

from scenivid import StylizeSettings, frames, ink
from scenivid.stages.deflicker.tensors import DEFAULT_CONSISTENCY, MOVING_PX, OLDEST, rates
from scenivid.stages.finish import planes as finish_planes
from scenivid.styles.card import GENTLEST
from scenivid.styles.checkpoint import load_checkpoint
from scenivid.styles.colour_table import NODES, tabulate
from scenivid.styles.onnx.export import export_onnx, trace
from scenivid.styles.pyramid.network import Drawing, Pyramid
from scenivid.styles.zoo import find

STYLES = "aozora", "cel", "gouache"
STRENGTHS = GENTLEST, 0.5, 0.7, 0.85, 1.0
"""For which the page gets a table of a look's colours; between them it mixes two."""
CLIP = Path(__file__).resolve().parents[1] / "examples" / "clip.mp4"


def export_styles(folder: Path) -> None:
    """Write NAME.onnx.gz for each style, NAME.look.gz for those with a look, and styles.json."""
    folder.mkdir(parents=True, exist_ok=True)
    still, moving = rates(DEFAULT_CONSISTENCY)
    engine = {
        "ink": {"tint": ink.TINT, "local": ink.LOCAL},
        "finish": {
            name.lower(): getattr(finish_planes, name)
            for name in ("NEARLY", "NOISE", "FOLLOWS", "MOST", "BOOST", "STEEPEN", "CRISP", "AROUND")
        },
        "steady": {"still": still, "moving": moving, "moving_px": MOVING_PX, "oldest": OLDEST},
    }
    known = {"styles": [export_style(name, folder) for name in STYLES], "engine": engine}
    (folder / "styles.json").write_text(json.dumps(known, indent=1))


def export_style(name: str, folder: Path) -> dict[str, object]:
    """Write a style, and give what its metadata says."""
    with tempfile.TemporaryDirectory() as scratch:
        draft = Path(scratch) / "style.onnx"
        export_onnx(name, draft)
        said = {entry.key: entry.value for entry in onnx.load(str(draft)).metadata_props}
        network, _ = load_checkpoint(find(name))
        look = export_look(network, folder / f"{name}.look.gz") if isinstance(network, Pyramid) else None
        if look is not None:
            trace(Flat(network).eval(), network.multiple, draft)
        pack(draft.read_bytes(), folder / f"{name}.onnx.gz")
    return {
        "name": name,
        "paint": int(said["scenivid_paint"]) if "scenivid_paint" in said else None,
        "ink": float(said.get("scenivid_ink", ink.DEFAULT_INK)),
        "multiple": int(said["scenivid_multiple"]),
        "look": look,
    }


class Flat(nn.Module):
    """What a Pyramid network draws, in the frame's own colours: the page colours it."""

    def __init__(self, network: Pyramid) -> None:
        super().__init__()
        self.network = network

    def forward(self, image: Tensor) -> Tensor:
        """[N, 3, H, W] to flat RGB and the line field, [N, 4, H, W]."""
        return Drawing.forward(self.network, image)[:, :4].clamp(0, 1)


def export_look(network: Pyramid, path: Path) -> dict[str, object]:
    """Write the tables of a look, one for each of `STRENGTHS`, and give what the page has to know of them."""
    looks = [network.params.at(strength).look for strength in STRENGTHS]
    tables = np.stack([tabulate(look) for look in looks])
    colours = np.rint(255 * tables.clip(0, 1)).astype(np.uint8).reshape(-1, 3)
    steps = np.diff(colours, axis=0, prepend=np.uint8(0))  # modulo 256; packed, a third of the colours' size
    pack(steps.tobytes(), path)
    return {"nodes": NODES, "strengths": STRENGTHS, "kept": network.params.kept}


def pack(data: bytes, path: Path) -> None:
    """Write a file as the page reads it."""
    path.write_bytes(gzip.compress(data, 9, mtime=0))


def paint_example(folder: Path) -> None:
    """Write the example clip, its first frame, and that frame in each style."""
    folder.mkdir(parents=True, exist_ok=True)
    shutil.copy(CLIP, folder)
    for name, style in (("source", "none"), *((style, style) for style in STYLES)):
        pixels, _ = next(frames(CLIP, StylizeSettings(style=style, consistency=0.0)))
        Image.fromarray(pixels).save(folder / f"{name}.webp", quality=90)


if __name__ == "__main__":
    export_styles(Path(sys.argv[1]) / "styles")
    paint_example(Path(sys.argv[1]) / "sample")

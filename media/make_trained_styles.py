"""Make the manual's image of trained styles: each row has a painting, and photos in its style.

    python -m media.make_trained_styles docs/pictures/learnt.jpg PHOTO… --style STYLE PAINTING --style …

The manual's photos are badlands5, fields4 and water8 of the open data set's heldout/.
"""

from __future__ import annotations

import argparse
from pathlib import Path

from PIL import Image, ImageOps

from media.make_effect_images import SOURCE, render
from media.make_images import save
from scenivid import StylizeSettings
from scenivid.style_tools.sheet import contact_sheet

CELL = 360, 200


def main() -> None:
    """Write the image."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("output", type=Path)
    parser.add_argument("photos", type=Path, nargs="+")
    parser.add_argument("--style", nargs=2, action="append", required=True, metavar=("STYLE", "PAINTING"))
    args = parser.parse_args()
    shown = [("", Image.new("RGB", CELL, "white"))]
    shown += [("photo", render(photo, SOURCE)[0]) for photo in args.photos]
    for style, painting in args.style:
        shown.append(("painting", Image.open(painting).convert("RGB")))
        shown += [("result", render(photo, StylizeSettings(style=style))[0]) for photo in args.photos]
    cells = [(label, ImageOps.fit(image, CELL)) for label, image in shown]
    save(contact_sheet(cells, CELL[0], 1 + len(args.photos)), args.output)


if __name__ == "__main__":
    main()

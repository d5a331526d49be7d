"""Make the manual's animation of a sheet: python -m media.make_sheet_animation docs/pictures

`anime` stands in for the image editor, and redraws each panel of the demo clip's sheet.
"""

from __future__ import annotations

import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from PIL import Image, ImageOps

from media.make_demo_clip import DEMO, RATE
from media.make_effect_images import ANIME, render, save_animation
from scenivid import StylizeSettings, keyframe_settings, save_sheets
from scenivid.style_tools.sheet import contact_sheet

CELL = 420, 280
FRAME_STEP = 2


def main(pictures: Path) -> None:
    """Write sheet.webp: the exported sheet, the redrawn one, and the video that `--painted` makes of it."""
    with TemporaryDirectory() as scratch:
        panel, answer = Path(scratch, "panel.png"), Path(scratch, "redrawn.png")
        (sheet,) = save_sheets(DEMO, Path(scratch, "sheet.png"))
        exported = Image.open(sheet.file).convert("RGB")
        redrawn = exported.copy()
        for box in sheet.boxes:
            exported.crop(box).save(panel)
            redrawn.paste(render(panel, ANIME)[0], box[:2])
        redrawn.save(answer)
        result = render(DEMO, keyframe_settings(DEMO, answer, StylizeSettings()))
    stills = [("1. frame --sheet", exported), ("2. redrawn", redrawn)]
    images = (
        contact_sheet([*stills, ("3. stylize --painted", ImageOps.fit(frame, CELL))], CELL[0], 3)
        for frame in result[::FRAME_STEP]
    )
    save_animation(images, 1000 * FRAME_STEP // RATE, pictures / "sheet.webp")


if __name__ == "__main__":
    main(Path(sys.argv[1]))

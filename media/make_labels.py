"""Sets the lettering of the "Before" and "After" badges in Noto Sans CJK (SIL Open Font License).

python -m media.make_labels NotoSansCJK-Bold.ttc
"""

import sys

from PIL import Image, ImageDraw, ImageFont

from scenivid.exports.labels import CELL_HEIGHT_PX, CELL_WIDTH_PX, EM_PX, LETTERING, TEXTS

_FONT_INDEX = {"zh": 2}
"""Simplified Chinese in the collection. The other languages take its first font, the Japanese one."""


def main(collection: str) -> None:
    sheet = Image.new("L", (2 * CELL_WIDTH_PX, len(TEXTS) * CELL_HEIGHT_PX))
    for row, (language, texts) in enumerate(TEXTS.items()):
        font = ImageFont.truetype(collection, EM_PX, _FONT_INDEX.get(language, 0))
        for column, text in enumerate(texts):
            baseline = (column + 0.5) * CELL_WIDTH_PX, (row + 0.72) * CELL_HEIGHT_PX
            ImageDraw.Draw(sheet).text(baseline, text, 255, font, "ms")
    sheet.save(LETTERING, optimize=True)


if __name__ == "__main__":
    main(sys.argv[1])

"""Write the ends of the front end's sliders from `scenivid/options.py`: `python web/export_options.py`."""

from __future__ import annotations

import json
from pathlib import Path

from scenivid.options import OPTIONS, STYLE_FILES, options_used_in

RANGES = Path(__file__).parent / "src" / "ui" / "ranges.json"


def format_ranges() -> str:
    """The contents of `RANGES`."""
    numbers = {name: OPTIONS[name] for name in options_used_in(STYLE_FILES) if OPTIONS[name].kind == "number"}
    ranges = {name: option.slider or (option.minimum, option.maximum) for name, option in numbers.items()}
    return json.dumps(ranges) + "\n"


if __name__ == "__main__":
    RANGES.write_text(format_ranges(), "utf-8")

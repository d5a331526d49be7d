"""Write the front end's types, defaults and slider ranges from `scenivid/options.py`.

Run it as `python web/export_options.py`, or with `make front-end`, which also rebuilds the bundle.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from pathlib import Path

from scenivid.options import OPTIONS, Option, SettingsFields
from scenivid.renamed import RENAMED_KEYS
from scenivid.ui.choices import SHOT_OPTIONS, STYLE_OPTIONS, Choices

MODULE = Path(__file__).parent / "src" / "ui" / "style-options.ts"
_TEMPLATE = """\
// Generated from scenivid/options.py by web/export_options.py. Don't edit it.

/** The options that make up a style. A file is given as the id of a source. */
export interface StyleOptions {{
{types}
}}

/** Their initial values. Null leaves the value to the style. */
export const STYLE_OPTIONS = {{
{initial}
}} satisfies StyleOptions;

/** The engine's defaults, which apply unless the style says otherwise. */
export const ENGINE_DEFAULTS = {{
{defaults}
}} as const;

/** The options that a single shot can have. */
export const SHOT_OPTIONS = [
{shot_options}
] as const;

/** The ends of the sliders. */
export const RANGES = {{
{ranges}
}};

/** The keys that earlier releases stored, and today's. */
export const RENAMED_KEYS: Record<string, string> = {{
{renamed}
}};
"""


def format_module() -> str:
    """The contents of `MODULE`."""
    options = {name: OPTIONS[name] for name in STYLE_OPTIONS if name != "style"}
    initial = {name: getattr(Choices, name) for name in options}
    types = [f"  {name}: {_format_type(option, initial[name] is None)};" for name, option in options.items()]
    ranges = {
        name: option.slider or (option.minimum, option.maximum)
        for name, option in options.items()
        if option.kind == "number"
    }
    return _TEMPLATE.format(
        types="\n".join(types),
        initial=_format_properties(initial),
        defaults=_format_properties({name: getattr(SettingsFields, name) for name in options}),
        shot_options="\n".join(f"  {json.dumps(name)}," for name in SHOT_OPTIONS),
        ranges=_format_properties(ranges),
        renamed=_format_properties(RENAMED_KEYS),
    )


def _format_type(option: Option, is_nullable: bool) -> str:
    types = [json.dumps(choice) for choice in option.choices]
    if option.is_numeric:
        types.insert(0, "number")
    elif not types:
        types.append("boolean" if option.kind == "flag" else "string")
    return " | ".join([*types, "null"] if is_nullable else types)


def _format_properties(values: Mapping[str, object]) -> str:
    return "\n".join(f"  {name}: {json.dumps(value)}," for name, value in values.items())


if __name__ == "__main__":
    MODULE.write_text(format_module(), "utf-8")

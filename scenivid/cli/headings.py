"""Headings in the help of long commands, each with the names of its options in order."""

from __future__ import annotations

from scenivid.engine.settings import OPTIONS

LOGGING_HEADINGS = {"Logging": "json progress quiet log-file verbose debug help help-all"}

_MORE = {
    "Style": "painted",
    "Deflickering": "",
    "Time and size": "rate loop size",
    "Input": "as",
    "Output": "",
    "Performance": "",
    "Long videos and clusters": "workers ray shard",
    "Damaged files": "",
    "ONNX models": "onnx-layout onnx-range onnx-channels onnx-tensorrt",
}
"""The order of the headings, each with its options that aren't declared in `engine.settings`."""
VIDEO_HEADINGS = {
    heading: " ".join(
        [name.replace("_", "-") for name in OPTIONS if OPTIONS[name].heading == heading] + [more]
    )
    for heading, more in _MORE.items()
} | LOGGING_HEADINGS
"""Headings of the commands that make films."""

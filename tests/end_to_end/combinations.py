"""The factors of a job, their pairwise combinations, and what each combination must give.

The options of the default style are in `sweep`. Those here depend on the input, output or entry point.
"""

from typing import NamedTuple

import covertable
import cv2
import numpy as np
from footage import INPUTS, read_frames

from scenivid import StylizeSettings
from scenivid.options import DEFAULT_STYLE
from scenivid.ui.choices import FORMATS
from scenivid.weights.wheel import FACES

SEED = 0
OUTPUTS = {
    "mp4": "out.mp4",
    "webm": "out.webm",
    "mov-prores": "out.mov",
    "mkv-ffv1": "out.mkv",
    "gif": "out.gif",
    "webp": "out.webp",
    "apng": "out.apng",
    "y4m": "out.y4m",
    "folder": "out",
    "jpg": "out.jpg",
    "implied": "out",
}
"""The file name of each, by the web UI's name where it has one. `batch` and arrays imply their format."""
PAINTED = "flow", "cels"
TIMING = {
    "default": {},
    "twos": {"twos": True},
    "interpolate": {"interpolate": 2},
    "no-deflicker": {"consistency": 0},
    "no-flow": {"flow": "none"},
    "keep-hdr": {"hdr": "keep"},
}
EXTRAS = {
    "plain": {},
    "only": {"only": "people"},
    "mask": {},
    "size": {"size": "75%"},
    "effects": {"sky": "day", "faces": "anime"},
}
"""The file of `mask` belongs to the input."""
FACTORS = {
    "entry": ["stylize", "batch", "resume", "frames", "FrameStylizer", "ui"],
    "input": list(INPUTS),
    "output": ["mp4", "mov-prores", "gif", "folder", "jpg", "implied"],
    "style": ["aozora", "manga", "ink"],
    "quality": ["standard", "draft", "best"],
    "timing": list(TIMING),
    "extra": ["plain", "only", "mask", "size"],
}
"""Of the outputs and the styles, there is one of each kind."""
_ARRAYS = "frames", "FrameStylizer"
_EXPRESSIBLE = {
    ("entry", "output"): lambda entry, output: (
        output in FORMATS if entry == "ui" else (output == "implied") == (entry in ("batch", *_ARRAYS))
    ),
    ("entry", "input"): lambda entry, kind: (entry, kind) != ("ui", "folder"),
    ("entry", "timing"): lambda entry, timing: entry != "ui" or timing not in ("interpolate", "no-flow"),
    ("input", "output"): lambda kind, output: output != "jpg" or kind == "photo",
}
"""Whether an interface can express a pair of values."""


class Case(NamedTuple):
    entry: str = "stylize"
    input: str = "8-bit"
    output: str = "mp4"
    style: str = "anime"
    quality: str = "standard"
    timing: str = "default"
    extra: str = "plain"

    def options(self, source):
        """The options by their Python names, given the `Input`."""
        options = {"quality": self.quality} | TIMING[self.timing] | EXTRAS[self.extra]
        changes_default = self.timing == "keep-hdr" or self.extra == "only"
        if self.style in PAINTED:
            options |= {"painted": source.keyframes, "propagation": self.style}
        elif self.style != DEFAULT_STYLE or changes_default:
            options["style"] = self.style
        if self.extra == "mask":
            options["mask"] = str(source.mask)
        if self.entry != "ui" and (codec := self.output.partition("-")[2]):
            options["codec"] = codec
        return options

    def output_path(self, source, folder):
        return folder / (source.path.name if self.entry == "batch" else OUTPUTS[self.output])

    @property
    def refusal(self):
        """A part of the message with which this case must be refused; None if it must work."""
        is_photo_job = (self.entry, self.input) == ("ui", "photo")
        keeps_hdr = (self.input, self.timing) == ("hlg", "keep-hdr")
        refusals = {
            "painted keyframes need a video": is_photo_job and self.style in PAINTED,
            "doesn't suit this source": is_photo_job and self.output != "jpg",
            "keep their size": (self.entry, self.extra) == ("FrameStylizer", "size"),
            "can't store HDR": keeps_hdr and self.output in ("gif", "webp", "apng", "y4m", "folder"),
        }
        return next((message for message, applies in refusals.items() if applies), None)

    @property
    def steps(self):
        """The `entry_points.STEPS` that must run on a CPU."""
        has_model = self.style not in PAINTED
        is_video = self.input != "photo"
        is_layered = self.style in ("scene", "anime")
        effects = StylizeSettings(self.style if has_model else "none", **EXTRAS[self.extra]).effects
        may_skip = has_model and is_video and self.entry != "FrameStylizer"
        may_warp = self.input != "alpha" and self.extra not in ("only", "mask") and self.quality != "best"
        needed = {
            "stylize": has_model,
            "deflicker": has_model and is_video and self.timing != "no-deflicker",
            "matte": is_layered or effects.only,
            "paints": is_layered and effects.faces and FACES.is_cached,
            "expose": is_layered or self.style == "ink",
            "drawing": is_layered or self.style == "ink",
            "interpolation": may_skip and self.timing == "interpolate",
            "inbetweens": may_skip and may_warp and is_layered and self.timing == "default",
            "twos": may_skip and self.timing == "twos",
            "faces": effects.faces and FACES.is_cached,
            "sky": effects.sky,
            "textures": effects.textures,
            "only": effects.only,
            "mask": self.extra == "mask",
            "keyframes": not has_model,
            "cels": self.style == "cels",
        }
        return {step for step, is_needed in needed.items() if is_needed}

    def check_result(self, source, path):
        """Assert that the result is a changed version of its source, with its transparency."""
        frames = read_frames(path)
        shown = source.frames[::2] if (self.input, self.output) == ("60fps", "gif") else source.frames
        if self.input == "alpha" and self.output not in ("mp4", "gif", "y4m"):
            assert frames[:, :, :4, 3].max() < 8 and frames[:, :, 12:, 3].min() > 247
        check_frames(frames, shown, 0.75 if self.extra == "size" else 1)


def check_frames(frames, originals, scale=1, is_changed=True):
    """Assert the number and size of the frames, and that each has the shapes of its original."""
    assert len(frames) == len(originals)
    assert np.abs(frames.shape[1:3] - scale * np.array(originals.shape[1:3])).max() <= 1
    for frame, original in zip(frames, originals, strict=True):
        assert np.corrcoef(_structure(frame), _structure(original))[0, 1] > 0.5
    first = cv2.resize(frames[0, ..., :3], originals.shape[2:0:-1])
    assert not is_changed or cv2.absdiff(first, originals[0]).mean() > 2


def pairwise(factors):
    """Cases in which each value of a factor meets each value of every other factor."""
    constraints = [
        {"operator": "fn", "requires": list(names), "evaluate": _on_fields(names, rule)}
        for names, rule in _EXPRESSIBLE.items()
        if set(names) <= factors.keys()
    ]
    return [Case(**row) for row in covertable.make(factors, salt=SEED, constraints=constraints)]


def _on_fields(names, rule):
    return lambda row: rule(*(row[name] for name in names))


def _structure(frame):
    """The coarse shapes of a frame, without its lighting."""
    coarse = cv2.resize(np.float32(frame[..., :3].mean(2)), (24, 18), interpolation=cv2.INTER_AREA)
    return (coarse - cv2.GaussianBlur(coarse, (0, 0), 2)).ravel()

"""Every choice of every option, taken from the table of options, and the runs that cover them.

Choices that don't hide each other share a run. With SCENIVID_SWEEP_ALONE=1, each has its own.
"""

import os
from dataclasses import dataclass, field, fields, replace
from math import inf

from scenivid.effects.settings import SKIES
from scenivid.options import OPTIONS, SettingsFields
from scenivid.video.writing.encoding.codecs import CODECS
from scenivid.weights.wheel import FACES

BACKENDS = {"cpu": {"device": "cpu"}, "cuda": {"device": "cuda"}, "tensors": {"device": "cuda", "batch": 3}}
"""The options that select each. `cuda` is whatever the plan chooses on that device."""
NOT_SWEPT = {"style", "device", "onnx", "agreed", "painted_film", "painted_fps", "carried", "object"}
"""The style is the default, the device is the backend, and tests/objects has a stand-in for the model that
`object` needs. The others have no option of their name."""
VALUES = {
    "style_image": ["{image}"],
    "style_predictor": ["{image}"],
    "like": ["{image}"],
    "flow_weights": ["{raft}"],
    "tile": ["none", 64],
    "preset": ["slow"],
    "pixel_format": ["yuv444p10"],
    "start": ["1f"],
    "duration": ["5f"],
    "end": ["0.2"],
    "fps": [30],
    "lut": ["{lut}"],
    "sky": [*SKIES, "{image}"],
    "mask": ["{mask}"],
    "size": ["source", "144p", "192x192", "250%"],
    "keep_face": ["50%,40%"],
    "character": ["skin=#8D5A3C,hair=teal"],
    "shots": ["{shots}"],
}
"""Those that the table doesn't give. A name in braces is one of the test's files."""


@dataclass(frozen=True)
class Needs:
    """What a choice needs, and how its run differs from the default one."""

    options: dict = field(default_factory=dict)
    input: str | None = None
    """One of `footage.INPUTS`."""
    output: str | None = None
    """A file name, or - for a pipe."""
    torch: bool = False
    face_models: bool = False
    adds: str = ""
    removes: str = ""
    """Names of `entry_points.STEPS`. What removes a step could hide the fault of another choice."""
    refusal: str = ""
    """A part of the message with which the run must be refused."""
    refused_on: str = "cpu cuda tensors"
    frames: slice | None = None
    """Those of the source that the result has, if not all."""
    scale: float = 1

    def for_backend(self, backend):
        removes = " ".join(
            step for step in self.removes.split() if (step, backend) != ("inbetweens", "tensors")
        )
        return replace(self, removes=removes, refusal=self.refusal if backend in self.refused_on else "")


_ALL_STEPS = (
    "stylize flow deflicker matte expose drawing cut painted-sky caption faces paints inbetweens tensors"
)
_RAFT_LARGE = {"flow": "raft-large", "flow_weights": "{raft}"}
_H264 = Needs({"codec": "h264"}, output="out.mp4")
NEEDS = {
    "strength": Needs(removes="inbetweens"),
    ("strength", 0): Needs(removes=_ALL_STEPS),
    ("guard", "on"): Needs(adds="guard"),
    "style_image": Needs(refusal="--like gives any style"),
    "style_predictor": Needs(refusal="--like gives any style"),
    "like": Needs(adds="palette", removes="painted-sky"),
    ("consistency", 0): Needs(removes="flow deflicker inbetweens"),
    ("flow", "raft-large"): Needs(_RAFT_LARGE, torch=True, removes="inbetweens"),
    # In smaller frames, RAFT's flow has the size of the frame, which would hide a missing resize.
    ("flow", "raft-small"): Needs({"size": "250%"}, torch=True, removes="inbetweens", scale=2.5),
    ("flow", "none"): Needs(removes="flow inbetweens"),
    "flow_weights": Needs(_RAFT_LARGE, torch=True, removes="inbetweens"),
    ("precision", "fp16"): Needs(refusal="not supported on CPUs", refused_on="cpu"),
    ("precision", "int8"): Needs({"engine": "auto"}, refusal="int8 works only", refused_on="cuda tensors"),
    ("engine", "torch"): Needs(torch=True),
    **{("codec", name): Needs(output=f"out{codec.suffixes[0]}") for name, codec in CODECS.items()},
    "crf": _H264,
    ("crf", 63): Needs({"codec": "vp9"}, output="out.mp4"),
    "preset": _H264,
    "pixel_format": _H264,
    "stream": Needs(output="-"),
    "start": Needs(frames=slice(1, None)),
    "duration": Needs(frames=slice(5)),
    "end": Needs(frames=slice(5)),
    ("decoder", "decord"): Needs(input="8-bit", torch=True),
    "max_pixels": Needs(refusal="--max-pixels"),
    "lut": Needs(input="8-bit"),
    "fps": Needs(input="folder"),
    "resume": Needs(output="out.mp4"),
    "hdr": Needs({"codec": "hevc"}, input="hlg", output="out.mp4", removes="painted-sky inbetweens"),
    "interpolate": Needs(adds="interpolation", removes="inbetweens tensors"),
    ("interpolate", "auto"): Needs(removes="inbetweens"),
    "twos": Needs(adds="twos", removes="inbetweens tensors"),
    ("encoder", "gpu"): _H264,
    ("sky", "keep"): Needs(removes="painted-sky"),
    ("faces", "keep"): Needs(removes="faces paints"),
    ("faces", "anime"): Needs(face_models=True),
    ("face_strength", 0): Needs(removes="faces paints"),
    ("only", "people"): Needs(adds="only", removes="painted-sky inbetweens"),
    ("only", "subjects"): Needs(adds="only", removes="painted-sky inbetweens"),
    ("only", "background"): Needs(adds="only", removes="faces paints inbetweens"),
    "mask": Needs(adds="mask", removes="inbetweens"),
    ("quality", "best"): Needs(removes="inbetweens"),
    "size": Needs(scale=1.5),
    ("size", "250%"): Needs(scale=2.5),
    ("size", "source"): Needs(),
    ("layers", "off"): Needs(removes="matte paints inbetweens"),
    "keep_face": Needs(face_models=True, removes="faces"),
    ("auto_exposure", "off"): Needs(removes="paints"),
    "character": Needs(face_models=True),
    "tone_map": Needs(input="hlg"),
    "order": Needs(input="folder"),
    ("captions", "stylize"): Needs(removes="caption"),
    "update": Needs(output="out.mp4"),
    "outside": Needs({"mask": "{mask}"}, output="out", adds="mask", removes="inbetweens"),
}
"""By the name of an option, or by its name and one value."""
_FILE_HEADINGS = "Input", "Output", "Damaged files", "Long videos and clusters"
"""These options act before or after the stages, so that no missing step hides them."""
_HOST_STEPS = {"matte", "painted-sky", "caption", "faces", "paints"}


@dataclass(frozen=True)
class Choice:
    name: str
    value: object
    needs: Needs

    def __str__(self):
        return f"{self.name}={self.value}"

    @property
    def options(self):
        return self.needs.options | {self.name: self.value}

    @property
    def heading(self):
        return OPTIONS[self.name].heading if self.name in OPTIONS else None

    def hides(self, other, backend):
        """Whether a fault of the other choice might not show in a run with this one."""
        ours, theirs = set(self.needs.removes.split()), set(other.needs.removes.split())
        if self.needs.refusal or "stylize" in ours:
            return True
        # The tensor backend is slow to simulate. It shares these steps with the CPU, whose runs are apart.
        if backend == "tensors" and theirs and ours | theirs <= _HOST_STEPS:
            return bool(ours & theirs)
        return bool(ours and (theirs or other.heading not in _FILE_HEADINGS))

    def fits(self, other, backend):
        """Whether both can be in one run."""
        ours, theirs = self.needs, other.needs
        return not (
            self.hides(other, backend)
            or other.hides(self, backend)
            or self.options | other.options != other.options | self.options
            or (ours.frames and theirs.frames)
            or len({ours.input, theirs.input} - {None}) > 1
            or len({ours.output, theirs.output} - {None}) > 1
        )


def default_steps(backend):
    """The `entry_points.STEPS` that a run without options must have."""
    absent = {"cpu": {"tensors"}, "cuda": {"tensors", "inbetweens"}, "tensors": {"inbetweens"}}[backend]
    return set(_ALL_STEPS.split()) - absent


def derive_values(default, option):
    """The words of an option, the ends of its slider or range, or the opposite of a flag; never the default.

    If the default is an end of the range, the middle takes its place.
    """
    if isinstance(default, bool):
        return [not default]
    if option is None:
        return []
    values = list(option.choices)
    if option.kind in ("number", "integer"):
        ends = [end for end in option.slider or (option.minimum, option.maximum) if end < inf]
        middle = sum(ends) // 2 if option.kind == "integer" else sum(ends) / 2
        values += [middle if end == default else end for end in ends]
    return [value for value in values if value != default]


def list_values():
    """The values of each setting, by its name."""
    return {
        item.name: VALUES.get(item.name) or derive_values(item.default, OPTIONS.get(item.name))
        for item in fields(SettingsFields)
        if item.name not in NOT_SWEPT
    }


def plan_runs(backend):
    """Lists of choices. The first is empty, and covers the default of every option."""
    choices = sorted(_list_choices(backend), key=lambda choice: choice.heading in _FILE_HEADINGS)
    if os.environ.get("SCENIVID_SWEEP_ALONE"):
        return [[], *([choice] for choice in choices)]
    runs = []
    for choice in choices:
        suitable = (run for run in runs if all(choice.fits(other, backend) for other in run))
        if run := min(suitable, key=len, default=None):
            run.append(choice)
        else:
            runs.append([choice])
    if backend == "cuda":  # its stages are those of another backend, whose runs cover the other options
        runs = [run for run in runs if not any(choice.needs.removes for choice in run)]
        runs = [run for run in runs if any(choice.heading == "Performance" for choice in run)]
    return [[], *runs]


def _list_choices(backend):
    choices = []
    for name, values in list_values().items():
        for value in values:
            needs = NEEDS.get((name, value)) or NEEDS.get(name) or Needs()
            choice = Choice(name, value, needs.for_backend(backend))
            is_new = all(choice.options != other.options for other in choices)
            if is_new and (FACES.is_cached or not needs.face_models):
                choices.append(choice)
    return choices

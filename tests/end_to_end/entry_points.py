"""Runs a job through one of the entry points, and records which steps did some work.

As a script, it answers each line of JSON on stdin, the arguments of `run`, with a line of its result.
"""

import io
import json
import sys
import traceback
from contextlib import ExitStack, contextmanager, redirect_stderr, redirect_stdout, suppress
from importlib.util import find_spec
from pathlib import Path
from pkgutil import resolve_name
from unittest.mock import patch

import numpy as np
from PIL import Image
from shared_networks import share_networks

import scenivid
from scenivid.cli import main
from scenivid.engine.resume.journal import Journal
from scenivid.options import OPTIONS
from scenivid.pixels import convert_depth
from scenivid.stages.frame import Frame
from scenivid.stages.shots import SegmentLengths

STEPS = {
    "stylize": "stages.stylize.stage.Stylize.__call__",
    "deflicker": "stages.deflicker.stage.Deflicker.__call__",
    "flow": "stages.deflicker.stage.Deflicker.__call__",
    "tensors": "stages.finish.stage.Finish.__call__",
    "matte": "stages.matte.stage.EstimateMatte.step",
    "paints": "anime.drawing.flats.repaint",
    "expose": "stages.expose.expose",
    "drawing": "stages.flatten.draw",
    "guard": "stages.stylize.guard.Guard.__call__",
    "palette": "engine.stage_list.read_palette",
    "interpolation": "stages.interpolate.stage.interpolate_frame",
    "inbetweens": "stages.interpolate.inbetween._draw",
    "twos": "stages.interpolate.hold._hold",
    "faces": "effects.people.layer.draw_eyes",
    "sky": "effects.sky.layer.Sky.__call__",
    "painted-sky": "effects.sky.layer.Sky._replace",
    "caption": "stages.overlays.stage.KeepCaptions.__call__",
    "cut": "stages.finish.stage.Finish.__call__",
    "textures": "effects.textures.layer.TextureLayer.__call__",
    "only": "effects.masks.only.Only.__call__",
    "mask": "effects.masks.layer.UserMask.__call__",
    "keyframes": "stages.stylize.fetch.PropagateKeyframes.__call__",
    "cels": "keyframe_rendering.cels.renderer.CelRenderer.render",
}
"""The function of scenivid whose call shows that a step has run."""
_FINDS = {
    "flow": lambda stage, part: part.motion is not None,
    "tensors": lambda stage, part: not isinstance(part, Frame),
    "caption": lambda stage, part: any(one and one.opacity.any() for one in part.overlays),
    "cut": lambda stage, part: any(np.array(part.source.pts)[np.array(part.cuts)] > _FIRST_SHOT_S),
}
"""For the steps that count only if they find something, whether a call has."""
_FIRST_SHOT_S = 0.05
"""The first frame of a run counts as a cut too. No run starts later than this."""
_SEGMENT_FRAMES = 4
"""A resumed run continues within its second shot."""


class Failure(Exception):
    """The last message of a command that has failed."""


def run(entry, source, output, options):
    """Return the error, or None, and the names of the `STEPS` that ran. `options` have their Python names."""
    error = None
    with _record_steps() as steps:
        try:
            ENTRY_POINTS[entry](Path(source), Path(output), options)
        except (Failure, scenivid.ScenividError) as refusal:
            error = str(refusal)
        except Exception:
            error = traceback.format_exc()
    return error, sorted(steps)


@contextmanager
def _record_steps():
    steps = set()

    def spy(name, function):
        def record(*args, **kwargs):
            if name not in _FINDS or _FINDS[name](*args):
                steps.add(name)
            return function(*args, **kwargs)

        return record

    with ExitStack() as stack:
        for name, target in STEPS.items():
            stack.enter_context(patch(f"scenivid.{target}", spy(name, resolve_name(f"scenivid.{target}"))))
        yield steps


def _command(name, source, output, options, stdout=None):
    words = [name, str(source), str(output), "--debug"]
    for key, values in options.items():
        flag = "--" + (OPTIONS[key].opposite if values is False else key.replace("_", "-"))
        for value in values if isinstance(values, list) else [values]:
            words += [flag] if isinstance(value, bool) else [flag, str(value)]
    with redirect_stderr(io.StringIO()) as messages, redirect_stdout(stdout or io.StringIO()):
        try:
            main(words)
        except SystemExit as end:
            if end.code:
                raise Failure(messages.getvalue()) from end
    assert "Traceback" not in messages.getvalue(), messages.getvalue()


def _pipe(source, output, options):
    with output.open("w") as file:
        _command("stylize", source, "-", options, file)


def _stylize(source, output, options):
    _command("stylize", source, output, options)


def _batch(source, output, options):
    _command("batch", source.parent, output.parent, options)


def _resume(source, output, options):
    """Press Ctrl-C after the first segment, and run the command again."""
    add = Journal.add

    def interrupt(journal, *segment):
        add(journal, *segment)
        raise KeyboardInterrupt

    with patch("scenivid.engine.session.segment_lengths", lambda rate: SegmentLengths(_SEGMENT_FRAMES)):
        with patch.object(Journal, "add", interrupt), suppress(Failure):
            _stylize(source, output, options | {"resume": True})
            return  # this output has no segments
        _stylize(source, output, options | {"resume": True})


def _frames(source, output, options):
    _save((frame.pixels for frame in scenivid.frames(source, _settings(source, options))), output)


def _frame_stylizer(source, output, options):
    images = [frame.pixels for frame in scenivid.frames(source, style="none")]
    height, width = images[0].shape[:2]
    deep = images[0].dtype == np.uint16
    with scenivid.FrameStylizer(_settings(source, options), width, height, deep=deep) as stylizer:
        _save(map(stylizer, images), output)


def _settings(source, options):
    fields = {name: value for name, value in options.items() if name not in ("painted", "propagation")}
    settings = scenivid.StylizeSettings(**fields)
    if "painted" not in options:
        return settings
    return scenivid.keyframe_settings(
        source, options["painted"], settings, propagation=options["propagation"]
    )


def _save(images, folder):
    images = list(images)
    folder.mkdir()
    for number, image in enumerate(images):
        Image.fromarray(convert_depth(image, np.uint8)).save(folder / f"{number}.png")


ENTRY_POINTS = {
    "stylize": _stylize,
    "pipe": _pipe,
    "batch": _batch,
    "resume": _resume,
    "frames": _frames,
    "FrameStylizer": _frame_stylizer,
}

if __name__ == "__main__":
    assert find_spec("torch") is None
    with share_networks():
        for line in sys.stdin:
            sys.stdout.write(json.dumps(run(*json.loads(line))) + "\n")
            sys.stdout.flush()

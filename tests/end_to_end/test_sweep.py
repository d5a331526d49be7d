"""Every choice of every option works with the default style, on the CPU and on the simulated CUDA device.

The clip has a face, a sky, a caption and a cut. A run must find each of them, unless a choice turns it off.
"""

import av
import numpy as np
import pytest
from combinations import check_frames
from entry_points import run
from footage import demo_frames, paint, read_frames, write_captioned_inputs
from PIL import Image
from shared_networks import remember
from sweep import BACKENDS, NEEDS, VALUES, default_steps, derive_values, list_values, plan_runs

from scenivid.machine.lazy import torch
from scenivid.options import Option
from scenivid.perception.scene_loader import _LazyScene
from scenivid.weights.wheel import FACES

_WARM_LUT = "LUT_3D_SIZE 2\n" + "".join(
    f"{r} {g} {0.9 * b}\n" for b in (0, 1) for g in (0, 1) for r in (0, 1)
)


@pytest.fixture(scope="module")
def sources(tmp_path_factory):
    return write_captioned_inputs(tmp_path_factory.mktemp("captioned"))


@pytest.fixture(scope="module")
def short_sources(tmp_path_factory):
    """Two frames of each shot, since every frame of the tensor backend takes a second to simulate."""
    return write_captioned_inputs(tmp_path_factory.mktemp("short"), slice(1, 5))


@pytest.fixture(scope="module")
def files(sources, tmp_path_factory):
    """The files that `sweep.VALUES` names. `torch_networks` writes that of RAFT."""
    folder, source = tmp_path_factory.mktemp("files"), sources["8-bit"]
    (lut := folder / "warm.cube").write_text(_WARM_LUT)
    (shots := folder / "shots.toml").write_text('[[shot]]\nat = "3f"\nexposure = 0.5')
    Image.fromarray(paint(demo_frames()[0][:100, :200])).resize((256, 128)).save(image := folder / "sky.png")
    return {"image": image, "mask": source.mask, "lut": lut, "shots": shots, "raft": folder / "raft.pth"}


@pytest.fixture(scope="module")
def torch_networks(files):
    """Shortens the networks. RAFT's large model has random weights, since it is a download."""
    from torchvision.models.optical_flow import raft_large

    torch.manual_seed(0)
    torch.save(raft_large().state_dict(), files["raft"])
    with pytest.MonkeyPatch.context() as patch:
        scene_model = remember(_LazyScene.__call__, lambda model: torch.cuda.is_available())
        patch.setattr(_LazyScene, "__call__", scene_model)  # each run on CUDA would load and simulate its own
        patch.setenv("HF_HUB_OFFLINE", "1")
        patch.setattr("scenivid.motion.raft._UPDATES", 1)  # further updates repeat the same operations
        yield


def test_every_option_has_a_value():
    values = list_values()
    assert [name for name in values if not values[name]] == [], "add their values to sweep.VALUES"
    known = {*values, *((name, value) for name in values for value in values[name])}
    assert {*VALUES, *NEEDS} - known == set()


@pytest.mark.parametrize(
    ("default", "option", "values"),
    [
        (False, Option("Style", "flag"), [True]),
        ("a", Option("Style", choices=("a", "b", "c")), ["b", "c"]),
        (0.0, Option("Style", "number", 0, 1), [0.5, 1]),
        ("auto", Option("Style", "integer", 64, choices=("auto", "full")), ["full", 64]),
        (None, Option("Style", "file"), []),
    ],
)
def test_a_new_option_gets_its_values_from_the_table(default, option, values):
    assert derive_values(default, option) == values


def _list_runs():
    for backend in BACKENDS:
        for choices in plan_runs(backend):
            needs_torch = backend != "cpu" or any(choice.needs.torch for choice in choices)
            yield pytest.param(backend, choices, marks=[pytest.mark.torch] * needs_torch)


@pytest.mark.parametrize(
    ("backend", "choices"),
    list(_list_runs()),
    ids=lambda value: value if isinstance(value, str) else " ".join(map(str, value)) or "defaults",
)
def test_each_choice_gives_its_frames(backend, choices, files, run_in_base, tmp_path, monkeypatch, request):
    needs = [choice.needs for choice in choices]
    required, part = _required_steps(needs, backend), _first(one.frames for one in needs)
    sources = request.getfixturevalue("short_sources" if "tensors" in required and not part else "sources")
    source = sources[_first(one.input for one in needs) or "8-bit"]
    name = _first(one.output for one in needs) or "out.mp4"
    entry, output = ("pipe", tmp_path / "piped") if name == "-" else ("stylize", tmp_path / name)
    options = {key: _fill_in(value, files) for choice in choices for key, value in choice.options.items()}
    job = entry, source.path, output, BACKENDS[backend] | options

    if request.node.get_closest_marker("torch"):
        request.getfixturevalue("torch_networks")
        error, steps = run(*job) if backend == "cpu" else _run_on_cuda(job, monkeypatch)
    else:
        error, steps = run_in_base(*job)

    if refusal := _first(one.refusal for one in needs):
        assert refusal in error and "Traceback" not in error and not output.exists()
        return
    assert error is None, error
    assert required - set(steps) == set()
    frames = _read_stream(output) if entry == "pipe" else read_frames(output)
    shown = source.frames[part or slice(None)]
    if options.get("outside") == "transparent":
        frames, shown = _remove_transparent_part(frames, shown)
    scale = max((one.scale for one in needs), default=1)
    # The caption is copied, so it would make a blank frame resemble the source.
    frames, shown = (one[:, : one.shape[1] * 2 // 3] for one in (frames, shown))
    check_frames(frames, shown, scale, is_changed=options.get("strength") != 0)


def _run_on_cuda(job, monkeypatch):
    """Where a run would download RAFT, it gets the built-in model."""
    from simulated_cuda import SimulatedCuda

    from scenivid.motion import raft

    cuda = SimulatedCuda(monkeypatch)
    monkeypatch.setattr(raft, "load_default_raft", lambda device, _: raft.load_raft("raft-small", device))
    with cuda.use():
        error, steps = run(*job)
    assert cuda.memory.peak > 0 or "stylize" not in steps
    return error, steps


def _required_steps(needs, backend):
    steps = {*default_steps(backend), *(step for one in needs for step in one.adds.split())}
    steps -= {step for one in needs for step in one.removes.split()}
    if not FACES.is_cached:
        steps -= {"faces", "paints"}
    return steps


def _remove_transparent_part(frames, originals):
    """The mask hides a sixth of the width, on the right."""
    alpha = np.array_split(frames[..., 3], 8, axis=2)
    assert alpha[-1].max() == 0 and min(part.min() for part in alpha[:6]) == 255
    return (one[:, :, : one.shape[2] * 3 // 4] for one in (frames, originals))


def _read_stream(path):
    with av.open(str(path)) as file:
        return np.stack([frame.to_ndarray(format="rgb24") for frame in file.decode(video=0)])


def _fill_in(value, files):
    return value.format(**files) if isinstance(value, str) else value


def _first(values):
    return next(filter(None, values), None)

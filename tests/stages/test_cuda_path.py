"""The path that a GPU takes (decord, batches of tensors, RAFT, streams), tested without one.

None of these tests runs on a GPU. They use the CPU, or `simulated_cuda`, which checks devices, events and
pinned memory but computes on the CPU too. They can't show that CUDA's kernels give the right results.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from fractions import Fraction
from pathlib import Path

import av
import numpy as np
import pytest
import torch
import torch.nn.functional as F
from flickering import Flickering
from scenes import pan
from simulated_cuda import DeviceError, SimulatedCuda, Stream
from torch import Tensor

from scenivid import ModelCard, Stylizer, StylizeSettings, load_style, open_video
from scenivid.engine.build import Request, build
from scenivid.machine.transfers import download, upload
from scenivid.perception.people_parser import cuda_parser, people_parser
from scenivid.pixels import Clip, StoredClip, to_pixels
from scenivid.stages.batches import Batch
from scenivid.stages.pipeline import Stopwatch
from scenivid.stages.tensor_backend import TensorBackend
from scenivid.styles.stylizer import make_stylizer
from scenivid.styles.translator.network import Translator
from scenivid.video.yuv import SDR_LAYOUT

SIZE = (96, 128)
SETTINGS = StylizeSettings("aozora", flow="none", batch=2, tile="none", ink=0.5, strength=0.9)


@pytest.fixture
def cuda(monkeypatch: pytest.MonkeyPatch) -> SimulatedCuda:
    return SimulatedCuda(monkeypatch)


def _clips(count: int = 4) -> list[Clip]:
    return [Clip(to_pixels(pan(count, *SIZE, 2)), tuple(Fraction(index, 25) for index in range(count)))]


def _run(
    settings: StylizeSettings, clips: list[Clip], device: torch.device | str, model: Stylizer | None = None
) -> np.ndarray:
    chain = build(Request(settings, SIZE, device, stylizer=model or Flickering(), tensors=True))
    with chain.running(chain.parts(clips), Stopwatch()) as results:
        return np.concatenate([part.result.array for part in results])


def _simulate(
    cuda: SimulatedCuda, settings: StylizeSettings, count: int = 4, model: Stylizer | None = None
) -> np.ndarray:
    clips = _clips(count)
    with cuda.use():
        return _run(settings, clips, cuda.device, model)


def test_decord_batches_and_raft_deflicker_a_pan_on_the_cpu(tmp_path: Path) -> None:
    pytest.importorskip("decord")
    path = tmp_path / "pan.mp4"
    with av.open(str(path), "w") as file:
        stream = file.add_stream("libx264", rate=25, options={"crf": "5"})
        stream.codec_context.height, stream.codec_context.width = SIZE
        for pixels in _clips(5)[0].array:
            file.mux(stream.encode(av.VideoFrame.from_ndarray(pixels.transpose(1, 2, 0).copy(), "rgb24")))
        file.mux(stream.encode())
    with open_video(path, "decord", batches=True) as reader:
        clips = list(reader.clips(3))
        assert reader.decoder.startswith("decord")
    settings = replace(SETTINGS, flow="raft-small", batch=3, ink=0.0, strength=1.0)
    chain = build(Request(settings, SIZE, "cpu", stylizer=Flickering(), tensors=True))
    with chain.running(chain.parts(clips), Stopwatch()) as results:
        parts = [part.result for part in results]
    assert chain.resolved["flow"] == "raft-small" and [len(part) for part in parts] == [3, 2]
    assert [pts for part in parts for pts in part.pts] == [Fraction(index, 25) for index in range(5)]

    def flicker(frames: np.ndarray) -> float:
        """Mean difference between the last frames, which lie in two batches, after undoing the pan."""
        return float(np.abs(frames[3:, :, 8:-8, 8:-10].astype(int) - frames[2:-1, :, 8:-8, 10:-8]).mean())

    deflickered = flicker(np.concatenate([part.array for part in parts]))
    assert deflickered < 0.5 * flicker(_run(replace(settings, consistency=0.0), clips, "cpu"))
    assert deflickered < 0.7 * flicker(_run(replace(settings, flow="none"), clips, "cpu"))


@pytest.mark.parametrize(
    ("options", "count"),
    [({}, 5), ({"serial": True, "guard": "on"}, 4)],
)
def test_the_simulated_device_gives_the_bytes_of_the_cpu(
    cuda: SimulatedCuda, options: dict, count: int
) -> None:
    settings = replace(SETTINGS, **options)
    assert np.array_equal(_simulate(cuda, settings, count), _run(settings, _clips(count), "cpu"))
    assert cuda.async_uploads == cuda.async_downloads == -(-count // settings.batch)
    assert len(cuda.streams) == (6 if "guard" in options else 5)  # one for each stage


def test_the_glow_is_drawn_on_the_device(cuda):
    settings = replace(SETTINGS, glow=0.5)
    difference = _simulate(cuda, settings, 2).astype(int) - _run(settings, _clips(2), "cpu")
    assert np.abs(difference).max() <= 1
    assert cuda.async_downloads > 2


def test_raft_in_half_precision_deflickers_as_on_the_cpu(cuda):
    settings = replace(SETTINGS, flow="raft-small", batch=1)
    difference = _simulate(cuda, settings, 2).astype(int) - _run(settings, _clips(2), "cpu")
    assert 0 < np.abs(difference).mean() < 0.1  # of 255


def test_the_resampling_for_devices_is_close_to_that_for_the_cpu(cuda: SimulatedCuda) -> None:
    settings = replace(SETTINGS, inference_size=64, ink=0.0)
    difference = _simulate(cuda, settings).astype(int) - _run(settings, _clips(), "cpu")
    assert np.abs(difference).mean() < 3  # of 255; a triangle filter blurs this fine texture more than a box


@pytest.mark.usefixtures("exact_probabilities")
def test_the_parser_on_the_device_agrees_with_openvino(cuda: SimulatedCuda) -> None:
    rgb = pan(1, *SIZE, 2)[0].permute(1, 2, 0).contiguous().numpy()
    with cuda.use():
        classes = cuda_parser(cuda.device)(rgb)
    np.testing.assert_allclose(classes, people_parser()(rgb), rtol=1e-2, atol=1e-6)  # rare classes count too


@pytest.mark.parametrize("host_step", [None, "bars", "alpha", "glow", "colour memory"])
def test_the_device_returns_yuv_unless_the_host_needs_rgb(cuda: SimulatedCuda, host_step: str | None) -> None:
    (clip,) = _clips(2)
    if host_step == "bars":
        clip.array[:, :, :12] = clip.array[:, :, -12:] = 0
    if host_step == "alpha":
        clip = replace(clip, opacity=clip.array[:, :1])
    request = Request(
        replace(SETTINGS, glow=0.5 * (host_step == "glow")),
        SIZE,
        cuda.device,
        stylizer=Flickering(),
        output_layout=SDR_LAYOUT,
        colour_memory=host_step == "colour memory",
    )
    with cuda.use():
        chain = build(request)
        with chain.running(chain.parts([clip]), Stopwatch()) as results:
            (part,) = results
    assert isinstance(part.result, Clip if host_step else StoredClip) and part.result.pts == clip.pts


def test_a_download_arrives_with_its_event(cuda: SimulatedCuda) -> None:
    pixels = torch.arange(6, dtype=torch.uint8)
    with cuda.use(stream := Stream()):
        uploaded = upload(pixels, cuda.device)
        downloaded = download(uploaded + 1)
        assert uploaded.device == cuda.device and not downloaded.is_cuda
        with pytest.raises(DeviceError, match="before its event"):
            downloaded.sum()
        event = torch.cuda.Event(blocking=True)
        event.record(stream)
        event.synchronize()
        assert downloaded.tolist() == [1, 2, 3, 4, 5, 6]


@pytest.mark.parametrize(
    ("owner", "method", "message"),
    [
        (Stream, "wait_event", "a stream reads a buffer before its event"),
        (TensorBackend, "wait", "the host reads a download before its event"),
        (Batch, "tensors", "without record_stream"),
    ],
)
def test_the_simulation_fails_if_a_wait_or_a_record_is_left_out(
    cuda: SimulatedCuda, monkeypatch: pytest.MonkeyPatch, owner: type, method: str, message: str
) -> None:
    monkeypatch.setattr(owner, method, lambda *_: ())
    with pytest.raises(DeviceError, match=message):
        # The colour memory would copy the result through NumPy, which the simulation doesn't watch.
        _simulate(cuda, replace(SETTINGS, serial=True, consistency=0))


def test_the_simulation_fails_on_mixed_devices(cuda: SimulatedCuda) -> None:
    class OnTheHost(Flickering):
        def translate(
            self, image: Tensor, cuts: Sequence[bool], state: object, tile: int | None
        ) -> tuple[Tensor, object]:
            return image * torch.ones(3, 1, 1), None

    with pytest.raises(DeviceError, match="mixes tensors"):
        _simulate(cuda, SETTINGS, model=OnTheHost())


@pytest.mark.parametrize("settings", [SETTINGS, replace(SETTINGS, layers="on", glow=0.5)])
def test_flat_colours_stay_on_the_device(cuda: SimulatedCuda, settings: StylizeSettings) -> None:
    settings = replace(settings, precision="fp32")  # or the CPU's parser would compute in bf16
    model = Flickering()
    model.card = replace(model.card, flats=1.0)
    expected = _run(settings, _clips(2), "cpu", model).astype(int)
    assert np.abs(_simulate(cuda, settings, 2, model) - expected).mean() < 0.1
    assert np.abs(_run(SETTINGS, _clips(2), "cpu") - expected).mean() > 1


def test_the_drawing_never_waits_for_the_host(cuda: SimulatedCuda) -> None:
    model = Flickering()
    model.card = replace(model.card, flats=1.0)
    clips = _clips(4)
    with cuda.use():
        chain = build(
            Request(
                replace(SETTINGS, layers="on"),
                SIZE,
                cuda.device,
                stylizer=model,
                tensors=True,
            )
        )
        for part in chain.parts(clips):
            waiting = set()
            for stage in chain.stages:
                before = cuda.waits
                part = stage(part)
                waiting |= {stage.name} if cuda.waits > before else set()
    # They wait for DIS, for mattes that are tracked on the host, and for the check for NaN.
    assert waiting == {"analyse", "matte", "overlays", "print", "stylize"}


@pytest.mark.parametrize("precision", ["fp16", "bf16"])
def test_ink_in_half_precision_is_close_to_single_precision(cuda: SimulatedCuda, precision: str) -> None:
    settings = replace(SETTINGS, layers="on", strength=1.0)
    expected = _run(settings, _clips(2), "cpu", load_style("ink", "cpu", precision="fp32")).astype(int)
    with cuda.use():
        model = load_style("ink", cuda.device, precision=precision)
    assert model.precision == precision
    assert 0 < np.abs(_simulate(cuda, settings, 2, model) - expected).mean() < 1  # of 255


@pytest.mark.parametrize(("precision", "tile"), [("fp16", None), ("bf16", 64)])
def test_the_translator_in_half_precision_is_close_to_single_precision(cuda, precision, tile):
    def translate(device, precision):
        torch.manual_seed(0)
        model = make_stylizer(
            Translator(), ModelCard(name="t", architecture="translator"), device, precision, 0
        )
        return model.translate(pan(1, 32, 72, 2).to(device), [True], None, tile)[0].cpu()

    expected = translate(torch.device("cpu"), "fp32")
    with cuda.use():
        assert 0 < (translate(cuda.device, precision) - expected).abs().mean() < 0.02


def test_a_result_in_fp16_whose_sum_overflows_is_no_failure(cuda):
    class White(Flickering):
        def translate(self, image, cuts, state, tile):
            return torch.ones_like(image, dtype=torch.float16), None

    assert (_simulate(cuda, replace(SETTINGS, strength=1.0, consistency=0.0), 2, White()) == 255).all()


@pytest.mark.parametrize(
    ("shape", "dtype", "operation", "message"),
    [
        ((2**16, 1, 2, 2), torch.float32, lambda x: F.grid_sample(x, x, align_corners=True), "cuDNN"),
        ((1, 1, 2, 2), torch.float16, lambda x: F.grid_sample(x, x, align_corners=True), "grid in half"),
        ((1, 1, 2, 2), torch.bfloat16, lambda x: F.conv2d(x, x), "emulated"),
        ((1, 1, 2, 2), torch.uint16, lambda x: x * x, "uint16"),
    ],
)
def test_the_simulation_has_the_limits_of_cuda(monkeypatch, shape, dtype, operation, message):
    cuda = SimulatedCuda(monkeypatch, capability=(7, 5))
    operation(values := torch.zeros(shape, dtype=dtype))
    with cuda.use(), pytest.raises(DeviceError, match=message):
        operation(values.to(cuda.device))


def test_the_simulation_counts_the_live_bytes_of_all_streams(monkeypatch):
    cuda = SimulatedCuda(monkeypatch, capacity=3 * 4096)
    with cuda.use(Stream()):
        view = torch.zeros(2048, device=cuda.device)[:1]
    with cuda.use(Stream()):
        with pytest.raises(torch.OutOfMemoryError):
            torch.zeros(2048, device=cuda.device)
        del view
        torch.zeros(3072, device=cuda.device)
    assert (cuda.memory.live, cuda.memory.peak) == (0, 3 * 4096)

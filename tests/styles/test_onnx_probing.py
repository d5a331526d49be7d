"""Whatever its sizes, border, channels and ranges, a network that copies its input returns the frame."""

import sys

import cv2
import numpy as np
import pytest

from scenivid import OnnxOptions, StylizeSettings, load_style, stylize
from scenivid.errors import CheckpointError
from scenivid.machine.cores import allocate_threads
from scenivid.styles.onnx.options import RANGES

onnx = pytest.importorskip("onnx")
FRAME = np.random.default_rng(0).random((3, 150, 203), np.float32)
DOUBLE = 's = Constant<value_floats=[1.0,1.0,2.0,2.0]>() {} = Resize<mode="linear">({}, , s)'


@pytest.fixture
def network(tmp_path):
    def write(body, takes="1,3,h,w", returns="1,3,a,b"):
        signature = f"net (float[{takes}] x) => (float[{returns}] y)"
        text = f'<ir_version: 8, opset_import: ["": 17]> {signature} {{ {body} }}'
        onnx.save(onnx.parser.parse_model(text), tmp_path / "net.onnx")
        return str(tmp_path / "net.onnx")

    return write


def paint(path, frame=FRAME, tile=None, **options):
    style = load_style(path, onnx=OnnxOptions(**options))
    if tile:
        style = style.for_size(frame.shape[1:], allocate_threads(False), tile)
    return style.paint(frame, True, None)[0]


def trim(top, bottom, left, right, output="y"):
    pads = [0, 0, -top, -left, 0, 0, -bottom, -right]
    return f"p = Constant<value_ints={pads}>() {output} = Pad(x, p) "


def affine(gain, bias, source="x", output="y"):
    return f"""{output}g = Constant<value_float={gain:.9f}>() {output}b = Constant<value_float={bias:.9f}>()
        {output}m = Mul({source}, {output}g) {output} = Add({output}m, {output}b) """


def test_a_fixed_size_keeps_all_detail_unless_tiles_are_turned_off(network, tmp_path):
    path = network("y = Identity(x)", "1,3,64,64")
    source = np.uint8(FRAME[0] * 255)
    cv2.imwrite(str(tmp_path / "in.png"), source)
    errors = {}
    for tile in "auto", "none":
        stylize(tmp_path / "in.png", tmp_path / f"{tile}.png", StylizeSettings(path, tile=tile))
        errors[tile] = cv2.absdiff(cv2.imread(str(tmp_path / f"{tile}.png"))[..., 1], source).mean()
    assert errors["auto"] < 1 and errors["none"] > 30


@pytest.mark.parametrize("border", [(28, 28, 28, 28), (0, 9, 0, 9), (3, 12, 7, 0), (-4, -4, -4, -4)])
@pytest.mark.parametrize(("takes", "tile"), [("h,w", None), ("h,w", 64), ("128,128", None), ("128,w", None)])
def test_the_output_lies_on_the_source_whatever_border_it_loses(network, caplog, border, takes, tile):
    np.testing.assert_allclose(paint(network(trim(*border), f"1,3,{takes}"), tile=tile), FRAME, atol=1e-5)
    assert not [record for record in caplog.records if record.levelname == "WARNING"]


@pytest.mark.parametrize("takes", ["1,3,h,w", "1,3,128,128"])
@pytest.mark.parametrize(
    "body",
    [trim(7, 7, 7, 7, "t") + DOUBLE.format("y", "t"), DOUBLE.format("y", "x").replace("2.0", "0.75")],
    ids=["an upscaler with a border", "a downscaler without"],
)
def test_a_scale_is_told_from_a_border(network, takes, body):
    waves = np.float32(0.5 + 0.25 * np.sin(np.indices(FRAME.shape)[1:] / 5).sum(0))
    assert abs(paint(network(body, takes), waves) - waves).mean() < 0.005  # a shift by one pixel gives 0.03


def test_an_output_that_cannot_be_located_gets_a_warning(network, caplog):
    paint(network(trim(8, 8, 8, 8, "t") + affine(0, 0.5, "t")))
    assert "can't be located" in caplog.text


@pytest.mark.parametrize(
    ("multiple", "runtime"), [(48, "any"), (64, "any"), (7, "any"), (256, "any"), (128, "openvino")]
)
def test_frames_are_padded_to_the_multiple_that_a_network_needs(network, monkeypatch, multiple, runtime):
    if runtime == "openvino":
        monkeypatch.setitem(sys.modules, "onnxruntime", None)
    path = network(f"d = SpaceToDepth<blocksize={multiple}>(x) y = DepthToSpace<blocksize={multiple}>(d)")
    style = load_style(path)
    assert style.multiple == np.lcm(multiple, 32)
    for frame in FRAME, FRAME[:, :5, :9]:
        np.testing.assert_allclose(style.paint(frame, True, None)[0], frame, atol=1e-5)


@pytest.mark.parametrize("ceil", [0, 1])
def test_a_multiple_is_found_where_other_sizes_are_silently_rounded(network, ceil):
    pool = f"d = MaxPool<kernel_shape=[64,64], strides=[64,64], ceil_mode={ceil}>(x) "
    assert load_style(network(pool + DOUBLE.format("y", "d").replace("2.0", "64.0"))).multiple == 64


def test_a_size_that_is_fixed_but_not_declared_is_tiled_or_refused(network, caplog):
    body = "s = Constant<value_ints=[1,3,{0},{0}]>() y = Reshape(x, s)"
    frame = np.tile(FRAME, 2)
    np.testing.assert_allclose(paint(network(body.format(256)), frame), frame, atol=1e-5)
    assert "tiles of 256 x 256" in caplog.text
    unchecked = "for 32 x 32 pixels it returns 300 x 300"  # OpenVINO doesn't always check a Reshape's input
    with pytest.raises(CheckpointError, match=f"export it with a fixed input size|{unchecked}"):
        paint(network(body.format(300)))


@pytest.mark.parametrize(
    ("body", "takes", "returns", "weights"),
    [
        ("y = ReduceMean<axes=[1]>(x)", "1,3,h,w", "1,1,h,w", None),
        ("y = ReduceMean<axes=[3]>(x)", "1,h,w,3", "1,h,w,1", None),
        ("y = ReduceMean<axes=[1], keepdims=0>(x)", "1,3,h,w", "1,h,w", None),
        ("y = Identity(x)", "1,1,h,w", "1,1,h,w", (0.299, 0.587, 0.114)),
    ],
)
def test_one_channel_is_a_grey_image(network, body, takes, returns, weights):
    grey = np.average(FRAME, 0, weights)
    np.testing.assert_allclose(paint(network(body, takes, returns)), [grey] * 3, atol=1e-5)


def test_the_output_may_have_another_layout(network):
    path = network("y = Transpose<perm=[0,2,3,1]>(x)", returns="1,h,w,3")
    np.testing.assert_allclose(paint(path), FRAME, atol=1e-5)


@pytest.mark.parametrize("takes", RANGES)
@pytest.mark.parametrize("returns", RANGES)
@pytest.mark.parametrize("gamma", [0.75, 1.0, 1.3])
def test_input_and_output_ranges_are_detected_separately(network, takes, returns, gamma):
    scale, offset = RANGES[takes]
    clip = "lo = Constant<value_float=0.0>() hi = Constant<value_float=1.0>() c = Clip(u, lo, hi) "
    tone = f"{clip} e = Constant<value_float={gamma}>() t = Pow(c, e) "
    path = network(affine(1 / scale, -offset / scale, "x", "u") + tone + affine(*RANGES[returns], "t"))
    np.testing.assert_allclose(paint(path), FRAME**gamma, atol=1e-4)
    if (takes, returns) != ("signed", "unit"):  # those values stay within the stated range
        np.testing.assert_allclose(paint(path, value_range=takes), FRAME**gamma, atol=1e-4)


def test_a_stated_range_holds_for_an_output_that_stays_within_it(network, caplog):
    pale = paint(network(affine(0.4, 0.5)), value_range="signed")
    np.testing.assert_allclose(pale, 0.4 * FRAME + 0.55, atol=1e-5)
    assert "--onnx-output-range unit" in caplog.text


def test_the_output_range_can_be_set(network):
    styled = paint(network("y = Identity(x)"), value_range="unit", output_range="signed")
    np.testing.assert_allclose(styled, (FRAME + 1) / 2, atol=1e-5)


def test_a_line_drawing_keeps_its_white_paper_and_its_range_is_called_a_guess(network, caplog):
    edges = "m = MaxPool<kernel_shape=[3,3], pads=[1,1,1,1]>(x) d = Sub(m, x) "
    options = load_style(network(edges + "y = HardSigmoid<alpha=-2.0, beta=1.0>(d)")).options
    assert (options.value_range, options.output_range) == ("unit", "unit")
    assert "--onnx-output-range" in caplog.text

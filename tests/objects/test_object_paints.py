"""What the paint of `--object` covers, and what it leaves: parts of another colour, print and captions."""

from fractions import Fraction

import av
import cv2
import numpy as np
import pytest
from PIL import Image

import scenivid
from scenivid.engine.objects.chosen import ObjectTracks
from scenivid.imaging.filters import fill_outlines
from scenivid.perception.overlays import Lettering, overlay_network
from scenivid.pixels import Clip
from scenivid.stages.frame import Frame
from scenivid.stages.objects.captions import ExcludeObjects, find_old_colours
from scenivid.stages.objects.matching import learn_colours
from scenivid.stages.objects.painting import fit_paint
from scenivid.stages.objects.things import Thing
from scenivid.stages.overlays.copying import copy_overlays
from scenivid.stages.overlays.tracking import Overlays

SIZE = 192, 256
WHITE, GREY, BLACK = (230, 230, 235), (185, 195, 215), (25, 25, 28)
RED, YELLOW, NAVY, ORANGE = (225, 30, 30), (215, 200, 30), (20, 45, 95), (250, 120, 10)
PAINT = 32, 160, 64


def box(top, bottom, left, right):
    mask = np.zeros(SIZE, bool)
    mask[top:bottom, left:right] = True
    return mask


def shrink(mask, radius):
    return cv2.erode(np.uint8(mask), np.ones((2 * radius + 1,) * 2)) > 0


def grow(mask, radius):
    return ~shrink(~mask, radius)


def write(thickness=3):
    """The opacity of a word on the shirt."""
    large = np.zeros((4 * SIZE[0], 4 * SIZE[1]), np.uint8)
    cv2.putText(large, "RIVER", (260, 420), cv2.FONT_HERSHEY_SIMPLEX, 5, 255, 4)
    large = cv2.dilate(large, cv2.getStructuringElement(cv2.MORPH_ELLIPSE, (2 * thickness - 5,) * 2))
    return cv2.resize(large, SIZE[::-1], interpolation=cv2.INTER_AREA) / 255


SHIRT, STRAP = box(30, 170, 30, 226), box(30, 170, 190, 204)
CLOTH = shrink(SHIRT & ~STRAP, 6)


def film(*layers, light=1.0):
    """Lay each mask in its colour over a textured background, slightly out of focus and with grain."""
    random = np.random.default_rng(0)
    texture = cv2.GaussianBlur(random.normal(0, 150, (*SIZE, 3)), (0, 0), 3)
    image = texture + np.array([110, 90, 120])
    for mask, colour in layers:
        image += mask[..., None] * (np.array(colour) - image)
    image = cv2.GaussianBlur(image, (0, 0), 0.6) * light + random.normal(0, 1, image.shape)
    return image.clip(0, 255).astype(np.uint8)


def as_clip(image):
    return Clip(np.moveaxis(image, 2, 0)[None].copy(), (Fraction(0),), (Fraction(1, 20),))


def as_overlays(mask):
    return Overlays(*[np.uint8(255 * mask)] * 3)


def select(image, mask=SHIRT, captions=0.0, is_skin=False):
    """Learn a thing's colours, with stand-ins for the overlay network and the parser."""
    matte = np.float32(mask)
    thing = Thing("colour", lambda _: matte, (0, 1, 0), selected=(image, matte))
    seen = Lettering(np.float32(captions), matte)
    return learn_colours([thing], lambda _: seen, lambda _: np.full((16, 8, 8), float(is_skin)))[0]


def find_parts(thing, image):
    match = thing.match(as_clip(image), SIZE)
    return match.expand(fit_paint(match, 0 * match.matte)[1])


def shade(darkest):
    """A light that falls from the left of the frame to the right."""
    return np.linspace(1, darkest, SIZE[1])[:, None]


@pytest.mark.parametrize(
    ("cloth", "strap"), [(WHITE, BLACK), (BLACK, WHITE), (RED, BLACK), (YELLOW, NAVY), (NAVY, ORANGE)]
)
@pytest.mark.parametrize(
    "light", [1.0, 0.55, (1.05, 0.85, 0.6), shade(0.7)], ids=["same", "dim", "warm", "uneven"]
)
def test_a_strap_stays_and_the_cloth_is_painted_in_any_light(cloth, strap, light):
    layers = (SHIRT, cloth), (STRAP, strap)
    parts = find_parts(select(film(*layers)), film(*layers, light=np.array(light)))
    assert parts[shrink(STRAP, 4)].min() > 0.9 and parts[CLOTH].max() < 0.05


@pytest.mark.parametrize("cloth", [WHITE, RED, NAVY, BLACK])
def test_a_sharp_shadow_that_the_selected_frame_lacks_is_painted(cloth):
    shadow = box(90, 130, 30, 226), np.multiply(cloth, 0.5)
    assert (
        find_parts(select(film((SHIRT, cloth))), film((SHIRT, cloth), shadow))[shrink(SHIRT, 4)].max() < 0.05
    )


def test_two_large_colours_are_painted_with_the_edge_between_them():
    image = film((SHIRT, YELLOW), (box(30, 170, 80, 150), NAVY), (STRAP, RED))
    parts = find_parts(select(image), image)
    assert parts[shrink(STRAP, 4)].min() > 0.9 and parts[CLOTH].max() < 0.05


def test_the_rare_colours_of_a_pattern_are_painted():
    stripes = SHIRT & (np.arange(SIZE[1]) % 12 < 6)
    image = film((SHIRT, YELLOW), (stripes, NAVY), (STRAP, RED))
    assert find_parts(select(image), image)[shrink(SHIRT, 6)].max() < 0.05


def test_a_caption_in_the_selected_frame_is_no_colour_of_the_thing():
    caption = box(80, 120, 30, 226)
    image = film((SHIRT, BLACK), (caption, WHITE))
    assert [len(select(image, captions=one).colours.colours) for one in (caption, 0)] == [1, 2]


@pytest.mark.parametrize("skin", [(215, 160, 135), (150, 100, 70), (85, 55, 42)])
def test_a_gold_bracelet_stays_on_skin_of_its_hue(skin):
    glints = STRAP & (np.indices(SIZE).sum(0) % 8 < 4)
    image = film(
        (SHIRT, skin), (STRAP, np.multiply(skin, 0.6)), (glints, np.multiply(skin, 1.3).clip(0, 255))
    )
    on_skin, on_cloth = (find_parts(select(image, is_skin=one), image) for one in (True, False))
    assert on_skin[shrink(STRAP, 4)].min() > 0.9 and on_skin[CLOTH].max() < 0.05
    assert on_cloth[shrink(STRAP, 4)].max() < 0.05


def test_a_part_stays_while_the_light_changes_frame_by_frame():
    layers = (SHIRT, WHITE), (STRAP, BLACK)
    thing = select(film(*layers))
    lights = np.linspace((1, 1, 1), (0.4, 0.5, 0.8), 12)
    parts = np.array([find_parts(thing, film(*layers, light=light)) for light in lights])
    assert np.abs(np.diff(parts, axis=0))[:, shrink(SHIRT, 4)].mean(1).max() < 0.01


@pytest.mark.parametrize(
    ("cloth", "ink", "outline"),
    [
        (WHITE, BLACK, None),
        (GREY, ORANGE, None),
        (GREY, (255, 255, 255), None),
        (WHITE, WHITE, BLACK),
        (YELLOW, YELLOW, BLACK),
    ],
)
def test_a_caption_lies_above_a_paint_without_a_fringe_of_the_old_cloth(cloth, ink, outline):
    letters, strokes = write(), write(11 if outline else 3)
    source = as_clip(film((SHIRT, cloth), (strokes, outline or ink), (letters, ink)))
    old = find_old_colours([select(film((SHIRT, cloth)))], source, SIZE)
    overlays = as_overlays(grow(strokes > 0, 3))
    result = copy_overlays(source, as_clip(film((SHIRT, PAINT))), overlays, old_colours=old)
    result = np.moveaxis(result.array[0], 0, 2).astype(int)
    assert np.abs(result - ink)[shrink(letters == 1, 1)].mean() < 10
    # Where two outlines enclose some cloth in the colour of their letters, it counts as a dot.
    body = fill_outlines(np.uint8(strokes >= 0.25)) > 0 if outline else strokes >= 0.5
    edge = result[shrink(SHIRT, 4) & ~body]
    assert measure_miss(edge, PAINT, outline or ink).max() < 45
    assert np.abs(result - PAINT)[shrink(SHIRT, 4) & ~grow(strokes > 0, 1)].max() < 12


def measure_miss(pixels, one, other):
    """The distance of each pixel from the nearest mixture of two colours."""
    mixtures = np.linspace(one, other, 32)
    return np.abs(pixels[:, None] - mixtures).max(2).min(1)


def exclude(thing, image, marked):
    frame = Frame(as_clip(image), 0, overlays=(as_overlays(marked),))
    return ExcludeObjects([thing])(frame).overlays[0].opacity


def test_a_thing_leaves_the_overlays_and_the_caption_that_crosses_it_stays():
    ball, letters = box(60, 130, 100, 170), write()
    image = film((ball, RED), (letters, WHITE))
    opacity = exclude(select(image, ball, captions=1.0), image, grow(ball | (letters > 0), 3))
    assert opacity[letters > 0].min() == 255 and not opacity[~grow(letters > 0, 9)].any()


def test_a_caption_in_the_colour_of_a_thing_stays_an_overlay():
    image, marked = film((SHIRT, WHITE), (write(11), BLACK), (write(), WHITE)), grow(write(11) > 0, 3)
    assert exclude(select(image, captions=marked), image, marked)[marked].min() == 255


@pytest.fixture
def render(tmp_path, monkeypatch):
    """Stylize frames with one painted thing, whose matte is given and whose selection is the first frame."""

    def run(frames, mask, **options):
        matte = np.float32(mask)
        thing = Thing("colour", lambda _: matte, tuple(np.divide(PAINT, 255)), selected=(frames[0], matte))
        monkeypatch.setattr(ObjectTracks, "list_things", lambda *_: [thing])
        monkeypatch.setattr(ObjectTracks, "follow", lambda *_: {})
        (folder := tmp_path / "frames").mkdir(exist_ok=True)
        for number, frame in enumerate(frames):
            Image.fromarray(frame).save(folder / f"{number}.png")
        settings = scenivid.StylizeSettings("scene", codec="ffv1", pixel_format="bgr0", device="cpu")
        output = tmp_path / "out.mkv"
        scenivid.stylize(folder, output, settings, object="50%,50%:colour=green", overwrite=True, **options)
        with av.open(output) as file:
            return np.array([one.to_ndarray(format="rgb24") for one in file.decode(video=0)], int)

    return run


@pytest.mark.parametrize("captions", ["keep", "stylize"])
def test_a_repainted_shirt_has_its_lettering_and_its_strap_and_none_of_its_old_cloth(render, captions):
    letters = write()
    (result,) = render([film((SHIRT, WHITE), (letters, BLACK), (STRAP, BLACK))], SHIRT, captions=captions)
    assert np.median(result[shrink(letters == 1, 1)].max(1)) < 80
    assert np.ptp(result[shrink(STRAP, 4)], axis=1).max() < 40
    assert result[CLOTH][:, 0].max() < 110  # the old cloth has a red of 230, and the paint one of 32
    assert (
        np.abs(np.median(result[CLOTH & grow(letters > 0, 4) & ~grow(letters > 0, 1)], 0) - PAINT).max() < 20
    )


def test_a_flat_red_ball_is_painted_although_the_network_takes_it_for_a_logo(render):
    ball = np.hypot(*(np.indices(SIZE) - 96)) < 30
    image = np.where(ball[..., None], np.uint8(RED), film())
    assert overlay_network()(np.float32(np.moveaxis(image, 2, 0) / 255).copy()).overlays[ball].mean() > 0.9
    assert np.abs(render([image], ball)[0] - PAINT)[shrink(ball, 5)].max() < 30


def test_an_excerpt_in_another_light_has_the_paint_and_the_parts_of_the_whole_video(render):
    layers = (SHIRT, WHITE), (STRAP, ORANGE)
    frames = [film(*layers, light=light) for light in np.linspace((1, 1, 1), (0.6, 0.7, 0.9), 6)]
    for frame in *render(frames, SHIRT), *render(frames, SHIRT, start="5f"):
        assert np.abs(frame - PAINT)[CLOTH].max() < 30
        assert (frame[..., 0] > frame[..., 1])[shrink(STRAP, 4)].all()

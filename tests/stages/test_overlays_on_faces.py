"""No overlay, bar or margin shows a filmed face, whatever the network says."""

from dataclasses import replace
from fractions import Fraction
from pathlib import Path
from unittest.mock import Mock

import cv2
import numpy as np
import pytest
from overlay_stubs import stub_network

from scenivid.anime.character_choices import CharacterChoices
from scenivid.anime.faces.cast import Cast
from scenivid.imaging.letterbox import Bars, LumaSampler
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.perception.matte import Matte
from scenivid.perception.people_parser import MOUTH
from scenivid.perception.people_tracker import People
from scenivid.perception.person import HeadPlace, Person
from scenivid.pixels import Clip
from scenivid.stages.analyse.content import ContentReader
from scenivid.stages.bars import Letterboxed, restore_bars
from scenivid.stages.copy_guard import limit_bars
from scenivid.stages.frame import Frame
from scenivid.stages.matte.stage import EstimateMatte
from scenivid.stages.overlays.copying import copy_overlays
from scenivid.stages.overlays.late import KeepLateCaptions
from scenivid.stages.overlays.stage import FindOverlays, KeepCaptions
from scenivid.stages.overlays.tracking import Overlays
from scenivid.stages.shots import ShotTracker

SIDE = 160
PORTRAITS = cv2.resize(
    cv2.imread(str(Path(__file__).parents[1] / "effects/portraits.jpg"), cv2.IMREAD_COLOR_RGB),
    (2 * SIDE, SIDE),
    interpolation=cv2.INTER_AREA,
)
CENTRE, UNIT = np.array([80, 88]), 39
FACE = cv2.ellipse(np.zeros((SIDE, SIDE), np.uint8), CENTRE.tolist(), (28, 44), 0, 0, 360, 1, -1) > 0
DRAWN = np.full((SIDE, SIDE, 3), (0, 255, 0), np.uint8)
"""No overlay has this colour, so whatever else the result shows has come from the source."""
EXPOSURES = (1.15, 0.85, 0.6, 0.4, 0.28)
"""They take the portraits' skin from pale to very dark."""
LIGHTS = np.full((3, 3), 1 / 3), np.diag([0.2, 0.6, 1.8]), np.diag([1.3, 0.4, 0.3])
"""Black and white, and blue and red stage light."""
WHITE, BLACK, YELLOW, BLUE, RED, TAN = (
    (250, 250, 250), (4, 4, 4), (255, 215, 40), (20, 60, 200), (220, 30, 40), (205, 160, 130)
)  # fmt: skip
FRAMES = 5
NO_CHOICES = CharacterChoices()


def as_clip(image):
    return Clip(np.ascontiguousarray(image.transpose(2, 0, 1))[None], (Fraction(0),))


def portrait(index=0, exposure=1.0):
    return np.uint8((exposure * PORTRAITS[:, index * SIDE :][:, :SIDE]).clip(0, 255))


def cast_at(centre, choices=NO_CHOICES):
    person = Person(0, HeadPlace(centre / SIDE, np.full(2, UNIT / SIDE)))
    return Cast(People((person,)), {0: choices})


def render(images, probabilities, **fields):
    """The results of frames whose drawing is `DRAWN`. The network answers with these probabilities."""
    find = FindOverlays(ContentReader((SIDE, SIDE), stub_network(probabilities)))
    fields = {"casts": (cast_at(CENTRE),)} | fields
    frames = (
        Frame(as_clip(image), n, cut=not n, result=as_clip(DRAWN), **fields) for n, image in enumerate(images)
    )
    return [KeepCaptions(Mock())(find(frame)).result.array[0].transpose(1, 2, 0) for frame in frames]


def draw_shape(kind, x, y):
    shape = np.zeros((SIDE, SIDE), np.uint8)
    match kind:
        case "text":
            cv2.putText(shape, "GO ON NOW", (x - 75, y), 0, 0.8, 255, 2)
        case "box":
            cv2.rectangle(shape, (x - 25, y - 15), (x + 25, y + 15), 255, -1)
        case "banner":
            shape[y - 14 : y + 14] = 255
        case "ring":
            cv2.circle(shape, (x, y), 20 + x % 50, 255, 7)
    return shape > 127


def overlay(image, shape, colour, opacity=1.0):
    return np.uint8(image + opacity * shape[..., None] * (np.array(colour) - image))


def measure_likeness(result, image):
    """The share of the face on which the result shows the shading of this image of it."""
    shown, real = (one.astype(np.float32)[..., 0] for one in (result, image))

    def local(plane):
        return cv2.blur(plane, (7, 7))

    covariance = local(shown * real) - local(shown) * local(real)
    shown_variance, variance = (local(one * one) - local(one) ** 2 for one in (shown, real))
    is_alike = covariance > 0.9 * np.sqrt((shown_variance + 1) * (variance + 1))
    return is_alike[FACE].mean()


@pytest.mark.parametrize("seed", range(40))
def test_random_overlays_never_show_the_filmed_face(seed):
    rng = np.random.default_rng(seed)
    face = portrait(seed % 2, EXPOSURES[seed % len(EXPOSURES)])
    face = np.uint8((face @ LIGHTS[seed % 7]).clip(0, 255)) if seed % 7 < len(LIGHTS) else face
    kind = rng.choice(["text", "box", "banner", "ring"])
    colour = rng.choice([WHITE, BLACK, YELLOW, BLUE, RED, TAN])
    opacities = [np.ones(FRAMES), np.full(FRAMES, rng.uniform(0.3, 0.9)), np.linspace(1, 0, FRAMES)][seed % 3]
    start, speed, sway = (
        CENTRE + rng.integers(-25, 25, 2),
        rng.integers(-2, 3, 2) * rng.integers(2),
        rng.integers(2),
    )
    faces = [np.roll(face, sway * n, 1) for n in range(FRAMES)]
    shapes = [draw_shape(kind, *(start + n * speed).tolist()) for n in range(FRAMES)]
    images = list(map(overlay, faces, shapes, [colour] * FRAMES, opacities))
    # The network marks the overlay, or everything, or misses what it has seen before.
    answers = [shapes, [np.ones_like(FACE)] * FRAMES, [FACE | shapes[0]] + [0 * FACE] * FRAMES][
        rng.integers(3)
    ]
    for result, bare, shape in zip(render(images, map(np.float32, answers)), faces, shapes, strict=True):
        is_filmed = np.abs(np.int16(result) - bare).max(2) < 12
        assert (is_filmed & ~shape)[FACE].mean() < 0.01
        assert measure_likeness(result, bare) < 0.02


def draw_inset(rng, side):
    """A profile picture or a camera window, and where it is opaque."""
    face = portrait(rng.integers(2), rng.choice(EXPOSURES))
    shape = np.hypot(*(np.indices((side, side)) - side / 2)) < side / rng.choice([1, 2])
    return cv2.resize(face, (side, side), interpolation=cv2.INTER_AREA), shape


def paste(image, inset, x, y):
    """Return the image with the inset, and the middle of its face."""
    (face, shape), image = inset, image.copy()
    side = len(face)
    image[y : y + side, x : x + side][shape] = face[shape]
    return image, np.s_[y + side // 3 : y + 3 * side // 4, x + side // 3 : x + 2 * side // 3]


def compress(image):
    return cv2.imdecode(cv2.imencode(".jpg", image, [cv2.IMWRITE_JPEG_QUALITY, 80])[1], cv2.IMREAD_COLOR)


def render_bars(images):
    """The results of one shot that is drawn green, and whether a bar opens in each frame."""
    tracker, results, opens = ShotTracker(transitions=True, listed=lambda _: False), [], []
    for number, image in enumerate(images):
        clip = as_clip(image)
        status = tracker.observe(Clip(clip.array, (Fraction(number, 25),)))
        drawn = as_clip(np.full_like(image, DRAWN[0, 0]))
        results.append(restore_bars(drawn, [Letterboxed(clip, status.bars)]).array[0].transpose(1, 2, 0))
        opens.append(status.handover.opens_bar)
    return results, opens


def letterbox(rng, level, is_upright):
    """Footage between bars of 100 pixels, one of which has a caption."""
    image = np.full((400, 400, 3), level, np.uint8)
    image[100:300] = cv2.resize(rng.integers(60, 190, (8, 16, 3), np.uint8), (400, 200))
    ink = YELLOW if level == 0 and rng.integers(2) else (255 - level,) * 3
    cv2.putText(image, "Go on now", (20, 360), 0, rng.uniform(0.5, 1.3), ink, rng.integers(1, 4), cv2.LINE_AA)
    return image if is_upright else image.transpose(1, 0, 2)


@pytest.mark.parametrize("seed", range(30))
def test_random_bars_and_margins_never_show_the_filmed_face(seed):
    rng = np.random.default_rng(seed)
    is_upright, first = seed % 3 > 0, seed % 5 % 3
    empty = letterbox(rng, [0, 255][seed % 2], is_upright)
    side = rng.integers(28, 90)
    along, depth = rng.integers(0, 400 - side), rng.integers(0, 100 - side // 2)
    occupied, face = paste(empty, draw_inset(rng, side), *(along, depth)[:: 1 if is_upright else -1])
    images = [compress(occupied if first <= number < 3 else empty) for number in range(4)]
    results, opens = render_bars(images)
    for result, image in zip(results[:first], images, strict=False):
        assert np.array_equal(result[:90, :90], image[:90, :90])
    assert all((result[face] == DRAWN[0, 0]).all() for result in results[first:3])
    assert opens == [0 < number == first for number in range(4)]


@pytest.mark.parametrize("seed", range(12))
def test_bars_with_captions_are_copied(seed):
    image = compress(letterbox(np.random.default_rng(seed), [0, 255][seed % 2], True))
    ((result,), _) = render_bars([image])
    assert np.array_equal(result[:90], image[:90]) and np.array_equal(result[310:], image[310:])


def passes_in_a_bar(content, height, corner, is_upright=True):
    """Whether a black bar with this content is copied, in a frame of this height."""
    luma, (y, x) = np.zeros((height, height + 2), np.uint8), corner
    luma[y : y + content.shape[0], x : x + content.shape[1]] = compress(np.pad(content, 8))[8:-8, 8:-8, 0]
    luma = luma if is_upright else luma.T
    sampler = LumaSampler(luma.shape, lambda rows, columns: np.ascontiguousarray(luma[rows, columns]))
    return bool(limit_bars(Bars(top=280) if is_upright else Bars(left=280), sampler))


@pytest.mark.parametrize("height", [1080, 1440, 2160, 4320])
@pytest.mark.parametrize("side", [40, 48, 64, 96, 200])
def test_a_small_picture_in_a_bar_is_noticed_at_any_resolution(height, side):
    rng = np.random.default_rng(side)
    for number in range(6):
        face, shape = draw_inset(rng, side)
        corner = rng.integers(0, 280 - side), rng.integers(0, height - side)
        assert not passes_in_a_bar(face[..., 1] * shape, height, corner, number % 2)


@pytest.mark.parametrize("height", [1440, 2160])
@pytest.mark.parametrize("enlargement", [1, 2])
@pytest.mark.parametrize("scale", [1.5, 3])
def test_a_bar_with_a_caption_is_copied_at_a_high_resolution(height, enlargement, scale):
    text, size = np.zeros((160 // enlargement, 800 // enlargement), np.uint8), scale / enlargement
    cv2.putText(text, "Go on now", (10, len(text) * 3 // 4), 0, size, 255, round(2 * size), cv2.LINE_AA)
    assert passes_in_a_bar(cv2.resize(text, (800, 160), interpolation=cv2.INTER_CUBIC), height, (60, 300))


@pytest.mark.parametrize("colour", [BLACK, BLUE, TAN])
def test_a_picture_that_appears_in_a_margin_of_any_colour_is_noticed_at_once(colour):
    def parser(rgb):
        return np.zeros((MOUTH + 1, len(rgb) // 2, rgb.shape[1] // 2), np.float32)

    stage, empty = EstimateMatte((SIDE, SIDE), parser=parser, marks_faces=True), np.full_like(DRAWN, colour)
    occupied, _ = paste(empty, draw_inset(np.random.default_rng(0), 48), 20, 20)
    still = PlaneMotion(np.zeros((SIDE, SIDE, 2), np.float32), np.ones((SIDE, SIDE), np.float32))
    images = empty, empty, occupied, occupied
    mattes = [stage.step(as_clip(image), not number, still) for number, image in enumerate(images)]
    assert [matte.has_inset for matte in mattes] == [False, False, True, False]


class Detector:
    """Finds the face of an inset in a tile that shows all of it at a usable size."""

    def __init__(self, corners, side):
        self.corners, self.side, self.searched = corners, side, []

    def __call__(self, source, tiles):
        self.searched.append(number := int(source.pts[0]))
        if self.corners[number] is None:
            return []
        centre, unit = (self.corners[number] + self.side * CENTRE / SIDE) / SIDE, self.side * UNIT / SIDE**2
        reaches = [(abs(tile.centre - centre).max() + unit, tile.side) for tile in tiles]
        is_seen = any(reach < side / 2 and unit > side / 30 for reach, side in reaches)
        return [HeadPlace(centre, np.full(2, unit))] * is_seen


def render_shot(images, probabilities, detector, late=()):
    """As `render`, for a shot in which nobody is tracked. The network sees the `late` frames afterwards."""
    seen = [0 * one if number in late else one for number, one in enumerate(probabilities)]
    find = FindOverlays(ContentReader((SIDE, SIDE), stub_network(seen), detector))
    network = stub_network([probabilities[number] for number in reversed(late)])
    keep = KeepLateCaptions(KeepCaptions(Mock()), ContentReader((SIDE, SIDE), network, detector))
    frames = []
    for number, image in enumerate(images):
        source = replace(as_clip(image), pts=(Fraction(number),))
        frame = find(Frame(source, number, cut=not number, result=as_clip(DRAWN)))
        frames += keep(replace(frame, reuses_overlays=number in late))
    return frames


@pytest.mark.parametrize("seed", range(24))
def test_random_overlays_that_appear_never_show_their_face(seed):
    rng = np.random.default_rng(seed)
    side, first = rng.integers(32, 100), rng.integers(1, 3)
    inset, footage = draw_inset(rng, side), np.full_like(DRAWN, (90, 130, 200))
    start, speed = rng.integers(12, SIDE - side - 12, 2), rng.integers(-3, 4, 2) * (seed % 2)
    corners = [start + number * speed for number in range(FRAMES)]
    mattes = [paste(0 * footage, (0 * inset[0] + 1, inset[1]), *corner)[0][..., 0] for corner in corners]
    # The picture comes with its overlay, is found late, or replaces a plain placeholder.
    late, has_placeholder = [first] * (seed % 3 == 1), seed % 3 == 2
    shown = [paste(footage, inset, *corner) for corner in corners]
    images = [overlay(footage, matte * has_placeholder, WHITE) for matte in mattes[:first]]
    images += [image for image, _ in shown[first:]]
    probabilities = [np.float32(one * (has_placeholder or n >= first)) for n, one in enumerate(mattes)]
    frames = render_shot(images, probabilities, Detector([None] * first + corners[first:], side), late)
    for frame, (image, face) in zip(frames[first:], shown[first:], strict=True):
        result = frame.result.array[0].transpose(1, 2, 0)
        assert (np.abs(np.int16(result) - image).max(2) < 12)[face].mean() < 0.02
    assert frames[first + len(late)].own_overlays.has_new_face


def test_only_a_picture_that_is_new_costs_a_search():
    text, (inset, shape) = draw_shape("text", 80, 140), draw_inset(np.random.default_rng(0), 64)
    captioned = overlay(np.full_like(DRAWN, 70), text, WHITE)
    matte = text.copy()
    matte[20:84, 20:84] = shape
    images = [captioned] * 2 + [paste(captioned, (inset, shape), 20, 20)[0]] * 3
    detector = Detector([None] * FRAMES, 64)
    frames = render_shot(images, [np.float32(text)] * 2 + [np.float32(matte)] * 3, detector)
    assert detector.searched == [2]
    assert np.abs(np.int16(frames[-1].result.array[0, :, 52, 52]) - inset[32, 32]).max() < 3


def test_the_measure_of_likeness_finds_a_face_behind_a_nearly_opaque_banner():
    assert measure_likeness(overlay(portrait(), draw_shape("banner", 80, 75), BLUE, 0.8), portrait()) > 0.1


@pytest.mark.parametrize("exposure", EXPOSURES[1:])
@pytest.mark.parametrize(
    ("kind", "colour"), [("text", WHITE), ("text", YELLOW), ("banner", BLUE), ("box", YELLOW)]
)
def test_an_opaque_overlay_stays_in_front_of_a_face(exposure, kind, colour):
    shape = draw_shape(kind, 80, 100)
    (result,) = render([overlay(portrait(0, exposure), shape, colour)], [np.float32(shape)])
    assert (np.abs(np.int16(result) - colour).max(2)[shape] > 24).mean() < 0.03


def letter(image, word, y, fill, outline=None, thickness=2):
    """The compressed image with a centred word, and where that is opaque."""
    image, shape = image.copy(), np.zeros((SIDE, SIDE), np.uint8)
    corner = 80 - cv2.getTextSize(word, 0, 0.8, thickness)[0][0] // 2, y
    cv2.putText(shape, word, corner, 0, 0.8, 255, thickness, cv2.LINE_AA)
    layers = [(cv2.dilate(shape, np.ones((5, 5))), outline)] * bool(outline) + [(shape, fill)]
    for layer, colour in layers:
        image = overlay(image, layer / 255, colour)
    return compress(image), layers[0][0] > 250


def render_word(image, shape):
    """Return the result, and where it differs from the image."""
    (result,) = render([image], [np.float32(cv2.dilate(np.uint8(shape), np.ones((3, 3))))])
    return result, cv2.absdiff(result, image).max(2) > 60


@pytest.mark.parametrize(("index", "exposure"), [(0, 0.85), (1, 0.6), (0, 0.4)])
@pytest.mark.parametrize("y", [105, 135, 152], ids=["cheeks", "chin", "neck"])
@pytest.mark.parametrize(
    "style", [(WHITE, BLACK), (YELLOW,), ((250, 215, 185),), (TAN, (60, 35, 20)), (RED, WHITE)], ids=str
)
def test_letters_of_any_colour_stay_and_the_face_between_them_is_drawn(index, exposure, y, style):
    face = portrait(index, exposure)
    image, shape = letter(face, "hold", y, *style)
    result, is_lost = render_word(image, shape)
    _, fill = letter(face, "hold", y, style[0])
    assert is_lost[fill].mean() < 0.1
    between = FACE & (cv2.dilate(np.uint8(shape), np.ones((5, 5))) == 0)
    assert (result[between] == DRAWN[0, 0]).all(1).mean() > 0.99


@pytest.mark.parametrize("word", ["I", "it", "all"])
def test_a_short_word_on_a_neck_stays_although_the_teeth_and_pupils_have_its_colours(word):
    face = portrait(0, 0.7)
    face[108:111, 72:88], face[72:76, 60:64] = WHITE, BLACK
    image, shape = letter(face, word, 155, WHITE, BLACK)
    assert render_word(image, shape)[1][shape].mean() < 0.1


def test_a_word_on_a_face_that_may_have_been_filmed_stays_with_the_colour_grade():
    def darken(canvas):
        canvas.luma[:] *= 0.8

    image, shape = letter(portrait(0, 0.6), "hold", 135, WHITE, BLACK)
    opacity = 255 * cv2.dilate(np.uint8(shape), np.ones((5, 5)))
    faces = [one.place for one in cast_at(CENTRE).people.persons]
    for certain, white in (opacity, 250), (0 * opacity, 200):
        overlays = Overlays(opacity, opacity, certain)
        result = copy_overlays(as_clip(image), as_clip(DRAWN), overlays, faces, darken).array[0]
        assert np.median(result[0][image.min(2) > 235]) == pytest.approx(white, abs=10)


@pytest.mark.parametrize("exposure", EXPOSURES)
@pytest.mark.parametrize("index", [0, 1])
def test_features_that_are_taken_for_letters_are_not_redrawn(index, exposure):
    luma = np.float32(portrait(index)).mean(2)
    details = FACE & (abs(luma - cv2.GaussianBlur(luma, (0, 0), 5)) > 15)
    (result,) = render([portrait(index, exposure)], [np.float32(details)])
    assert (result[FACE] == DRAWN[0, 0]).all(1).mean() > 0.995


def test_an_emoji_that_hides_the_face_stays():
    disc = cv2.circle(np.zeros((SIDE, SIDE), np.uint8), (80, 88), 55, 1, -1) > 0
    image = overlay(portrait(), disc, np.linspace((255, 225, 50), (245, 165, 35), SIDE)[:, None])
    for centre, radii in ((62, 72), (6, 9)), ((98, 72), (6, 9)), ((80, 110), (24, 10)):
        cv2.ellipse(image, centre, radii, 0, 0, 360, (66, 43, 13), -1)
    (result,) = render([image], [np.float32(disc)])
    assert (np.abs(np.int16(result) - image).max(2)[disc] > 24).mean() < 0.03


def test_a_camera_window_keeps_only_its_ring():
    small = cv2.resize(portrait(), None, fx=0.5, fy=0.5, interpolation=cv2.INTER_AREA)
    image = cv2.copyMakeBorder(small, 40, 40, 40, 40, cv2.BORDER_CONSTANT, value=(90, 130, 200))
    distances = np.hypot(*(np.indices((SIDE, SIDE)) - 80))
    ring = abs(distances - 42) < 4
    cast = Cast(People((Person(0, HeadPlace(np.array([0.5, 0.52]), np.full(2, 0.1))),)), {0: NO_CHOICES})
    (result,) = render([overlay(image, ring, WHITE)], [np.float32(distances < 46)], casts=(cast,))
    assert (result[distances < 35] == DRAWN[0, 0]).all(1).mean() > 0.98 and result[ring].min() > 240


def test_a_card_in_the_colour_of_skin_does_not_show_it():
    skin = np.median(portrait()[FACE], 0)
    image = np.uint8(np.where(FACE[..., None], portrait(), skin))
    title = draw_shape("text", 80, 20)
    nobody = Matte(*np.zeros((4, 40, 40), np.float32))
    (result,) = render([overlay(image, title, WHITE)], [np.float32(title)], mattes=(nobody,))
    assert (result[FACE] == DRAWN[0, 0]).all() and (result[0, 0] != DRAWN[0, 0]).all()


@pytest.mark.parametrize("found_by", ["parser", "drawings", "nobody, since it is kept"])
def test_which_faces_are_protected(found_by):
    everything = [np.ones((SIDE, SIDE), np.float32)]
    matte = Matte(*np.zeros((4, SIDE, SIDE), np.float32), faces=np.float32(FACE))
    if found_by == "drawings":
        reader = ContentReader((SIDE, SIDE), stub_network(everything))
        frame = FindOverlays(reader)(Frame(as_clip(portrait()), 1, cut=True, result=as_clip(DRAWN)))
        late = KeepLateCaptions(KeepCaptions(Mock()), reader)
        late(replace(frame, casts=(cast_at(CENTRE),)))
        assert late(replace(frame, cut=False, reuses_overlays=True)) == []
        result = late.flush()[0].result.array[0].transpose(1, 2, 0)
    else:
        casts = () if found_by == "parser" else (cast_at(CENTRE, None),)
        (result,) = render([portrait()], everything, casts=casts, mattes=(matte,))
    assert (measure_likeness(result, portrait()) > 0.5) == ("kept" in found_by)

"""No overlay uncovers a face that is drawn, whatever the network says."""

from dataclasses import replace
from fractions import Fraction
from pathlib import Path
from unittest.mock import Mock

import cv2
import numpy as np
import pytest

from scenivid.anime.character_choices import CharacterChoices
from scenivid.anime.faces.cast import Cast
from scenivid.perception.matte import Matte
from scenivid.perception.people_tracker import People
from scenivid.perception.person import HeadPlace, Person
from scenivid.pixels import Clip
from scenivid.stages.analyse.content import ContentReader
from scenivid.stages.frame import Frame
from scenivid.stages.overlays.late import KeepLateCaptions
from scenivid.stages.overlays.stage import FindOverlays, KeepCaptions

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
    find = FindOverlays(ContentReader((SIDE, SIDE), Mock(side_effect=probabilities)))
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
        reader = ContentReader((SIDE, SIDE), Mock(side_effect=everything))
        frame = FindOverlays(reader)(Frame(as_clip(portrait()), 1, cut=True, result=as_clip(DRAWN)))
        late = KeepLateCaptions(KeepCaptions(Mock()), reader)
        late(replace(frame, casts=(cast_at(CENTRE),)))
        assert late(replace(frame, cut=False, reuses_overlays=True)) == []
        result = late.flush()[0].result.array[0].transpose(1, 2, 0)
    else:
        casts = () if found_by == "parser" else (cast_at(CENTRE, None),)
        (result,) = render([portrait()], everything, casts=casts, mattes=(matte,))
    assert (measure_likeness(result, portrait()) > 0.5) == ("kept" in found_by)

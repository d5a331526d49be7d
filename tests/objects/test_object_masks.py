"""Things beside faces, mattes that slip onto them, and things beside `--only`. The mattes are given."""

from pathlib import Path
from types import SimpleNamespace

import cv2
import numpy as np
import pytest
from PIL import Image

import scenivid
from scenivid.anime.faces.jaw import Jaw, pin_jaw
from scenivid.engine.default_style import find_unwanted_effects
from scenivid.engine.objects.chosen import ObjectTracks
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.colour import RGB_MATRIX, to_planes
from scenivid.imaging.colour_set import ALL_COLOURS, NO_COLOURS, ColourSet
from scenivid.perception import people_parser
from scenivid.perception.labels.labeller import _is_behind
from scenivid.perception.matte import Matte
from scenivid.perception.person import HeadPlace
from scenivid.stages.objects.guard import HeadCrop
from scenivid.stages.objects.masking import MaskInbetweens, _join_to_people
from scenivid.stages.objects.things import Thing
from scenivid.weights.wheel import FACES

needs_faces = pytest.mark.skipif(not FACES.is_cached, reason="needs the face models")
SIDE = 320
PORTRAITS = cv2.imread(str(Path(__file__).parents[1] / "effects" / "portraits.jpg"), cv2.IMREAD_COLOR_RGB)
LIGHT, BROWN = PORTRAITS[:, :SIDE], PORTRAITS[:, SIDE:]
PEOPLE = {
    "light": (LIGHT, (160, 178), 82),
    "brown": (BROWN, (153, 178), 68),
    "dark": (np.uint8(BROWN * 0.45), (153, 178), 68),
}
"""An image, the middle of its face, and its head unit."""
ROWS, COLUMNS = np.mgrid[:SIDE, :SIDE]


def box(left, top, right, bottom):
    return (left <= COLUMNS) & (right > COLUMNS) & (top <= ROWS) & (bottom > ROWS)


FACE = np.hypot((COLUMNS - 157) / 48, (ROWS - 180) / 68) < 1
"""Lies within the face of each image."""
BOTTLE = box(180, 170, 260, 310)
"""It hides a cheek and a corner of the mouth."""
EVERYTHING = box(0, 0, SIDE, SIDE)
SLIPS = {
    "an eye": box(105, 130, 145, 170),
    "the mouth": box(130, 195, 190, 250),
    "a thin strip": box(0, 150, SIDE, 154),
    "beyond the bottle": box(165, 140, 260, 310),
    "half": box(160, 0, SIDE, SIDE),
    "everything": EVERYTHING,
    "a ghost": 0.3 * EVERYTHING,
}


def add_bottle(image):
    """It is pale blue, with stripes for a label."""
    stripes = np.where((ROWS // 4 % 4 == 0)[..., None], (90, 140, 220), (205, 220, 240))
    return np.where(BOTTLE[..., None], stripes, image).astype(np.uint8)


def shrink(region, pixels):
    return cv2.erode(np.uint8(region), np.ones((2 * pixels + 1,) * 2)) > 0


def crop_head(image, centre, unit, open_parser=people_parser.people_parser):
    planes = to_planes(np.moveaxis(image / np.float32(255), 2, 0).copy(), RGB_MATRIX, whole=True)
    place = HeadPlace(np.divide(centre, SIDE), np.full(2, unit / SIDE))
    return HeadCrop(place, Canvas(*planes, RGB_MATRIX), open_parser)


@pytest.mark.parametrize("person", PEOPLE)
def test_a_thing_in_front_of_a_face_passes_even_in_another_light(person):
    image, *place = PEOPLE[person]
    admitted = crop_head(add_bottle(image), *place).admit(np.float32(BOTTLE), NO_COLOURS)
    assert admitted[shrink(BOTTLE, 2)].min() > 0.95


@pytest.mark.parametrize("person", PEOPLE)
def test_no_slip_passes_a_face_whatever_colours_the_thing_has(person):
    image, *place = PEOPLE[person]
    for shown, face in (image, FACE), (add_bottle(image), FACE & shrink(~BOTTLE, 3)):
        head = crop_head(shown, *place)
        for name, slip in SLIPS.items():
            assert head.admit(np.float32(slip), ALL_COLOURS)[face].max() < 0.02, name


@pytest.mark.parametrize("person", PEOPLE)
def test_only_the_colours_of_the_thing_pass_where_the_parser_misses_a_face(person):
    image, *place = PEOPLE[person]
    image = add_bottle(image)
    head = crop_head(image, *place, lambda: lambda rgb: np.zeros((15, 48, 48), np.float32))
    admitted = head.admit(np.float32(EVERYTHING), ColourSet.of(image / 255, BOTTLE, 0.95))
    assert admitted[FACE & ~BOTTLE].max() < 0.02 and admitted[shrink(BOTTLE, 14)].min() > 0.95


def test_a_head_that_no_matte_touches_is_not_parsed():
    head = crop_head(*PEOPLE["light"], lambda: pytest.fail("the parser was opened"))
    corner = np.float32(box(0, 0, 20, 20))
    assert np.array_equal(head.admit(corner, NO_COLOURS), corner)


@pytest.mark.parametrize(("right", "is_behind"), [(0, False), (130, True), (SIDE, False)])
def test_a_hand_is_behind_a_thing_that_has_some_of_its_landmarks(right, is_behind):
    hand = SimpleNamespace(points=np.linspace((100, 100, 0), (200, 200, 0), 21))
    assert _is_behind(hand, np.float32(box(0, 0, right, SIDE)), (SIDE, SIDE)) == is_behind


def test_the_taper_of_a_jaw_stops_near_a_thing():
    face = SimpleNamespace(matrix=np.array([(60.0, 0, 160), (0, 60, 150)]))
    head = SimpleNamespace(face=face, frame=SimpleNamespace(size=(SIDE, SIDE)))
    pinned = pin_jaw(Jaw(None, None, None, 0.0), head, np.float32(box(200, 0, SIDE, SIDE))).pinned
    left, right = np.array_split(pinned, 3, axis=1)[::2]
    assert left.max() == 0 and right.min() == 1


def test_no_gap_is_left_between_a_person_and_a_selected_thing_that_they_hold():
    held, other = box(100, 100, 200, 200), box(250, 100, 300, 200)
    people = np.float32(~(held | other))
    matte = Matte(np.float32(EVERYTHING), people, 0 * people, 0 * people)
    assert np.array_equal(_join_to_people(matte, np.float32(shrink(held, 8))).people, ~other)


def test_the_default_style_keeps_the_effects_that_an_added_thing_may_need():
    assert find_unwanted_effects("background", None, False, ["5%,5%:keep"]) == {"faces"}
    assert not find_unwanted_effects("background", None, False, ["5%,5%:only"])


@pytest.fixture
def render(tmp_path, monkeypatch, model):
    """Returns the RGBA frames of a still shot."""
    monkeypatch.setenv("HF_HUB_OFFLINE", "1")
    monkeypatch.setattr(ObjectTracks, "follow", lambda *_: {})
    monkeypatch.setattr(ObjectTracks, "assign_roles", lambda _, things, survey, *models: (things, survey))

    def render(image, things, count=1, **options):
        monkeypatch.setattr(ObjectTracks, "list_things", lambda *_: things)
        (folder := tmp_path / "in").mkdir(exist_ok=True)
        for number in range(count):
            Image.fromarray(image).save(folder / f"{number}.png")
        values = [f"50%,50%:{thing.action}{'=red' * bool(thing.colour)}" for thing in things]
        options = {"style": "anime", "sky": "keep", "glow": 0.0, "captions": "stylize"} | options
        scenivid.stylize(folder, tmp_path / "out", object=values, overwrite=True, **options)
        paths = sorted((tmp_path / "out").iterdir())
        return np.array([Image.open(path).convert("RGBA") for path in paths], int)

    return render


def follow(action, *regions, **fields):
    """A thing whose mattes are the regions, one for each frame in turn."""
    order = {}
    return Thing(
        action, lambda pts: np.float32(regions[order.setdefault(pts, len(order)) % len(regions)]), **fields
    )


def share_filmed(frame, image, region):
    return (np.abs(frame[..., :3] - image).max(2) <= 1)[region].mean()


def is_outlined(frame):
    """Whether every row and column crosses a dark line on both sides of the bottle."""
    rim = ~shrink(~BOTTLE, 5) & ~shrink(BOTTLE, 5)
    is_dark = (frame[..., :3].max(2) < 70) & rim
    sides = is_dark[176:304, :220], is_dark[176:304, 220:], is_dark[:240, 186:254].T, is_dark[240:, 186:254].T
    return all(side.any(1).all() for side in sides)


@needs_faces
@pytest.mark.slow
@pytest.mark.parametrize("person", ["light", "dark"])
def test_a_kept_thing_is_whole_and_outlined_and_slips_uncover_nothing(render, monkeypatch, person):
    gaps, fill = [], MaskInbetweens._fill
    monkeypatch.setattr(MaskInbetweens, "_fill", lambda *given: gaps.append(True) or fill(*given))
    image = add_bottle(PEOPLE[person][0])
    selected = image, np.float32(BOTTLE)
    for frame in render(image, [follow("keep", BOTTLE, selected=selected)], count=6):
        assert share_filmed(frame, image, shrink(BOTTLE, 3)) == 1 and is_outlined(frame)
    assert gaps, "some frames are inbetweens"
    for frame in render(image, [follow("keep", *SLIPS.values(), selected=selected)], count=8):
        assert share_filmed(frame, image, FACE & ~BOTTLE) < 0.02  # a few drawn pixels match by chance


@needs_faces
@pytest.mark.slow
@pytest.mark.parametrize("person", ["light", "dark"])
def test_a_matte_of_only_that_loses_a_part_of_its_face_uncovers_nothing(render, person):
    image = PEOPLE[person][0]
    holes = [slip == 0 for slip in SLIPS.values()]
    thing = follow("only", *holes, roles=(0,), selected=(image, np.float32(EVERYTHING)))
    for frame in render(image, [thing], count=8):
        assert share_filmed(frame, image, FACE) < 0.02


@needs_faces
@pytest.mark.slow
def test_a_drawn_thing_covers_the_drawn_face(render, monkeypatch):
    def scribble(layer, cel, *_):
        cel.fill(np.array([(-2, -2), (2, -2), (2, 2), (-2, 2)]), (0, 1, 0))

    monkeypatch.setattr("scenivid.effects.people.layer.Faces._draw", scribble)
    image = add_bottle(LIGHT)
    (frame,) = render(image, [follow("draw", BOTTLE, selected=(image, np.float32(BOTTLE)))])
    is_green = frame[..., 1] > frame[..., 2] + 100
    assert is_green[FACE & shrink(~BOTTLE, 4)].all() and not is_green[shrink(BOTTLE, 2)].any()


SKY, STREET = box(0, 0, 50, 50), box(0, 80, 40, 160)
"""Two parts of the background of `BROWN`."""


@pytest.mark.slow
@pytest.mark.parametrize(("part", "has_face"), [("people", True), ("background", False)])
def test_only_and_its_action_stylize_their_union(render, part, has_face):
    added = SKY if has_face else box(130, 130, 180, 180)
    (frame,) = render(BROWN, [follow("only", added)], style="cel", sky=None, only=part)
    assert share_filmed(frame, BROWN, shrink(added, 6)) < 0.1
    assert (share_filmed(frame, BROWN, box(120, 200, 190, 240)) < 0.1) == has_face
    assert (share_filmed(frame, BROWN, STREET) == 1) == has_face


@pytest.mark.slow
@pytest.mark.parametrize("outside", ["keep", "transparent"])
@pytest.mark.parametrize("action", ["only", "keep", "colour"])
def test_things_show_beside_only(render, action, outside):
    selected = BROWN, np.float32(SKY)
    thing = follow(action, SKY, colour=(1.0, 0.0, 0.0) if action == "colour" else None, selected=selected)
    (frame,) = render(BROWN, [thing], style="scene", only="people", outside=outside)
    inner = shrink(SKY, 8)
    assert frame[inner | FACE, 3].min() == 255 and share_filmed(frame, BROWN, FACE) < 0.1
    assert (share_filmed(frame, BROWN, inner) == 1) == (action == "keep")
    assert (np.median(frame[inner, 0] - frame[inner, 2]) > 100) == (action == "colour")
    assert share_filmed(frame, BROWN, STREET) == 1 if outside == "keep" else not frame[STREET, 3].any()

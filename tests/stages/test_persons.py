"""Each person's paints, from the stage that follows them to the drawing. The models are scripted."""

from contextlib import nullcontext
from dataclasses import dataclass, replace
from fractions import Fraction
from itertools import count
from types import SimpleNamespace

import cv2
import numpy as np
import pytest

from scenivid.anime.character_choices import CharacterChoices
from scenivid.anime.drawing.colours import Drawing
from scenivid.anime.drawing.exposure import expose, meter
from scenivid.anime.drawing.steps import DrawingOptions, analyse, draw
from scenivid.anime.drawing.tone import set_levels
from scenivid.anime.faces.cast import Kept, Role
from scenivid.anime.paints.painting import PaintMixer
from scenivid.anime.paints.palette import Complexion
from scenivid.engine.memory_fallback import MemoryFallback
from scenivid.imaging.colour import LUMA
from scenivid.imaging.geometry import ellipse
from scenivid.imaging.trees import leaves
from scenivid.machine.lazy import torch
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.motion.handover import Handover
from scenivid.perception.faces.colours import Hair, PersonColours, skin_colour
from scenivid.perception.faces.fader import Fader
from scenivid.perception.faces.head import COARSE_GRID, Head
from scenivid.perception.faces.observation import Observation
from scenivid.perception.faces.tracking import FaceTrack
from scenivid.perception.faces.visibility import Visibility
from scenivid.perception.matte import Matte, matte_planes
from scenivid.perception.people_parser import BACKGROUND, CLOTHES, HAIR, MOUTH, SKIN
from scenivid.perception.person import HeadPlace, assign_heads
from scenivid.perception.scene_map import SceneMap
from scenivid.perception.scene_model import SceneClass, from_parser
from scenivid.pixels import Clip
from scenivid.stages.batches import Batch
from scenivid.stages.frame import Frame
from scenivid.stages.persons.stage import FollowPersons

SIZE = 192, 320
UNIT = 16
RATE_HZ = 10
HAIR_Y = 30
FACE_Y = 56
HAND_Y = 150
LIT_X = 95
REDRAWN = Visibility(drawn=Fader(True, 1.0), form=Fader(True, 1.0), shows_eye=True)


@dataclass(frozen=True)
class Figure:
    """A head over a shirt, and a patch on that which the matte takes for a hand."""

    x: int = 80
    tone: float = 2
    shade: float = 0.6
    hand: tuple | None = None
    faces_camera: bool = True
    shirt: tuple = (0.2, 0.3, 0.6)
    sofa: tuple | None = None
    """The colour of a wide area beside the shirt, which the matte also takes for skin."""

    @property
    def skin(self):
        return self.shade * skin_colour(self.tone)


def place_face(x):
    matrix = np.array([[UNIT, 0, x], [0, UNIT, FACE_Y]], float)
    return SimpleNamespace(
        centre=matrix[:, 2], unit=UNIT, roll=0.0, matrix=matrix, outline=ellipse((0, 0), 1, 1)
    )


class Shot:
    def __init__(self, margin=1.0, automatic=True, **options):
        self.margin, self.number = margin, 0
        self.visibility = REDRAWN
        self.knows_sofas = True
        self.role = 0 if "roles" in options else None
        backend = SimpleNamespace(upload=lambda images: images[0])
        mixer = PaintMixer(self.estimate, automatic)
        self.stage = FollowPersons(backend, self, mixer, **options)

    def track(self, before, canvas, time_s, motion, matte, handover, overlays, *_):
        self.found = [one for one in self.figures if one.faces_camera and canvas.luma.any()]
        found = {one.x: place_face(one.x) for one in self.found}
        places = {number: HeadPlace.of(face, SIZE) for number, face in found.items()}
        parts = np.zeros((MOUTH + 1, 48, 48), np.float32)
        heads = {number: Head(face, canvas, parts, COARSE_GRID) for number, face in found.items()}
        visibility = replace(self.visibility, skin=Fader(True, 1.0))
        faces = {
            number: Observation(FaceTrack(number, face), parts, None, visibility)
            for number, face in found.items()
        }
        now = before.advance_clock(time_s)
        persons = assign_heads(before.persons, places, motion, matte, handover, now.elapsed_s)
        return replace(
            now, faces=faces, heads=heads, persons=[replace(one, role=self.role) for one in persons]
        )

    def estimate(self, crop):
        return PersonColours(self.found.pop(0).tone, self.margin, np.eye(len(Hair))[0])

    def film(self, *figures, light=1.0, frames=1, **fields):
        self.figures = figures
        image = np.full((*SIZE, 3), (0.55, 0.65, 0.7), np.float32)
        image[:, ::40] = 0.95
        parts = np.zeros(SIZE, np.uint8)
        self.sofas = np.zeros(SIZE, np.float32)
        for one in figures:
            hand = one.skin if one.hand is None else one.hand
            shapes = (140, 64, one.shirt, 1), (48, 32, (0.15,) * 3, 3), (60, 23, one.skin, 2)
            if one.sofa is not None:
                sofa = np.s_[90:180, one.x + 30 : one.x + 140]
                image[sofa], parts[sofa], self.sofas[sofa] = one.sofa, 2, 1
            for y, radius, colour, part in (*shapes, (HAND_Y, 20, hand, 2)):
                cv2.circle(image, (one.x, y), radius, tuple(colour), -1)
                cv2.circle(parts, (one.x, y), radius, part, -1)
        image = light(image) if callable(light) else image * np.float32(light)
        self.rgb = np.ascontiguousarray(image.transpose(2, 0, 1))
        self.lines = np.float32(cv2.morphologyEx(parts, cv2.MORPH_GRADIENT, np.ones((2, 2))) > 0)
        self.masks = np.float32([parts > 0, parts > 0, parts == 2, parts == 3])[:, ::2, ::2].copy()
        for _ in range(frames):
            clip = Clip(np.uint8(255 * self.rgb)[None], (Fraction(self.number, RATE_HZ),))
            self.frame = self.stage(Frame(clip, self.number, mattes=(self.matte(),), **fields))
            self.number += 1
        return self

    def matte(self):
        """As the matte stage makes it, if the scene model takes the sofas for background."""
        if not (self.knows_sofas and self.sofas.any()):
            return Matte(*self.masks)
        _, people, skin, hair = self.masks
        parts = np.zeros((MOUTH + 1, *skin.shape), np.float32)
        parts[[BACKGROUND, SKIN, HAIR, CLOTHES]] = 1 - people, skin, hair, people - skin - hair
        classes = from_parser(parts)[:, ::2, ::2]
        classes[:, self.sofas[::4, ::4] > 0] = np.eye(len(SceneClass))[:, :1]
        scene = SceneMap(classes.copy(), np.ones_like(classes[0]))
        return Matte(*matte_planes(scene.overrule(parts)), scene=scene)

    def draw(self, painted=True):
        """The latest frame as RGB, [H, W, 3], with a model that changes no colour."""
        light, options = meter(self.rgb).light, DrawingOptions()
        drawing = Drawing.from_rgb(
            np.vstack([set_levels(expose(self.rgb, light, 1.0), light.levels), self.lines[None]])
        )
        analysis = analyse(drawing, light, options, self.masks[1:])
        paints = self.frame.paints if painted else None
        return draw(analysis, light, options, SIZE, paints=paints).rgb().transpose(1, 2, 0)

    def face(self, x=80):
        return self.draw()[FACE_Y, x]


def test_light_skin_has_one_paint_in_the_shade_in_the_sun_and_at_a_lower_exposure():
    shaded, *others = (
        Shot().film(Figure(shade=shade), light=light).face()
        for shade, light in ((0.6, 1), (0.9, 1), (0.9, 0.62))
    )
    assert shaded @ LUMA > 0.75 and np.abs(others - shaded).max() < 0.04


@pytest.mark.parametrize("tone", [7, 8, 9, 10])
def test_dark_skin_keeps_its_lightness_and_gains_colour(tone):
    shot = Shot().film(Figure(tone=tone, shade=1))
    plain = skin_colour(tone)
    assert abs((shot.face() - plain) @ LUMA) < 0.03 and np.ptp(shot.face()) > np.ptp(plain)


def test_overexposed_dark_skin_does_not_get_a_pale_paint():
    figure = Figure(tone=7, shade=1.6)
    assert Shot().film(figure).face() @ LUMA < figure.skin @ LUMA + 0.01


@pytest.mark.parametrize(("skin", "at_first"), [(None, 0), ((0.5, 0.3, 0.2), 1)])
def test_an_estimated_paint_waits_for_a_redrawn_face_and_then_stays(skin, at_first):
    shot = Shot(choose=lambda *_: CharacterChoices(skin=skin))
    opacities = []
    for shot.visibility in Visibility(), REDRAWN, Visibility():
        opacities.append(shot.film(Figure(), frames=14).frame.paints.skin.opacity.max())
    assert opacities == pytest.approx([at_first, 1, 1], abs=0.1)


def test_a_role_has_one_paint_whatever_a_shot_suggests_and_night_stays_night():
    roles = [Role(Complexion(5.0, np.array([0.5, 0.2, 0.1])))]
    shots = [Shot(roles=roles).film(Figure(tone=tone, shade=shade)) for tone, shade in ((3, 0.7), (6, 1.0))]
    first, second = (np.array(shot.stage.state().paints.persons[0].swatches.paints) for shot in shots)
    assert abs((first - second) @ LUMA).max() < 2 / 255
    assert first[0] @ LUMA == pytest.approx(roles[0].complexion.skin @ LUMA, abs=4 / 255)
    assert Shot(roles=roles).film(Figure(tone=5), light=0.15).face() @ LUMA < 0.6 * shots[0].face() @ LUMA


def test_a_role_is_painted_before_its_face_is_redrawn():
    shot = Shot(roles=[Role(Complexion(7.0))])
    shot.visibility = Visibility()
    assert shot.film(Figure(tone=7)).frame.paints.skin.opacity.max() > 0.9


@pytest.mark.parametrize("tone", [2, 8])
def test_a_kept_person_has_the_paints_of_their_character(tone):
    red = CharacterChoices(hair=(1, 0, 0))
    drawn, kept = (
        Shot(choose=lambda *_, answer=answer: answer).film(Figure(tone=tone), frames=3)
        for answer in (red, Kept(red))
    )
    assert kept.frame.casts[0].is_kept(0) and kept.draw()[HAIR_Y, LIT_X, 0] > 0.9
    assert np.abs(kept.draw() - drawn.draw())[[FACE_Y, HAND_Y], 80].max() < 0.02
    assert np.abs(kept.draw() - kept.draw(painted=False))[FACE_Y, 80].max() > 0.03


@pytest.mark.parametrize("handover", [Handover(), Handover(1, 0)])
def test_a_passing_spotlight_does_not_strip_the_paint(handover):
    shot = Shot().film(Figure(tone=7, shade=1))
    spotlight = np.ones((*SIZE, 3), np.float32)
    spotlight[36:84, 56:104] = 1, 1.5, 2.8
    shot.film(Figure(tone=7, shade=1), light=lambda image: image * spotlight, frames=5, handover=handover)
    (person,) = shot.stage.state().paints.persons.values()
    assert person.target.opacity[0] == 0 and person.swatches.opacity[0] > 0.75


@pytest.mark.parametrize("beam", [(1, 1.3, 2.2), (2.2, 2.4, 2.6)], ids=["blue", "white"])
def test_a_face_in_a_spotlight_has_the_paint_of_the_skin_outside_it(beam):
    figure = Figure(tone=8, shade=1)
    shot = Shot(roles=[Role(Complexion(8.0))]).film(figure)
    spotlight = np.ones((*SIZE, 3), np.float32)
    spotlight[36:84, 56:104] = beam
    shot.film(figure, light=lambda image: image * spotlight)
    assert np.abs(shot.face() - shot.draw()[HAND_Y, 80]).max() > 0.2  # this tracker parses no head
    shot.frame = replace(shot.frame, paints=replace(shot.frame.paints, certain=shot.masks[2:3]))
    assert np.abs(shot.face() - shot.draw()[HAND_Y, 80]).max() < 0.04


def test_a_face_in_the_shade_gets_the_tone_of_its_sunlit_arm():
    shaded = Figure(tone=2, shade=0.3)
    plain, sunlit = (
        Shot().film(replace(shaded, hand=hand)).face() @ LUMA for hand in (None, tuple(skin_colour(2)))
    )
    assert plain < 0.55 and sunlit > 0.68


def test_an_unsure_estimate_keeps_the_filmed_lightness():
    shot = Shot(margin=5).film(Figure(tone=4))
    assert abs((shot.face() - shot.draw(painted=False)[FACE_Y, 80]) @ LUMA) < 0.03


def test_two_people_keep_their_own_paints_and_their_hands_match():
    figures = Figure(100, 2), Figure(220, 7, 1)  # their filmed lumas are about equal, and their shirts touch
    drawn = Shot().film(*figures).draw()
    for one in figures:
        assert np.abs(drawn[[FACE_Y, HAND_Y], one.x] - Shot().film(one).face(one.x)).max() < 0.03


def test_a_stranger_who_faces_away_gets_nobody_elses_paint():
    shot = Shot().film(Figure(64), Figure(264, 7, 1, faces_camera=False))
    assert np.abs(shot.draw() - shot.draw(painted=False))[:, 240:].max() < 0.01


@pytest.mark.parametrize(
    ("tone", "colour"), [(2, (0.3, 0.5, 0.3)), (7, (0.8, 0.72, 0.65)), (5, (0.9, 0.45, 0.2))]
)
def test_a_shirt_or_a_handrail_in_the_matte_does_not_become_skin(tone, colour):
    shot = Shot().film(Figure(tone=tone, shade=0.9, hand=colour))
    assert np.abs(shot.draw() - shot.draw(painted=False))[HAND_Y, 80].max() < 0.01


@pytest.mark.parametrize("tone", [2, 5, 8])
def test_a_dark_sofa_leaves_the_skin_of_the_matte_and_the_hand_stays(tone):
    figure = Figure(tone=tone, shade=1)
    shot = Shot()
    for _ in range(3):
        skin = shot.film(replace(figure, sofa=0.4 * figure.skin)).frame.mattes[0].skin
        assert skin[:, 75:].max() < 0.1 and skin[[FACE_Y // 2, HAND_Y // 2], 40].min() > 0.99


def test_a_rejected_sofa_gets_no_paint_even_if_the_drawing_still_takes_it_for_skin():
    opacity = Shot().film(Figure(sofa=(0.3, 0.2, 0.1)), frames=2).frame.paints.skin.opacity[0]
    row = opacity[HAND_Y // 6]
    assert row[80 // 6] > 0.99 and row[160 // 6 : 200 // 6].max() < 0.01


def test_a_profile_that_keeps_its_filmed_features_is_painted_from_the_first_frame():
    shot = Shot()
    shot.visibility = Visibility(shows_eye=True)
    assert shot.film(Figure()).frame.paints.skin.opacity.max() == 1


def test_a_face_keeps_its_own_paint_beside_a_companion_whose_colour_fits_its_highlight():
    figures = Figure(140, 2, 0.8), Figure(180, 6, 1)
    highlight = np.ones((*SIZE, 1), np.float32)
    highlight[FACE_Y - 8 : FACE_Y + 8, 166:176] = 1.35
    paints = Shot().film(*figures, light=lambda image: image * highlight).frame.paints.skin.colour
    assert np.abs(paints[:, FACE_Y // 6, 171 // 6] - paints[:, FACE_Y // 6, 190 // 6]).max() < 0.01


def test_light_skin_in_dim_light_that_is_taken_for_a_medium_tone_is_not_painted_dark():
    figure = Figure(tone=4.5, shade=0.6)
    assert Shot(margin=1.3).film(figure).face() @ LUMA > skin_colour(6) @ LUMA


def test_without_the_scene_model_the_matte_is_trusted():
    shot = Shot()
    shot.knows_sofas = False
    frame = shot.film(Figure(sofa=(0.3, 0.2, 0.1)), frames=2).frame
    assert frame.mattes[0].skin[70, 100] == 1 and frame.paints.skin.opacity.max() == 1


def test_a_sallow_hand_gets_the_hue_of_the_face():
    figure = Figure(shade=0.9)
    drawn = Shot().film(replace(figure, hand=figure.skin * (0.96, 1.01, 0.96))).draw()
    face, hand = (np.diff(drawn[y, LIT_X - 5]) for y in (FACE_Y, HAND_Y))
    assert np.abs(face - hand).max() < 0.01


def test_the_paint_holds_while_a_person_walks_away_with_their_back_turned():
    shot = Shot().film(Figure())
    before = shot.face()
    for x in range(80, 241, 4):
        shot.film(Figure(x, faces_camera=False))
    assert np.abs(shot.draw()[HAND_Y, 240] - before).max() < 0.03


@pytest.mark.parametrize("tone", [2, 7])
def test_only_clothes_in_the_colour_of_the_skin_get_another_paint(tone):
    plain = Figure(tone=tone, shade=1)
    blue, beige = (Shot().film(one) for one in (plain, replace(plain, shirt=tuple(plain.skin))))
    chest = 105, 90
    assert np.abs(blue.draw() - blue.draw(painted=False))[chest].max() < 0.01
    assert beige.draw()[chest] @ LUMA < 0.9 * beige.draw(painted=False)[chest] @ LUMA
    shirt, face = cv2.cvtColor(np.float32([[beige.draw()[chest], beige.face()]]), cv2.COLOR_RGB2Lab)[0]
    assert np.linalg.norm(shirt - face) > 4 and np.abs(beige.face() - blue.face()).max() < 0.03


@pytest.mark.parametrize("tone", [2, 5, 8])
def test_skin_that_the_matte_takes_for_clothes_does_not_turn_grey(tone):
    figure = Figure(tone=tone, shade=1)
    shot = Shot().film(replace(figure, shirt=tuple(figure.skin)))
    painted, unpainted = (np.ptp(shot.draw(painted)[105, 90]) for painted in (True, False))
    assert painted > 0.97 * unpainted


def test_the_paints_at_the_border_are_not_extended_into_what_enters():
    tilt = PlaneMotion(np.full((*SIZE, 2), (0, 12), np.float32), np.ones(SIZE, np.float32))
    shot = Shot().film(Figure(80))
    before = shot.stage.state().paints.map.planes[-1]
    clothes = shot.film(Figure(240), motion=tilt).stage.state().paints.map.planes[-1]
    column = 80 * clothes.shape[1] // SIZE[1]
    assert before[-1, column] == 1 and clothes[-1, column] == 0 and clothes[-3, column] > 0.4


def test_a_person_who_has_left_is_forgotten():
    assert Shot().film(Figure()).film(frames=6 * RATE_HZ).frame.paints is None


def test_a_face_that_appears_gets_its_paint_gradually():
    shot = Shot().film(Figure(faces_camera=False))
    lumas = [shot.face() @ LUMA] + [shot.film(Figure()).face() @ LUMA for _ in range(2 * RATE_HZ)]
    assert lumas[-1] - lumas[0] > 0.25 and np.diff(lumas).max() < 0.12


@pytest.mark.parametrize("change", [{"cut": True}, {"handover": Handover(1, 1), "frames": 5}])
def test_the_next_shot_does_not_inherit_a_paint(change):
    other = Figure(tone=7, shade=1)
    after = Shot().film(Figure(), frames=RATE_HZ).film(other, **change).face()
    assert np.abs(after - Shot().film(other).face()).max() < 0.03


def test_neon_night_and_black_and_white_tint_the_paint():
    neon, night, grey = (
        Shot().film(Figure(shade=0.9), light=light).face()
        for light in ((0.6, 0.3, 1), 0.12, lambda image: np.dstack([image @ LUMA] * 3))
    )
    assert neon[2] > 1.5 * neon[1] and night.max() < 0.2 and np.ptp(grey) < 0.01


def test_the_paint_fades_out_and_in_with_the_frame():
    shot = Shot().film(Figure())
    levels = np.abs(np.linspace(-1, 1, 11))
    lumas = np.array([shot.film(Figure(), light=level).face() @ LUMA for level in levels])
    assert np.abs(lumas / lumas[0] - levels).max() < 0.2


@pytest.mark.parametrize("automatic", [True, False])
def test_the_users_colours_replace_the_estimate(automatic):
    choices = CharacterChoices(skin=(0.5, 0.7, 0.4), hair=(0.9, 0.5, 0.6))
    drawn = Shot(choose=lambda *_: choices, automatic=automatic).film(Figure()).draw()
    assert np.abs(drawn[[FACE_Y, HAIR_Y], LIT_X] - [choices.skin, choices.hair]).max() < 0.05


def test_without_automatic_exposure_only_chosen_colours_are_painted():
    shot = Shot(choose=lambda *_: CharacterChoices(hair=(1, 0, 0)), automatic=False).film(Figure())
    assert np.abs(shot.face() - shot.draw(painted=False)[FACE_Y, 80]).max() < 0.01


def test_a_preview_takes_over_the_persons_of_the_run_and_adds_the_choices():
    run = Shot().film(Figure())
    away = replace(Figure(), faces_camera=False)
    preview = Shot(
        first=run.stage.state().for_preview(0), choose=lambda *_: CharacterChoices(hair=(1, 0, 0))
    ).film(away)
    assert np.abs(preview.face() - run.face()).max() < 0.01 and preview.draw()[HAIR_Y, LIT_X, 0] > 0.9


def test_a_preview_has_no_paint_that_was_chosen_only_for_the_run():
    run = Shot(choose=lambda *_: CharacterChoices(hair=(1, 0, 0))).film(Figure())
    preview = Shot(first=run.stage.state().for_preview(0)).film(Figure())
    plain = Shot().film(Figure()).draw()[HAIR_Y, LIT_X]
    assert run.draw()[HAIR_Y, LIT_X, 0] > 0.9 and np.abs(preview.draw()[HAIR_Y, LIT_X] - plain).max() < 0.02


def test_two_heads_that_touch_keep_their_paints_between_searches():
    figures = Figure(136, 2), Figure(184, 7, 1)
    shot = Shot().film(*figures)
    before = shot.draw()
    shot.film(*(replace(one, faces_camera=False) for one in figures), frames=RATE_HZ)
    assert np.abs(shot.draw() - before).max() < 0.01


@pytest.mark.torch
def test_a_frame_that_ran_out_of_memory_is_tracked_once_and_gets_the_same_paints():
    def run(failing):
        shot = Shot().film(Figure(faces_camera=False), frames=3).film(Figure())  # the paint is fading in
        fields = {"cuts": (False,), "handovers": (Handover(),), "mattes": (Matte(*shot.masks),)}
        batches = [
            Batch(Clip(shot.frame.source.array, (Fraction(number, RATE_HZ),)), number, **fields)
            for number in range(shot.number, shot.number + 4)
        ]
        uploads = count()

        def upload(images):
            if next(uploads) == failing:
                raise torch.OutOfMemoryError("CUDA out of memory.")
            return images[0]

        def start(parts, serial, wrap):
            return nullcontext(map(wrap(shot.stage), parts))

        shot.stage.backend = SimpleNamespace(upload=upload, wrap=lambda stage: stage, batch_size=1, tile=None)
        fallback = MemoryFallback(shot.stage.backend, False, [], [])
        results = list(fallback.run(batches, [shot.stage, object()], start))
        assert len(fallback.notes) == (failing is not None)
        return [(one.casts[0].people.frames, leaves(one.paints)) for one in results]

    np.testing.assert_equal(run(failing=2), run(failing=None))


def test_a_flash_leaves_the_paint_as_it_was():
    shot = Shot().film(Figure(), light=0.7)
    before = shot.face()
    assert np.abs(shot.film(Figure()).film(Figure(), light=0.7).face() - before).max() < 0.01


def test_a_settled_paint_holds_when_the_light_misleads_the_model():
    shot = Shot().film(Figure(), frames=4 * RATE_HZ)
    before = shot.face()
    assert abs((shot.film(Figure(tone=7, shade=1), frames=3 * RATE_HZ).face() - before) @ LUMA) < 0.05

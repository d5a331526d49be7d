"""What the drawing does with the kinds of subject that the matte tells apart."""

from dataclasses import replace
from fractions import Fraction

import numpy as np
import pytest

from scenivid.anime.drawing.colours import Drawing
from scenivid.anime.drawing.exposure import meter
from scenivid.anime.drawing.steps import DrawingOptions, analyse, draw
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.perception.matte import Matte
from scenivid.perception.scene_map import SceneMap
from scenivid.pixels import Clip
from scenivid.stages.flatten import DrawingPlan, flatten_stages
from scenivid.stages.formats import FrameFormat
from scenivid.stages.frame import Frame
from scenivid.stages.plane_backend import PlaneBackend
from scenivid.stages.shots import ShotTracker

SIZE = 128, 192
ONES = np.ones(SIZE, np.float32)
LEFT = ONES * (np.arange(SIZE[1]) < 96)
RGB = np.float32([0.45 + 0.25 * LEFT, 0.35 + 0.3 * LEFT, 0.3 + 0.3 * LEFT])
"""Two surfaces, between which the model has drawn no line."""


def analyse_subjects(skin, people):
    drawing = Drawing.from_rgb(np.vstack([RGB, 0 * RGB[:1]]))
    matte = np.stack([ONES, skin, 0 * ONES])
    return analyse(drawing, meter(RGB).light, DrawingOptions(), matte, people=people[None])


@pytest.mark.parametrize(("people", "is_outlined"), [(LEFT, True), (ONES, False), (0 * ONES, False)])
def test_a_cat_before_a_shirt_is_outlined_but_two_colours_of_one_subject_are_not(people, is_outlined):
    strokes = draw(analyse_subjects(0 * ONES, people), meter(RGB).light, DrawingOptions(), SIZE).line[0]
    assert ((strokes[16:-16, 90:102].max(1) > 0.5) == is_outlined).all() and strokes[:, :80].max() < 0.01


@pytest.mark.parametrize(("has_scene_model", "follows"), [(True, True), (False, False)])
def test_the_layers_soon_follow_a_correction_by_the_scene_model(has_scene_model, follows):
    backend = PlaneBackend(FrameFormat(SIZE, SIZE), ShotTracker())
    _, stabilize, _ = flatten_stages(backend, DrawingPlan(DrawingOptions(), True, SIZE))
    scene = SceneMap(np.zeros((6, 4, 6), np.float32), ONES[:4, :6]) if has_scene_model else None
    frame = Frame(
        Clip(np.uint8(255 * RGB)[None], (Fraction(0),)),
        0,
        motion=PlaneMotion(np.zeros((*SIZE, 2), np.float32), ONES),
        mattes=(Matte(ONES, ONES, ONES, ONES, scene=scene),),
    )
    for number, skin in enumerate([LEFT] + 6 * [0 * ONES]):
        analysis = analyse_subjects(skin, ONES)
        image = replace(analysis.image, lightness=analysis.image.lightness + number / 1000)  # not a repeat
        result = stabilize(replace(frame, analysis=replace(analysis, image=image)))
    assert (result.analysis.surfaces.mattes[1][0, 32, 24] < 0.25) == follows

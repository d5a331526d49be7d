"""When the sky's segmenter runs (effects/sky/presence.py)."""

import numpy as np

from scenivid.effects.scene import Scene
from scenivid.effects.sky.presence import observe
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.colour import RGB_MATRIX
from scenivid.motion.handover import Handover
from scenivid.perception.sky import SkyDetection


def test_a_transition_is_searched_in_few_frames_and_its_sky_is_found_soon():
    canvas = Canvas(np.full((72, 128), 0.5, np.float32), np.zeros((2, 36, 64), np.float32), RGB_MATRIX)
    scene = Scene(canvas, canvas, cut=False, handover=Handover(content=1.0))
    searched, presence = [], None
    for frame in range(17):

        def segment(rgb, frame=frame):
            searched.append(frame)
            return SkyDetection(np.full(rgb.shape[:2], frame > 12, np.float32), frame > 12)

        presence = observe(presence, scene, segment, 1 / 30)
    assert searched == [0, 4, 8, 12, 16]
    assert presence.opacity > 0

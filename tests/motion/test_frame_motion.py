"""The motion of one frame."""

import numpy as np

from scenivid.motion.frame_motion import PlaneMotion


def test_the_camera_ignores_assumed_flow_that_has_another_size_than_the_confidence():
    flow = np.zeros((90, 160, 2), np.float32)
    flow[:, :50, 0] = 1
    assumed = np.ones((36, 64), np.float32)  # as from RAFT, whose flow is enlarged
    assumed[:, :20] = 0
    camera = PlaneMotion(flow, np.ones((90, 160), np.float32), assumed).camera
    left_centre = camera @ [0.15, 0.5, 1]
    assert abs(160 * (left_centre[0] / left_centre[2] - 0.15) - 1) < 0.1  # a tenth of a pixel

"""Renders a shot as cel animation, from the layers that `scenivid.keyframes.cels` has planned.

A *plate* is a painted background. A *cel* is a figure that was cut out of a keyframe. A *layout* says where
each of them lies in one frame. All positions are in pixels of the shot's *planning size*, with (0, 0) at the
top left corner of the frame, so the centre of the first pixel is (0.5, 0.5).
"""

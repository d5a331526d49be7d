"""Plans cel animation: one background for a shot, with the keyframes' figures moving stiffly in front of it.

`keyframe_rendering.cels` defines the terms and renders the plan.
Frames are numbered from 0 within their shot.
"""

"""Renders painted faces through the face mesh, over the frame that optical flow has propagated.

Lengths are in the head units of `perception.faces.face`. Paint is premultiplied RGBA in 0..255.
"""

"""Renders frames from painted keyframes that `scenivid.keyframes` has tracked.

An *exemplar* is an image that paint is sampled from: a painted keyframe, or a frame synthesized in its style.
A *tracked frame* is a frame whose correspondences with the exemplars are stored, at the *tracking size*.
An *interval* is the part of a shot between two keyframes, or between a keyframe and a scene cut.
"""

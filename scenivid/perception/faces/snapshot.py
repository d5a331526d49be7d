"""Small images of a face, which show whether it has changed enough to be measured again.

A change is a difference of luma divided by the face's mean luma, so it is alike for every skin tone.
"""

from __future__ import annotations

import numpy as np

from scenivid.imaging.filters import gaussian_blur
from scenivid.imaging.geometry import Array, View, invert, map_points, sample_at, warp_affine
from scenivid.perception.faces.face import Face

_UNITS = 3.2  # the side of a snapshot, in head units
_BLACK = 0.1  # added to the mean luma, because noise doesn't shrink with it
_FEATURES = [159, 386, 4, 13, 61, 291, 50, 280, 151, 199]  # mesh points at which a covering is noticed

# In pixels of a snapshot.
_SIDE = 96
_BACKGROUND = 16  # the border that holds the background
_SILHOUETTE = 25  # the border that holds the silhouette too
_NOISE_SIGMA = 1.5  # a blur that removes sensor noise
_COVERING_SIGMA = 2.5  # a blur that removes what a slightly wrong flow leaves
_ON_HEAD = slice(8, -8, 3)  # the rows and columns at which edges are compared


def snapshot_view(face: Face) -> View:
    return View.square(face.centre, _UNITS * face.unit, _SIDE)


def sample_edges(snapshot: Array) -> Array:
    """The changes between neighbouring parts of a head, down and across, as one vector."""
    coarse = gaussian_blur(snapshot, _COVERING_SIGMA)[_ON_HEAD, _ON_HEAD]
    edges = np.concatenate([np.diff(coarse, axis=axis).ravel() for axis in (0, 1)])
    return np.asarray(edges / (coarse.mean() + _BLACK))


def any_change(now: Array, before: Array, border: int = _BACKGROUND) -> float:
    """The largest local change between two snapshots of the same view."""
    inner = slice(border, -border)
    change = abs(gaussian_blur(now - before, _NOISE_SIGMA))
    return float(change[inner, inner].max() / (now[inner, inner].mean() + _BLACK))


def expression_change(now: Array, before: Array, face: Face, shifted: Face) -> float:
    """The largest change within a face, apart from its shift. Both snapshots have the view of `face`."""
    shift = (shifted.centre - face.centre) / snapshot_view(face).scale
    return any_change(warp_affine(now, np.column_stack([np.eye(2), shift]), now.shape), before, _SILHOUETTE)


def covering_change(now: Array, before: Array, face: Face, shifted: Face) -> float:
    """As `expression_change`, but only for changes as large as a whole feature."""
    to_snapshot = invert(snapshot_view(face).matrix)
    old, new = (
        sample_at(gaussian_blur(image, _COVERING_SIGMA), map_points(to_snapshot, one.points[_FEATURES, :2]))
        for image, one in ((before, face), (now, shifted))
    )
    return float(abs(new - old).max() / (new.mean() + _BLACK))

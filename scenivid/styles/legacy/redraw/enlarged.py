"""Enlarges small frames before they are painted.

A Redraw network draws the shapes that it finds at a quarter of the frame's size: a small frame hardly has
any.
"""

from __future__ import annotations

from scenivid.styles.card import NEARLY, ModelCard

MOST = 2.0
"""Factor by which a frame is enlarged, at most: beyond that there is no more detail to find."""


def enlarged_size(card: ModelCard, size: tuple[int, int]) -> tuple[int, int] | None:
    """Height and width to which frames of that size are enlarged for a style; None if they aren't."""
    times = min((card.paint or 0) / min(size), MOST)
    if card.architecture != "redraw" or times <= NEARLY:
        return None
    height, width = (2 * round(side * times / 2) for side in size)
    return height, width

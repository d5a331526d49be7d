"""Treats nested tuples and dataclasses of images as one value."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from typing import Any, TypeVar, cast

import numpy as np
from numpy.typing import ArrayLike

Tree = TypeVar("Tree")
"""A value, or nested tuples and dataclasses of values."""
_PLAIN_LEAVES = np.ndarray, float
"""The usual ones, which are recognized without a call."""


def leaves(tree: object) -> list[Any]:
    """The values of a tree, in their order."""
    if (branches := _branches(tree)) is None:
        return [tree]
    found: list[Any] = []
    for branch in branches:
        found += [branch] if type(branch) in _PLAIN_LEAVES else leaves(branch)
    return found


def with_leaves(tree: Tree, values: Iterable[Any]) -> Tree:
    """A tree of the same structure with other values."""
    remaining = iter(values)
    if (branches := _branches(tree)) is None:
        return cast(Tree, next(remaining))
    replaced = [with_leaves(branch, remaining) for branch in branches]
    return cast(Tree, tuple(replaced)) if isinstance(tree, tuple) else type(tree)(*replaced)


def map_leaves(function: Callable[..., Any], tree: Tree, *others: Tree) -> Tree:
    """Apply a function to the corresponding values of several trees, keeping their structure."""
    return with_leaves(tree, map(function, leaves(tree), *map(leaves, others)))


def blend_leaves(before: Tree, after: Tree, share: float) -> Tree:
    """The tree whose values lie a share of the way from one tree's to another's."""
    return map_leaves(lambda old, new: old + share * (new - old), before, after)


def average_leaves(trees: Sequence[Tree], weights: ArrayLike) -> Tree:
    """The tree of the weighted means of several trees' values."""
    return map_leaves(lambda *values: np.average(values, 0, np.asarray(weights, float)), *trees)


def _branches(tree: object) -> Iterable[object] | None:
    if isinstance(tree, tuple):
        return tree
    return vars(tree).values() if hasattr(tree, "__dataclass_fields__") else None

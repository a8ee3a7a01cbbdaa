"""A persistent sorted map: a treap (Seidel and Aragon, "Randomized Search Trees", 1996) of tuples.

An update copies O(log n) nodes and shares the rest, so every revision of a store can be kept. A node's priority is the
hash of its key, so maps with the same items have the same shape and compare equal. The empty map is None.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, TypeAlias

Tree: TypeAlias = "tuple[Any, Any, int, int, Tree, Tree] | None"
"""A node: its key, value, priority, size, left subtree and right subtree."""


def size(tree: Tree) -> int:
    """Return the number of items."""
    return 0 if tree is None else tree[3]


def lookup(tree: Tree, key: Any, default: Any = None) -> Any:
    """Return the value of `key`, or `default`."""
    while tree is not None:
        if key == tree[0]:
            return tree[1]
        tree = tree[4] if key < tree[0] else tree[5]
    return default


def rank(tree: Tree, key: Any) -> int:
    """Return the number of keys that are less than `key`."""
    count = 0
    while tree is not None:
        if tree[0] < key:
            count, tree = count + size(tree[4]) + 1, tree[5]
        else:
            tree = tree[4]
    return count


def values_between(tree: Tree, low: Any, high: Any) -> Iterator[Any]:
    """Yield the values of the keys from `low` up to but excluding `high`, in order."""
    path = []
    while True:
        while tree is not None:
            if tree[0] < low:
                tree = tree[5]
            else:
                path.append(tree)
                tree = tree[4]
        if not path or (node := path.pop())[0] >= high:
            return
        yield node[1]
        tree = node[5]


def with_item(tree: Tree, key: Any, value: Any) -> Tree:
    """Return a copy in which `key` has `value`."""
    if tree is None:
        return key, value, hash((key, 1)), 1, None, None
    if key == tree[0]:
        return key, value, tree[2], tree[3], tree[4], tree[5]
    is_left = key < tree[0]
    child = with_item(tree[4] if is_left else tree[5], key, value)
    assert child is not None, "it contains the new item"
    if child[2] <= tree[2]:
        return _node(tree, child, tree[5]) if is_left else _node(tree, tree[4], child)
    if is_left:
        return _node(child, child[4], _node(tree, child[5], tree[5]))
    return _node(child, _node(tree, tree[4], child[4]), child[5])


def without(tree: Tree, key: Any) -> Tree:
    """Return a copy that lacks `key`."""
    if tree is None:
        return None
    if key == tree[0]:
        return _join(tree[4], tree[5])
    if key < tree[0]:
        return _node(tree, without(tree[4], key), tree[5])
    return _node(tree, tree[4], without(tree[5], key))


def _join(left: Tree, right: Tree) -> Tree:
    if left is None or right is None:
        return left or right
    if left[2] >= right[2]:
        return _node(left, left[4], _join(left[5], right))
    return _node(right, _join(left, right[4]), right[5])


def _node(item: tuple[Any, ...], left: Tree, right: Tree) -> Tree:
    return item[0], item[1], item[2], 1 + (left[3] if left else 0) + (right[3] if right else 0), left, right

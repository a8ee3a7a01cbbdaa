"""A hash ring as a plain function, written from the page of the suite, and broken ones."""

from __future__ import annotations

from bisect import bisect
from functools import cache
from hashlib import md5

from upheld.conformance import Partitioner


def _hash(text):
    return md5(text.encode(), usedforsecurity=False).digest()


@cache
def _ring(nodes, pattern, points):
    owners = {_hash(pattern.format(node, number)): node for node in nodes for number in range(points)}
    return sorted(owners), owners


def ring(key, nodes, pattern="{} {}", points=100):
    hashes, owners = _ring(nodes, pattern, points)
    return owners[hashes[bisect(hashes, _hash(key)) % len(hashes)]]


def few_points(key, nodes):
    return ring(key, nodes, points=2)


def colliding_points(key, nodes):
    return ring(key, nodes, pattern="{}{}", points=200)


def modulo(key, nodes):
    return nodes[hash(key) % len(nodes)]


def raises(key, nodes):
    return nodes[len(key) + len(nodes)]


def returns_index(key, nodes):
    return nodes.index(ring(key, nodes))


class Rotating(Partitioner):
    """Depends on the number of changes, but not on the process."""

    def __init__(self):
        self.nodes, self.changes = [], 0

    def add(self, node):
        self.nodes.append(node)
        self.changes += 1

    def remove(self, node):
        self.nodes.remove(node)
        self.changes += 1

    def locate(self, key):
        return self.nodes[(_hash(key)[0] + self.changes) % len(self.nodes)]

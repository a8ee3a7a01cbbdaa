"""Adapters for automerge 1.0, whose Python binding merges whole documents."""

from contextlib import nullcontext
from types import SimpleNamespace

from automerge.core import ROOT, Document, ObjType, ScalarType, extract

from upheld.conformance import CrdtAdapter, ListAdapter, MapAdapter, TextAdapter


class Automerge(CrdtAdapter):
    def create(self, replica):
        self.doc = Document(b"origin")  # all replicas start with the same change, which creates the object
        with self.doc.transaction() as change:
            self.it = change.put_object(ROOT, "it", self.object_type)
        self.doc.set_actor(bytes([replica]))

    def merge(self, other):
        self.doc.merge(other.doc)

    def value(self):
        return extract(self.doc, self.it)

    def save(self):
        return self.doc.save()

    def load(self, saved):
        self.doc = Document.load(saved)
        self.doc.set_actor(bytes([self.replica]))


class Map(Automerge, MapAdapter):
    object_type = ObjType.Map

    def put(self, key, value):
        with self.doc.transaction() as change:
            change.put(self.it, key, ScalarType.Str, value)

    def delete(self, key):
        with self.doc.transaction() as change:
            change.delete(self.it, key)


class Sequence(Automerge):
    def insert(self, index, elements):
        with self.doc.transaction() as change:
            for at, element in enumerate(elements, index):
                change.insert(self.it, at, ScalarType.Str, element)

    def delete(self, index, count):
        with self.doc.transaction() as change:
            for _ in range(count):
                change.delete(self.it, index)


class List(Sequence, ListAdapter):
    object_type = ObjType.List


class Text(Sequence, TextAdapter):
    object_type = ObjType.Text


class Transactions(CrdtAdapter):
    def run_transaction(self, edits):
        doc = self.doc
        with doc.transaction() as change:
            self.doc = SimpleNamespace(transaction=lambda: nullcontext(change))  # the edits join the open transaction
            for method, *arguments in edits:
                getattr(self, method)(*arguments)
        self.doc = doc


class MapWithTransactions(Transactions, Map):
    repeats = True


class ListWithTransactions(Transactions, List):
    repeats = True


class TextWithTransactions(Transactions, Text):
    repeats = True

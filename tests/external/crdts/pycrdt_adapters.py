"""Adapters for pycrdt."""

import pycrdt

from upheld.conformance import CrdtAdapter, ListAdapter, MapAdapter, TextAdapter


class Pycrdt(CrdtAdapter):
    def create(self, replica):
        self.doc = pycrdt.Doc(client_id=replica)
        self.it = self.doc.get("it", type=self.object_type)

    def run_transaction(self, edits):
        with self.doc.transaction():
            for method, *arguments in edits:
                getattr(self, method)(*arguments)

    def version(self):
        return self.doc.get_state()

    def export(self, since):
        return self.doc.get_update(since)

    def apply(self, update):
        self.doc.apply_update(update)

    def save(self):
        return self.doc.get_update()

    load = apply


class Map(Pycrdt, MapAdapter):
    object_type = pycrdt.Map

    def put(self, key, value):
        self.it[key] = value

    def delete(self, key):
        del self.it[key]

    def value(self):
        return self.it.to_py()


class List(Pycrdt, ListAdapter):
    object_type = pycrdt.Array

    def insert(self, index, elements):
        self.it[index:index] = elements

    def delete(self, index, count):
        del self.it[index : index + count]

    def value(self):
        return self.it.to_py()


class Text(Pycrdt, TextAdapter):
    """Passes indices as a Python string counts them. The library takes them for UTF-8 offsets."""

    object_type = pycrdt.Text

    def insert(self, index, text):
        self.it.insert(index, text)

    def delete(self, index, count):
        del self.it[index : index + count]

    def value(self):
        return str(self.it)


class CausalMap(Map):
    delivery = "causal"


class CausalText(Text):
    delivery = "causal"


class CausalAsciiText(CausalText):
    characters = "ascii"


class CausalUtf8Text(CausalText):
    index_unit = "utf-8"

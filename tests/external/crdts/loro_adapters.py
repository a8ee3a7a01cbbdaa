"""Adapters for loro."""

import loro

from upheld.conformance import CounterAdapter, CrdtAdapter, ListAdapter, MapAdapter, TextAdapter


class Loro(CrdtAdapter):
    def create(self, replica):
        self.doc = loro.LoroDoc()
        self.doc.peer_id = replica

    def version(self):
        self.doc.commit()
        return self.doc.oplog_vv

    def export(self, since):
        return self.doc.export(loro.ExportMode.Snapshot() if since is None else loro.ExportMode.Updates(since))

    def apply(self, update):
        self.doc.import_(update)

    def save(self):
        return self.export(None)

    load = apply


class Map(Loro, MapAdapter):
    def put(self, key, value):
        self.doc.get_map("it").insert(key, value)

    def delete(self, key):
        self.doc.get_map("it").delete(key)

    def value(self):
        return self.doc.get_map("it").get_value()


class List(Loro, ListAdapter):
    def insert(self, index, elements):
        for at, element in enumerate(elements, index):
            self.doc.get_list("it").insert(at, element)

    def delete(self, index, count):
        self.doc.get_list("it").delete(index, count)

    def value(self):
        return self.doc.get_list("it").get_value()


class Text(Loro, TextAdapter):
    def insert(self, index, text):
        self.doc.get_text("it").insert(index, text)

    def delete(self, index, count):
        self.doc.get_text("it").delete(index, count)

    def value(self):
        return self.doc.get_text("it").to_string()


class Counter(Loro, CounterAdapter):
    def add(self, amount):
        self.doc.get_counter("it").increment(amount)

    def value(self):
        return self.doc.get_counter("it").value


class Transactions(CrdtAdapter):
    def run_transaction(self, edits):
        for method, *arguments in edits:
            getattr(self, method)(*arguments)
        self.doc.commit()


class MapWithTransactions(Transactions, Map):
    repeats = True


class ListWithTransactions(Transactions, List):
    repeats = True


class TextWithTransactions(Transactions, Text):
    repeats = True


class TextWithFreshIds(TextWithTransactions):
    fresh_ids = True

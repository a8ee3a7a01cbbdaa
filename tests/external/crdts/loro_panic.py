"""Shows without upheld that loro 1.19.0 panics on an edit after a load and an import of known changes.

loro allows a restarted document to keep its peer ID if it first loads all of its data, as it does here.
"""

import loro


def create(peer):
    doc = loro.LoroDoc()
    doc.peer_id = peer
    return doc


def save(doc):
    return doc.export(loro.ExportMode.Snapshot())


def restart(doc):
    restarted = create(doc.peer_id)
    restarted.import_(save(doc))
    return restarted


def insert(doc, index, text):
    doc.get_text("it").insert(index, text)
    doc.commit()


def delete_first(doc):
    doc.get_text("it").delete(0, 1)
    doc.commit()


def main():
    writer = create(2)
    insert(writer, 0, "a")
    delete_first(writer)

    other = create(3)
    insert(other, 0, "b")
    writer.import_(save(other))
    delete_first(other)
    deletion = save(other)

    writer = restart(writer)
    insert(writer, 1, "cd")
    other.import_(save(writer))
    writer.import_(deletion)

    writer = restart(writer)
    assert writer.oplog_vv.includes_vv(other.oplog_vv), "the restart lost a change"
    writer.import_(save(other))
    insert(writer, 0, "e")


if __name__ == "__main__":
    main()

// Adapters for the maps, lists and text of Automerge 0.9 to 0.14, which are written in JavaScript.
//
//     npm install
//     upheld conform crdt-list --bin 'node adapter.cjs'
'use strict'

const { serve } = require('../../hosts/javascript/upheld.cjs')
const Automerge = require('automerge')

let origin // A process serves one suite.

/** The document keeps its object in `it`. Each kind has an `initial` value. */
class Replica {
  static description = { sparse_ids: true }

  create (replica) {
    this.actor = `replica-${replica}`
    // All replicas start with the same change, which creates the object. Its id would otherwise be random.
    Automerge.uuid.setFactory(() => 'it')
    origin ??= Automerge.save(Automerge.change(Automerge.init('origin'), doc => { doc.it = this.initial }))
    this.load(origin)
  }

  /** Runs a function in a change, or in the one that is open, and returns the changes. */
  edit (change) {
    if (this.draft) return change(this.draft)
    const before = this.doc
    this.doc = Automerge.change(before, draft => {
      this.draft = draft
      change(draft)
      this.draft = null
    })
    return Automerge.getChanges(before, this.doc)
  }

  runTransaction (edits) {
    return this.edit(() => edits.forEach(([method, ...args]) => this[method](...args)))
  }

  apply (changes) { this.doc = Automerge.applyChanges(this.doc, changes) }
  save () { return Automerge.save(this.doc) }
  load (saved) { this.doc = Automerge.load(saved, this.actor) }
}

class AutomergeMap extends Replica {
  initial = {}
  put (key, value) { return this.edit(doc => { doc.it[key] = value }) }
  delete (key) { return this.edit(doc => { delete doc.it[key] }) }
  value () { return this.doc.it }
}

class List extends Replica {
  initial = []
  insert (index, elements) { return this.edit(doc => doc.it.insertAt(index, ...elements)) }
  delete (index, count) { return this.edit(doc => doc.it.deleteAt(index, count)) }
  value () { return this.doc.it }
}

/** Each element is a code point. */
class Text extends List {
  initial = new Automerge.Text()
  value () { return this.doc.it.join('') }
}

serve({ 'crdt-map': AutomergeMap, 'crdt-list': List, 'crdt-text': Text })

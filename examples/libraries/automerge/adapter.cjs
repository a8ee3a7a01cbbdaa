// Adapters for Automerge 3.
//
//     npm install
//     upheld conform crdt-text --bin 'node adapter.cjs'
'use strict'

const { serve } = require('../../hosts/javascript/upheld.cjs')
const Automerge = require('@automerge/automerge')

const actorOf = replica => replica.toString(16).padStart(4, '0')

let origin // A process serves one suite.

/** The document keeps its object in `it`. Each kind has an `initial` value. */
class Replica {
  static description = { sparse_ids: true }

  create (replica) {
    this.actor = actorOf(replica)
    // All replicas start with the same change, which creates the object.
    origin ??= Automerge.save(Automerge.change(Automerge.init(actorOf(0)), { time: 0 }, doc => { doc.it = this.initial }))
    this.load(origin)
  }

  /** Runs a function in a change, or in the one that is open, and returns the change. */
  edit (change) {
    if (this.draft) return change(this.draft)
    this.doc = Automerge.change(this.doc, draft => {
      this.draft = draft
      change(draft)
      this.draft = null
    })
    return Automerge.getLastLocalChange(this.doc)
  }

  runTransaction (edits) {
    return this.edit(() => edits.forEach(([method, ...args]) => this[method](...args)))
  }

  merge (other) { this.doc = Automerge.merge(this.doc, other.doc) }
  version () { return Automerge.getHeads(this.doc) }
  apply (update) { this.doc = Automerge.loadIncremental(this.doc, update) }
  save () { return Automerge.save(this.doc) }
  load (saved) { this.doc = Automerge.load(saved, this.actor) }

  export (since) {
    const known = (since ?? []).filter(head => Automerge.hasHeads(this.doc, [head]))
    return Automerge.saveSince(this.doc, known)
  }
}

class Counter extends Replica {
  initial = new Automerge.Counter()
  add (amount) { return this.edit(doc => doc.it.increment(amount)) }
  value () { return this.doc.it.value }
}

/** The keys of a map. Each add puts a new object, because Automerge skips a put of the current value. */
class AddWinsSet extends Replica {
  static description = { ...super.description, policy: 'add-wins' }
  initial = {}
  add (element) { return this.edit(doc => { doc.it[element] = {} }) }
  remove (element) { return this.edit(doc => { delete doc.it[element] }) }
  value () { return Object.keys(this.doc.it) }
}

/** One key of a map. */
class Register extends Replica {
  initial = {}
  write (value) { return this.edit(doc => { doc.it.value = value }) }
  value () { return this.doc.it.value }
}

class MultiValueRegister extends Register {
  value () { return Object.values(Automerge.getConflicts(this.doc.it, 'value') ?? this.doc.it) }
}

class AutomergeMap extends Replica {
  initial = {}
  put (key, value) { return this.edit(doc => { doc.it[key] = value }) }
  delete (key) { return this.edit(doc => { delete doc.it[key] }) }
  value () { return this.doc.it }
}

class List extends Replica {
  initial = []
  insert (index, elements) { return this.edit(doc => doc.it.splice(index, 0, ...elements)) }
  delete (index, count) { return this.edit(doc => doc.it.splice(index, count)) }
  value () { return this.doc.it }
}

class Text extends Replica {
  static description = { ...super.description, index_unit: 'utf-16' }
  initial = ''
  insert (index, text) { return this.edit(doc => Automerge.splice(doc, ['it'], index, 0, text)) }
  delete (index, count) { return this.edit(doc => Automerge.splice(doc, ['it'], index, count)) }
  value () { return this.doc.it }
}

serve({
  'crdt-counter': Counter,
  'crdt-set': AddWinsSet,
  'crdt-register': Register,
  'crdt-mv-register': MultiValueRegister,
  'crdt-map': AutomergeMap,
  'crdt-list': List,
  'crdt-text': Text
})

// A skeleton of a CRDT adapter. Replace the map with your library's object, and `add` with the edits of its kind.
//
//     upheld conform crdt-counter --bin 'node counter.cjs'
'use strict'

const { serve } = require('./upheld.cjs')

/** One replica of a counter, which keeps the number and the sum of each replica's additions. */
class Counter {
  static description = { sparse_ids: true } // the promises, under their names in Python

  create (replica) {
    this.replica = replica
    this.totals = new Map()
  }

  add (amount) {
    const { edits, sum } = this.totals.get(this.replica) ?? { edits: 0, sum: 0 }
    this.totals.set(this.replica, { edits: edits + 1, sum: sum + amount })
  }

  value () {
    return [...this.totals.values()].reduce((total, { sum }) => total + sum, 0)
  }

  // An operation-based library instead returns the update from each edit, and defines `apply(update)`.
  // A delta-based library defines `apply`, `version()` and `export(since)`, where `since` may be null.
  merge (other) {
    for (const [replica, total] of other.totals) {
      if (total.edits > (this.totals.get(replica)?.edits ?? 0)) this.totals.set(replica, total)
    }
  }

  // If the library has transactions, define `runTransaction(edits)`. An edit is an array such as ['add', 1].

  save () {
    return this.totals
  }

  load (saved) {
    this.totals = saved
  }
}

serve({ 'crdt-counter': Counter })

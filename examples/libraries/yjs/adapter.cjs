// Adapters for Yjs. It has maps, arrays and text, from which the other kinds are built.
//
//     npm install
//     upheld conform crdt-text --bin 'node adapter.cjs'
'use strict'

const { serve } = require('../../hosts/javascript/upheld.cjs')
const Y = require('yjs')

class Replica {
  static description = { sparse_ids: true }

  create (replica) {
    this.replica = replica
    this.doc = new Y.Doc()
    this.doc.clientID = replica
    this.doc.on('update', update => { this.lastUpdate = update })
  }

  /** Runs a function in a transaction, or in the one that is open, and returns the update. */
  edit (change) {
    this.doc.transact(change)
    return this.lastUpdate
  }

  runTransaction (edits) {
    return this.edit(() => edits.forEach(([method, ...args]) => this[method](...args)))
  }

  version () { return Y.encodeStateVector(this.doc) }
  export (since) { return Y.encodeStateAsUpdate(this.doc, since ?? undefined) }
  apply (update) { Y.applyUpdate(this.doc, update) }
  save () { return Y.encodeStateAsUpdate(this.doc) }

  load (saved) {
    this.doc.clientID = 0 // Yjs draws a new id when it receives an edit with its own.
    this.apply(saved)
    this.doc.clientID = this.replica
  }
}

class Sequence extends Replica {
  insert (index, content) { return this.edit(() => this.sequence.insert(index, content)) }
  delete (index, count) { return this.edit(() => this.sequence.delete(index, count)) }
  value () { return this.sequence.toJSON() }
}

class List extends Sequence {
  get sequence () { return this.doc.getArray('it') }
}

class Text extends Sequence {
  static description = { ...super.description, index_unit: 'utf-16' }
  get sequence () { return this.doc.getText('it') }
}

class YMap extends Replica {
  put (key, value) { return this.edit(() => this.doc.getMap('it').set(key, value)) }
  delete (key) { return this.edit(() => this.doc.getMap('it').delete(key)) }
  value () { return this.doc.getMap('it').toJSON() }
}

/** One key of a map. */
class Register extends Replica {
  write (value) { return this.edit(() => this.doc.getMap('it').set('value', value)) }
  value () { return this.doc.getMap('it').get('value') }
}

/** An array of amounts. */
class Counter extends Replica {
  add (amount) { return this.edit(() => this.doc.getArray('it').push([amount])) }
  value () { return this.doc.getArray('it').toArray().reduce((sum, amount) => sum + amount, 0) }
}

/** An array with one entry for each add. A remove deletes the entries that it sees. */
class AddWinsSet extends Replica {
  static description = { ...super.description, policy: 'add-wins' }

  add (element) { return this.edit(() => this.doc.getArray('it').push([element])) }
  value () { return new Set(this.doc.getArray('it')) }

  remove (element) {
    const array = this.doc.getArray('it')
    return this.edit(() => {
      for (let index = array.length - 1; index >= 0; index--) {
        if (array.get(index) === element) array.delete(index)
      }
    })
  }
}

/** An array of siblings. */
class MultiValueRegister extends Replica {
  value () { return this.doc.getArray('it').toArray() }

  write (value) {
    const array = this.doc.getArray('it')
    return this.edit(() => {
      array.delete(0, array.length)
      array.push([value])
    })
  }
}

serve({
  'crdt-counter': Counter,
  'crdt-set': AddWinsSet,
  'crdt-register': Register,
  'crdt-mv-register': MultiValueRegister,
  'crdt-map': YMap,
  'crdt-list': List,
  'crdt-text': Text
})

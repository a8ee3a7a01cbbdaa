// Shows without upheld that a merge in Automerge 3.5.0 joins a deleted string with a concurrent one.
'use strict'

const Automerge = require('@automerge/automerge')

const copy = (doc, actor) => Automerge.load(Automerge.save(doc), actor)
const put = (doc, value) => Automerge.change(doc, draft => { draft.it.x = value })
const remove = doc => Automerge.change(doc, draft => { delete draft.it.x })

const origin = Automerge.change(Automerge.init('0000'), draft => { draft.it = {} })
const concurrent = put(copy(origin, '000c'), 'kept')

let writer = put(copy(origin, '000a'), 'first')
writer = remove(writer)
writer = put(writer, 'deleted')
const reader = copy(writer, '000b')
writer = remove(writer)
writer = Automerge.merge(writer, concurrent)

const merged = Automerge.merge(reader, writer)
console.log(`after the merge: ${merged.it.x}; after a save and load: ${copy(merged).it.x}`)

// The host for upheld's conformance suites. It needs Node.js 26 and no packages.
//
//     const { serve } = require('./upheld.cjs')
//     serve({ raft: MyNode, 'crdt-text': MyText })
//
// store.cjs shows the methods of a node, and counter.cjs those of a CRDT adapter. Any of them may be async.
//
// Load this file before the library. It sends standard output to standard error, and simulates `Date`,
// `performance.now`, `Math.random`, `crypto.getRandomValues` and `crypto.randomUUID`. Timers and I/O are not simulated.
'use strict'

const crypto = require('node:crypto')
const v8 = require('node:v8')

const PROTOCOL = 1

// --- the simulated environment

const current = { wallNs: 0, monotonicNs: 0, randomState: 0 }

/** Returns the next 32 bits of the generator Mulberry32. */
function randomBits () {
  let bits = current.randomState = (current.randomState + 0x6D2B79F5) | 0
  bits = Math.imul(bits ^ (bits >>> 15), bits | 1)
  bits ^= bits + Math.imul(bits ^ (bits >>> 7), bits | 61)
  return (bits ^ (bits >>> 14)) >>> 0
}

Math.random = () => randomBits() / 2 ** 32
crypto.webcrypto.getRandomValues = array => {
  const bytes = new Uint8Array(array.buffer, array.byteOffset, array.byteLength)
  bytes.set(bytes.map(randomBits))
  return array
}
crypto.randomUUID = crypto.webcrypto.randomUUID = () =>
  'xxxxxxxx-xxxx-4xxx-8xxx-xxxxxxxxxxxx'.replace(/x/g, () => (randomBits() % 16).toString(16))

performance.now = () => current.monotonicNs / 1e6
Date.now = () => Math.floor(current.wallNs / 1e6)
globalThis.Date = new Proxy(Date, {
  construct: (target, args, subclass) => Reflect.construct(target, args.length ? args : [Date.now()], subclass)
})

const writeOutput = process.stdout.write.bind(process.stdout)
process.stdout.write = process.stderr.write.bind(process.stderr)

// --- nodes

/** Collects the effects of a handler. It copies their arguments, so the node may change them afterwards. */
class Outbox {
  effects = []

  send (to, message) { this.#add('send', to, message) }
  /** Sends a reply of the type `result`, `redirect` or `error`. */
  reply (to, request, type, fields) { this.send(to, { type, in_reply_to: request.msg_id, ...fields }) }
  setTimer (name, delayNs) { this.#add('set_timer', name, Math.round(delayNs)) }
  cancelTimer (name) { this.#add('cancel_timer', name) }
  store (key, value) { this.#add('store', key, value) }
  erase (key) { this.#add('erase', key) }
  sync () { this.#add('sync') }
  note (method, ...args) { this.#add('note', method, ...args) }

  #add (...effect) { this.effects.push(JSON.parse(JSON.stringify(effect))) }
}

async function handleNodeEvent (node, event) {
  const out = new Outbox()
  switch (event.event) {
    case 'start': await node.onStart?.(out); break
    case 'message': await node.onMessage(event.from, event.message, out); break
    case 'timer': await node.onTimer(event.name, out); break
    case 'state': return node.state?.()
    default: throw new Error(`unknown event ${event.event}`)
  }
  return out.effects
}

// --- CRDT replicas

const CRDT_METHODS = [
  'create', 'value', 'add', 'remove', 'write', 'put', 'insert', 'delete', 'run_transaction',
  'merge', 'apply', 'version', 'export', 'save', 'load'
]

const camelCase = name => name.replace(/_(.)/g, (_, letter) => letter.toUpperCase())

// Updates, versions and saved data may be anything that `structuredClone` copies, such as a Uint8Array or a Map.
const pack = data => data === undefined || data === null ? null : v8.serialize(data).toString('base64')
const unpack = text => text === null ? null : v8.deserialize(Buffer.from(text, 'base64'))

/** Returns the value of a replica with its sets as arrays and its maps as objects. */
function toPlain (value) {
  if (typeof value === 'string') return value.toWellFormed() // A library may have split a surrogate pair.
  if (typeof value !== 'object' || value === null) return value
  const entries = value instanceof Map ? [...value] : Symbol.iterator in value ? null : Object.entries(value)
  return entries ? Object.fromEntries(entries.map(([key, each]) => [key, toPlain(each)])) : [...value]
}

async function callAdapter (adapter, { method, args, mutant }, instances) {
  switch (method) {
    case 'create': await adapter.create(args[0], mutant); break
    case 'merge': await adapter.merge(instances.get(args[0]).object); break
    case 'apply':
    case 'load': await adapter[method](unpack(args[0])); break
    case 'export': return pack(await adapter.export(unpack(args[0])))
    case 'value': return toPlain(await adapter.value())
    default: return pack(await adapter[camelCase(method)](...args))
  }
}

// --- the protocol

class Host {
  #classes
  #Class
  #instances = new Map()

  constructor (classes) { this.#classes = classes }

  /** Returns the line that answers an event. */
  async answer (event) {
    for (const handle of event.free ?? []) this.#instances.delete(handle)
    try {
      const ok = event.event === 'hello' ? this.#describe(event.suite) : await this.#dispatch(event)
      return JSON.stringify({ seq: event.seq, ok: ok ?? null })
    } catch (error) {
      console.error(error)
      return JSON.stringify({ seq: event.seq, error: String(error).toWellFormed(), where: locate(error) })
    }
  }

  #describe (suite) {
    this.#Class = this.#classes[suite]
    if (!this.#Class) throw new Error(`the program serves only ${Object.keys(this.#classes).join(', ')}`)
    const description = { protocol: PROTOCOL, ...this.#Class.description }
    if (suite.startsWith('crdt-')) {
      description.methods = CRDT_METHODS.filter(name => this.#Class.prototype[camelCase(name)])
    }
    return description
  }

  #dispatch (event) {
    const isNew = event.event === 'start' || event.method === 'create'
    if (isNew) this.#instances.set(event.handle, { seed: event.seed })
    const instance = this.#instances.get(event.handle)
    if (event.event !== 'state') {
      current.wallNs = event.wall_ns
      current.monotonicNs = event.monotonic_ns ?? event.wall_ns
      // Each event has its own stream. Otherwise a library that draws once per process would shift all later numbers.
      current.randomState = instance.seed
      instance.seed = randomBits()
    }
    if (isNew) instance.object = event.event === 'start' ? new this.#Class(event) : new this.#Class()
    if (event.event === 'call') return callAdapter(instance.object, event, this.#instances)
    return handleNodeEvent(instance.object, event)
  }
}

/** Returns the file name and line at which an error was thrown, if its stack has them. */
function locate (error) {
  return /^ +at .*?([^\\/\s(]+\.[cm]?[jt]s:\d+):\d+\)?$/m.exec(error?.stack)?.[1]
}

/** Answers upheld's events until the input ends. `classes` has a node class or an adapter class for each suite. */
async function serve (classes) {
  const host = new Host(classes)
  let unread = ''
  for await (const chunk of process.stdin.setEncoding('utf8')) {
    const lines = (unread + chunk).split('\n')
    unread = lines.pop()
    for (const line of lines) writeOutput(await host.answer(JSON.parse(line)) + '\n')
  }
}

module.exports = { serve }

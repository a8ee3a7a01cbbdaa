// A skeleton of a node. As it is, one node serves all requests, and nothing is replicated yet.
//
//     upheld conform linearizable-store --bin 'node store.cjs'
'use strict'

const { serve } = require('./upheld.cjs')

/** A member of the cluster. A new instance is created at each start and restart. */
class Node {
  // List every timeout, under a name that ends in _ns. Add the features that the nodes support.
  static description = { settings: { timeout_ns: 300e6 }, features: ['delete'] }

  constructor ({ id, peers, settings, stored }) {
    this.id = id
    this.leader = peers[0] // Fill in: choose the leader, if your algorithm has one.
    this.settings = settings
    this.rows = stored // the version and the value of each key
  }

  onStart (out) {
    out.setTimer('tick', this.settings.timeout_ns)
  }

  onTimer (name, out) {
    // Fill in: heartbeats, elections and retransmissions.
  }

  onMessage (from, message, out) {
    if (!['get', 'put', 'delete'].includes(message.type)) return // Fill in: the messages between nodes.
    const { type, key } = message
    const [version, value] = this.rows[key] ?? [0, null]
    if (this.id !== this.leader) {
      out.reply(from, message, 'redirect', { node: this.leader })
    } else if (type === 'get') {
      out.reply(from, message, 'result', { value }) // Fill in: confirm that the value is current.
    } else {
      this.rows[key] = [version + 1, type === 'put' ? message.value : null]
      out.store(key, this.rows[key])
      out.sync() // Fill in: replicate the write.
      out.note('versioned', key, ...this.rows[key]) // optional: enables the white-box tier
      out.reply(from, message, 'result')
    }
  }

  /** Optional: what the debugger shows. */
  state () {
    return { leader: this.leader, rows: this.rows }
  }
}

serve({ 'linearizable-store': Node })

// A skeleton for the suite raft. Fill in the TODOs. As it is, it works only as a cluster of one node:
//
//	upheld conform raft --bin examples/hosts/go/skeleton --nodes 1 --tier black-box
package main

import (
	"time"

	"upheld"
)

const electionMin, electionMax = 150 * time.Millisecond, 300 * time.Millisecond

func main() {
	upheld.ServeNodes(upheld.Description{
		Settings: map[string]any{"election_min_ns": electionMin, "election_max_ns": electionMax},
		Features: nil, // "cas", "delete", "exactly-once", "snapshots", "membership"
	}, start)
}

type node struct {
	env    *upheld.Env
	leader string
	term   int
	data   map[string]any
}

// start restores a node from its disk. TODO: restore the vote and the log, and record the note "restored".
func start(env *upheld.Env) upheld.Node {
	n := &node{env: env, data: map[string]any{}}
	env.Load("term", &n.term)
	env.Load("data", &n.data)
	env.SetTimer("election", electionMin+time.Duration(env.Rand.Int64N(int64(electionMax-electionMin))))
	return n
}

// OnTimer starts an election. TODO: request votes with env.Send, and send heartbeats.
func (n *node) OnTimer(name string) {
	n.term++
	n.env.Store("term", n.term)
	n.env.Sync()
	if len(n.env.Peers) == 1 {
		n.leader = n.env.ID
		n.env.Note("leads", n.term) // Notes are optional. They enable the white-box tier.
	}
}

// OnMessage executes a request. TODO: handle the messages of other nodes.
func (n *node) OnMessage(from string, message upheld.Message) {
	var request upheld.Request
	message.Decode(&request)
	if n.leader != n.env.ID {
		n.env.Redirect(from, request.MsgID, n.leader)
		return
	}
	if request.Type == "put" { // TODO: append it to the log, and execute it once a majority has it.
		n.data[request.Key] = request.Value
		n.env.Store("data", n.data)
		n.env.Sync()
	}
	n.env.Reply(from, request.MsgID, n.data[request.Key])
}

// State is optional. The debugger shows it.
func (n *node) State() any {
	return map[string]any{"term": n.term, "leader": n.leader, "data": n.data}
}

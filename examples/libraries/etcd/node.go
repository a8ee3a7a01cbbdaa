package main

import (
	"encoding/json"
	"io"
	"log"
	"strings"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"upheld"
)

// node drives a RawNode, which has no goroutines and does no I/O: it takes an input, and returns its work as a Ready.
type node struct {
	env   *upheld.Env
	raw   *raft.RawNode
	disk  *disk
	store *store

	nextTick      time.Duration
	snapshotEvery uint64
	applied       uint64
	leader        uint64
	ledTerm       uint64           // The last term in which this node was the leader.
	reads         []raft.ReadState // Confirmed reads that wait for their index to be applied.
}

// packet is a message of the library, with the name of its type in place of the number.
type packet struct {
	Type string `json:"type"`
	*pb.Message
}

func start(env *upheld.Env) upheld.Node {
	useRandom(env.Rand)
	n := &node{env: env, store: &store{Data: map[string]any{}, Sessions: map[string]session{}, Members: env.Peers}}
	// Every node, also one that joins, begins with a snapshot of the initial members at index 0.
	n.disk = openDisk(env, &pb.Snapshot{
		Metadata: &pb.SnapshotMetadata{ConfState: n.confState()},
		Data:     must(json.Marshal(n.store)),
	})
	n.loadSnapshot()

	config := &raft.Config{
		ID:                raftID(env.ID),
		ElectionTick:      electionTicks,
		HeartbeatTick:     1,
		Storage:           n.disk,
		Applied:           n.applied,
		MaxInflightMsgs:   16,
		StepDownOnRemoval: true,
		Logger:            &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)},
	}
	env.Setting("pre_vote", &config.PreVote)
	env.Setting("check_quorum", &config.CheckQuorum)
	env.Setting("message_bytes", &config.MaxSizePerMsg)
	env.Setting("snapshot_every", &n.snapshotEvery)
	n.raw = must(raft.NewRawNode(config))

	n.nextTick = env.Monotonic + tick + time.Duration(env.Rand.Int64N(int64(tick))) // Nodes must not tick together.
	n.wakeAfter(electionTicks)
	n.handleReady()
	return n
}

func (n *node) OnTimer(string) {
	n.catchUp()
	n.wakeAfter(1)
}

func (n *node) OnMessage(from string, message upheld.Message) {
	n.catchUp()
	if kind, ok := pb.MessageType_value[message.Type]; ok {
		var p packet
		message.Decode(&p)
		p.Message.Type = new(pb.MessageType(kind))
		_ = n.raw.Step(p.Message) // It refuses the responses of nodes that are not members.
	} else {
		c := &command{Client: from}
		message.Decode(&c.Request)
		n.handleRequest(c)
	}
	n.handleReady()
	if message.Type == "MsgHeartbeat" && from == address(n.leader) {
		n.wakeAfter(electionTicks) // No earlier tick can start an election, and each event costs a round trip.
	}
}

// catchUp begins every handler. It makes the ticks that are due, so a timeout also expires during a pause, but only once.
func (n *node) catchUp() {
	useRandom(n.env.Rand)
	for ; n.nextTick <= n.env.Monotonic; n.nextTick += tick {
		if !n.raw.HasReady() {
			n.raw.Tick()
		}
	}
	n.handleReady()
}

func (n *node) wakeAfter(ticks time.Duration) {
	n.env.SetTimer("tick", n.nextTick+(ticks-1)*tick-n.env.Monotonic)
}

// handleRequest passes a request to the library. If the library drops it, the client retries.
func (n *node) handleRequest(c *command) {
	switch {
	case c.Type == "get" && n.leader != raft.None:
		n.raw.ReadIndex(c.encode())
	case n.leader != raftID(n.env.ID):
		n.env.Redirect(c.Client, c.MsgID, address(n.leader))
	case n.store.needsChange(c):
		_ = n.raw.ProposeConfChange(c.confChange())
	default:
		_ = n.raw.Propose(c.encode())
	}
}

// handleReady does the library's pending work. Nothing may be sent or applied before the state is durable.
func (n *node) handleReady() {
	for n.raw.HasReady() {
		ready := n.raw.Ready()
		before := n.disk.hard
		n.disk.save(ready)
		n.noteSaved(ready, before)
		n.send(ready.Messages)
		n.apply(ready.CommittedEntries)
		n.serveReads(ready.ReadStates)
		n.raw.Advance(ready)
		for _, message := range ready.Messages {
			if message.GetType() == pb.MsgSnap { // The leader sends nothing more until it has this report.
				n.raw.ReportSnapshot(message.GetTo(), raft.SnapshotFinish)
			}
		}
	}
	// A new member ignores a snapshot that does not list it, so take one after each membership change.
	last := n.disk.snapshotIndex()
	if n.applied >= last+n.snapshotEvery || n.store.MembersIndex > last {
		n.disk.compact(n.applied, n.confState(), must(json.Marshal(n.store)))
	}
}

// noteSaved adopts the snapshot and the leader of a Ready that is durable, and records the notes about it.
func (n *node) noteSaved(ready raft.Ready, before *pb.HardState) {
	if !raft.IsEmptySnap(ready.Snapshot) {
		n.env.Note("installed", ready.Snapshot.Metadata.GetIndex(), ready.Snapshot.Metadata.GetTerm())
		n.loadSnapshot()
	}
	term, vote := n.disk.hard.GetTerm(), n.disk.hard.GetVote()
	if vote != raft.None && (term != before.GetTerm() || vote != before.GetVote()) {
		n.env.Note("voted", term, address(vote))
	}
	if ready.SoftState != nil {
		n.leader = ready.Lead
		if ready.RaftState == raft.StateLeader {
			n.ledTerm = term
			n.env.Note("leads", term)
		}
	}
	for _, entry := range ready.Entries {
		n.env.Note("appended", entry.GetIndex(), entry.GetTerm(), commandOf(entry).describe())
	}
}

func (n *node) send(messages []*pb.Message) {
	for _, message := range messages {
		n.env.Send(address(message.GetTo()), packet{message.GetType().String(), message})
	}
}

func (n *node) apply(entries []*pb.Entry) {
	if len(entries) > 0 {
		last := entries[len(entries)-1]
		n.env.Note("committed", last.GetIndex(), last.GetTerm())
	}
	for _, entry := range entries {
		n.applied = entry.GetIndex()
		n.applyEntry(entry)
	}
}

// applyEntry executes the command of an entry unless it is a duplicate. Only the leader that appended it replies.
//
// A membership change gets no reply. Nodes use the new members only once they know that the change is committed, and until
// then they may need the node that leaves. The client repeats its request, which then becomes an ordinary entry.
func (n *node) applyEntry(entry *pb.Entry) {
	index, term, c := entry.GetIndex(), entry.GetTerm(), commandOf(entry)
	switch {
	case entry.GetType() == pb.EntryConfChange:
		n.env.Note("applied", index, term, c.describe())
		n.changeMembers(c)
		return
	case c == nil || n.store.needsChange(c):
		n.env.Note("applied", index, term, c.describe())
		return
	case n.store.isDuplicate(c):
		n.env.Note("applied", index, term, c.describe())
	default:
		n.store.execute(c)
		n.env.Note("applied", index, term, c.describe(), c.Client, c.MsgID)
	}
	if last := n.store.Sessions[c.Client]; term == n.ledTerm && last.MsgID == c.MsgID {
		n.env.Note("acknowledged", index, term, c.Client, c.MsgID)
		n.env.Reply(c.Client, c.MsgID, last.Result)
	}
}

func (n *node) changeMembers(c *command) {
	if !n.store.needsChange(c) {
		n.raw.ApplyConfChange(&pb.ConfChange{}) // A change without a node is canceled.
		return
	}
	n.store.Members, n.store.MembersIndex = nil, n.applied
	for _, id := range n.raw.ApplyConfChange(c.confChange()).Voters {
		n.store.Members = append(n.store.Members, address(id))
	}
	n.env.Note("configured", n.store.MembersIndex, n.store.Members)
}

// serveReads answers the confirmed reads whose index is applied, and keeps the others.
func (n *node) serveReads(confirmed []raft.ReadState) {
	waiting := append(n.reads, confirmed...)
	n.reads = nil
	for _, read := range waiting {
		if read.Index <= n.applied {
			c := decodeCommand(read.RequestCtx)
			n.env.Reply(c.Client, c.MsgID, n.store.Data[c.Key])
		} else {
			n.reads = append(n.reads, read)
		}
	}
}

// loadSnapshot replaces the state machine with the disk's snapshot.
func (n *node) loadSnapshot() {
	n.store, n.applied = &store{}, n.disk.snapshotIndex()
	check(json.Unmarshal(must(n.disk.Snapshot()).Data, n.store))
	n.env.Note("configured", n.store.MembersIndex, n.store.Members)
}

func (n *node) confState() *pb.ConfState {
	state := &pb.ConfState{}
	for _, member := range n.store.Members {
		state.Voters = append(state.Voters, raftID(member))
	}
	return state
}

// State returns what the debugger shows.
func (n *node) State() any {
	status := n.raw.Status()
	return map[string]any{
		"role":       strings.TrimPrefix(status.RaftState.String(), "State"),
		"term":       n.disk.hard.GetTerm(),
		"vote":       address(n.disk.hard.GetVote()),
		"leader":     address(n.leader),
		"snapshot":   n.disk.snapshotIndex(),
		"applied":    n.applied,
		"last_index": must(n.disk.LastIndex()),
		"members":    n.store.Members,
		"data":       n.store.Data,
	}
}

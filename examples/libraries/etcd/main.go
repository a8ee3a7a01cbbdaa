// etcd's Raft library on the log interface, with its own disk writes, ReadIndex, snapshots, pre-vote and membership changes:
//
//	upheld conform raft --bin examples/libraries/etcd
//
// Release 3.7.0 is refuted: without StepDownOnRemoval, a leader that has removed itself can serve a stale read.
package main

import (
	"io"
	"log"
	"math"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"upheld"
)

func main() {
	const tick = 50 * time.Millisecond // The library draws each election timeout from ElectionTick to twice as many.
	raft.SetLogger(&raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)})
	upheld.ServeLog(upheld.Description{
		Features: []string{"snapshots", "membership", "leadership-transfer", "pre-vote", "partial-partitions"},
		Settings: map[string]any{"tick_ns": tick, "heartbeat_ns": tick, "election_min_ns": 3 * tick, "election_max_ns": 6 * tick},
		// The flags are off by default. ReadOnlyLeaseBased is left out, because it is unsafe if a node pauses.
		Ranges: map[string][]any{
			"pre_vote":             {true, false},
			"check_quorum":         {true, false},
			"step_down_on_removal": {true, false},
			"message_bytes":        {1, 4096},
		},
	}, upheld.Duties{Persists: true, Reads: true}, start)
}

// node drives a RawNode, which has no goroutines and does no I/O: it takes an input, and returns its work as a Ready.
type node struct {
	env     *upheld.Env
	raw     *raft.RawNode
	storage *raft.MemoryStorage
	members *pb.ConfState
	applied uint64

	ticksSinceRemoval int // Counts only while the node is the leader.
}

func start(env *upheld.Env) upheld.Log {
	// Every node, also one that joins, begins with a snapshot of the initial members at index 0.
	members := &pb.ConfState{Voters: upheld.Map(env.Peers, upheld.Number)}
	snapshot, hard := &pb.Snapshot{Metadata: &pb.SnapshotMetadata{ConfState: members}}, &pb.HardState{}
	var entries []*pb.Entry
	env.Load("snapshot", &snapshot)
	env.Load("hard_state", &hard)
	env.Load("entries", &entries)
	n := &node{env: env, storage: raft.NewMemoryStorage()}
	n.install(snapshot)
	upheld.Check(n.storage.SetHardState(hard))
	upheld.Check(n.storage.Append(entries)) // It skips those that the snapshot covers.

	config := &raft.Config{
		ID:              upheld.Number(env.ID),
		Storage:         n.storage,
		Applied:         n.applied,
		ElectionTick:    3,
		HeartbeatTick:   1,
		MaxInflightMsgs: 16,
	}
	env.Setting("pre_vote", &config.PreVote)
	env.Setting("check_quorum", &config.CheckQuorum)
	env.Setting("step_down_on_removal", &config.StepDownOnRemoval)
	env.Setting("message_bytes", &config.MaxSizePerMsg)
	n.raw = upheld.Must(raft.NewRawNode(config))
	n.report(true)
	return n
}

func (n *node) OnTick() {
	n.raw.Tick()
	n.retireIfRemoved()
}

// retireIfRemoved ends the leadership of a removed node after a delay.
//
// Without StepDownOnRemoval, such a leader drops all proposals while its heartbeats prevent an election. etcd's server
// exits ten heartbeats after its removal. Here only upheld can stop a node, so it is shown a later term instead.
func (n *node) retireIfRemoved() {
	status := n.raw.Status()
	if status.Lead != status.ID || slices.Contains(n.members.Voters, status.ID) {
		return
	}
	n.ticksSinceRemoval++
	if n.ticksSinceRemoval >= 10 {
		laterTerm := status.GetTerm() + 1
		response := &pb.Message{Type: new(pb.MsgAppResp), From: new(n.members.Voters[0]), Term: new(laterTerm)}
		upheld.Check(n.raw.Step(response))
	}
}

func (n *node) OnPropose(command []byte) { _ = n.raw.Propose(command) } // If it is dropped, the client retries.

func (n *node) OnRead(context []byte) { n.raw.ReadIndex(context) }

func (n *node) OnMessage(_ string, message upheld.Message) {
	var packet struct{ Body *pb.Message }
	message.Decode(&packet)
	_ = n.raw.Step(packet.Body) // It refuses the responses of nodes that are not members.
}

func (n *node) OnChange(member string, joins bool) {
	kind := pb.ConfChangeRemoveNode
	if joins {
		kind = pb.ConfChangeAddNode
	}
	_ = n.raw.ProposeConfChange(&pb.ConfChange{Type: new(kind), NodeId: new(upheld.Number(member))})
}

func (n *node) OnTransfer(target string) { n.raw.TransferLeader(upheld.Number(target)) }

func (n *node) OnSnapshot(index uint64, data []byte) {
	n.env.Store("snapshot", upheld.Must(n.storage.CreateSnapshot(index, n.members, data)))
	upheld.Check(n.storage.Compact(index))
}

// Flush does the library's pending work after each input. Nothing may be reported or sent before it is durable.
func (n *node) Flush() {
	for n.raw.HasReady() {
		ready := n.raw.Ready()
		n.save(ready)
		for _, entry := range ready.CommittedEntries {
			n.applied = entry.GetIndex()
			if entry.GetType() == pb.EntryConfChange {
				change := &pb.ConfChange{}
				upheld.Check(proto.Unmarshal(entry.Data, change))
				n.members = n.raw.ApplyConfChange(change)
			}
		}
		n.report(len(ready.Entries) > 0 || !raft.IsEmptySnap(ready.Snapshot))
		for _, read := range ready.ReadStates {
			n.env.Readable(read.RequestCtx, read.Index)
		}
		n.raw.Advance(ready)
		for _, message := range ready.Messages {
			n.env.Send(upheld.Address(message.GetTo()), map[string]any{"type": message.GetType().String(), "body": message})
			if message.GetType() == pb.MsgSnap { // The leader sends nothing more until it has this report.
				n.raw.ReportSnapshot(message.GetTo(), raft.SnapshotFinish)
			}
		}
	}
}

// save makes the snapshot, entries and hard state of a Ready durable. A new commit index alone needs no sync.
func (n *node) save(ready raft.Ready) {
	hasSnapshot := !raft.IsEmptySnap(ready.Snapshot)
	if hasSnapshot {
		n.install(ready.Snapshot)
		n.env.Store("snapshot", ready.Snapshot)
	}
	if !raft.IsEmptyHardState(ready.HardState) {
		n.env.Store("hard_state", ready.HardState)
	}
	if ready.MustSync || hasSnapshot {
		upheld.Check(n.storage.Append(ready.Entries))
		n.env.Store("entries", n.entries())
		n.env.Sync()
	}
}

func (n *node) install(snapshot *pb.Snapshot) {
	upheld.Check(n.storage.ApplySnapshot(snapshot))
	n.applied, n.members = snapshot.Metadata.GetIndex(), snapshot.Metadata.ConfState
}

// entries returns the log after the snapshot. The storage returns an error if that is empty.
func (n *node) entries() []*pb.Entry {
	first, last := upheld.Must(n.storage.FirstIndex()), upheld.Must(n.storage.LastIndex())
	entries, _ := n.storage.Entries(first, last+1, math.MaxUint64)
	return entries
}

func (n *node) report(withLog bool) {
	status, snapshot := n.raw.Status(), upheld.Must(n.storage.Snapshot())
	match := map[string]uint64{}
	for id, progress := range status.Progress {
		match[upheld.Address(id)] = progress.Match
	}
	state := upheld.State{
		"term":    status.GetTerm(),
		"vote":    upheld.Address(status.GetVote()),
		"leader":  upheld.Address(status.Lead),
		"commit":  n.applied,
		"match":   match,
		"members": upheld.Map(n.members.Voters, upheld.Address),
	}
	if withLog {
		state["snapshot"] = []any{snapshot.Metadata.GetIndex(), snapshot.Metadata.GetTerm(), string(snapshot.Data)}
		state["entries"] = upheld.Map(n.entries(), describe)
	}
	n.env.Report(state)
}

func describe(entry *pb.Entry) upheld.Entry {
	if entry.GetType() != pb.EntryNormal {
		return upheld.Entry{Term: entry.GetTerm()}
	}
	return upheld.Entry{Term: entry.GetTerm(), Command: string(entry.Data)}
}

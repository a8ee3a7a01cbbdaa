package main

import (
	"io"
	"log"
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// A node is the application around one RawNode. Only its storage survives a crash.
type node struct {
	*cluster
	id      uint64
	storage *raft.MemoryStorage
	synced  *pb.HardState // the last hard state that had to be synced

	raw             *raft.RawNode
	applied         uint64
	members         *pb.ConfState
	writes, applies []*pb.Message // the queues of AsyncStorageWrites
}

// start starts the node from its storage. If it was running, this is a crash.
func (n *node) start() {
	snapshot, err := n.storage.Snapshot()
	must(err)
	n.applied, n.members = snapshot.GetMetadata().GetIndex(), snapshot.GetMetadata().GetConfState()
	n.writes, n.applies = nil, nil
	if n.synced != nil && n.synced.GetCommit() >= n.applied && n.oneIn(2) {
		must(n.storage.SetHardState(n.synced))
	}
	config := &raft.Config{
		ID: n.id, ElectionTick: 10, HeartbeatTick: 3, Storage: n.storage, Applied: n.applied,
		MaxSizePerMsg: 1 << 20, MaxInflightMsgs: 256,
		PreVote: n.has["prevote"], CheckQuorum: n.has["quorum"], AsyncStorageWrites: n.has["async"],
		StepDownOnRemoval: n.stepsDownOnRemoval,
		TraceLogger:       n.tracer, Logger: &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)},
	}
	if n.oneIn(2) {
		config.Applied = 0 // the entries that the snapshot covers but that are still in the log are applied again
	}
	if n.has["limits"] {
		config.MaxSizePerMsg, config.MaxInflightMsgs, config.MaxUncommittedEntriesSize = 24, 2, 12
	}
	n.raw, err = raft.NewRawNode(config)
	must(err)
	if last, _ := n.storage.LastIndex(); last == 0 && slices.ContainsFunc(n.founders, func(p raft.Peer) bool { return p.ID == n.id }) {
		must(n.raw.Bootstrap(n.founders))
	}
}

// work handles what the library has to store, send and apply. The node may crash in between.
func (n *node) work() {
	if n.has["async"] {
		n.workAsynchronously()
		return
	}
	for n.raw.HasReady() {
		rd := n.raw.Ready()
		if n.sendsBeforeWriting && n.raw.BasicStatus().RaftState == raft.StateLeader && raft.IsEmptyHardState(rd.HardState) {
			n.route(rd.Messages)
			rd.Messages = nil
		}
		if n.crashes() {
			if raft.IsEmptySnap(rd.Snapshot) && rd.HardState.GetTerm() != 1 { // the write is cut short
				must(n.storage.Append(rd.Entries[:n.rng.Intn(len(rd.Entries)+1)]))
			}
			n.start()
			return
		}
		n.write(rd.Snapshot, rd.Entries, rd.HardState)
		if n.crashes() {
			n.start()
			return
		}
		n.route(rd.Messages)
		n.apply(rd.CommittedEntries)
		n.raw.Advance(rd)
	}
}

func (n *node) workAsynchronously() {
	if n.raw.HasReady() {
		n.route(n.raw.Ready().Messages)
	}
	for len(n.writes) > 0 && !n.oneIn(4) {
		m := n.writes[0]
		n.writes = n.writes[1:]
		if !raft.IsEmptySnap(m.GetSnapshot()) {
			n.applyQueued(len(n.applies))
		}
		n.write(m.GetSnapshot(), m.GetEntries(), &pb.HardState{Term: m.Term, Vote: m.Vote, Commit: m.Commit})
		n.route(m.GetResponses())
	}
	n.applyQueued(n.rng.Intn(len(n.applies) + 1))
}

func (n *node) applyQueued(count int) {
	for _, m := range n.applies[:count] {
		n.apply(m.GetEntries())
		n.route(m.GetResponses())
	}
	n.applies = n.applies[count:]
}

func (n *node) crashes() bool { return n.has["restart"] && n.oneIn(150) }

func (n *node) route(messages []*pb.Message) {
	for _, m := range messages {
		switch m.GetTo() {
		case raft.LocalAppendThread:
			n.writes = append(n.writes, m)
		case raft.LocalApplyThread:
			n.applies = append(n.applies, m)
		case n.id:
			_ = n.raw.Step(m)
		default:
			n.network = append(n.network, proto.CloneOf(m))
		}
	}
}

func (n *node) write(snapshot *pb.Snapshot, entries []*pb.Entry, state *pb.HardState) {
	if !raft.IsEmptySnap(snapshot) {
		must(n.storage.ApplySnapshot(snapshot))
		n.applied, n.members = snapshot.GetMetadata().GetIndex(), snapshot.GetMetadata().GetConfState()
	}
	must(n.storage.Append(entries))
	before, _, err := n.storage.InitialState()
	must(err)
	if raft.IsEmptyHardState(state) {
		state = before
	}
	must(n.storage.SetHardState(state))
	if raft.MustSync(state, before, len(entries)) {
		n.synced = state
	}
}

func (n *node) apply(entries []*pb.Entry) {
	for _, entry := range entries {
		n.applied = entry.GetIndex()
		switch entry.GetType() {
		case pb.EntryConfChange:
			change := &pb.ConfChange{}
			must(proto.Unmarshal(entry.GetData(), change))
			isVetoed := n.has["veto"] && entry.GetTerm() > 1 && n.applied%3 == 0
			if isVetoed && n.applied%2 == 0 {
				continue
			}
			if isVetoed {
				change.NodeId = new(raft.None)
			}
			n.members = n.raw.ApplyConfChange(change)
		case pb.EntryConfChangeV2:
			change := &pb.ConfChangeV2{}
			must(proto.Unmarshal(entry.GetData(), change))
			n.members = n.raw.ApplyConfChange(change)
		}
	}
}

// compact takes a snapshot of what has been applied, and discards all but a few of the entries that it covers.
func (n *node) compact() {
	state, _, err := n.storage.InitialState()
	must(err)
	if n.applied > state.GetCommit() {
		return
	}
	if _, err := n.storage.CreateSnapshot(n.applied, n.members, nil); err == nil {
		_ = n.storage.Compact(n.applied - min(n.applied, uint64(n.rng.Intn(3)))) // fails if it is already compacted
	}
}

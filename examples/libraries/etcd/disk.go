package main

import (
	"fmt"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"upheld"
)

// disk is the library's storage. It keeps everything in memory, and copies each change to the simulated disk.
type disk struct {
	*raft.MemoryStorage
	env  *upheld.Env
	hard *pb.HardState
}

func entryKey(index uint64) string { return fmt.Sprint("log/", index) }

// openDisk restores what the node had synced before it crashed. An empty disk begins with the given snapshot.
func openDisk(env *upheld.Env, snapshot *pb.Snapshot) *disk {
	d := &disk{MemoryStorage: raft.NewMemoryStorage(), env: env, hard: &pb.HardState{}}
	env.Load("snapshot", &snapshot)
	check(d.ApplySnapshot(snapshot))
	env.Load("hard_state", &d.hard)
	check(d.SetHardState(d.hard))
	terms := []uint64{}
	for index := d.snapshotIndex() + 1; ; index++ {
		entry := &pb.Entry{}
		if !env.Load(entryKey(index), &entry) {
			break
		}
		check(d.Append([]*pb.Entry{entry}))
		terms = append(terms, entry.GetTerm())
	}
	var vote any
	if d.hard.GetVote() != raft.None {
		vote = address(d.hard.GetVote())
	}
	env.Note("restored", d.hard.GetTerm(), vote, terms, d.snapshotIndex())
	return d
}

func (d *disk) snapshotIndex() uint64 { return must(d.FirstIndex()) - 1 }

// save makes the snapshot, entries and hard state of a Ready durable. A new commit index alone needs no sync.
func (d *disk) save(ready raft.Ready) {
	hasSnapshot := !raft.IsEmptySnap(ready.Snapshot)
	if hasSnapshot {
		d.eraseEntries(must(d.FirstIndex()), must(d.LastIndex()))
		d.env.Store("snapshot", ready.Snapshot)
		check(d.ApplySnapshot(ready.Snapshot))
	}
	if len(ready.Entries) > 0 {
		d.eraseEntries(ready.Entries[0].GetIndex(), must(d.LastIndex()))
		for _, entry := range ready.Entries {
			d.env.Store(entryKey(entry.GetIndex()), entry)
		}
		check(d.Append(ready.Entries))
	}
	if !raft.IsEmptyHardState(ready.HardState) {
		d.hard = ready.HardState
		d.env.Store("hard_state", d.hard)
	}
	if ready.MustSync || hasSnapshot {
		d.env.Sync()
	}
}

// compact replaces the entries up to the index with a snapshot. The next sync makes both changes durable at once.
func (d *disk) compact(index uint64, members *pb.ConfState, data []byte) {
	d.env.Store("snapshot", must(d.CreateSnapshot(index, members, data)))
	d.eraseEntries(must(d.FirstIndex()), index)
	check(d.Compact(index))
}

func (d *disk) eraseEntries(first, last uint64) {
	for index := first; index <= last; index++ {
		d.env.Erase(entryKey(index))
	}
}

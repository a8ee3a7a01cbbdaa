package main

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"upheld/sim"
)

// disk is a raft.StableStore, CommitTrackingLogStore and SnapshotStore. It reports what it has saved.
// It needs no lock, because the simulator does not switch goroutines at plain memory accesses or at effects.
type disk struct {
	values    map[string]string
	log       map[uint64]raft.Log
	commit    uint64 // Only with RestoreCommittedLogs.
	newest    snapshot
	snapshots map[string]snapshot // All those of this start, by ID, because the library also opens outdated ones.
}

type snapshot struct {
	Meta raft.SnapshotMeta
	Data string
}

func openDisk() *disk {
	d := &disk{values: map[string]string{"CurrentTerm": "1"}, log: map[uint64]raft.Log{}}
	sim.Load("values", &d.values)
	sim.Load("commit", &d.commit)
	sim.Load("snapshot", &d.newest)
	d.snapshots = map[string]snapshot{d.newest.Meta.ID: d.newest}
	for _, key := range sim.Keys() {
		var entry raft.Log
		if strings.HasPrefix(key, "log/") && sim.Load(key, &entry) {
			d.log[entry.Index] = entry
		}
	}
	if len(sim.Keys()) == 0 {
		d.bootstrap()
	}
	restored := d.describeLog(0)
	restored["term"], _ = d.GetUint64([]byte("CurrentTerm"))
	restored["vote"] = nil
	restored["leader"] = nil
	if d.values["LastVoteTerm"] == d.values["CurrentTerm"] {
		restored["vote"] = d.values["LastVoteCand"]
	}
	sim.Emit("report", restored)
	return d
}

// bootstrap has the result of raft.BootstrapCluster, which does not recover from a crash between its two writes.
func (d *disk) bootstrap() {
	var members raft.Configuration
	for _, peer := range sim.Peers {
		members.Servers = append(members.Servers, raft.Server{ID: id(peer), Address: address(peer)})
	}
	d.log[1] = raft.Log{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(members)}
	sim.Store(logKey(1), d.log[1])
}

// describeLog returns the report of the snapshot, and of the entries after it from the index first on.
func (d *disk) describeLog(first uint64) map[string]any {
	covered := d.newest.Meta
	first = max(first, covered.Index+1)
	entries := [][]any{}
	for entry := d.log[first]; entry.Index != 0; entry = d.log[entry.Index+1] {
		command := ""
		if entry.Type == raft.LogCommand {
			command = string(entry.Data)
		}
		entries = append(entries, []any{entry.Term, command})
	}
	return map[string]any{"snapshot": []uint64{covered.Index, covered.Term}, "first_index": first, "entries": entries}
}

// waitForDisk sometimes lets the other goroutines act while a write is in progress.
func waitForDisk() {
	if rand.N(4) == 0 {
		time.Sleep(rand.N(5 * time.Millisecond))
	}
}

func logKey(index uint64) string { return "log/" + strconv.FormatUint(index, 10) }

func (d *disk) Set(key, value []byte) error {
	waitForDisk()
	d.values[string(key)] = string(value)
	sim.Store("values", d.values)
	sim.Sync()
	term, err := d.GetUint64([]byte("CurrentTerm"))
	report := map[string]any{"term": term}
	if string(key) == "LastVoteCand" { // The library writes the term of a vote first.
		report["vote"] = string(value)
	}
	sim.Emit("report", report)
	return err
}

func (d *disk) Get(key []byte) ([]byte, error) {
	if value, exists := d.values[string(key)]; exists {
		return []byte(value), nil
	}
	return nil, nil
}

func (d *disk) SetUint64(key []byte, value uint64) error {
	return d.Set(key, []byte(strconv.FormatUint(value, 10)))
}

func (d *disk) GetUint64(key []byte) (uint64, error) {
	if value, exists := d.values[string(key)]; exists {
		return strconv.ParseUint(value, 10, 64)
	}
	return 0, nil
}

func (d *disk) FirstIndex() (uint64, error) {
	first, err := d.LastIndex()
	for index := range d.log {
		first = min(first, index)
	}
	return first, err
}

func (d *disk) LastIndex() (last uint64, err error) {
	for index := range d.log {
		last = max(last, index)
	}
	return last, nil
}

func (d *disk) GetLog(index uint64, target *raft.Log) error {
	entry, exists := d.log[index]
	if !exists {
		return raft.ErrLogNotFound
	}
	*target = entry
	return nil
}

func (d *disk) StoreLog(entry *raft.Log) error { return d.StoreLogs([]*raft.Log{entry}) }

func (d *disk) StoreLogs(entries []*raft.Log) error {
	waitForDisk()
	for _, entry := range entries {
		d.log[entry.Index] = *entry
		sim.Store(logKey(entry.Index), entry)
	}
	if d.commit > 0 {
		sim.Store("commit", d.commit) // It comes last, so that a crash cannot keep it without the entries.
	}
	sim.Sync()
	sim.Emit("report", d.describeLog(entries[0].Index))
	return nil
}

func (d *disk) StageCommitIndex(index uint64) error {
	d.commit = index
	return nil
}

func (d *disk) GetCommitIndex() (uint64, error) { return d.commit, nil }

func (d *disk) DeleteRange(first, last uint64) error {
	waitForDisk()
	for index := first; index <= last; index++ {
		delete(d.log, index)
		sim.Erase(logKey(index))
	}
	sim.Sync()
	sim.Emit("report", d.describeLog(first))
	return nil
}

func (d *disk) List() ([]*raft.SnapshotMeta, error) {
	if meta := d.newest.Meta; meta.Index > 0 {
		return []*raft.SnapshotMeta{&meta}, nil
	}
	return nil, nil
}

func (d *disk) Open(name string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	saved := d.snapshots[name]
	return &saved.Meta, io.NopCloser(strings.NewReader(saved.Data)), nil
}

func (d *disk) Create(
	version raft.SnapshotVersion, index, term uint64, members raft.Configuration, membersIndex uint64, _ raft.Transport,
) (raft.SnapshotSink, error) {
	meta := raft.SnapshotMeta{Version: version, ID: fmt.Sprint(term, "-", index), Index: index, Term: term}
	meta.Configuration, meta.ConfigurationIndex = members, membersIndex
	return &sink{disk: d, meta: meta}, nil
}

// sink is a raft.SnapshotSink.
type sink struct {
	bytes.Buffer
	disk *disk
	meta raft.SnapshotMeta
}

func (s *sink) ID() string    { return s.meta.ID }
func (s *sink) Cancel() error { return nil }

func (s *sink) Close() error {
	waitForDisk()
	s.meta.Size = int64(s.Len())
	saved := snapshot{s.meta, s.String()}
	s.disk.snapshots[s.ID()] = saved
	if s.meta.Index > s.disk.newest.Meta.Index {
		s.disk.newest = saved
		sim.Store("snapshot", saved)
		sim.Sync()
		sim.Emit("report", s.disk.describeLog(0))
	}
	return nil
}

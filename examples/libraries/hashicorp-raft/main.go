// hashicorp/raft on the log interface: upheld conform raft --bin examples/libraries/hashicorp-raft
//
// The library runs unchanged, with its own goroutines and timers. It gets a transport, stores and a state machine.
// With its default of 10,240 trailing entries, no run is long enough for a leader to send a snapshot. With
// --bin "examples/libraries/hashicorp-raft -trailing-logs 1" leaders do, and release 1.8.0 is refuted.
// It is also refuted with -restore-committed-logs.
package main

import (
	"flag"
	"io"
	"time"

	"github.com/hashicorp/raft"

	"upheld/sim"
)

var node *raft.Raft

func main() {
	config := raft.DefaultConfig()
	flag.Uint64Var(&config.TrailingLogs, "trailing-logs", config.TrailingLogs, "the entries that stay after a snapshot")
	flag.BoolVar(&config.RestoreCommittedLogs, "restore-committed-logs", false, "apply committed entries at a start")
	flag.Parse()
	features := []string{"leadership-transfer"}
	if config.TrailingLogs < raft.DefaultConfig().TrailingLogs {
		features = append(features, "snapshots")
	}
	sim.Start(sim.Description{
		"log":      map[string]bool{"persists": true, "applies": true, "compacts": true},
		"features": features,
		"settings": map[string]any{
			"election_min_ns": config.HeartbeatTimeout,
			"election_max_ns": 3 * config.HeartbeatTimeout, // A follower checks its last contact every 1 to 2 timeouts.
			"heartbeat_ns":    config.HeartbeatTimeout / 5,
			"snapshot_every":  10,
			"batch":           config.MaxAppendEntries,
			"pre_votes":       true,
			"buffers_applies": false,
			"lease_percent":   50,
		},
		"ranges": map[string][]any{
			"batch":           {2, 64},
			"buffers_applies": {false, true},
			"lease_percent":   {50, 100}, // Of the heartbeat timeout. The library refuses a longer lease.
			"pre_votes":       {false, true},
			"snapshot_every":  {1, 3, 10},
		},
	})
	configure(config)

	disk, service := openDisk(), &machine{captured: make(chan capture, 1)}
	network := &transport{calls: make(chan raft.RPC), timeout: config.HeartbeatTimeout}
	var err error
	if node, err = raft.NewRaft(config, service, disk, disk, disk, network); err != nil {
		panic(err)
	}
	node.RegisterObserver(raft.NewObserver(nil, false, reportLeader))
	sim.BeforeSend, sim.OnIdle = reportCommit, reportCommit

	received := map[int64]bool{} // The library expects TCP, which does not duplicate a call.
	for {
		event := sim.Receive()
		switch event.Kind {
		case "call":
			if !received[event.CallID] {
				received[event.CallID] = true
				go network.serve(event)
			}
		case "propose":
			go propose(event)
		case "transfer":
			transfer(event)
		case "snapshot":
			var contents capture
			event.Decode(&contents)
			service.captured <- contents
		}
	}
}

func configure(config *raft.Config) {
	var timeout, leasePercent time.Duration
	var preVotes bool
	sim.Setting("election_min_ns", &timeout)
	sim.Setting("pre_votes", &preVotes)
	sim.Setting("lease_percent", &leasePercent)
	sim.Setting("buffers_applies", &config.BatchApplyCh)
	sim.Setting("batch", &config.MaxAppendEntries)
	sim.Setting("snapshot_every", &config.SnapshotThreshold)
	config.LocalID, config.LogLevel, config.PreVoteDisabled = raft.ServerID(sim.ID), "off", !preVotes
	config.HeartbeatTimeout, config.ElectionTimeout = timeout, timeout
	config.LeaderLeaseTimeout = timeout * leasePercent / 100
	config.CommitTimeout, config.SnapshotInterval = timeout/2, timeout
}

func propose(event sim.Event) {
	var proposal struct{ Command string }
	event.Decode(&proposal)
	if node.Apply([]byte(proposal.Command), 0).Error() != nil {
		_, leader := node.LeaderWithID()
		sim.Emit("refuse", proposal.Command, leader)
	}
}

// transfer does not wait for the result, because upheld repeats the request until the target reports itself as leader.
func transfer(event sim.Event) {
	var target struct{ Node string }
	event.Decode(&target)
	node.LeadershipTransferToServer(id(target.Node), address(target.Node))
}

var reportedCommit uint64

func reportCommit() {
	if index := node.CommitIndex(); index != reportedCommit {
		reportedCommit = index
		sim.Emit("report", map[string]any{"commit": index})
	}
}

// reportLeader is the filter of an observer. Unlike the reader of a channel, it runs before the library goes on.
func reportLeader(observation *raft.Observation) bool {
	if change, ok := observation.Data.(raft.LeaderObservation); ok {
		sim.Emit("report", map[string]any{"leader": change.LeaderID})
	}
	return false
}

// machine is a raft.FSM that passes everything on to upheld's key-value store.
type machine struct{ captured chan capture }

func (*machine) Apply(entry *raft.Log) any {
	reportCommit()
	sim.Emit("apply", entry.Index, string(entry.Data))
	return nil
}

func (m *machine) Snapshot() (raft.FSMSnapshot, error) {
	sim.Emit("capture")
	return <-m.captured, nil
}

func (*machine) Restore(source io.ReadCloser) error {
	data, err := io.ReadAll(source)
	if err == nil {
		sim.Emit("load", string(data))
	}
	return err
}

// capture is a raft.FSMSnapshot.
type capture struct{ Data string }

func (c capture) Persist(sink raft.SnapshotSink) error {
	_, err := io.WriteString(sink, c.Data)
	return err
}

func (capture) Release() {}

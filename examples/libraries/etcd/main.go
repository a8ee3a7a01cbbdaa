// A key-value store on etcd's Raft library, with ReadIndex, snapshots, pre-vote and membership changes:
//
//	upheld conform raft --bin examples/libraries/etcd
//
// node.go drives the library, disk.go saves and restores its state, and store.go is the state machine.
package main

import (
	"strconv"
	"time"

	"go.etcd.io/raft/v3"

	"upheld"
)

const (
	tick          = 50 * time.Millisecond
	electionTicks = 3 // The library draws each timeout from this to twice as many.
)

func main() {
	upheld.ServeNodes(upheld.Description{
		Features: []string{"cas", "delete", "exactly-once", "snapshots", "membership", "pre-vote", "partial-partitions"},
		Settings: map[string]any{
			"heartbeat_ns":    tick,
			"election_min_ns": electionTicks * tick,
			"election_max_ns": 2 * electionTicks * tick,
		},
		Ranges: map[string][]any{"pre_vote": {true, false}, "check_quorum": {true, false}, "message_bytes": {1, 4096}},
	}, start)
}

// raftID returns the library's number for an address such as "n1".
func raftID(address string) uint64 { return must(strconv.ParseUint(address[1:], 10, 64)) }

// address is the inverse of raftID. It returns "" for no node.
func address(id uint64) string {
	if id == raft.None {
		return ""
	}
	return "n" + strconv.FormatUint(id, 10)
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

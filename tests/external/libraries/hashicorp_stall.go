// Shows without upheld that a connected majority of hashicorp/raft can stop committing. The argument is TrailingLogs.
//
// A deposed leader has uncommitted entries beyond the index of the new leader's snapshot. It installs the snapshot and
// keeps them. It then looks up the previous entry of each AppendEntries in its log, not in the snapshot, and refuses.
// The leader has compacted the earlier entries, so it sends the same snapshot again, forever.
package main

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

type server struct {
	*raft.Raft
	transport *raft.InmemTransport
}

var installed atomic.Int64

type machine struct{}

func (machine) Apply(*raft.Log) any                  { return nil }
func (machine) Snapshot() (raft.FSMSnapshot, error)  { return machine{}, nil }
func (machine) Persist(sink raft.SnapshotSink) error { return sink.Close() }
func (machine) Release()                             {}
func (machine) Restore(io.ReadCloser) error {
	installed.Add(1)
	return nil
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func start(trailingLogs uint64) (servers []server) {
	members := raft.Configuration{Servers: []raft.Server{{ID: "a", Address: "a"}, {ID: "b", Address: "b"}, {ID: "c", Address: "c"}}}
	for _, member := range members.Servers {
		config, store := raft.DefaultConfig(), raft.NewInmemStore()
		config.LocalID, config.LogLevel, config.TrailingLogs = member.ID, "off", trailingLogs
		_, transport := raft.NewInmemTransport(member.Address)
		node, err := raft.NewRaft(config, machine{}, store, store, raft.NewInmemSnapshotStore(), transport)
		check(err)
		check(node.BootstrapCluster(members).Error())
		servers = append(servers, server{node, transport})
	}
	return servers
}

// connectOnly connects the servers of a group to each other, and isolates the rest.
func connectOnly(all []server, group ...server) {
	for _, from := range all {
		for _, to := range all {
			if slices.Contains(group, from) && slices.Contains(group, to) {
				from.transport.Connect(to.transport.LocalAddr(), to.transport)
			} else {
				from.transport.Disconnect(to.transport.LocalAddr())
			}
		}
	}
}

// commit returns the server that has committed an entry.
func commit(servers ...server) server {
	for ; ; time.Sleep(10 * time.Millisecond) {
		for _, each := range servers {
			if each.Apply(nil, 0).Error() == nil {
				return each
			}
		}
	}
}

func main() {
	trailingLogs, err := strconv.ParseUint(os.Args[1], 10, 64)
	check(err)
	all := start(trailingLogs)
	connectOnly(all, all...)
	deposed := commit(all...)

	others := slices.DeleteFunc(slices.Clone(all), func(each server) bool { return each == deposed })
	connectOnly(all, others...)
	for range 10 {
		deposed.Apply(nil, 0)
	}
	commit(others...)
	leader := commit(others...)
	check(leader.Snapshot().Error())

	connectOnly(all, leader, deposed)
	time.AfterFunc(15*time.Second, func() {
		fmt.Println("stalled after installing", installed.Load(), "snapshots")
		os.Exit(0)
	})
	commit(leader, deposed)
	fmt.Println("committed")
}

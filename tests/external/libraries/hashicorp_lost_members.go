// Shows without upheld that hashicorp/raft forgets its members in a restart. The argument is RestoreCommittedLogs.
//
// With that option, NewRaft looks for configurations only after the saved commit index. It thus misses those that are
// committed but not yet in a snapshot. The node then has no members, or the outdated ones of its snapshot.
package main

import (
	"fmt"
	"os"
	"strconv"
	"time"

	"github.com/hashicorp/raft"
)

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func main() {
	restores, err := strconv.ParseBool(os.Args[1])
	check(err)
	config := raft.DefaultConfig()
	config.LocalID = "a"
	config.LogLevel = "off"
	config.RestoreCommittedLogs = restores
	store := raft.NewInmemCommitTrackingStore()
	start := func() *raft.Raft {
		_, transport := raft.NewInmemTransport("a")
		node, err := raft.NewRaft(config, &raft.MockFSM{}, store, store, raft.NewInmemSnapshotStore(), transport)
		check(err)
		return node
	}

	node := start()
	check(node.BootstrapCluster(raft.Configuration{Servers: []raft.Server{{ID: "a", Address: "a"}}}).Error())
	<-node.LeaderCh()
	for range 2 { // The second entry saves the commit index of the first.
		check(node.Apply(nil, 0).Error())
	}
	check(node.Shutdown().Error())

	node = start()
	members := len(node.GetConfiguration().Configuration().Servers)
	select {
	case <-node.LeaderCh():
		fmt.Println("elected, members:", members)
	case <-time.After(10 * time.Second):
		fmt.Println("no leader, members:", members)
	}
}

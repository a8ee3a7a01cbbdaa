// Command recorder runs a cluster of etcd's Raft library under seeded faults and writes its trace to standard output.
//
//	go run -tags with_tla . -seed 1 -steps 1500 -features prevote,restart,compact
//
// Without -features, the seed chooses them. The same arguments always give the same trace.
package main

import (
	"bufio"
	cryptorand "crypto/rand"
	"encoding/json"
	"flag"
	"log"
	"math/rand"
	"os"
	"slices"
	"strings"

	"go.etcd.io/raft/v3"
)

var featureNames = []string{
	"prevote",   // Config.PreVote
	"quorum",    // Config.CheckQuorum
	"restart",   // crashes, which lose what was not written
	"compact",   // snapshots and log compaction
	"loss",      // partitions, and lost, duplicated and reordered messages
	"transfer",  // leadership transfer
	"read",      // ReadIndex and ForgetLeader
	"members",   // single-server membership changes
	"learners",  // learners among those changes, and in an initial ConfState
	"veto",      // the application cancels or skips some membership changes
	"batch",     // several inputs per Ready, and several entries per proposal
	"limits",    // small limits on messages, entries in flight and uncommitted entries
	"async",     // Config.AsyncStorageWrites
	"confstate", // start from a snapshot with a ConfState, not by Bootstrap
	"ids",       // random 64-bit node IDs
}

type traceWriter struct{ encoder *json.Encoder }

func (w traceWriter) TraceEvent(event *raft.TracingEvent) {
	must(w.encoder.Encode(map[string]any{"event": event}))
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func main() {
	seed := flag.Int64("seed", 1, "random seed")
	steps := flag.Int("steps", 1500, "number of scheduler steps")
	nodes := flag.Int("nodes", 0, "number of founders; by default the seed chooses 1 to 5")
	names := flag.String("features", "random", "comma-separated: random, joint, "+strings.Join(featureNames, ", "))
	flag.Parse()
	if !raft.StateTraceDeployed {
		log.Fatal("build with -tags with_tla")
	}

	rng := rand.New(rand.NewSource(*seed))
	cryptorand.Reader = rand.New(rand.NewSource(*seed)) // the library draws its election timeouts from it
	features := map[string]bool{}
	for _, name := range strings.FieldsFunc(*names, func(r rune) bool { return r == ',' }) {
		if name != "random" && name != "joint" && !slices.Contains(featureNames, name) {
			log.Fatalf("unknown feature %q", name)
		}
		features[name] = true
	}
	for _, name := range featureNames {
		if features["random"] && rng.Intn(2) == 0 {
			features[name] = true
		}
	}
	if *nodes == 0 {
		*nodes = []int{1, 2, 3, 3, 3, 4, 5}[rng.Intn(7)]
	}

	out := bufio.NewWriter(os.Stdout)
	defer out.Flush() // also when the library panics
	c := newCluster(rng, features, *nodes, traceWriter{json.NewEncoder(out)})
	for range *steps {
		c.step()
	}
}

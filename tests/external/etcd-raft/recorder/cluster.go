package main

import (
	"math/rand"
	"slices"
	"strconv"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

const nodesMax = 7

// A cluster holds the nodes and the network, and chooses what happens next.
type cluster struct {
	rng      *rand.Rand
	has      map[string]bool
	tracer   raft.TraceLogger
	nodes    []*node
	founders []raft.Peer
	network  []*pb.Message
	isolated map[uint64]bool
	requests int

	stepsDownOnRemoval bool
	sendsBeforeWriting bool // a leader sends its entries while it writes them
}

func newCluster(rng *rand.Rand, features map[string]bool, size int, tracer raft.TraceLogger) *cluster {
	c := &cluster{rng: rng, has: features, tracer: tracer}
	c.stepsDownOnRemoval, c.sendsBeforeWriting = c.oneIn(2), c.oneIn(2)
	members := &pb.ConfState{}
	for range size {
		members.Voters = append(members.Voters, c.addNode().id)
	}
	if c.has["confstate"] {
		if c.has["learners"] {
			members.Learners = []uint64{c.addNode().id}
		}
		index, term := uint64(1+rng.Intn(10)), uint64(1+rng.Intn(3))
		for _, n := range c.nodes {
			metadata := &pb.SnapshotMetadata{Index: &index, Term: &term, ConfState: members}
			must(n.storage.ApplySnapshot(&pb.Snapshot{Metadata: metadata}))
			if term > 1 {
				must(n.storage.SetHardState(&pb.HardState{Term: &term, Commit: &index}))
			}
		}
	} else {
		for _, id := range members.Voters {
			c.founders = append(c.founders, raft.Peer{ID: id})
		}
	}
	for _, n := range c.nodes {
		n.start()
		n.work()
	}
	return c
}

func (c *cluster) oneIn(n int) bool { return c.rng.Intn(n) == 0 }

func (c *cluster) anyNode() *node { return c.nodes[c.rng.Intn(len(c.nodes))] }

func (c *cluster) node(id uint64) *node {
	return c.nodes[slices.IndexFunc(c.nodes, func(n *node) bool { return n.id == id })]
}

func (c *cluster) addNode() *node {
	n := &node{cluster: c, id: uint64(len(c.nodes) + 1), storage: raft.NewMemoryStorage()}
	if c.has["ids"] {
		n.id = c.rng.Uint64()
	}
	c.nodes = append(c.nodes, n)
	return n
}

// step gives one input to one node. The library may refuse a request, so those errors are ignored.
func (c *cluster) step() {
	n := c.anyNode()
	switch x := c.rng.Intn(200); {
	case x < 10:
		c.propose(n)
	case x < 12 && c.has["restart"]:
		n.start()
	case x >= 12 && x < 24 && c.has["compact"]:
		n.compact()
	case x == 24 && c.has["loss"]:
		c.isolated = map[uint64]bool{}
		for range c.rng.Intn(3) {
			c.isolated[c.anyNode().id] = true
		}
	case x == 25 && c.has["transfer"]:
		n.raw.TransferLeader(c.anyNode().id)
	case x >= 26 && x < 29 && c.has["read"]:
		n.raw.ReadIndex(c.request())
	case x == 29 && c.has["read"]:
		_ = n.raw.ForgetLeader()
	case x >= 30 && x < 34 && (c.has["members"] || c.has["joint"]):
		c.changeMembers(n)
	case x >= 60 && len(c.network) > 0:
		n = c.deliver()
	default:
		n.raw.Tick()
	}
	if !c.has["batch"] || c.oneIn(2) {
		n.work()
	}
}

func (c *cluster) request() []byte {
	c.requests++
	return []byte(strconv.Itoa(c.requests))
}

func (c *cluster) propose(n *node) {
	entries := []*pb.Entry{{Data: c.request()}}
	for c.has["batch"] && c.oneIn(2) {
		entries = append(entries, &pb.Entry{Data: c.request()})
	}
	_ = n.raw.Step(&pb.Message{Type: pb.MsgProp.Enum(), From: &n.id, Entries: entries})
}

// changeMembers proposes a change. The first node always stays a voter, because the library panics without voters.
func (c *cluster) changeMembers(n *node) {
	kinds := []pb.ConfChangeType{pb.ConfChangeAddNode, pb.ConfChangeAddNode, pb.ConfChangeRemoveNode, pb.ConfChangeUpdateNode}
	if c.has["learners"] {
		kinds = append(kinds, pb.ConfChangeAddLearnerNode, pb.ConfChangeAddLearnerNode)
	}
	kind, subject := kinds[c.rng.Intn(len(kinds))], c.anyNode()
	if len(c.nodes) < nodesMax && kind != pb.ConfChangeRemoveNode && c.oneIn(3) {
		subject = c.addNode()
		subject.start()
	}
	if subject == c.nodes[0] {
		kind = pb.ConfChangeAddNode
	}
	if c.has["joint"] {
		changes := []*pb.ConfChangeSingle{{Type: &kind, NodeId: &subject.id}}
		_ = n.raw.ProposeConfChange(&pb.ConfChangeV2{Transition: pb.ConfChangeTransitionJointImplicit.Enum(), Changes: changes})
		return
	}
	_ = n.raw.ProposeConfChange(&pb.ConfChange{Type: &kind, NodeId: &subject.id})
}

// deliver takes a message from the network, and returns the node that was affected.
func (c *cluster) deliver() *node {
	position, lossy := 0, c.has["loss"]
	if lossy && c.oneIn(3) {
		position = c.rng.Intn(len(c.network))
	}
	m := c.network[position]
	c.network = slices.Delete(c.network, position, position+1)
	if lossy && c.oneIn(15) {
		c.network = append(c.network, proto.CloneOf(m))
	}
	from, to := c.node(m.GetFrom()), c.node(m.GetTo())
	if c.isolated[from.id] != c.isolated[to.id] || lossy && c.oneIn(15) {
		if m.GetType() == pb.MsgSnap {
			from.raw.ReportSnapshot(to.id, raft.SnapshotFailure)
		} else if c.oneIn(3) {
			from.raw.ReportUnreachable(to.id)
		}
		return from
	}
	_ = to.raw.Step(proto.CloneOf(m))
	if m.GetType() == pb.MsgSnap {
		from.raw.ReportSnapshot(to.id, raft.SnapshotFinish)
	}
	return to
}

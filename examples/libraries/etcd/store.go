package main

import (
	"encoding/json"
	"fmt"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"upheld"
)

// command is a request with its sender. It is the data of a log entry, or the context of a read or membership change.
type command struct {
	Client string `json:"client"`
	upheld.Request
}

func (c *command) encode() []byte { return must(json.Marshal(c)) }

func decodeCommand(data []byte) (c *command) {
	if len(data) > 0 {
		check(json.Unmarshal(data, &c))
	}
	return c
}

// commandOf returns the command of an entry, or nil for a no-op.
func commandOf(entry *pb.Entry) *command {
	if entry.GetType() != pb.EntryConfChange {
		return decodeCommand(entry.Data)
	}
	var change pb.ConfChange
	check(proto.Unmarshal(entry.Data, &change))
	return decodeCommand(change.Context)
}

// describe returns the command for a note, which is nil for a no-op.
func (c *command) describe() any {
	if c == nil {
		return nil
	}
	return fmt.Sprintf("%s/%d %s %s%s %v", c.Client, c.MsgID, c.Type, c.Key, c.Node, c.Value)
}

func (c *command) isMembership() bool { return c.Type == "join" || c.Type == "leave" }

func (c *command) confChange() *pb.ConfChange {
	kind := pb.ConfChangeAddNode
	if c.Type == "leave" {
		kind = pb.ConfChangeRemoveNode
	}
	return &pb.ConfChange{Type: new(kind), NodeId: new(raftID(c.Node)), Context: c.encode()}
}

// store is the replicated state machine. A snapshot holds it as JSON.
type store struct {
	Data         map[string]any     `json:"data"`
	Sessions     map[string]session `json:"sessions"`
	Members      []string           `json:"members"`
	MembersIndex uint64             `json:"members_index"`
}

// session is the last request of a client that was executed.
type session struct {
	MsgID  int64 `json:"msg_id"`
	Result any   `json:"result"`
}

func (s *store) isDuplicate(c *command) bool { return c.MsgID <= s.Sessions[c.Client].MsgID }

// needsChange reports whether the command asks for other members than the current ones.
func (s *store) needsChange(c *command) bool {
	return c.isMembership() && !s.isDuplicate(c) && slices.Contains(s.Members, c.Node) != (c.Type == "join")
}

func (s *store) execute(c *command) {
	var result any
	switch c.Type {
	case "put":
		s.Data[c.Key] = c.Value
	case "delete":
		delete(s.Data, c.Key)
	case "cas":
		matches := s.Data[c.Key] == c.Expected
		if result = matches; matches {
			s.Data[c.Key] = c.Value
		}
	}
	s.Sessions[c.Client] = session{c.MsgID, result}
}

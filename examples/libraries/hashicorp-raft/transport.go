package main

import (
	"bytes"
	"errors"
	"io"
	"time"

	"github.com/hashicorp/raft"

	"upheld/sim"
)

type (
	id      = raft.ServerID
	address = raft.ServerAddress
)

// transport is a raft.Transport with pre-votes. It has neither pipelining nor the optional fast path for heartbeats.
type transport struct {
	calls   chan raft.RPC
	timeout time.Duration
}

// envelope is a request with the contents of its snapshot, or a response with its error.
type envelope struct {
	Value    any
	Snapshot []byte `json:",omitempty"`
	Error    string `json:",omitempty"`
}

func (t *transport) call(to address, method string, request envelope, response any) error {
	reply := envelope{Value: response}
	if !sim.Call(string(to), method, request, &reply, t.timeout) {
		return errors.New("the call timed out")
	}
	if reply.Error != "" {
		return errors.New(reply.Error)
	}
	return nil
}

func (t *transport) serve(call sim.Event) {
	var request envelope
	switch call.Type {
	case "AppendEntries":
		request.Value = new(raft.AppendEntriesRequest)
	case "RequestVote":
		request.Value = new(raft.RequestVoteRequest)
	case "RequestPreVote":
		request.Value = new(raft.RequestPreVoteRequest)
	case "InstallSnapshot":
		request.Value = new(raft.InstallSnapshotRequest)
	case "TimeoutNow":
		request.Value = new(raft.TimeoutNowRequest)
	}
	call.Decode(&request)
	responses := make(chan raft.RPCResponse, 1)
	t.calls <- raft.RPC{Command: request.Value, Reader: bytes.NewReader(request.Snapshot), RespChan: responses}
	if response := <-responses; response.Error != nil {
		call.Reply(envelope{Error: response.Error.Error()})
	} else {
		call.Reply(envelope{Value: response.Response})
	}
}

func (t *transport) AppendEntries(_ id, to address, in *raft.AppendEntriesRequest, out *raft.AppendEntriesResponse) error {
	return t.call(to, "AppendEntries", envelope{Value: in}, out)
}

func (t *transport) RequestVote(_ id, to address, in *raft.RequestVoteRequest, out *raft.RequestVoteResponse) error {
	return t.call(to, "RequestVote", envelope{Value: in}, out)
}

func (t *transport) RequestPreVote(_ id, to address, in *raft.RequestPreVoteRequest, out *raft.RequestPreVoteResponse) error {
	return t.call(to, "RequestPreVote", envelope{Value: in}, out)
}

func (t *transport) TimeoutNow(_ id, to address, in *raft.TimeoutNowRequest, out *raft.TimeoutNowResponse) error {
	return t.call(to, "TimeoutNow", envelope{Value: in}, out)
}

func (t *transport) InstallSnapshot(
	_ id, to address, in *raft.InstallSnapshotRequest, out *raft.InstallSnapshotResponse, source io.Reader,
) error {
	data, err := io.ReadAll(source)
	if err != nil {
		return err
	}
	return t.call(to, "InstallSnapshot", envelope{Value: in, Snapshot: data}, out)
}

func (*transport) AppendEntriesPipeline(id, address) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

func (t *transport) Consumer() <-chan raft.RPC          { return t.calls }
func (*transport) SetHeartbeatHandler(func(raft.RPC))   {}
func (*transport) LocalAddr() address                   { return address(sim.ID) }
func (*transport) EncodePeer(_ id, peer address) []byte { return []byte(peer) }
func (*transport) DecodePeer(data []byte) address       { return address(data) }

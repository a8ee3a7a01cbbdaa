package upheld

// This file has the log interface of the suite raft, for a library that leaves I/O to its caller.
// docs/suites/raft-log.md describes it.

import (
	"crypto/rand"
	"encoding/json"
	"strconv"
)

// Duties lists the jobs that a log does itself.
type Duties struct {
	Persists bool `json:"persists"` // It calls Store and Sync. Otherwise upheld saves the reports; see Env.Saved.
	Applies  bool `json:"applies"`  // It calls Apply and LoadSnapshot. Otherwise upheld applies the entries up to "commit".
	Reads    bool `json:"reads"`    // It has OnRead. Otherwise reads are proposals.
	Compacts bool `json:"compacts"` // It calls Capture when it wants a snapshot.
}

// Log is a Raft without a state machine or clients. Depending on its description, it needs these methods too:
//
//	OnTick()                              with the setting tick_ns
//	OnTimer(name string)                  if it sets timers
//	OnRead(context []byte)                with Duties.Reads
//	OnChange(node string, joins bool)     with the feature membership
//	OnTransfer(node string)               with the feature leadership-transfer
//	OnSnapshot(index uint64, data []byte) with the feature snapshots
type Log interface {
	OnMessage(from string, message Message)
	OnPropose(command []byte)
	// Flush is called after the start and after every handler, to save, report and send what the library has produced.
	Flush()
}

// ServeLog answers events until the input ends. It calls start whenever a node starts or restarts.
// Libraries seldom take a random number generator, so it makes crypto/rand draw from the current node's.
func ServeLog(description Description, duties Duties, start func(*Env) Log) {
	rand.Reader = seededReader{}
	hello := struct {
		Description
		Log Duties `json:"log"`
	}{description, duties}
	serveNodes(hello, start, func(log Log, e *event) {
		switch e.Event {
		case "propose":
			log.OnPropose([]byte(e.Command))
		case "tick":
			log.(interface{ OnTick() }).OnTick()
		case "timer":
			log.(interface{ OnTimer(string) }).OnTimer(e.Name)
		case "read":
			log.(interface{ OnRead([]byte) }).OnRead([]byte(e.Context))
		case "change":
			log.(interface{ OnChange(string, bool) }).OnChange(e.Node, e.Joins)
		case "transfer":
			log.(interface{ OnTransfer(string) }).OnTransfer(e.Node)
		case "snapshot":
			log.(interface{ OnSnapshot(uint64, []byte) }).OnSnapshot(e.Index, []byte(e.Data))
		default:
			panic("unknown event " + e.Event + "; ServeLog needs the suite raft")
		}
	}, Log.Flush)
}

type seededReader struct{}

func (seededReader) Read(buffer []byte) (int, error) {
	for i := range buffer {
		buffer[i] = byte(activeEnv.Rand.Uint32())
	}
	return len(buffer), nil
}

// Entry is an entry of the log. One of the library's own, such as a no-op or a membership change, has no command.
type Entry struct {
	Term    uint64
	Command string
}

func (e Entry) MarshalJSON() ([]byte, error) { return encode([]any{e.Term, e.Command}), nil }

func (e *Entry) UnmarshalJSON(data []byte) error {
	return json.Unmarshal(data, &[]any{&e.Term, &e.Command})
}

// Snapshot has the index and the term of its last entry, and the data that upheld gave to OnSnapshot on some node.
type Snapshot struct {
	Index, Term uint64
	Data        string
}

func (s Snapshot) MarshalJSON() ([]byte, error) { return encode([]any{s.Index, s.Term, s.Data}), nil }

func (s *Snapshot) UnmarshalJSON(data []byte) error {
	return json.Unmarshal(data, &[]any{&s.Index, &s.Term, &s.Data})
}

// SavedLog is the state that upheld has saved for a log without Duties.Persists.
type SavedLog struct {
	Term     uint64
	Vote     string
	Snapshot Snapshot
	Entries  []Entry
}

// Saved returns the state with which the node starts.
func (env *Env) Saved() (saved SavedLog) {
	decode(env.saved, &saved)
	return saved
}

// State has any of the keys term, vote, leader, snapshot, entries, first_index, commit, match, members and members_index.
type State map[string]any

// Report reports the state, after its sync and before the messages that reveal it. An omitted key is unchanged.
func (env *Env) Report(state State) { env.emit("report", state) }

// Refuse redirects the client of a command, or that of a read's context.
func (env *Env) Refuse(request []byte) { env.emit("refuse", string(request)) }

// Readable has a read answered as soon as the entry at the index is applied.
func (env *Env) Readable(context []byte, index uint64) { env.emit("readable", string(context), index) }

// Apply delivers a committed entry to the store.
func (env *Env) Apply(index uint64, command []byte) { env.emit("apply", index, string(command)) }

// LoadSnapshot replaces the store with a snapshot.
func (env *Env) LoadSnapshot(data []byte) { env.emit("load", string(data)) }

// Capture has OnSnapshot called after this handler, with the store as it is now.
func (env *Env) Capture() { env.emit("capture") }

// Number returns the number in an address such as "n1", for a library that numbers its nodes.
func Number(address string) uint64 { return Must(strconv.ParseUint(address[1:], 10, 64)) }

// Address is the inverse of Number. It returns "" for 0, which stands for no node.
func Address(number uint64) string {
	if number == 0 {
		return ""
	}
	return "n" + strconv.FormatUint(number, 10)
}

// Map converts each item. The result is never nil, which would be sent as null.
func Map[From, To any](items []From, convert func(From) To) []To {
	converted := make([]To, len(items))
	for i, item := range items {
		converted[i] = convert(item)
	}
	return converted
}

// Check crashes the node if there is an error, which refutes no_exceptions.
func Check(err error) {
	if err != nil {
		panic(err)
	}
}

// Must returns the value, after a Check of the error.
func Must[T any](value T, err error) T {
	Check(err)
	return value
}

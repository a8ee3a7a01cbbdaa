package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"

	"github.com/anishathalye/porcupine"
)

// line is an event as upheld writes it, or the header.
type line struct {
	Upheld  int    `json:"upheld"`
	Initial any    `json:"initial"`
	Process any    `json:"process"`
	Type    string `json:"type"`
	F       string `json:"f"`
	Key     any    `json:"key"`
	Value   any    `json:"value"`
}

// history is the input for Porcupine.
type history struct {
	model  porcupine.Model
	events []porcupine.Event
}

// datum is an argument or a result. number is its interned id (0 for null); the other fields hold it by type. The parts
// of a map are sorted by key.
type datum struct {
	number  int
	integer int
	text    string
	no      bool
	parts   []datum
}

// call is an invocation.
type call struct {
	datum
	action  string
	key     int
	process int
}

// reader interns values and pairs invocations with completions.
type reader struct {
	numbers   map[any]int
	open      map[any]int
	pending   []int
	reads     []bool
	onlyReads map[string]bool
	failed    map[int]bool
	events    []porcupine.Event
}

func read(path, name string) (*history, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	r := reader{numbers: map[any]int{nil: 0}, open: map[any]int{}, failed: map[int]bool{}}
	r.onlyReads = map[string]bool{"read": true, "peek": true, "count": true, "contains": true, "get": name != "lru-cache"}
	lines := bufio.NewScanner(file)
	lines.Buffer(nil, 1<<26)
	initial, next := datum{}, 0
	for lines.Scan() {
		var each line
		if err := json.Unmarshal(lines.Bytes(), &each); err != nil {
			return nil, err
		}
		if each.Upheld != 0 {
			initial = r.datum(each.Initial)
			continue
		}
		next = r.add(each, next)
	}
	model, known := models[name]
	if !known {
		return nil, fmt.Errorf("%s: there is no model %q here", path, name)
	}
	return &history{model(initial), r.finished()}, lines.Err()
}

// add records an event and returns the id of the next operation.
func (r *reader) add(each line, next int) int {
	process := each.Process
	if each.Type == "invoke" {
		r.reads = append(r.reads, r.onlyReads[each.F])
		r.open[process] = next
		r.events = append(r.events, porcupine.Event{Kind: porcupine.CallEvent, Id: next, Value: r.call(each)})
		return next + 1
	}
	id := r.open[process]
	delete(r.open, process)
	switch each.Type {
	case "ok":
		answer := r.datum(each.Value)
		r.events = append(r.events, porcupine.Event{Kind: porcupine.ReturnEvent, Id: id, Value: &answer})
	case "fail":
		r.failed[id] = true
	default:
		r.pending = append(r.pending, id)
	}
	return next
}

// finished drops failed operations and pending reads. Other pending operations return at the end, with any result.
func (r *reader) finished() []porcupine.Event {
	for _, id := range r.open {
		r.pending = append(r.pending, id)
	}
	r.pending = slices.DeleteFunc(r.pending, func(id int) bool {
		r.failed[id] = r.reads[id]
		return r.reads[id]
	})
	kept := r.events[:0]
	for _, event := range r.events {
		if !r.failed[event.Id] {
			kept = append(kept, event)
		}
	}
	for _, id := range r.pending {
		kept = append(kept, porcupine.Event{Kind: porcupine.ReturnEvent, Id: id, Value: nil})
	}
	return kept
}

func (r *reader) call(each line) *call {
	return &call{r.datum(each.Value), each.F, r.number(each.Key), r.number(each.Process)}
}

func (r *reader) datum(value any) (found datum) {
	switch value := value.(type) {
	case []any:
		for _, part := range value {
			found.parts = append(found.parts, r.datum(part))
		}
		return found
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(value)) {
			part := r.datum(value[name])
			if part.text == "" {
				part.text = name
			}
			found.parts = append(found.parts, part)
		}
		return found
	case float64:
		found.integer = int(value)
	case string:
		found.text = value
	case bool:
		found.no = !value
	}
	found.number = r.number(value)
	return found
}

func (r *reader) number(value any) int {
	number, known := r.numbers[value]
	if !known {
		number = len(r.numbers)
		r.numbers[value] = number
	}
	return number
}

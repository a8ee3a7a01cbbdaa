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

// history is what Porcupine is given.
type history struct {
	model  porcupine.Model
	events []porcupine.Event
}

// told is an argument or an answer: by its number, of which 0 is null, and as far as it is one: as an integer, a text, or parts.
// The parts of a map stand in the order of their names.
type told struct {
	number  int
	integer int
	text    string
	no      bool
	parts   []told
}

// call is what was asked, and by whom.
type call struct {
	told
	action  string
	key     int
	process int
}

// reader gives numbers to values, and pairs events.
type reader struct {
	numbers   map[any]int
	open      map[any]int
	lost      []int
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
	initial, next := told{}, 0
	for lines.Scan() {
		var each line
		if err := json.Unmarshal(lines.Bytes(), &each); err != nil {
			return nil, err
		}
		if each.Upheld != 0 {
			initial = r.told(each.Initial)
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

// add notes an event; next is the number of the next operation.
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
		answer := r.told(each.Value)
		r.events = append(r.events, porcupine.Event{Kind: porcupine.ReturnEvent, Id: id, Value: &answer})
	case "fail":
		r.failed[id] = true
	default:
		r.lost = append(r.lost, id)
	}
	return next
}

// finished leaves out what failed and reads that nobody answered, and lets what else nobody heard of return at the end with any answer.
func (r *reader) finished() []porcupine.Event {
	for _, id := range r.open {
		r.lost = append(r.lost, id)
	}
	r.lost = slices.DeleteFunc(r.lost, func(id int) bool {
		r.failed[id] = r.reads[id]
		return r.reads[id]
	})
	kept := r.events[:0]
	for _, event := range r.events {
		if !r.failed[event.Id] {
			kept = append(kept, event)
		}
	}
	for _, id := range r.lost {
		kept = append(kept, porcupine.Event{Kind: porcupine.ReturnEvent, Id: id, Value: nil})
	}
	return kept
}

func (r *reader) call(each line) *call {
	return &call{r.told(each.Value), each.F, r.number(each.Key), r.number(each.Process)}
}

func (r *reader) told(value any) (found told) {
	switch value := value.(type) {
	case []any:
		for _, part := range value {
			found.parts = append(found.parts, r.told(part))
		}
		return found
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(value)) {
			part := r.told(value[name])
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

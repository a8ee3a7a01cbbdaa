package main

import (
	"hash/maphash"
	"slices"

	"github.com/anishathalye/porcupine"
)

// step is what an object does: whether it may have answered so, and the state after a call. An answer that nobody heard is nil.
type step[S comparable] func(state S, asked *call, heard *told) (bool, S)

// models are made from the `initial` of a header.
var models = map[string]func(told) porcupine.Model{
	"register":        plain(cell),
	"cas-register":    plain(cell),
	"lossy-map":       plain(lossy),
	"kv":              plain(key),
	"multi-register":  plain(transaction),
	"counter":         plain(counter),
	"bank":            bank,
	"mutex":           semaphore,
	"semaphore":       semaphore,
	"owned-mutex":     plain(owned(false)),
	"reentrant-mutex": plain(owned(true)),
	"fenced-mutex":    plain(owned(true)),
	"queue":           plain(row(0, false)),
	"stack":           plain(row(0, false)),
	"deque":           plain(row(0, false)),
	"relaxed-queue":   func(k told) porcupine.Model { return reaching(max(k.integer, 1), behind) },
	"bounded-queue":   func(room told) porcupine.Model { return model(row(room.integer, false), byKey) },
	"blocking-queue":  func(room told) porcupine.Model { return model(row(room.integer, true), byKey) },
	"priority-queue":  plain(priorityQueue),
	"bag":             func(told) porcupine.Model { return reaching(1<<30, with) },
	"set":             plain(set),
	"multiset":        func(told) porcupine.Model { return model(multiset, func(asked *call) int { return asked.number }) },
	"log":             plain(log),
	"unique-ids":      plain(uniqueIds),
	"lru-cache":       func(room told) porcupine.Model { return model(cache(room.integer), func(*call) int { return 0 }) },
}

var seed = maphash.MakeSeed()

func plain[S comparable](does step[S]) func(told) porcupine.Model {
	return func(told) porcupine.Model { return model(does, byKey) }
}

func byKey(asked *call) int { return asked.key }

func model[S comparable](does step[S], object func(*call) int) porcupine.Model {
	return porcupine.Model{
		PartitionEvent: func(events []porcupine.Event) [][]porcupine.Event { return parted(events, object) },
		Init:           func() any { return *new(S) },
		Step: func(state, input, output any) (bool, any) {
			heard, _ := output.(*told)
			if fits, after := does(state.(S), input.(*call), heard); fits {
				return true, after
			}
			return false, state
		},
		Hash: func(state any) uint64 { return maphash.Comparable(seed, state.(S)) },
	}
}

func parted(events []porcupine.Event, object func(*call) int) (found [][]porcupine.Event) {
	parts, objects := map[int][]porcupine.Event{}, map[int]int{}
	for _, event := range events {
		if event.Kind == porcupine.CallEvent {
			objects[event.Id] = object(event.Value.(*call))
		}
		parts[objects[event.Id]] = append(parts[objects[event.Id]], event)
	}
	for _, part := range parts {
		found = append(found, part)
	}
	return found
}

// tried is an update that is refused unless it fits.
func tried[S any](fits bool, before, after S, heard *told) (bool, S) {
	if fits {
		return heard == nil || !heard.no, after
	}
	return heard == nil || heard.no, before
}

func cell(state int, asked *call, heard *told) (bool, int) {
	switch asked.action {
	case "read", "get":
		return heard.number == state, state
	case "cas":
		return tried(state == asked.parts[0].number, state, asked.parts[1].number, heard)
	}
	return true, asked.number
}

func lossy(state int, asked *call, heard *told) (bool, int) {
	if asked.action == "get" && heard.number == 0 {
		return true, 0
	}
	return cell(state, asked, heard)
}

// key is a cell that holds strings, which may grow; the empty one is absence.
func key(state string, asked *call, heard *told) (bool, string) {
	switch asked.action {
	case "get":
		return heard.text == state, state
	case "cas":
		return tried(state == asked.parts[0].text, state, asked.parts[1].text, heard)
	case "append":
		return true, state + asked.text
	}
	return true, asked.text
}

// transaction reads and writes the registers x, y and z.
func transaction(state [3]int, asked *call, heard *told) (bool, [3]int) {
	for at, step := range asked.parts {
		register := step.parts[1].text[0] - 'x'
		if step.parts[0].text == "w" {
			state[register] = step.parts[2].number
		} else if heard != nil && heard.parts[at].parts[2].number != state[register] {
			return false, state
		}
	}
	return true, state
}

func counter(state int, asked *call, heard *told) (bool, int) {
	if asked.action == "add" {
		return true, state + asked.integer
	}
	return heard.integer == state, state
}

func multiset(state int, asked *call, heard *told) (bool, int) {
	switch asked.action {
	case "add":
		return true, state + 1
	case "remove":
		return tried(state > 0, state, state-1, heard)
	}
	return heard.integer == state, state
}

// bank keeps what each of six accounts has more than at first.
func bank(first told) porcupine.Model {
	account := func(name told) int {
		return slices.IndexFunc(first.parts, func(each told) bool { return each.text == name.text })
	}
	return model(func(state [6]int, asked *call, heard *told) (bool, [6]int) {
		if asked.action == "read" {
			for at, balance := range heard.parts {
				if balance.integer != first.parts[at].integer+state[at] {
					return false, state
				}
			}
			return true, state
		}
		amount, from, after := asked.parts[0].integer, account(asked.parts[1]), state
		after[from] -= amount
		after[account(asked.parts[2])] += amount
		return tried(first.parts[from].integer+state[from] >= amount, state, after, heard)
	}, byKey)
}

func semaphore(permits told) porcupine.Model {
	return model(func(taken int, asked *call, heard *told) (bool, int) {
		if asked.action == "acquire" {
			return tried(taken < max(permits.integer, 1), taken, taken+1, heard)
		}
		return tried(taken > 0, taken, taken-1, heard)
	}, byKey)
}

type lock struct{ holder, times, fence int }

// owned looks at fences where an acquire answers with one.
func owned(isReentrant bool) step[lock] {
	return func(state lock, asked *call, heard *told) (bool, lock) {
		holds := state.holder == asked.process
		if asked.action == "release" {
			return tried(holds, state, lock{state.holder * min(state.times-1, 1), state.times - 1, state.fence}, heard)
		}
		after := lock{asked.process, state.times + 1, state.fence}
		if heard != nil && heard.integer > 0 {
			after.fence = heard.integer
			if after.fence < state.fence || holds != (after.fence == state.fence) {
				return false, state
			}
		}
		return tried(state.times == 0 || holds && isReentrant, state, after, heard)
	}
}

package main

import (
	"hash/maphash"
	"slices"

	"github.com/anishathalye/porcupine"
)

// step reports whether a call can return this result, and returns the next state. A pending call's result is nil.
type step[S comparable] func(state S, op *call, result *datum) (bool, S)

// models builds each model from the header's `initial` value.
var models = map[string]func(datum) porcupine.Model{
	"register":        plain(register),
	"cas-register":    plain(register),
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
	"queue":           plain(deque(0, false)),
	"stack":           plain(deque(0, false)),
	"deque":           plain(deque(0, false)),
	"relaxed-queue":   func(k datum) porcupine.Model { return relaxed(max(k.integer, 1), behind) },
	"bounded-queue":   func(capacity datum) porcupine.Model { return model(deque(capacity.integer, false), byKey) },
	"blocking-queue":  func(capacity datum) porcupine.Model { return model(deque(capacity.integer, true), byKey) },
	"priority-queue":  plain(priorityQueue),
	"bag":             func(datum) porcupine.Model { return relaxed(1<<30, with) },
	"set":             plain(set),
	"multiset":        func(datum) porcupine.Model { return model(multiset, func(op *call) int { return op.number }) },
	"log":             plain(log),
	"unique-ids":      plain(uniqueIds),
	"lru-cache": func(capacity datum) porcupine.Model {
		return model(cache(capacity.integer), func(*call) int { return 0 })
	},
}

var seed = maphash.MakeSeed()

func plain[S comparable](does step[S]) func(datum) porcupine.Model {
	return func(datum) porcupine.Model { return model(does, byKey) }
}

func byKey(op *call) int { return op.key }

func model[S comparable](does step[S], object func(*call) int) porcupine.Model {
	return porcupine.Model{
		PartitionEvent: func(events []porcupine.Event) [][]porcupine.Event { return partition(events, object) },
		Init:           func() any { return *new(S) },
		Step: func(state, input, output any) (bool, any) {
			result, _ := output.(*datum)
			if fits, after := does(state.(S), input.(*call), result); fits {
				return true, after
			}
			return false, state
		},
		Hash: func(state any) uint64 { return maphash.Comparable(seed, state.(S)) },
	}
}

func partition(events []porcupine.Event, object func(*call) int) (found [][]porcupine.Event) {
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

// conditional models a conditional update, which returns false unless the condition holds.
func conditional[S any](fits bool, before, after S, result *datum) (bool, S) {
	if fits {
		return result == nil || !result.no, after
	}
	return result == nil || result.no, before
}

func register(state int, op *call, result *datum) (bool, int) {
	switch op.action {
	case "read", "get":
		return result.number == state, state
	case "cas":
		return conditional(state == op.parts[0].number, state, op.parts[1].number, result)
	}
	return true, op.number
}

func lossy(state int, op *call, result *datum) (bool, int) {
	if op.action == "get" && result.number == 0 {
		return true, 0
	}
	return register(state, op, result)
}

// key models a string register with append. The empty string means absent.
func key(state string, op *call, result *datum) (bool, string) {
	switch op.action {
	case "get":
		return result.text == state, state
	case "cas":
		return conditional(state == op.parts[0].text, state, op.parts[1].text, result)
	case "append":
		return true, state + op.text
	}
	return true, op.text
}

// transaction reads and writes the registers x, y and z.
func transaction(state [3]int, op *call, result *datum) (bool, [3]int) {
	for at, step := range op.parts {
		register := step.parts[1].text[0] - 'x'
		if step.parts[0].text == "w" {
			state[register] = step.parts[2].number
		} else if result != nil && result.parts[at].parts[2].number != state[register] {
			return false, state
		}
	}
	return true, state
}

func counter(state int, op *call, result *datum) (bool, int) {
	if op.action == "add" {
		return true, state + op.integer
	}
	return result.integer == state, state
}

func multiset(state int, op *call, result *datum) (bool, int) {
	switch op.action {
	case "add":
		return true, state + 1
	case "remove":
		return conditional(state > 0, state, state-1, result)
	}
	return result.integer == state, state
}

// bank tracks the change in balance of six accounts.
func bank(first datum) porcupine.Model {
	account := func(name datum) int {
		return slices.IndexFunc(first.parts, func(each datum) bool { return each.text == name.text })
	}
	return model(func(state [6]int, op *call, result *datum) (bool, [6]int) {
		if op.action == "read" {
			for at, balance := range result.parts {
				if balance.integer != first.parts[at].integer+state[at] {
					return false, state
				}
			}
			return true, state
		}
		amount, from, after := op.parts[0].integer, account(op.parts[1]), state
		after[from] -= amount
		after[account(op.parts[2])] += amount
		return conditional(first.parts[from].integer+state[from] >= amount, state, after, result)
	}, byKey)
}

func semaphore(permits datum) porcupine.Model {
	return model(func(taken int, op *call, result *datum) (bool, int) {
		if op.action == "acquire" {
			return conditional(taken < max(permits.integer, 1), taken, taken+1, result)
		}
		return conditional(taken > 0, taken, taken-1, result)
	}, byKey)
}

type lock struct{ holder, times, fence int }

// owned models a lock with an owner, and checks fencing tokens if acquire returns them.
func owned(isReentrant bool) step[lock] {
	return func(state lock, op *call, result *datum) (bool, lock) {
		holds := state.holder == op.process
		if op.action == "release" {
			return conditional(holds, state, lock{state.holder * min(state.times-1, 1), state.times - 1, state.fence}, result)
		}
		after := lock{op.process, state.times + 1, state.fence}
		if result != nil && result.integer > 0 {
			after.fence = result.integer
			if after.fence < state.fence || holds != (after.fence == state.fence) {
				return false, state
			}
		}
		return conditional(state.times == 0 || holds && isReentrant, state, after, result)
	}
}

package main

// A container's state is a string of its integer elements, four bytes each, in an encoding that preserves their order.

import (
	"encoding/binary"
	"hash/maphash"
	"sort"

	"github.com/anishathalye/porcupine"
)

func element(integer int) string {
	return string(binary.BigEndian.AppendUint32(nil, uint32(integer+1<<31)))
}

// matches reports whether a result matches this element. The empty string stands for null.
func matches(result *datum, held string) bool {
	if result == nil || result.number == 0 {
		return result == nil || held == ""
	}
	return element(result.integer) == held
}

// find returns the position of an element in a sorted container, and whether it is present.
func find(held string, integer int) (int, bool) {
	wanted := element(integer)
	at := 4 * sort.Search(len(held)/4, func(at int) bool { return held[4*at:4*at+4] >= wanted })
	return at, at < len(held) && held[at:at+4] == wanted
}

func with(held string, integer int) string {
	at, _ := find(held, integer)
	return held[:at] + element(integer) + held[at:]
}

func behind(held string, integer int) string {
	return held + element(integer)
}

// take removes or peeks at the element at a position.
func take(held string, at int, op *call, result *datum) (bool, string) {
	if held == "" {
		return matches(result, ""), held
	}
	if fits := matches(result, held[at:at+4]); !fits || op.action == "peek" {
		return fits, held
	}
	return true, held[:at] + held[at+4:]
}

func deque(capacity int, waits bool) step[string] {
	return func(held string, op *call, result *datum) (bool, string) {
		switch op.action {
		case "enqueue", "push_back":
			return conditional(capacity == 0 || len(held) < 4*capacity, held, held+element(op.integer), result)
		case "push", "push_front":
			return true, element(op.integer) + held
		case "pop_back":
			return take(held, len(held)-4, op, result)
		}
		if waits && held == "" && op.action != "peek" {
			return result == nil, held
		}
		return take(held, 0, op, result)
	}
}

func priorityQueue(held string, op *call, result *datum) (bool, string) {
	if op.action == "enqueue" {
		return true, with(held, op.integer)
	}
	return take(held, 0, op, result)
}

// relaxed models a container whose take returns any of the first `reach` elements. A pending take has several next
// states.
func relaxed(reach int, add func(string, int) string) porcupine.Model {
	some := porcupine.NondeterministicModel{
		Init: func() []any { return []any{""} },
		Step: func(state, input, output any) (next []any) {
			held, op := state.(string), input.(*call)
			result, _ := output.(*datum)
			if op.action == "enqueue" {
				return []any{add(held, op.integer)}
			}
			for at := 0; at < max(len(held), 1) && at/4 < reach; at += 4 {
				if fits, after := take(held, at, op, result); fits {
					next = append(next, after)
				}
			}
			return next
		},
		Hash: func(state any) uint64 { return maphash.String(seed, state.(string)) },
	}
	return some.ToModel()
}

func set(held string, op *call, result *datum) (bool, string) {
	at, has := find(held, op.integer)
	switch {
	case op.action == "add" && !has:
		return true, with(held, op.integer)
	case op.action == "remove" && has:
		return true, held[:at] + held[at+4:]
	case op.action == "contains":
		return result.no != has, held
	case op.action == "read":
		for _, part := range result.parts {
			if _, has := find(held, part.integer); !has {
				return false, held
			}
		}
		return len(held) == 4*len(result.parts), held
	}
	return true, held
}

func log(held string, op *call, result *datum) (bool, string) {
	if op.action == "read" {
		at := min(4*op.integer, len(held))
		return matches(result, held[at:min(at+4, len(held))]), held
	}
	if result != nil && 4*result.integer != len(held) {
		return false, held
	}
	return true, held + element(op.integer)
}

func uniqueIds(held string, _ *call, result *datum) (bool, string) {
	if result == nil {
		return true, held
	}
	_, has := find(held, result.integer)
	return !has, with(held, result.integer)
}

// cache models an LRU cache as key-value pairs, with the most recently used last.
func cache(capacity int) step[string] {
	return func(held string, op *call, result *datum) (bool, string) {
		key, value, others := element(op.key), "", held
		for at := 0; at < len(held); at += 8 {
			if held[at:at+4] == key {
				value, others = held[at+4:at+8], held[:at]+held[at+8:]
			}
		}
		if op.action == "put" {
			value = element(op.integer)
		} else if fits := matches(result, value); !fits || value == "" {
			return fits, held
		}
		if capacity > 0 && len(others) == 8*capacity {
			others = others[8:]
		}
		return true, others + key + value
	}
}

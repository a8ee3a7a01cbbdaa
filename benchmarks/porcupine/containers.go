package main

// The state of a container is a string of its elements, which are integers: four bytes each, so that they sort as these do.

import (
	"encoding/binary"
	"hash/maphash"
	"sort"

	"github.com/anishathalye/porcupine"
)

func element(integer int) string {
	return string(binary.BigEndian.AppendUint32(nil, uint32(integer+1<<31)))
}

// shows is whether an answer may be this element; null, for "".
func shows(heard *told, held string) bool {
	if heard == nil || heard.number == 0 {
		return heard == nil || held == ""
	}
	return element(heard.integer) == held
}

// find tells where an element belongs among sorted ones, and whether it is there.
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

// take takes or shows the element at a place.
func take(held string, at int, asked *call, heard *told) (bool, string) {
	if held == "" {
		return shows(heard, ""), held
	}
	if fits := shows(heard, held[at:at+4]); !fits || asked.action == "peek" {
		return fits, held
	}
	return true, held[:at] + held[at+4:]
}

func row(room int, waits bool) step[string] {
	return func(held string, asked *call, heard *told) (bool, string) {
		switch asked.action {
		case "enqueue", "push_back":
			return tried(room == 0 || len(held) < 4*room, held, held+element(asked.integer), heard)
		case "push", "push_front":
			return true, element(asked.integer) + held
		case "pop_back":
			return take(held, len(held)-4, asked, heard)
		}
		if waits && held == "" && asked.action != "peek" {
			return heard == nil, held
		}
		return take(held, 0, asked, heard)
	}
}

func priorityQueue(held string, asked *call, heard *told) (bool, string) {
	if asked.action == "enqueue" {
		return true, with(held, asked.integer)
	}
	return take(held, 0, asked, heard)
}

// reaching is a container in which a take gets one of so many elements. It has several next states where nobody heard which.
func reaching(reach int, add func(string, int) string) porcupine.Model {
	some := porcupine.NondeterministicModel{
		Init: func() []any { return []any{""} },
		Step: func(state, input, output any) (next []any) {
			held, asked := state.(string), input.(*call)
			heard, _ := output.(*told)
			if asked.action == "enqueue" {
				return []any{add(held, asked.integer)}
			}
			for at := 0; at < max(len(held), 1) && at/4 < reach; at += 4 {
				if fits, after := take(held, at, asked, heard); fits {
					next = append(next, after)
				}
			}
			return next
		},
		Hash: func(state any) uint64 { return maphash.String(seed, state.(string)) },
	}
	return some.ToModel()
}

func set(held string, asked *call, heard *told) (bool, string) {
	at, has := find(held, asked.integer)
	switch {
	case asked.action == "add" && !has:
		return true, with(held, asked.integer)
	case asked.action == "remove" && has:
		return true, held[:at] + held[at+4:]
	case asked.action == "contains":
		return heard.no != has, held
	case asked.action == "read":
		for _, part := range heard.parts {
			if _, has := find(held, part.integer); !has {
				return false, held
			}
		}
		return len(held) == 4*len(heard.parts), held
	}
	return true, held
}

func log(held string, asked *call, heard *told) (bool, string) {
	if asked.action == "read" {
		at := min(4*asked.integer, len(held))
		return shows(heard, held[at:min(at+4, len(held))]), held
	}
	if heard != nil && 4*heard.integer != len(held) {
		return false, held
	}
	return true, held + element(asked.integer)
}

func uniqueIds(held string, _ *call, heard *told) (bool, string) {
	if heard == nil {
		return true, held
	}
	_, has := find(held, heard.integer)
	return !has, with(held, heard.integer)
}

// cache holds keys with their values, the one that was used last at the end.
func cache(room int) step[string] {
	return func(held string, asked *call, heard *told) (bool, string) {
		key, value, others := element(asked.key), "", held
		for at := 0; at < len(held); at += 8 {
			if held[at:at+4] == key {
				value, others = held[at+4:at+8], held[:at]+held[at+8:]
			}
		}
		if asked.action == "put" {
			value = element(asked.integer)
		} else if fits := shows(heard, value); !fits || value == "" {
			return fits, held
		}
		if room > 0 && len(others) == 8*room {
			others = others[8:]
		}
		return true, others + key + value
	}
}

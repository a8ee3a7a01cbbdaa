// Every exported name of upheld/sim, with its type. The node does not compile if one of them changes.

package main

import (
	"encoding/json"
	"time"

	"upheld/sim"
)

var (
	_ map[string]any = sim.Description{}

	_ *string     = &sim.ID
	_ *[]string   = &sim.Peers
	_ *[]string   = &sim.Damaged
	_ *func()     = &sim.BeforeSend
	_ *func()     = &sim.OnIdle
	_ *func() any = &sim.State

	_ func(sim.Description) sim.Event = sim.Start
	_ func(string, any) bool          = sim.Setting
	_ func() []string                 = sim.Keys
	_ func(string, any) bool          = sim.Load
	_ func(string, any)               = sim.Store
	_ func(string)                    = sim.Erase
	_ func()                          = sim.Sync
	_ func(string, ...any)            = sim.Note
	_ func(...any)                    = sim.Emit
	_ func(any) json.RawMessage       = sim.Encode
	_ func() bool                     = sim.HasEffects
	_ func(func())                    = sim.Atomically

	_ func() sim.Event                                   = sim.Receive
	_ func(string, any)                                  = sim.Send
	_ func(string, string, any, any, time.Duration) bool = sim.Call

	_ string = sim.Event{}.Kind
	_ string = sim.Event{}.From
	_ string = sim.Event{}.Type
	_ int64  = sim.Event{}.CallID

	_ func(sim.Event, any)    = sim.Event.Decode
	_ func(sim.Event, any)    = sim.Event.Reply
	_ func(sim.Event, string) = sim.Event.Redirect
)

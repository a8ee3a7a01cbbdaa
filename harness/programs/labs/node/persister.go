//go:build go1.22

package main

import (
	"bytes"
	"reflect"
	"strings"

	"upheld/sim"
)

// A disk makes a lab's Persister durable: each of its methods is one atomic write to the simulated disk.
// The type itself stays, because solutions add methods to it and change what Save does with a nil snapshot.
type disk struct {
	persister reflect.Value
	fields    []*diskField
}

type diskField struct {
	name    string
	current *[]byte
	stored  []byte
}

func isSnapshot(f *diskField) bool { return strings.Contains(strings.ToLower(f.name), "snap") }

func openDisk(persisterType reflect.Type) *disk {
	d := &disk{persister: reflect.New(persisterType)}
	for i := range persisterType.NumField() {
		if current, ok := pointerTo(d.persister.Elem().Field(i)).(*[]byte); ok {
			field := &diskField{name: persisterType.Field(i).Name, current: current}
			sim.Load(field.name, &field.stored)
			*current = bytes.Clone(field.stored)
			d.fields = append(d.fields, field)
		}
	}
	return d
}

// attach starts to write the changes of the persister, and calls saved after each change of the Raft state.
// A solution that saves only its snapshot may be halfway through trimming its log.
func (d *disk) attach(saved func()) {
	save := func() {
		hasChanged, hasNewState := d.storeChanges()
		if hasChanged {
			sim.Sync()
		}
		if hasNewState {
			saved()
		}
	}
	*afterPersisterCall = func() { sim.Atomically(save) }
	save()
}

func (d *disk) storeChanges() (hasChanged, hasNewState bool) {
	for _, field := range d.fields {
		if !bytes.Equal(*field.current, field.stored) {
			field.stored, hasChanged = bytes.Clone(*field.current), true
			hasNewState = hasNewState || !isSnapshot(field)
			sim.Store(field.name, field.stored)
		}
	}
	return hasChanged, hasNewState
}

func (d *disk) snapshot() []byte {
	for _, field := range d.fields { // ReadSnapshot might wait for the persister's lock
		if isSnapshot(field) {
			return field.stored
		}
	}
	return nil
}

package main

import (
	"bufio"
	"encoding/json"
	"io"
	"log"
	"os"
	"sync"
)

type record struct {
	Key     string
	Value   string
	Version int
}

func (r record) encode() []byte {
	line, _ := json.Marshal(r) // strings and numbers cannot fail
	return append(line, '\n')
}

// A table keeps the latest record of each key in memory, and all records in a file, one on each line.
type table struct {
	mutex   sync.Mutex
	records map[string]record
	file    *os.File
}

func openTable(path string) (*table, error) {
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return nil, err
	}
	t := &table{records: map[string]record{}, file: file}
	reader := bufio.NewReader(file)
	var size int64
	for {
		line, err := reader.ReadBytes('\n')
		// A power loss can leave the last line unfinished.
		if err == io.EOF && (len(line) == 0 || *bug != "torn-tail") {
			break
		}
		var stored record
		if err := json.Unmarshal(line, &stored); err != nil {
			return nil, err
		}
		t.records[stored.Key] = stored
		size += int64(len(line))
	}
	if err := file.Truncate(size); err != nil {
		return nil, err
	}
	return t, file.Sync()
}

func (t *table) get(key string) string {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	return t.records[key].Value
}

func (t *table) put(key, value string) record {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	written := record{Key: key, Value: value, Version: t.records[key].Version + 1}
	t.write(written)
	return written
}

func (t *table) merge(received record) {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	if received.Version > t.records[received.Key].Version {
		t.write(received)
	}
}

// write stores a record durably. The caller holds the mutex, so nobody can read the record before that.
func (t *table) write(written record) {
	t.records[written.Key] = written
	if _, err := t.file.Write(written.encode()); err != nil {
		log.Fatal(err)
	}
	switch *bug {
	case "no-sync":
		return
	case "read-during-sync":
		t.mutex.Unlock()
		defer t.mutex.Lock()
	}
	if err := t.file.Sync(); err != nil {
		log.Fatal(err)
	}
}

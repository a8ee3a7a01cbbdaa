// A node whose notes reveal its schedule, and the hashes of keys that point into its executable.
package main

import (
	"encoding/gob"
	"fmt"
	"io"
	"os"
	"reflect"
	"sync"

	"upheld/sim"
)

var globals [8]*int

type key struct {
	name    string
	globals [1]**int
}

func main() {
	sim.Start(nil)
	// The address of the code shows whether the executable has moved.
	os.WriteFile(fmt.Sprintf("loaded-at-%p", main), nil, 0o600)

	var table sync.Map
	values := []any{1, "a", 1.5, true, []int{1}, []string{"a"}, map[string]int{}, struct{ Term int }{1}}
	for index, value := range values {
		table.Store(reflect.TypeOf(value), index)
		if len(os.Args) > 1 && os.Args[1] == "globals" {
			table.Store(key{"a", [1]**int{&globals[index]}}, -index)
		}
		go func() {
			if err := gob.NewEncoder(io.Discard).Encode(value); err != nil {
				panic(err)
			}
			sim.Note(fmt.Sprint("encoded", index))
		}()
	}
	for _, index := range table.Range {
		sim.Note(fmt.Sprint("listed", index))
	}
	for {
		sim.Receive()
	}
}

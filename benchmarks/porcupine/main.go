// Checks a history in upheld's format with Porcupine, and prints the verdict and CPU time as one line of JSON.
//
//	go run . MODEL HISTORY.jsonl
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"syscall"

	"github.com/anishathalye/porcupine"
)

var verdicts = map[porcupine.CheckResult]string{
	porcupine.Ok:      "upheld",
	porcupine.Illegal: "refuted",
	porcupine.Unknown: "undecided",
}

func main() {
	flag.Parse()
	began := processorSeconds()
	history, err := read(flag.Arg(1), flag.Arg(0))
	if err != nil {
		fmt.Fprintln(os.Stderr, "porcupine:", err)
		os.Exit(2)
	}
	loaded := processorSeconds()
	verdict := porcupine.CheckEventsTimeout(history.model, history.events, 0)
	ended := processorSeconds()
	json.NewEncoder(os.Stdout).Encode(map[string]any{"verdict": verdicts[verdict], "cpu_s": ended - began, "check_s": ended - loaded})
}

func processorSeconds() float64 {
	var used syscall.Rusage
	syscall.Getrusage(syscall.RUSAGE_SELF, &used)
	return float64(used.Utime.Nano()+used.Stime.Nano()) / 1e9
}

// Command scripted performs the steps that it receives, and replies with what it observed. See ../step_scripts.py.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"reflect"
	"strconv"
	"strings"
	"syscall"
	"time"
)

var (
	steps      = map[string]any{}
	background = make(chan string, 1)
	quit       = make(chan bool)
)

func main() {
	groups := []map[string]any{controlSteps, socketSteps, fileSteps, callSteps, storeSteps, librarySteps, failureSteps}
	for _, group := range groups {
		maps.Copy(steps, group)
	}
	if len(os.Args) == 1 {
		serve(os.Stdin, os.Stdout)
		return
	}
	if step, err := os.ReadFile("at-start"); err == nil {
		perform(string(step))
	}
	listener := must(net.Listen("tcp", os.Args[1]))
	go func() {
		for {
			connection := must(listener.Accept()) // line: accept
			go func() {
				defer connection.Close()
				serve(connection, connection)
			}()
		}
	}()
	<-quit
}

func serve(in io.Reader, out io.Writer) {
	var script, observations []string
	check(json.NewDecoder(in).Decode(&script))
	for _, step := range script {
		observations = append(observations, perform(strings.Fields(step)...))
	}
	check(json.NewEncoder(out).Encode(observations))
}

// perform calls the function of a step, with the other words converted to the types of its parameters.
func perform(words ...string) string {
	function := reflect.ValueOf(steps[words[0]])
	var arguments []reflect.Value
	for i, word := range words[1:] {
		var argument any = word
		switch function.Type().In(min(i, function.Type().NumIn()-1)) {
		case reflect.TypeFor[int]():
			argument = must(strconv.Atoi(word))
		case reflect.TypeFor[int64]():
			argument = must(strconv.ParseInt(word, 10, 64))
		case reflect.TypeFor[*os.File]():
			argument = files[word]
		}
		arguments = append(arguments, reflect.ValueOf(argument))
	}
	observation := ""
	for _, result := range function.Call(arguments) {
		switch value := result.Interface().(type) {
		case nil:
		case error:
			return describe(value)
		case []byte:
			observation = strings.ReplaceAll(string(value), "\x00", ".")
		default:
			observation = fmt.Sprint(value)
		}
	}
	return observation
}

func describe(err error) string {
	var number syscall.Errno
	if errors.As(err, &number) {
		return fmt.Sprintf("errno %d", number)
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return "timeout"
	}
	return err.Error()
}

var controlSteps = map[string]any{
	"sleep": func(ms int) { time.Sleep(time.Duration(ms) * time.Millisecond) },
	"start": func(words ...string) string {
		go func() { background <- perform(words...) }()
		select {
		case observation := <-background:
			return observation
		case <-time.After(50 * time.Millisecond):
			return "waits"
		}
	},
	"join": func() string { return <-background },
}

func check(err error) {
	if err != nil {
		panic(err) // line: panic
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

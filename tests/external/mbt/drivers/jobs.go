// A job queue and its driver, which speaks JSON lines. The environment variable JOBS_BUG plants a bug.
package main

import (
	"encoding/json"
	"errors"
	"io"
	"log"
	"os"
	"strings"
)

var bug = os.Getenv("JOBS_BUG")

type Queue struct {
	Capacity int            `json:"capacity"`
	Waiting  []int          `json:"waiting"`
	Running  map[string]int `json:"running"`
	Done     []int          `json:"done"`
}

func (q *Queue) Submit(job int) error {
	used := len(q.Waiting)
	if bug == "counts-running-jobs" {
		used += len(q.Running)
	}
	if used >= q.Capacity {
		return errors.New("the queue is full")
	}
	q.Waiting = append(q.Waiting, job)
	return nil
}

func (q *Queue) Claim(worker string) {
	q.Running[worker], q.Waiting = q.Waiting[0], q.Waiting[1:]
}

func (q *Queue) Finish(worker string) {
	if bug == "forgets-earlier-jobs" {
		q.Done = nil
	}
	q.Done = append(q.Done, q.Running[worker])
	delete(q.Running, worker)
}

func (q *Queue) Release(worker string) {
	if bug == "releases-to-the-back" {
		q.Waiting = append(q.Waiting, q.Running[worker])
	} else {
		q.Waiting = append([]int{q.Running[worker]}, q.Waiting...)
	}
	delete(q.Running, worker)
}

type request struct {
	Type, Action string
	Arguments    struct {
		Capacity, Limit int // TLC gives the variable, and Quint the pick of init
		Job             int
		Worker          string
	}
}

func (q *Queue) answer(r request) map[string]any {
	if r.Type == "start" {
		*q = Queue{Capacity: r.Arguments.Capacity + r.Arguments.Limit, Running: map[string]int{}}
		return map[string]any{"state": q}
	}
	switch strings.ToLower(r.Action) {
	case "submit":
		if err := q.Submit(r.Arguments.Job); err != nil {
			return map[string]any{"refused": err.Error()}
		}
	case "claim":
		q.Claim(r.Arguments.Worker)
	case "finish":
		q.Finish(r.Arguments.Worker)
	case "release":
		q.Release(r.Arguments.Worker)
	default:
		return map[string]any{"unsupported": "no such action"}
	}
	return map[string]any{"state": q}
}

func main() {
	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	var queue Queue
	for {
		var r request
		err := input.Decode(&r)
		if err == io.EOF {
			return
		}
		if err == nil {
			err = output.Encode(queue.answer(r))
		}
		if err != nil {
			log.Fatal(err)
		}
	}
}

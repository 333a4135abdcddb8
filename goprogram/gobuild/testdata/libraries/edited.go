//go:build edited

package libraries

import (
	"fmt"
	"log/slog"
)

const (
	noneText = "there is none"
	logLevel = slog.LevelWarn
)

const direction = -1

const (
	buy side = iota
	hold
	sell
)

type Job struct {
	Labels  map[string]string
	ID      int
	Owner   string
	Timeout int64
}

func newJob(id int) *Job { return &Job{ID: id, Owner: fmt.Sprint("user", id%3), Timeout: int64(id)} }

func (j *Job) String() string { return fmt.Sprintf("%ds", j.Timeout) }

func (s *State) Count() int { return s.ids.Len() }

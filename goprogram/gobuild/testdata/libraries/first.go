//go:build !edited && !migrated

package libraries

import (
	"fmt"
	"log/slog"
)

const (
	noneText = "none"
	logLevel = slog.LevelInfo
)

const direction = 1

const (
	buy side = iota
	sell
)

type Job struct {
	ID      int
	Owner   string
	Timeout int64 // in seconds
}

func newJob(id int) *Job { return &Job{ID: id, Owner: fmt.Sprint("user", id%3), Timeout: int64(id)} }

func (j *Job) String() string { return fmt.Sprintf("%ds", j.Timeout) }

package fsmtest

import (
	"strings"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
)

// finding is a detected violation, with the data needed to report it.
type finding struct {
	check       *check
	where       where
	entry       int // index in script of the entry whose responses differ
	differences []image.Difference
	failure     *failure
	script      script
	generated   int                // number of commands or steps before shrinking
	dropped     []image.Difference // differences that disappeared during shrinking
	note        bool               // it fails no test
	scenario    []string           // the steps of the cluster scenario, as text; nil without a cluster
	call        *request           // the client operation that got a wrong response
}

type where uint8

const (
	inMemory      where = iota // in memory, at the script's snapshot position
	inAnswers                  // in the results of Apply
	inFinalMemory              // in memory, at the end of the script
	inSnapshot                 // in the states restored from the final snapshots
	inBytes                    // only in the bytes of the final snapshots
	unseen                     // in snapshots, from state that the memory walk cannot see
)

// noise is the set of path patterns at which even identically treated machines differ, such as directory names, start
// times and process-wide counters. Differences at these paths are not reported.
type noise map[string]bool

// hasPathPrefix reports whether path equals place or names something inside it.
func hasPathPrefix(path, place string) bool {
	after, ok := strings.CutPrefix(strings.TrimPrefix(path, "."), strings.TrimPrefix(place, "."))
	return ok && (after == "" || after[0] == '.' || after[0] == '[')
}

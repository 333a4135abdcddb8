package report

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/internal/host/buildid"
)

// buildFile has one line that identifies the executable which made the run. It is no field of the history, so that the
// histories of two builds can be equal.
const buildFile = "lockstep-build.txt"

// maxBuildBytes limits the size of a buildFile that is read.
const maxBuildBytes = 1 << 10

// writePlan writes the plan of a run that this executable makes.
func writePlan(dir, plan string) error {
	err := write(dir, buildFile, func(w io.Writer) error { _, err := fmt.Fprintln(w, buildid.String()); return err })
	if err != nil {
		return err
	}
	return write(dir, PlanFile, func(w io.Writer) error { _, err := io.WriteString(w, plan); return err })
}

// Origin describes the run that a plan comes from.
type Origin struct {
	// Build identifies the executable that made the run. It is "" if the report does not say.
	Build string
	// Failed is set if the run found a violation, or if its verdict is corrupt.
	Failed bool
}

// OriginOf returns the origin of the plan in a file, or nil if that is not the plan of a report.
func OriginOf(planPath string) *Origin {
	path, err := filepath.EvalSymlinks(planPath)
	if err != nil || filepath.Base(path) != PlanFile {
		return nil
	}
	dir := filepath.Dir(path)
	exists := func(name string) bool {
		_, err := os.Stat(filepath.Join(dir, name))
		return err == nil
	}
	if !slices.ContainsFunc([]string{buildFile, HistoryFile, VerdictFile, PageFile, OutputFile}, exists) {
		return nil
	}

	origin := new(Origin)
	if text, err := readSmall(filepath.Join(dir, buildFile), maxBuildBytes); err == nil {
		origin.Build = strings.TrimSpace(string(text))
	}
	v, err := ReadVerdict(dir)
	origin.Failed = err != nil || (v != nil && v.Judgement == verdict.Violation)
	return origin
}

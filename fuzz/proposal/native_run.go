package proposal

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"regexp"
	"time"

	"github.com/lockstep-raft/lockstep/fuzz/native"
	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild/stdlib"
)

// searchResult is the sum of the reports that one process of the native search has written (see native_build.go).
type searchResult struct {
	wire.Report
	// Crash is nil unless the process has ended early. Its sequence is empty if that was outside of any step.
	Crash *wire.Failure
}

const (
	// killDelay is the time beyond Request.Duration after which a process is killed. It should have ended by itself.
	killDelay = 20 * time.Second
	// maxReportBytes is above what the limits on recordings and samples allow.
	maxReportBytes = 128 << 20
)

// Run runs one process of the search in the sandbox. With an error, the result still has the process's earlier reports.
func (b searchBinary) Run(ctx context.Context, r *wire.Request) (result searchResult, _ error) {
	request, err := json.Marshal(r)
	if err != nil {
		return result, err
	}

	var output native.TailBuffer
	p := native.Process{Binary: string(b), Timeout: max(r.Duration, 0) + killDelay, Output: &output,
		Inputs:  map[string][]byte{wire.RequestFile: request},
		Outputs: map[string]int64{wire.ReportFile: maxReportBytes, wire.LogFile: wire.MaxLogBytes}}
	// Without steps, the process only replays the tests. That must be as repeatable as their recording, whereas the
	// same setting would only slow a search down.
	if r.Steps == 0 {
		p.Env = []string{stdlib.RecordedTestVariable + "=replay"}
	}
	exit, err := p.Run(ctx)
	if err != nil {
		return result, err
	}

	// If the reports stop before the one with Ended, the process was killed or has crashed.
	for d := json.NewDecoder(bytes.NewReader(exit.Files[wire.ReportFile])); !result.Ended; {
		var next wire.Report
		switch err := d.Decode(&next); {
		case err != nil && exit.TimedOut: // no one step is to blame
			return result, errors.New("the program is too slow")
		case err != nil:
			result.Crash = crashOf(exit, output.Bytes)
			return result, nil
		}
		result.add(next)
	}
	return result, nil
}

func (r *searchResult) add(next wire.Report) {
	r.Tests = append(r.Tests, next.Tests...)
	r.Diverged += next.Diverged
	r.Failures = append(r.Failures, next.Failures...)
	r.Samples = append(r.Samples, next.Samples...)
	r.Steps += next.Steps
	r.Ended = next.Ended
}

var crashLine = regexp.MustCompile(`(?m)^(panic|fatal error): .{0,500}`)

// crashOf describes the end of a process that has not written its last report. The process's log has the calls of the
// sequence that it was running.
func crashOf(exit native.Exit, output []byte) *wire.Failure {
	calls := wire.ParseLog(exit.Files[wire.LogFile])
	f := &wire.Failure{Crashed: true, Sequences: [][]wire.Call{calls}}
	if len(calls) > 0 {
		f.Method = calls[len(calls)-1].Method
	}
	f.Key = f.Method + " crash"

	cause := "it " + cmp.Or(exit.Failure(), "exited")
	if lines := crashLine.FindAll(output, -1); len(lines) > 0 && !exit.OutOfMemory {
		cause = string(lines[len(lines)-1])
	}
	f.Reason = "ended the process: " + cause
	return f
}

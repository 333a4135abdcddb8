package proposal

import (
	"context"
	"encoding/binary"
	"errors"
	"os"
	"slices"

	"github.com/lockstep-raft/lockstep/fuzz/native/record"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// RecordEntries runs the unit tests of the raft.FSM a, records the log entries that they apply, and returns a sequence
// for each log. The summary is nil if there are no tests. A failure to record becomes the summary's Off.
func RecordEntries(ctx context.Context, t *runner.Target, a *runner.App, tests Tests) (sequences []*sequence.Sequence,
	summary *runner.UnitTests) {
	var recording *record.Recording
	err := gobuild.Open(ctx, tests.Dir, flagsOf(a.Canister), func(ctx context.Context, p *gobuild.Package) error {
		if !record.HasTests(p) {
			return nil
		}
		scratch, err := newScratch()
		if err != nil {
			return err
		}
		recording, err = record.Tests(ctx, p, scratch, record.Settings{Duration: tests.Duration})
		return errors.Join(err, os.RemoveAll(scratch))
	})

	summary = &runner.UnitTests{Canister: a.Name, IsFSM: true}
	switch {
	case ctx.Err() != nil:
		summary.Off = errInterrupted.Error()
	case err != nil:
		summary.Off = err.Error()
	case recording == nil:
		return nil, nil
	default:
		summary.Tests = recording.Tests
		summary.Unstarted = recording.Unstarted
		summary.Problems = recording.Problems
		for _, log := range recording.Logs {
			summary.Calls += len(log)
			sequences = append(sequences, SequenceOf(t, a, log))
		}
	}
	return sequences, summary
}

// SequenceOf returns the sequence that applies a log to the raft.FSM a. Each entry keeps its index, since a machine may
// use the index as an ID. An index that Raft could not have assigned is replaced by the next one: tests also use 0, or
// one index for all entries.
func SequenceOf(t *runner.Target, a *runner.App, log []record.Entry) *sequence.Sequence {
	s := &sequence.Sequence{}
	call := func(export string, arg []byte) {
		s.Steps = append(s.Steps, sequence.Step{Label: len(s.Steps) + 1, Action: sequence.Call, Caller: t.Owner(),
			Canister: a.Name, Method: export, Arg: slices.Concat(a.Last.ByName[export].Header, arg)})
	}

	var index runner.LogIndex
	for _, e := range log {
		if skipped := index.SkippedTo(e.Index); skipped.Next() != index.Next() {
			call(metadata.SkipExport, binary.LittleEndian.AppendUint64(nil, e.Index))
			index = skipped
		}
		call(metadata.ApplyExport, append(binary.AppendUvarint(nil, uint64(len(e.Data))), e.Data...))
		index = index.Advanced()
	}
	return s
}

package fuzz

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fuzz/proposal"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// The search cannot guess every command format, so it learns a raft.FSM's valid commands from recorded logs. They are
// files of the corpus folder, or else are recorded from the package's unit tests. Both kinds are judged with the corpus
// (corpus_judge.go), and then mixed (mix.go).

// privateMode is the mode of a file with recorded entries, which may hold secrets.
const privateMode fs.FileMode = 0o600

// SaveRecorded writes a recorded log to a corpus folder, and reports whether it is new there.
func SaveRecorded(t *runner.Target, corpus string, log *sequence.Sequence) (isNew bool, _ error) {
	text := t.Format(log, []string{"Recorded entries, which may hold secrets."})
	path := filepath.Join(corpus, sequence.RecordedPrefix+sequence.GeneratedName(text))
	_, missing := os.Stat(path)
	return missing != nil, fsutil.WriteFile(path, text, privateMode)
}

// isRecorded reports whether a file of the corpus folder is a recorded log, which its name shows. The name counts only
// if the file calls a raft.FSM.
func isRecorded(t *runner.Target, saved *sequence.Sequence, path string) bool {
	callsFSM := func(s sequence.Step) bool { return t.App(s.Canister) != nil && t.App(s.Canister).FSM != nil }
	return strings.HasPrefix(filepath.Base(path), sequence.RecordedPrefix) && slices.ContainsFunc(saved.Steps, callsFSM)
}

// recording holds the logs of one raft.FSM.
type recording struct {
	app  *runner.App
	logs []*corpusFile
	// tests summarizes the recorded unit tests. It is nil if the logs are files of the corpus folder.
	tests *runner.UnitTests
	// skippedTests is set if the package may have unit tests, but files of the corpus folder are used instead.
	skippedTests bool
}

// openRecordings fills s.recordings, after readCorpus.
func (s *search) openRecordings(ctx context.Context) {
	for _, a := range s.target.Apps {
		if !a.ChoosesEntries() {
			continue
		}

		r := &recording{app: a}
		for _, f := range s.files {
			if f.recorded && slices.ContainsFunc(f.saved.Steps, r.isEntry) {
				r.logs = append(r.logs, f)
			}
		}

		// Recorded files take precedence: tests may apply other entries in each run, and a search of files must repeat.
		dir := s.options.Packages[a.Name]
		if mayHaveTests := proposal.MayHaveTests(a.Canister, dir); mayHaveTests && r.logs == nil {
			s.phase(PhaseRecording)
			r.recordTests(ctx, s.target, s.testsOf(a))
		} else {
			r.skippedTests = mayHaveTests
		}

		if r.logs != nil {
			a.UseRecorded(r.entries())
		}
		s.recordings = append(s.recordings, r)
	}
}

func (r *recording) recordTests(ctx context.Context, t *runner.Target, tests proposal.Tests) {
	var logs []*sequence.Sequence
	logs, r.tests = proposal.RecordEntries(ctx, t, r.app, tests)
	for _, log := range logs {
		log.Name = "a unit test of " + r.app.Name
		r.logs = append(r.logs, &corpusFile{path: log.Name, saved: log, recorded: true})
	}
}

// isEntry reports whether s applies a log entry to the recording's machine.
func (r *recording) isEntry(s sequence.Step) bool {
	return s.Action == sequence.Call && s.Canister == r.app.Name && s.Method == metadata.ApplyExport
}

// entries returns the distinct arguments of Apply.
func (r *recording) entries() (args [][]byte) {
	for _, f := range r.logs {
		for _, s := range f.saved.Steps {
			if r.isEntry(s) {
				args = append(args, s.Arg)
			}
		}
	}
	slices.SortFunc(args, bytes.Compare)
	return slices.CompactFunc(args, bytes.Equal)
}

// testLogs returns the recorded logs that are not in the corpus folder.
func (s *search) testLogs() (logs []*corpusFile) {
	for _, r := range s.recordings {
		if r.tests != nil {
			logs = append(logs, r.logs...)
		}
	}
	return logs
}

// countLogs returns the number of all recorded logs.
func (s *search) countLogs() int {
	n := len(s.testLogs())
	for _, f := range s.files {
		if f.recorded {
			n++
		}
	}
	return n
}

// corpusMode returns the mode of the files that the search adds to the corpus folder. They are private if they may
// descend from unit tests or a private file. A raft.FSM's files always are, since they may descend from the recording
// of an earlier search.
func (s *search) corpusMode() fs.FileMode {
	isPrivate := func(f *corpusFile) bool { return (f.saved != nil && f.saved.OfTest) || fsutil.IsPrivate(f.path) }
	hasTests := len(s.native.sources) > 0 || slices.ContainsFunc(s.files, isPrivate)
	if hasTests || slices.ContainsFunc(s.target.Apps, func(a *runner.App) bool { return a.FSM != nil }) {
		return privateMode
	}
	return 0o666
}

// addTo describes the recording in a result, after its logs were judged. For files of the corpus folder, countFiles
// reports the logs that were not judged.
func (r *recording) addTo(result *runner.Result) {
	switch {
	case r.tests != nil:
		for _, f := range r.logs {
			if f.unreached || f.unrunnable != "" {
				r.tests.Unchecked++
			}
		}
		result.UnitTests = append(result.UnitTests, *r.tests)
	case r.logs != nil:
		note := fmt.Sprintf("%s: learned %s from %s in the corpus", r.app.Name,
			display.Count(uint64(len(r.entries())), "distinct entry"), display.Count(uint64(len(r.logs)), "recorded log"))
		if r.skippedTests {
			note += ", in place of its unit tests. Record again after you add a test"
		}
		result.Notes = append(result.Notes, note+".")
	}
}

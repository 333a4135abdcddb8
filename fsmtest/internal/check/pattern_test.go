package check_test

import (
	"cmp"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/process"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/internal/dev/facility"
	"github.com/lockstep-raft/lockstep/internal/host/sandbox"
)

// scenario is a sequence of events in a real cluster.
type scenario struct {
	name, steps string
	// shows is a part of the pattern, and proves that the steps have had their effect.
	shows string
	// onFollower selects the follower's pattern instead of the leader's.
	onFollower bool
	// skipsRestore is NoSnapshotRestoreOnStart.
	skipsRestore bool
	// needsMix is set if only a log with a configuration of its own has the pattern, for a machine that takes those.
	needsMix bool
	// isUnchecked marks a known gap: no check has the pattern.
	isUnchecked bool
}

var scenarios = []scenario{
	{name: "bootstrap", steps: "apply apply", shows: "commands;"},
	{name: "snapshot", steps: "apply barrier snapshot apply", shows: "Snapshot; Persist; Release; commands;"},

	{name: "barrier", steps: "barrier snapshot", shows: "Snapshot; Persist; Release;", needsMix: true},
	{name: "installation after a barrier", steps: "barrier snapshot apply replicate", onFollower: true,
		shows: "new; Restore of no command; commands;", needsMix: true},

	{name: "installation on a new node", steps: "apply snapshot apply replicate", onFollower: true,
		shows: "new; Restore forwards; commands;"},
	{name: "installation on a node that lags", steps: "apply replicate apply snapshot apply replicate",
		onFollower: true, shows: "commands; Restore forwards; commands;"},
	{name: "installation during a snapshot", steps: "apply replicate apply snapshot overlap",
		onFollower: true, shows: "Snapshot; Restore forwards; Persist; Release;"},

	{name: "Raft.Restore", steps: "apply snapshot apply restore apply",
		shows: "commands; Restore backwards; commands;"},

	{name: "restart", steps: "apply restart apply", shows: "repeated commands; commands;"},
	{name: "restart with a snapshot", steps: "apply snapshot apply restart apply",
		shows: "reopened; Restore backwards; repeated commands; commands;"},
	{name: "NoSnapshotRestoreOnStart", steps: "apply snapshot apply restart apply", skipsRestore: true,
		shows: "reopened; repeated commands; commands;"},

	{name: "commands after an empty snapshot", steps: "barrier snapshot apply",
		shows: "Release; commands;", needsMix: true},
	{name: "restart with an empty snapshot", steps: "barrier snapshot restart apply",
		shows: "reopened; Restore of no command; commands;", needsMix: true},

	{name: "second installation", steps: "apply snapshot apply replicate apply snapshot replicate", onFollower: true,
		shows: "Restore forwards; commands; Restore forwards;", isUnchecked: true},
	// The follower's older snapshot ends last, so raft takes it for the newest.
	{name: "the same installation twice", steps: "apply replicate apply snapshot overlap apply replicate",
		onFollower: true, shows: "Restore forwards; Persist; Release; Restore;", isUnchecked: true},
	{name: "restart after Raft.Restore", steps: "apply snapshot apply restore apply restart",
		shows: "Restore backwards; commands; reopened;", isUnchecked: true},
}

// A check has a pattern if one of its machines begins with exactly those calls.
func TestSomeCheckHasEachPatternOfRaft(t *testing.T) {
	for _, variant := range []string{plain, configured} {
		t.Run(variant, func(t *testing.T) {
			host := newHost(t, variant)
			for _, s := range scenarios {
				want := s.record(t, variant)
				if !strings.Contains(want, s.shows) {
					t.Errorf("%s: raft made the calls %q, want %q among them", s.name, want, s.shows)
				}

				got := host.patterns(t, input{skipsRestore: s.skipsRestore, isMix: s.needsMix && variant == configured})
				isChecked := slices.ContainsFunc(got, func(p string) bool { return strings.HasPrefix(p, want) })
				if isChecked && s.isUnchecked {
					t.Errorf("%s: a check has %q, so remove isUnchecked", s.name, want)
				} else if !isChecked && !s.isUnchecked {
					t.Errorf("%s: no check has %q, only:\n%s", s.name, want, strings.Join(got, "\n"))
				}
			}
		})
	}
}

// record returns the pattern of real raft.
func (s scenario) record(t *testing.T, variant string) (pattern string) {
	synctest.Test(t, func(t *testing.T) {
		leader, follower := newCluster(t, variant)
		leader.config.NoSnapshotRestoreOnStart = s.skipsRestore
		actions := map[string]func(){
			"apply":     func() { leader.must(leader.Apply([]byte("a command"), 0).Error()) },
			"barrier":   func() { leader.must(leader.Barrier(0).Error()) },
			"snapshot":  func() { leader.must(leader.Snapshot().Error()) },
			"restore":   leader.restoreBackup,
			"restart":   leader.restart,
			"replicate": func() { leader.replicateTo(follower) },
			"overlap": func() {
				defer follower.beginSnapshot()()
				leader.replicateTo(follower)
			},
		}
		for step := range strings.FieldsSeq(s.steps) {
			actions[step]()
			synctest.Wait()
		}

		pattern = patternIn(t, leader.folder)
		if s.onFollower {
			pattern = patternIn(t, follower.folder)
		}
	})
	return pattern
}

// input selects the checks and their log. A mix begins with a configuration, and the log of a unit test does not.
type input struct{ skipsRestore, isMix bool }

// tracerHost runs checks on a tracer, and remembers their patterns.
type tracerHost struct {
	session.Host
	variant string
	known   map[input][]string
}

func newHost(t *testing.T, variant string) *tracerHost {
	binary, err := os.Executable()
	workDir, dir := filepath.Join(t.TempDir(), variant), t.TempDir()
	if err = cmp.Or(err, os.Mkdir(workDir, 0o700)); err != nil {
		t.Fatal(err)
	}

	h := &tracerHost{variant: variant, known: map[input][]string{}}
	h.Config = process.Config{Binary: binary, WorkDir: workDir, Dir: dir, Folder: filepath.Join(dir, "machine"),
		Output: io.Discard}
	t.Cleanup(h.Stop)
	return h
}

var bootstrap = session.EntryOf(&raft.Log{Index: 1, Term: 1, Type: raft.LogConfiguration,
	Data: raft.EncodeConfiguration(raft.Configuration{Servers: []raft.Server{{ID: "leader", Address: "leader"}}})})

// patterns returns those of all checks that are due. Only Other counts, since no difference is blamed on Base.
func (h *tracerHost) patterns(t *testing.T, in input) (all []string) {
	if h.known[in] != nil {
		return h.known[in]
	}

	script := check.Script{LaggingAt: 2, SnapshotAt: 3, DelayedAt: 4}
	if in.isMix {
		script.Entries = append(script.Entries, bootstrap)
	}
	for i := range uint64(5) {
		script.Entries = append(script.Entries, protocol.Entry{Index: 3 + i, Term: 2, Data: []byte("a command")})
	}

	x := check.Context{HasFolder: true, StoresConfiguration: h.variant == configured,
		SkipsRestore: in.skipsRestore, IsEarly: true}
	for _, c := range check.All {
		if c.Other != nil && c.AppliesTo(x) && c.Fits(script) {
			all = append(all, h.run(t, c.Other.Ops(script))...)
		}
	}
	slices.Sort(all)
	h.known[in] = slices.Compact(all)
	return h.known[in]
}

// run returns the pattern of each folder that the operations use.
func (h *tracerHost) run(t *testing.T, ops check.Ops) (patterns []string) {
	s := session.New(t.Context(), &h.Host, session.Options{Bootstrap: &bootstrap,
		Limit: process.Limit{Time: time.Minute}, StartTime: time.Minute, OverlapTime: time.Minute})
	defer s.Close()

	for i, op := range ops {
		if _, wipes := op.(session.Open); wipes && i > 0 {
			patterns = append(patterns, patternIn(t, h.Folder))
		}
		switch f := s.Do(op); {
		case f == nil:
		case f.Is(session.NotApplicable):
			return nil
		case errors.Is(f.Err, sandbox.ErrUnavailable):
			facility.Skip(t, f.Err, facility.Sandbox)
		default:
			t.Fatalf("%T failed: %+v", op, f)
		}
	}
	return append(patterns, patternIn(t, h.Folder))
}

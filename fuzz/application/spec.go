package application

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/lockstep-raft/lockstep/internal/text/wording"
	"github.com/lockstep-raft/lockstep/memstore"
)

// Spec describes an application. Each field is a flag, in the syntax of its help.
type Spec struct {
	// These have the values of --module, --did, --init, --limits, --call and --query.
	Modules, Interfaces, Inits, Limits, Calls, Queries []string
	// These have the values of --caller, --workload, --data and --tracker.
	Caller, Workload, Data, Tracker string
	// NoProperties keeps the modules' properties from being judged.
	NoProperties bool
	// NoUnitTests keeps a search and chaos from running the tests of Go packages. It changes no replay.
	NoUnitTests bool
	// PreferFSM builds a package's raft.FSM in place of its ordinary program. SelectFSM sets it, for --fail-on
	// snapshots.
	PreferFSM bool
	// Corpus is the directory whose sequences clients play. It is not for App.OpenFuzz.
	Corpus string
	// UpgradeFrom and UpgradeArgs are for App.OpenFuzz, and for App.Open with App.MayUpgrade.
	UpgradeFrom, UpgradeArgs []string
	// Cache is the directory of compiled modules. It does not change a run.
	Cache string
}

// Args returns the flags that load the same application again.
func (s *Spec) Args() (args []string) {
	add := func(flag string, values ...string) {
		for _, v := range values {
			if v != "" {
				args = append(args, "--"+flag, v)
			}
		}
	}
	add("data", s.Data)
	add("module", s.Modules...)
	if s.PreferFSM {
		add("fail-on", "snapshots")
	}
	add("did", s.Interfaces...)
	add("init", s.Inits...)
	add("upgrade-from", s.UpgradeFrom...)
	add("upgrade-arg", s.UpgradeArgs...)
	add("caller", s.Caller)
	add("limits", s.Limits...)
	add("call", s.Calls...)
	add("query", s.Queries...)
	add("workload", s.Workload)
	add("corpus", s.Corpus)
	add("tracker", s.Tracker)
	if s.NoProperties && args != nil {
		args = append(args, "--no-properties")
	}
	return args
}

// HasMessages reports whether the Spec says which messages to send.
func (s *Spec) HasMessages() bool {
	return s.Workload != "" || s.Corpus != "" || len(s.Calls)+len(s.Queries) > 0
}

// Validate returns an error for flags that conflict, or that need modules or a state. It reads no files.
func (s *Spec) Validate() error {
	if _, err := memstore.ParseTracker(s.Tracker); s.Tracker != "" && err != nil {
		return fmt.Errorf("--tracker: %w", err)
	}
	switch {
	case s.Data != "" && len(s.Modules)+len(s.Inits) > 0:
		return wording.Errorf("--module and --init do not go with --data: its canisters are installed already")
	case s.Data != "" || len(s.Modules) > 0:
	case s.Tracker != "":
		return errors.New("--tracker is for --module: other runs test the trackers")
	case len(s.Limits) > 0:
		return errors.New("--limits is for --module")
	case s.Corpus != "":
		return errors.New("--corpus is for --module: name the program that the sequences call")
	case s.Args() != nil:
		return errors.New("--did, --init, --caller, --call, --query and --workload are for --module")
	}
	return s.validateMessages()
}

// ValidateData is like Validate for a command that has --data but not --module.
func (s *Spec) ValidateData() error {
	if err := s.validateMessages(); err != nil || s.Data != "" || s.Args() == nil {
		return err
	}
	return errors.New("--call, --query, --workload, --caller, --did and --limits are for --data")
}

func (s *Spec) validateMessages() error {
	if s.Workload != "" && len(s.Calls)+len(s.Queries) > 0 {
		return errors.New("--workload and --call or --query: choose one")
	}
	if s.Corpus != "" && (s.Workload != "" || len(s.Calls)+len(s.Queries) > 0) {
		return errors.New("--corpus and --call, --query or --workload: choose one")
	}
	return nil
}

// ValidateOutside returns an error if the report directory out, or TMPDIR, is inside the --data directory, which must
// not be modified.
func (s *Spec) ValidateOutside(out string) error {
	source, err := os.Stat(s.Data)
	if err != nil || !source.IsDir() {
		// Errors of --data itself are reported when it is opened.
		return nil
	}

	// Each parent is compared as a file, since different paths may name one directory.
	for _, folder := range [][2]string{{"--out", out}, {"TMPDIR", os.TempDir()}} {
		dir, err := filepath.Abs(folder[1])
		for ; folder[1] != "" && err == nil && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
			if info, err := os.Stat(dir); err == nil && os.SameFile(info, source) {
				return fmt.Errorf("%s %s is inside --data, which is only read", folder[0], folder[1])
			}
		}
	}
	return nil
}

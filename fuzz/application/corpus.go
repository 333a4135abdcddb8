package application

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/playback"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// corpus is the folder of Spec.Corpus, as it was read.
type corpus struct {
	// files are those with calls that fit the program, sorted by name.
	files []corpusFile
	// script has the calls of the files, with the times and replies of their rehearsal (rehearse.go).
	script playback.Script
}

type corpusFile struct {
	name  string
	text  []byte
	steps []sequence.Step
}

func (f corpusFile) isTest() bool { return sequence.IsTest(f.name, f.text) }

// maxCorpusBytes bounds the files of a corpus together.
const maxCorpusBytes = 256 << 20

// ErrEmptyCorpus reports that a corpus has no call to play.
var ErrEmptyCorpus = errors.New("it has no sequence of calls")

// OpenCorpus reads and rehearses the corpus in dir, and makes it Spec.Corpus. The application must be open.
func (a *App) OpenCorpus(ctx context.Context, dir string) error {
	cfg, err := a.RunnerConfig()
	if err != nil {
		return err
	}

	// The sequences call the user who installs the modules "owner".
	cfg.Owner = cfg.Canisters[0].Caller
	if cfg.Owner == nil {
		cfg.Owner = anonymous
	}
	target, err := runner.NewTarget(cfg)
	if err != nil {
		return err
	}

	c := &corpus{}
	if c.files, err = a.readCorpus(target, dir); err != nil {
		return fmt.Errorf("--corpus %s: %w", dir, err)
	}
	done := a.slow("checking the calls that the clients will play")
	c.script, err = rehearse(ctx, target, c.files)
	done()
	if err != nil {
		return err
	}
	a.SaveCompiled()

	for _, kinds := range c.script.FailingKinds(a.Modules) {
		a.Warn("no sequence of the corpus has a successful " + display.OneLine(kinds))
	}
	if c.script.RationsCalls() {
		a.Warn("some calls of the unit tests are slow, so a simulation plays their methods less often, or never")
	}

	a.corpus, a.Spec.Corpus = c, dir
	return nil
}

// anonymous is the principal of a call without a caller.
var anonymous = []byte{4}

// checkCorpus returns an error if Spec.Corpus has no files. It spares the user the wait for a build.
func (a *App) checkCorpus() error {
	if dir := a.Spec.Corpus; dir != "" {
		if _, err := corpusFiles(dir); err != nil {
			return fmt.Errorf("--corpus %s: %w", dir, err)
		}
	}
	return nil
}

// corpusFiles returns the paths of the sequences in a corpus. It fails if there are none.
func corpusFiles(dir string) ([]string, error) {
	const advice = "cluster fuzz --corpus DIR writes one"
	switch info, err := os.Stat(dir); {
	case errors.Is(err, fs.ErrNotExist):
		return nil, errors.New("there is no such directory: " + advice)
	case err == nil && !info.IsDir():
		return nil, errors.New("it is a file: name the directory of the sequences")
	}

	paths, err := sequence.Files(dir)
	if err == nil && len(paths) == 0 {
		err = fmt.Errorf("%w: %s", ErrEmptyCorpus, advice)
	}
	return paths, err
}

// readCorpus parses the files of a corpus. It warns of those that do not fit the program, which may have changed since,
// and fails if none does.
func (a *App) readCorpus(target *runner.Target, dir string) (files []corpusFile, _ error) {
	paths, err := corpusFiles(dir)
	if err != nil {
		return nil, err
	}

	var unfit []error
	size := 0
	for _, path := range paths {
		text, err := a.Read(path, sequence.MaxFileBytes)
		if err != nil {
			return nil, err
		}
		if size += len(text); size > maxCorpusBytes {
			return nil, fmt.Errorf("its files have more than %d MiB", maxCorpusBytes>>20)
		}

		name := filepath.Base(path)
		if s, err := target.Parse(name, text); err != nil {
			unfit = append(unfit, err)
		} else if slices.ContainsFunc(s.Steps, func(s sequence.Step) bool { return s.Action == sequence.Call }) {
			files = append(files, corpusFile{name: name, text: text, steps: s.Steps})
		}
	}

	switch {
	case len(files) == 0 && len(unfit) > 0:
		return nil, fmt.Errorf("no sequence fits %s, so it may be the corpus of another program: %w",
			moduleNames(a.Modules), unfit[0])
	case len(files) == 0:
		return nil, ErrEmptyCorpus
	case len(unfit) > 0:
		a.Warn(fmt.Sprintf("%d of %d files of the corpus are not used, such as %v", len(unfit), len(paths), unfit[0]))
	}
	return files, nil
}

// corpusFolder is the name of a corpus within a report.
const corpusFolder = "corpus"

// CorpusIn returns the path at which SaveCorpus keeps the corpus in a report's folder, or "" if there is no corpus. If
// the usual name is taken by other sequences, the name has a hash of the files.
func (a *App) CorpusIn(report string) string {
	if a.corpus == nil {
		return ""
	}
	dir := filepath.Join(report, corpusFolder)
	if _, err := os.Lstat(dir); err != nil || a.corpus.isIn(dir) {
		return dir
	}

	hash := sha256.New()
	for _, f := range a.corpus.files {
		fmt.Fprintf(hash, "%q %q\n", f.name, f.text)
	}
	return fmt.Sprintf("%s-%.4x", dir, hash.Sum(nil))
}

// hashedCorpus matches the other names of CorpusIn, at the end of a path in a command line.
var hashedCorpus = regexp.MustCompile(`/(` + corpusFolder + `-[0-9a-f]{8})'?( |$)`)

// TestsIn returns the corpus that the run of a report has played, if that has calls of unit tests, or "". rerun is the
// command that repeats the run: it names the corpus, if the usual name was taken.
func TestsIn(report, rerun string) string {
	dir := filepath.Join(report, corpusFolder)
	if named := hashedCorpus.FindStringSubmatch(rerun); named != nil {
		if _, err := os.Stat(filepath.Join(report, named[1])); err == nil { // a campaign's is outside of its reports
			dir = filepath.Join(report, named[1])
		}
	}
	if !strings.Contains(rerun, " --corpus ") {
		return ""
	}

	paths, _ := sequence.Files(dir) // most reports have no corpus
	for _, path := range paths {
		if text, err := os.ReadFile(path); err == nil && sequence.IsTest(path, text) {
			return dir
		}
	}
	return ""
}

// PlaysTests reports whether the open corpus has calls of unit tests.
func (a *App) PlaysTests() bool {
	return a.corpus != nil && slices.ContainsFunc(a.corpus.files, corpusFile.isTest)
}

// HasPrivateCalls reports whether the open corpus may hold secrets: it has recorded calls, or a private file.
func (a *App) HasPrivateCalls() bool {
	if a.corpus == nil {
		return false
	}
	paths, _ := sequence.Files(a.Spec.Corpus) // it was read when it was opened
	return slices.ContainsFunc(a.Modules, IsFSM) || a.PlaysTests() || slices.ContainsFunc(paths, fsutil.IsPrivate)
}

// isIn reports whether dir has exactly the files of c.
func (c *corpus) isIn(dir string) bool {
	paths, _ := sequence.Files(dir)
	return slices.EqualFunc(paths, c.files, func(path string, f corpusFile) bool {
		text, err := os.ReadFile(path)
		return err == nil && filepath.Base(path) == f.name && bytes.Equal(text, f.text)
	})
}

// SaveCorpus copies the corpus, if there is one, into a report's folder: a later search changes the original.
func (a *App) SaveCorpus(report string) error {
	dir := a.CorpusIn(report)
	if dir == "" || report == "" || a.corpus.isIn(dir) {
		return nil
	}

	mode := fs.FileMode(0o644)
	if a.HasPrivateCalls() {
		mode = 0o600
	}
	err := os.MkdirAll(dir, 0o755)
	for i := 0; err == nil && i < len(a.corpus.files); i++ {
		f := &a.corpus.files[i]
		err = fsutil.WriteFile(filepath.Join(dir, f.name), f.text, mode)
	}
	if err != nil {
		return fmt.Errorf("keep the corpus: %w", err)
	}
	return nil
}

// RunnerConfig describes the open application to the fuzzer. It has the modules that a cluster runs, so it builds
// nothing.
func (a *App) RunnerConfig() (cfg runner.Config, err error) {
	if len(a.Modules) == 0 {
		return cfg, fmt.Errorf("%s has no canisters to call", a.Spec.Data)
	}
	if cfg.Owner, err = a.caller(); err != nil {
		return cfg, err
	}

	t := fuzzTarget{App: a, cfg: &cfg}
	if a.Stored != nil {
		t.addRestored()
		for i, m := range a.Modules {
			cfg.Canisters[i].Module = m
		}
	} else {
		byName := func(a, b workload.Module) int { return cmp.Compare(a.Name, b.Name) }
		for i, m := range slices.SortedFunc(slices.Values(a.Modules), byName) {
			m.Upgrade = nil // the fuzzer begins with the new version
			cfg.Canisters = append(cfg.Canisters, runner.Canister{Module: m, ID: fsm.CanisterID(i + 1)})
		}
	}
	t.setCache()
	return cfg, nil
}

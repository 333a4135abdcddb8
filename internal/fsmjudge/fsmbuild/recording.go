package fsmbuild

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/fsmcheck"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/native/record"
	"github.com/lockstep-raft/lockstep/internal/gobuild"
	"github.com/lockstep-raft/lockstep/internal/host/buildid"
	"github.com/lockstep-raft/lockstep/internal/host/usercache"
)

// RecordOptions control a run of the tests.
type RecordOptions = record.Options

// Recording has the entries that the user's code has applied.
type Recording struct {
	Logs []fsmcheck.Log
	// Tests counts the tests that have applied entries.
	Tests int
	// Problems are clauses about entries that may be missing.
	Problems []string
	// Cached is set if no test has run, since an earlier recording was of the same binary.
	Cached bool
	// Failure says how a command has failed, or is nil.
	Failure error
}

func newRecording(applied *record.Applied) *Recording {
	r := &Recording{Tests: applied.Tests, Problems: applied.Problems, Failure: applied.Failure}
	for _, log := range applied.Logs {
		converted := fsmcheck.Log{Name: log.Test, Clock: log.Clock}
		for _, e := range log.Entries {
			converted.Entries = append(converted.Entries,
				fsmcheck.Entry{Index: e.Index, Term: e.Term, Data: e.Data, Extensions: e.Extensions})
		}
		r.Logs = append(r.Logs, converted)
	}
	return r
}

// RecordCommand runs a command of the user's outside the sandbox. If ctx ends, it returns the entries so far.
func (b *Built) RecordCommand(ctx context.Context, c record.Command) (*Recording, error) {
	applied, err := c.RecordNative(ctx, b.taps, b.options.Scratch)
	if err != nil {
		return nil, err
	}
	applied.Tests = 0 // a log does not show which test of a command has written it
	return newRecording(applied), nil
}

// RecordTests runs the package's tests in the sandbox. If they apply no entries, it runs those of the package with the
// machine's Apply. Without a sandbox, the error wraps sandbox.ErrUnavailable.
func (b *Built) RecordTests(ctx context.Context, o RecordOptions) (*Recording, error) {
	if b.taps.Methods == nil || !b.recordsTests() {
		return &Recording{}, nil
	}
	own, err := b.recordOwn(ctx, o)
	if err != nil || own.Logs != nil || b.otherDir == "" || gobuild.TestFiles(b.otherDir) == nil {
		return own, err
	}

	other, err := b.recordApart(ctx, b.otherDir, o)
	if err != nil {
		return nil, err
	}
	other.Problems = append(own.Problems, other.Problems...)
	other.Cached = other.Cached && (own.Cached || b.binary != nil && len(b.binary.Tests) == 0)
	return other, nil
}

func (b *Built) recordsTests() bool { return !b.Program.IsAdapted || b.options.KeepTests }

// recordOwn records the tests of the built package.
func (b *Built) recordOwn(ctx context.Context, o RecordOptions) (*Recording, error) {
	switch {
	case !b.Program.IsAdapted && b.options.borrow == gobuild.NoBorrowing:
		return recordCached(ctx, b.binary, b.tests(), o)
	case gobuild.TestFiles(b.Program.Dir) == nil:
		return &Recording{}, nil
	}
	return b.recordApart(ctx, b.Program.Dir, o)
}

// recordApart records the tests in dir, which the machine's binary lacks.
func (b *Built) recordApart(ctx context.Context, dir string, o RecordOptions) (*Recording, error) {
	// With the same overlay for all other files, the build finds its dependencies compiled.
	files := maps.Clone(b.files)
	maps.DeleteFunc(files, func(path string, _ []byte) bool { return strings.HasSuffix(path, "_test.go") })

	tests := gobuild.TestBuild{Dir: dir, Files: files, Binary: filepath.Join(b.options.Scratch, "other.test")}
	binary, err := b.taps.Compile(ctx, b.compiler.WithOwnTests(), tests, nil)
	if output, failed := errors.AsType[gobuild.CompileError](err); failed {
		problem := fmt.Sprintf("the tests in %s do not compile (%v)", dir, output)
		return &Recording{Problems: []string{problem}}, nil
	}
	if err != nil {
		return nil, err
	}
	if binary.Tests == nil && binary.Unavailable == nil {
		return &Recording{Problems: binary.Problems}, nil
	}

	r, err := recordCached(ctx, binary, tests, o)
	if err != nil {
		return nil, err
	}
	r.Problems = append(binary.Problems, r.Problems...)
	return r, nil
}

// recordCached returns the recording of the binary of tests from the user's cache, or else makes it.
func recordCached(ctx context.Context, binary *record.Binary, tests gobuild.TestBuild,
	o RecordOptions) (*Recording, error) {
	id, err := hashFile(tests.Binary)
	if err != nil {
		return nil, err
	}
	cache, key := usercache.Default(), cacheKey(id, tests.Dir)
	if r := (&Recording{}); json.Unmarshal(cache.Get(key), r) == nil {
		r.Cached = true
		return r, nil
	}

	applied, err := binary.Record(ctx, o)
	if err != nil {
		return nil, err
	}
	r := newRecording(applied)

	// If all tests have failed, the cause may be gone next time, as when a port was in use.
	if data, err := json.Marshal(r); err == nil && (r.Logs != nil || r.Problems == nil) {
		cache.Put(key, data)
	}
	return r, nil
}

// cacheKey returns the name of the recording of a binary that runs in dir. Of the files that tests may read, it covers
// only the sizes and times of those in testdata.
func cacheKey(binaryID, dir string) string {
	hash := sha256.New()
	fmt.Fprintln(hash, buildid.String(), binaryID, dir)
	_ = fs.WalkDir(os.DirFS(dir), "testdata", func(path string, _ fs.DirEntry, _ error) error { // it returns no error
		if info, err := os.Stat(filepath.Join(dir, path)); err == nil && !info.IsDir() {
			fmt.Fprintln(hash, path, info.Size(), info.ModTime().UnixNano())
		}
		return nil
	})
	return fmt.Sprintf("%x.entries", hash.Sum(nil))
}

func hashFile(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()

	hash := sha256.New()
	_, err = io.Copy(hash, f)
	return fmt.Sprintf("%x", hash.Sum(nil)), err
}

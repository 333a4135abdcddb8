package record

import (
	"bytes"
	"crypto/sha256"
	"encoding/gob"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/lockstep-raft/lockstep/internal/host/buildid"
)

// cachedRecording is the recording of one version of a server's tests, as the user's cache stores it in gob. A version
// is a test binary with its testdata.
type cachedRecording struct {
	// Tests has each test's last run, by name.
	Tests map[string]cachedTest
	// IsComplete is set once all tests within the limits have run in this version. A search cannot pass before that.
	IsComplete bool
	// IsCold is set if the tests within the limits are the same as in a cold recording, which has an empty cache and no
	// concurrent search. Only then may Suite.Record reuse the recording.
	IsCold bool
}

// cachedTest is the last run of a test.
type cachedTest struct {
	Status testStatus
	// Logs, Problem, Collided and Elapsed are the logs, problem, portInUse and elapsed of the run's outcome.
	Logs     [][]byte
	Problem  string
	Collided bool
	Elapsed  time.Duration
	// IsLate is set if the limits have left the test out of the last complete recording, of any version.
	IsLate bool
	// Turn is the time at which Suite.RecordLate has last started the test.
	Turn time.Time
}

// testStatus says in which version a test has last run. The zero value is for a test without a run in the cache.
type testStatus int

const (
	// statusStale is for a run in another version.
	statusStale testStatus = iota + 1
	// statusInLimits is for a run in this version, within the limits of a recording.
	statusInLimits
	// statusBeyondLimits is for a run in this version that those limits would leave out.
	statusBeyondLimits
)

// isFresh reports whether the test has run in this version.
func (t cachedTest) isFresh() bool {
	return t.Status == statusInLimits || t.Status == statusBeyondLimits
}

func logBytes(logs [][]byte) (n int64) {
	for _, log := range logs {
		n += int64(len(log))
	}
	return n
}

// set stores the outcome of a test's run, and keeps the test's IsLate and Turn.
func (k *cachedRecording) set(name string, s testStatus, o outcome) {
	t := k.Tests[name]
	k.Tests[name] = cachedTest{Status: s, Logs: o.logs, Problem: o.problem, Collided: o.portInUse, Elapsed: o.elapsed,
		IsLate: t.IsLate, Turn: t.Turn}
}

// cacheKeys returns Suite.key and Suite.latestKey. key covers the test binaries, and the size and modification time of
// each file in testdata. It does not cover any other file that a test may read.
func (s *testSource) cacheKeys() (key, latestKey string) {
	dir, hash := s.build.Dir, sha256.New()
	fmt.Fprintln(hash, buildid.String(), dir)
	latestKey = fmt.Sprintf("%x.latest", hash.Sum(nil))

	fmt.Fprintln(hash, buildid.HashOf(s.build.Binary), buildid.HashOf(s.binaryWithSetup))
	_ = fs.WalkDir(os.DirFS(dir), "testdata", func(path string, _ fs.DirEntry, _ error) error { // it returns no error
		if info, err := os.Stat(filepath.Join(dir, path)); err == nil && !info.IsDir() {
			fmt.Fprintln(hash, path, info.Size(), info.ModTime().UnixNano())
		}
		return nil
	})
	return fmt.Sprintf("%x.entries", hash.Sum(nil)), latestKey
}

// read returns the recording with the given key, and reports whether the cache has a valid one. If not, the recording
// is empty.
func (s *Suite) read(key string) (*cachedRecording, bool) {
	k := &cachedRecording{Tests: map[string]cachedTest{}}
	if gob.NewDecoder(bytes.NewReader(s.cache.Get(key))).Decode(k) != nil {
		return &cachedRecording{Tests: map[string]cachedTest{}}, false
	}
	return k, true
}

// load returns the recording of this version. If the cache has none, it returns the runs of the latest version as stale
// ones, without the tests that no longer exist. It reports whether it found either recording.
func (s *Suite) load() (*cachedRecording, bool) {
	k, found := s.read(s.key)
	if found {
		return k, true
	}

	latest, found := s.read(string(s.cache.Get(s.latestKey)))
	var size int64
	for _, name := range s.names {
		t := latest.Tests[name]
		if size > maxReadBytes {
			t.Logs = nil
		}
		if t.isFresh() {
			t.Status = statusStale
		}
		size += logBytes(t.Logs)
		k.Tests[name] = t
	}
	return k, found
}

// save stores k, unless a concurrent command has stored a recording that is complete or cold while k is not. A race
// between two commands only costs time.
func (s *Suite) save(k *cachedRecording) {
	if other, _ := s.read(s.key); (other.IsComplete && !k.IsComplete) || (other.IsCold && !k.IsCold) {
		return
	}
	var data bytes.Buffer
	_ = gob.NewEncoder(&data).Encode(k) // its fields always encode
	s.cache.Put(s.key, data.Bytes())
	s.cache.Put(s.latestKey, []byte(s.key))
}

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

// kept is the recording of one version of a Suite, as the user's cache stores it.
type kept struct {
	Tests map[string]keptTest
	// IsComplete is set once all tests that a pass waits for have run.
	IsComplete bool
	// IsCold is set if the due tests are as in a recording with an empty cache and no concurrent search.
	IsCold bool
}

// keptTest is the last run of a test.
type keptTest struct {
	Status status
	// These are as in outcome.
	Logs     [][]byte
	Problem  string
	Collided bool
	Elapsed  time.Duration
	// IsLate is set if the limits have left it out of the last complete recording, of any version.
	IsLate bool
	// Turn is the time at which Suite.RecordLate has last begun it.
	Turn time.Time
}

// status says when a test has run.
type status int

const (
	never status = iota
	stale        // in another version
	due          // in this version, within the limits
	extra        // in this version, beyond them
)

func (t keptTest) isFresh() bool { return t.Status == due || t.Status == extra }

func logBytes(logs [][]byte) (n int64) {
	for _, log := range logs {
		n += int64(len(log))
	}
	return n
}

func (k *kept) set(name string, s status, o outcome) {
	t := k.Tests[name]
	k.Tests[name] = keptTest{Status: s, Logs: o.logs, Problem: o.problem, Collided: o.collided, Elapsed: o.elapsed,
		IsLate: t.IsLate, Turn: t.Turn}
}

// cacheKeys returns Suite.key and Suite.latestKey. Of the files that tests may read, key covers only the sizes and
// times of those in testdata.
func (s *testSource) cacheKeys() (key, latestKey string) {
	dir, hash := s.build.Dir, sha256.New()
	fmt.Fprintln(hash, buildid.String(), dir)
	latestKey = fmt.Sprintf("%x.latest", hash.Sum(nil))

	fmt.Fprintln(hash, buildid.HashOf(s.build.Binary), buildid.HashOf(s.withSetup))
	_ = fs.WalkDir(os.DirFS(dir), "testdata", func(path string, _ fs.DirEntry, _ error) error { // it returns no error
		if info, err := os.Stat(filepath.Join(dir, path)); err == nil && !info.IsDir() {
			fmt.Fprintln(hash, path, info.Size(), info.ModTime().UnixNano())
		}
		return nil
	})
	return fmt.Sprintf("%x.entries", hash.Sum(nil)), latestKey
}

// read returns a recording from the cache, and reports whether it exists and is valid. Otherwise it is empty.
func (s *Suite) read(key string) (*kept, bool) {
	k := &kept{Tests: map[string]keptTest{}}
	if gob.NewDecoder(bytes.NewReader(s.cache.Get(key))).Decode(k) != nil {
		return &kept{Tests: map[string]keptTest{}}, false
	}
	return k, true
}

// load is read for this version. A new version inherits the tests that still exist from the latest one.
func (s *Suite) load() (*kept, bool) {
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
			t.Status = stale
		}
		size += logBytes(t.Logs)
		k.Tests[name] = t
	}
	return k, found
}

// save stores k, unless a concurrent command has stored a better recording. A race costs only time.
func (s *Suite) save(k *kept) {
	if other, _ := s.read(s.key); other.IsComplete && !k.IsComplete || other.IsCold && !k.IsCold {
		return
	}
	var data bytes.Buffer
	_ = gob.NewEncoder(&data).Encode(k) // its fields always encode
	s.cache.Put(s.key, data.Bytes())
	s.cache.Put(s.latestKey, []byte(s.key))
}

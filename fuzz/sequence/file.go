package sequence

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"regexp"

	"github.com/lockstep-raft/lockstep/internal/text/textfile"
)

// Files returns the paths of the .txt files in a folder, sorted.
func Files(dir string) (files []string, err error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if !e.IsDir() && filepath.Ext(e.Name()) == ".txt" && e.Name()[0] != '.' {
			files = append(files, filepath.Join(dir, e.Name()))
		}
	}
	return files, err
}

// ReplayFiles returns the files that a value of --replay names: the Files of a folder, or else the path itself.
func ReplayFiles(path string) ([]string, error) {
	if info, err := os.Stat(path); err != nil || !info.IsDir() {
		return []string{path}, nil
	}

	files, err := Files(path)
	if err == nil && len(files) == 0 {
		err = fmt.Errorf("%s has no .txt file", path)
	}
	return files, err
}

// ReadFile reads and parses a file.
func (c *Codec) ReadFile(path string) (*Sequence, error) {
	if info, err := os.Stat(path); err == nil && info.Size() > MaxFileBytes {
		return nil, fmt.Errorf("%s has %d bytes, and a sequence at most %d", path, info.Size(), MaxFileBytes)
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}

	s, err := c.Parse(path, text)
	if err == nil {
		s.OfTest = IsTest(path, text)
		s.Generated = filepath.Base(path) == GeneratedName(text) || s.OfTest
		s.Recorded = filepath.Base(path) == RecordedPrefix+GeneratedName(text)
	}
	return s, err
}

// RecordedPrefix begins the name of a recorded log in a corpus.
const RecordedPrefix = "recorded-"

// GeneratedName returns the name under which a search saves a sequence in the corpus folder.
func GeneratedName(text []byte) string {
	sum := sha256.Sum256(text)
	return fmt.Sprintf("%x.txt", sum[:8])
}

// TestName is like GeneratedName for the calls of a unit test.
func TestName(text []byte) string { return "test-" + GeneratedName(text) }

// IsTest reports whether a file has the calls of a unit test, as they were saved.
func IsTest(path string, text []byte) bool { return filepath.Base(path) == TestName(text) }

// LimitedComment is a comment in the file of a test whose waits and slow calls are limited on a cluster. The tests that
// release 0.10.0 has saved lack it, and play as they did then.
const LimitedComment = "On a cluster, its waits and slow calls are limited."

// IsLimited reports whether the file of a test has LimitedComment.
func IsLimited(text []byte) bool { return bytes.Contains(text, []byte("\n# "+LimitedComment+"\n")) }

// jsonCall matches a call whose argument begins with a bracket. Only a # at the start of a line begins a comment: the
// value of a reference may have one too.
var jsonCall = regexp.MustCompile(`(?m)^\s*[^#\s].*\shex\s*5[bB]`)

// HasJSONCall reports whether a file, or one of a folder's Files, has a call of a Go package in JSON. The answer
// decides how the package is built, so it cannot wait for a Codec. Errors are left to ReadFile.
func HasJSONCall(path string) bool { return anyFileMatches(path, jsonCall) }

var snapshotsOption = regexp.MustCompile(`(?mi)^\s*option\s+fail-on\s+\S*\b` + string(ProblemSnapshots))

// FailsOnSnapshots is like HasJSONCall for the option that names ProblemSnapshots.
func FailsOnSnapshots(path string) bool { return anyFileMatches(path, snapshotsOption) }

var logHeader = regexp.MustCompile(`(?mi)^\s*` + LogFormatName + `\s`)

// HasLog is like HasJSONCall for a file of package logfile.
func HasLog(path string) bool { return anyFileMatches(path, logHeader) }

func anyFileMatches(path string, pattern *regexp.Regexp) bool {
	files, err := Files(path)
	if err != nil {
		files = []string{path}
	}

	for _, file := range files {
		if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() || info.Size() > MaxFileBytes {
			continue
		}
		data, _ := os.ReadFile(file)
		if text, err := textfile.Decode(data); err == nil && pattern.Match(text) {
			return true
		}
	}
	return false
}

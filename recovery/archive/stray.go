package archive

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
)

// A stray is a renamed or compressed part of an archive. Readers skip it, and say whether it may hold newer rounds.

// numberPattern matches the start of the name of a history, a segment or a base, whatever was done to the rest. A
// history has its number and its time in the first two groups. The third group has the number of a segment or a base.
var numberPattern = regexp.MustCompile(`^(?:(\d{4,18})-(\d{8}T(?:\d{6})?)|(0\d{7,17})[.-])`)

// strays returns the strays in the folder of an archive or a history, unless their original is there too.
func strays(dir string) (paths []string) {
	entries, _ := os.ReadDir(dir) // listHistories has reported any error
	isOriginal := func(name string) bool {
		return historyPattern.MatchString(name) || segmentPattern.MatchString(name) || basePattern.MatchString(name)
	}
	hasOriginal := map[string]bool{}
	for _, e := range entries {
		if isOriginal(e.Name()) {
			hasOriginal[numberPattern.FindString(e.Name())] = true
		}
	}

	for _, e := range entries {
		path, number := filepath.Join(dir, e.Name()), numberPattern.FindString(e.Name())
		if hasOriginal[number] || strings.HasSuffix(path, extraSuffix) {
			continue
		}
		if number != "" || (e.IsDir() && isHistory(path)) || (e.Type().IsRegular() && isRenamedSegment(path)) {
			paths = append(paths, path)
		}
	}
	return paths
}

// isRenamedSegment reports whether a file without a segment's number holds rounds, or is named as if it did. The
// writer's temporary file for a new segment holds none.
func isRenamedSegment(path string) bool {
	s, err := scanSegment(entry{path: path})
	if err == nil && len(s.blocks) > 0 {
		return s.hasNewMark()
	}
	name := filepath.Base(path)
	return err == nil && strings.Contains(name, ".rounds") && !strings.HasPrefix(name, ".")
}

// addStrays reports the strays in the folder of the archive or of a history. The spans must be complete.
func (a *Archive) addStrays(dir string) {
	for _, path := range strays(dir) {
		a.Gaps = append(a.Gaps, fmt.Sprintf("%s was not read, since it is renamed or compressed", path))
		if n := len(a.Spans); n > 0 && !a.Spans[n-1].supersedes(path) {
			a.MayHaveNewer = true
		}
	}
}

// supersedes reports whether the stray or history at path certainly ends no later than s.
func (s *Span) supersedes(path string) bool {
	if last, ok := lastMarkOf(path); ok {
		if last.Identity == s.Last.Identity {
			return last.Round <= s.Last.Round
		}
		return last.Time <= s.Last.Time
	}

	// Only the names are left to judge by.
	parts := numberPattern.FindStringSubmatch(filepath.Base(path))
	switch {
	case parts != nil && parts[1] != "":
		return isEarlierHistory(path, s.History)
	case filepath.Dir(path) != filepath.Clean(s.History):
		return isEarlierHistory(filepath.Dir(path), s.History)
	case parts == nil:
		return false
	}
	number, _ := strconv.ParseUint(parts[3], 10, 64) // the pattern bounds it
	if isBase := strings.HasSuffix(parts[0], "-"); isBase {
		return number <= s.Last.Round
	}
	return number < s.blocks[len(s.blocks)-1].file.number
}

// lastMarkOf returns the last mark of a segment or a history, if it can be read to its end.
func lastMarkOf(path string) (_ Mark, ok bool) {
	file := entry{path: path}
	if segments, _ := list(path, segmentPattern); len(segments) > 0 { // a file has none
		if len(strays(path)) > 0 {
			return Mark{}, false
		}
		file = segments[len(segments)-1]
	}

	s, err := scanSegment(file)
	if err != nil || s.corruption != nil || len(s.blocks) == 0 {
		return Mark{}, false
	}
	return s.last(), true
}

// isEarlierHistory reports whether both the number and the time in the name of a history are below those of another.
func isEarlierHistory(path, other string) bool {
	a := numberPattern.FindStringSubmatch(filepath.Base(path))
	b := numberPattern.FindStringSubmatch(filepath.Base(other))
	if a == nil || b == nil || a[1] == "" || b[1] == "" {
		return false
	}
	number, _ := strconv.ParseUint(a[1], 10, 64) // the pattern bounds both
	otherNumber, _ := strconv.ParseUint(b[1], 10, 64)
	return number < otherNumber && a[2] <= b[2]
}

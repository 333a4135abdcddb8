package logfile

import (
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/internal/text/display"
	"github.com/lockstep-raft/lockstep/internal/text/textfile"
)

// Limits of a file.
const (
	maxFileBytes = 256 << 20
	maxEntries   = 1_000_000
)

var errTooManyEntries = fmt.Errorf("the log has more than %d entries", maxEntries)

// defaultClock is the clock of a file that names none. A module's clock begins there too.
var defaultClock = time.Date(2026, time.January, 1, 0, 0, 0, 0, time.UTC)

// faultProblems need faultVersion.
var faultProblems = sequence.Set[fsmlog.Problem]{fsmlog.Crashes, fsmlog.DiskErrors, fsmlog.Races}

var problems = append(sequence.Set[fsmlog.Problem]{fsmlog.Nondeterminism, fsmlog.Snapshots, fsmlog.Invariant,
	fsmlog.AtRest, fsmlog.Traps, fsmlog.Upgrades, fsmlog.Rollbacks}, faultProblems...)

// ReadFile reads and parses a file.
func ReadFile(path string) (*File, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()

	text, err := io.ReadAll(io.LimitReader(f, maxFileBytes+1))
	if err != nil {
		return nil, err
	}
	if len(text) > maxFileBytes {
		return nil, fmt.Errorf("%s is larger than %d MiB, the limit of a log", path, maxFileBytes>>20)
	}
	return Parse(path, text)
}

// parser reads one file.
type parser struct {
	file    File
	version string
	// given has the keywords that may occur only once, with their lines.
	given  map[string]int
	number int    // of the current line
	rest   string // of the current line
}

// Parse reads a log, and gives it the name of its file. An error names the file and the line.
func Parse(name string, file []byte) (*File, error) {
	text, err := textfile.Decode(file)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}

	p := &parser{file: File{Log: fsmlog.Log{Name: name, Clock: defaultClock}}, given: map[string]int{}}
	for line := range strings.Lines(string(text)) {
		p.number++
		p.rest = strings.TrimSpace(line)
		if p.atEnd() {
			continue
		}

		keyword := p.keyword()
		if keyword == sequence.FormatName && len(p.given) == 0 {
			return parseSequence(name, file)
		}
		if err := p.line(keyword); err != nil {
			return nil, fmt.Errorf("%s:%d: %w", name, p.number, err)
		}
	}

	if len(p.given) == 0 {
		return nil, fmt.Errorf("%s: the file is empty: want a log that begins with %q", name, firstLine)
	}
	if at, n := p.file.Places, len(p.file.Entries); at != nil && max(at.Snapshot, at.Persist, at.Lagging) > n {
		return nil, fmt.Errorf("%s:%d: a place lies beyond the log's %s: lower it, or remove this line", name,
			p.given["places"], display.Count(uint64(n), "entry"))
	}
	if p.file.Fault != nil && p.file.Places == nil {
		return nil, fmt.Errorf(`%s:%d: a fault needs the line "places"`, name, p.given["fault"])
	}
	return &p.file, nil
}

// line reads the rest of a line that begins with keyword.
func (p *parser) line(keyword string) (err error) {
	if len(p.given) == 0 && keyword != sequence.LogFormatName {
		return fmt.Errorf("this is not a log of cluster fuzz: its first line must be %q", firstLine)
	}
	if keyword == "command" || keyword == "configuration" {
		return p.entry(keyword == "configuration")
	}
	if before := p.given[keyword]; before != 0 {
		return fmt.Errorf("line %d has %q already", before, keyword)
	}
	p.given[keyword] = p.number

	switch keyword {
	case sequence.LogFormatName:
		p.version = p.word()
		if !slices.Contains([]string{plainVersion, markedVersion, faultVersion, cutVersion}, p.version) {
			err = fmt.Errorf("the file has version %q, and this program reads versions %s to %s: use a newer Lockstep",
				display.Shortened(p.version), plainVersion, newestVersion)
		}
	case "problem":
		p.file.Problem = fsmlog.Problem(p.keyword())
		if !problems.Has(p.file.Problem) {
			err = fmt.Errorf("unknown problem %q: want one of %s", display.Shortened(string(p.file.Problem)), problems)
		}
	case "fail-on":
		p.file.FailOn = fsmlog.Problem(p.keyword())
		warnings := []fsmlog.Problem{fsmlog.DiskErrors, fsmlog.Races, fsmlog.UpgradeDifferences}
		if !slices.Contains(warnings, p.file.FailOn) {
			err = errors.New(`want "fail-on disk-errors", "fail-on races" or "fail-on upgrade-differences"`)
		}
	case "fault":
		p.file.Fault, err = p.fault()
	case "clock":
		p.file.Clock, err = p.time()
	case "places":
		p.file.Places, err = p.places()
	default:
		err = fmt.Errorf("unknown line %q: want command, configuration, problem, fail-on, clock, places or fault",
			display.Shortened(keyword))
	}

	if needed := p.neededVersion(); err == nil && p.version < needed { // each version is one digit
		err = fmt.Errorf("this line needs a file of version %s", needed)
	}
	if err == nil && !p.atEnd() {
		err = fmt.Errorf("unexpected %q at the end of the line", display.Shortened(p.rest))
	}
	return err
}

// neededVersion returns the lowest version that can hold the lines so far, apart from the entries.
func (p *parser) neededVersion() string {
	switch f := &p.file; {
	case f.Fault != nil && f.Fault.PageEnd > 0:
		return cutVersion
	case f.Fault != nil, f.FailOn != "", faultProblems.Has(f.Problem):
		return faultVersion
	}
	return plainVersion
}

func (p *parser) places() (*fsmlog.Places, error) {
	var counts [3]int
	for i, name := range []string{"snapshot", "persist", "lagging"} {
		if p.keyword() != name {
			return nil, errors.New(`want "places snapshot N persist N lagging N"`)
		}
		n, err := p.unsigned(name, maxEntries)
		if err != nil {
			return nil, err
		}
		counts[i] = int(n)
	}
	return &fsmlog.Places{Snapshot: counts[0], Persist: counts[1], Lagging: counts[2]}, nil
}

func (p *parser) entry(isConfiguration bool) (err error) {
	if len(p.file.Entries) == maxEntries {
		return errTooManyEntries
	}

	e := fsmlog.Entry{IsConfiguration: isConfiguration}
	var seen []string
	for err == nil && !p.atEnd() {
		field := p.keyword()
		if slices.Contains(seen, field) {
			return fmt.Errorf("the entry has %q twice", field)
		}
		seen = append(seen, field)

		switch field {
		case "generated":
			e.IsGenerated = true
			if isConfiguration || p.version == plainVersion {
				err = fmt.Errorf("%q marks only a command, in a file of version %s", field, markedVersion)
			}
		case "index":
			e.Index, err = p.unsigned(field, math.MaxUint64)
		case "term":
			e.Term, err = p.unsigned(field, math.MaxUint64)
		case "at":
			e.AppendedAt, err = p.time()
		case "extensions":
			e.Extensions, err = p.bytes(field)
		case "data":
			e.Data, err = p.bytes(field)
		default:
			err = fmt.Errorf("unexpected %q: want generated, index, term, at, extensions or data",
				display.Shortened(field))
		}
	}

	p.file.Entries = append(p.file.Entries, e)
	return err
}

// atEnd reports whether the line has at most a comment left.
func (p *parser) atEnd() bool { return p.rest == "" || p.rest[0] == '#' }

// word returns the next word of the line, or "" at its end.
func (p *parser) word() string {
	if end := strings.IndexFunc(p.rest, unicode.IsSpace); end >= 0 {
		return p.take(end)
	}
	return p.take(len(p.rest))
}

// take returns the next n bytes of the line, and skips the spaces after them.
func (p *parser) take(n int) string {
	text := p.rest[:n]
	p.rest = strings.TrimSpace(p.rest[n:])
	return text
}

func (p *parser) keyword() string { return strings.ToLower(p.word()) }

func (p *parser) unsigned(name string, most uint64) (uint64, error) {
	word := p.word()
	n, err := strconv.ParseUint(word, 10, 64)
	if err != nil || n > most {
		return 0, fmt.Errorf("invalid %s %q: want a number from 0 to %d", name, display.Shortened(word), most)
	}
	return n, nil
}

func (p *parser) time() (time.Time, error) {
	word := p.word()
	t, err := time.Parse(time.RFC3339Nano, strings.ToUpper(word))
	if err != nil {
		return t, fmt.Errorf("invalid time %q: want one such as 2026-03-01T12:00:00Z", display.Shortened(word))
	}
	return t.UTC(), nil
}

func (p *parser) bytes(name string) ([]byte, error) {
	if quoted, err := strconv.QuotedPrefix(p.rest); err == nil && quoted[0] != '\'' {
		text, err := strconv.Unquote(p.take(len(quoted)))
		return []byte(text), err
	}

	word := p.word()
	digits, isHex := strings.CutPrefix(strings.ToLower(word), "0x")
	data, err := hex.DecodeString(digits)
	if !isHex || err != nil {
		return nil, fmt.Errorf("invalid %s %q: want a Go string literal, or 0x and pairs of hexadecimal digits", name,
			display.Shortened(word))
	}
	return data, nil
}

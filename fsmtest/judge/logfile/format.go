package logfile

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// The versions of a file. Format writes the newest.
const (
	plainVersion  = "1"
	markedVersion = "2" // adds the mark of a generated command
	faultVersion  = "3" // adds faults, and the problems that came with them
	cutVersion    = "4" // adds the page end of a fault
	newestVersion = cutVersion
	firstLine     = sequence.LogFormatName + " " + plainVersion
)

// File is a stored log.
type File struct {
	fsmlog.Log
	// FailOn is DiskErrors, Races or UpgradeDifferences if that warning is a violation in this log, and otherwise "".
	FailOn fsmlog.Problem
	// FromSequence is set if the file is a module's sequence, of which the log has only the entries.
	FromSequence bool
}

// HasGenerated reports whether a command is marked as generated.
func (f *File) HasGenerated() bool { return slices.ContainsFunc(f.Entries, isMarked) }

func isMarked(e fsmlog.Entry) bool { return e.IsGenerated && !e.IsConfiguration }

// Format returns the text of f, with a comment at its head. describe is as in fsmprogram.Program, and may be nil.
func (f *File) Format(comment string, describe func(data []byte) string) []byte {
	var b bytes.Buffer
	fmt.Fprintln(&b, sequence.LogFormatName, newestVersion)
	writeComment(&b, comment)

	if f.Problem != "" {
		fmt.Fprintln(&b, "problem", f.Problem)
	}
	if f.FailOn != "" {
		fmt.Fprintln(&b, "fail-on", f.FailOn)
	}
	fmt.Fprintln(&b, "clock", timeText(f.Clock))
	if p := f.Places; p != nil {
		fmt.Fprintln(&b, "places snapshot", p.Snapshot, "persist", p.Persist, "lagging", p.Lagging)
	}
	if f.Fault != nil {
		fmt.Fprintln(&b, faultLine(f.Fault))
	}

	for _, e := range f.Entries {
		if describe != nil && !e.IsConfiguration {
			writeComment(&b, display.Shortened(describe(e.Data)))
		}
		fmt.Fprintln(&b, EntryLine(e))
	}
	return b.Bytes()
}

func writeComment(b *bytes.Buffer, text string) {
	if text != "" {
		fmt.Fprintln(b, "#", display.OneLine(text))
	}
}

// EntryLine returns the line of an entry. It leaves out the fields that are zero.
func EntryLine(e fsmlog.Entry) string {
	line := "command"
	if e.IsConfiguration {
		line = "configuration"
	}

	if isMarked(e) {
		line += " generated"
	}
	if e.Index != 0 {
		line += " index " + strconv.FormatUint(e.Index, 10)
	}
	if e.Term != 0 {
		line += " term " + strconv.FormatUint(e.Term, 10)
	}
	if !e.AppendedAt.IsZero() {
		line += " at " + timeText(e.AppendedAt)
	}
	if len(e.Extensions) > 0 {
		line += " extensions " + bytesText(e.Extensions)
	}
	if len(e.Data) > 0 {
		line += " data " + bytesText(e.Data)
	}
	return line
}

func timeText(t time.Time) string { return t.UTC().Format(time.RFC3339Nano) }

// bytesText returns the most readable form of data. Escapes keep the names in a format such as MessagePack legible.
func bytesText(data []byte) string {
	text := string(data)
	if strconv.CanBackquote(text) && display.OneLine(text) == text {
		return "`" + text + "`"
	}
	if quoted := strconv.Quote(text); len(quoted) <= 2*len(data)+len(`""`) {
		return quoted
	}
	return "0x" + hex.EncodeToString(data)
}

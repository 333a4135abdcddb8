package layout

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"
)

// Checkpoint is the name of a checkpoint's directory.
type Checkpoint struct {
	// Index and Term are those of the last log entry that the checkpoint includes.
	Index, Term uint64
	// Sequence distinguishes checkpoints with the same index and term. Each merge increments it.
	Sequence uint64
}

// String returns the name, checkpoint-INDEX-TERM-SEQUENCE.
func (c Checkpoint) String() string {
	return fmt.Sprintf("%s%d-%d-%d", CheckpointPrefix, c.Index, c.Term, c.Sequence)
}

// Compare orders checkpoints by age, oldest first.
func (c Checkpoint) Compare(o Checkpoint) int {
	return cmp.Or(cmp.Compare(c.Index, o.Index), cmp.Compare(c.Term, o.Term), cmp.Compare(c.Sequence, o.Sequence))
}

// ParseCheckpoint is the inverse of Checkpoint.String. For any other name it returns the zero value and false.
func ParseCheckpoint(name string) (Checkpoint, bool) {
	parts := strings.Split(name, "-")
	if len(parts) != 4 {
		return Checkpoint{}, false
	}
	var numbers [3]uint64
	for i := range numbers {
		numbers[i], _ = strconv.ParseUint(parts[i+1], 10, 64) // the comparison below detects an error
	}
	if c := (Checkpoint{Index: numbers[0], Term: numbers[1], Sequence: numbers[2]}); c.String() == name {
		return c, true
	}
	return Checkpoint{}, false
}

// ParseQuarantined is like ParseCheckpoint, for the name that a checkpoint has after its quarantine.
func ParseQuarantined(name string) (Checkpoint, bool) {
	if rest, ok := strings.CutPrefix(name, QuarantinePrefix); ok {
		return ParseCheckpoint(rest)
	}
	return Checkpoint{}, false
}

// Checkpoints lists the checkpoints in dir, oldest first, by their names alone. A missing directory has none.
func Checkpoints(dir string) (valid, quarantined []Checkpoint, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, nil, fmt.Errorf("list checkpoints: %w", err)
	}
	for _, e := range entries {
		if c, ok := ParseCheckpoint(e.Name()); ok && e.IsDir() {
			valid = append(valid, c)
		} else if c, ok := ParseQuarantined(e.Name()); ok && e.IsDir() {
			quarantined = append(quarantined, c)
		}
	}
	slices.SortFunc(valid, Checkpoint.Compare)
	slices.SortFunc(quarantined, Checkpoint.Compare)
	return valid, quarantined, nil
}

package story

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"slices"

	"github.com/lockstep-raft/lockstep/pagetrie"
)

// This file keeps the rounds that the replicas of a chaos run have applied, outside their own folders. A plan
// makes replicas compact, lose and corrupt their logs, so those seldom reach back to the cause of a failure.
//
// Each process appends to a file of its own, without syncs. A record is:
//
//	offset  size  field
//	0       8     round
//	8       8     log index
//	16      32    root before the round
//	48      32    root after it
//	80      4     length of the entry's data, which follows
//
// Numbers are big endian. The files do not outlive the command that wrote them, so the format has no version.
//
// # Invariants
//
//   - Writing never fails a replica. After an error, or beyond maxRoundFileBytes, rounds are missing.
//   - Rounds are linked by their roots, not by their numbers, which repeat after the restore of a backup.

// RoundsFolder is the name of the files' folder, beside those of the replicas.
const RoundsFolder = "rounds"

// maxRoundFileBytes limits the file of one process.
const maxRoundFileBytes = 64 << 20

// Round is an applied log entry.
type Round struct {
	Head
	Data []byte
}

// Head places a round in its history.
type Head struct {
	Number, Index uint64
	Before, After pagetrie.Hash
}

// RoundWriter appends rounds to one file, which stays open until the process ends.
type RoundWriter struct {
	file *os.File
	size int
}

// NewRoundWriter creates a file in dir. It returns nil if it cannot.
func NewRoundWriter(dir string) *RoundWriter {
	if os.MkdirAll(dir, 0o700) != nil {
		return nil
	}
	file, err := os.CreateTemp(dir, "")
	if err != nil {
		return nil
	}
	return &RoundWriter{file: file}
}

// Add appends a round.
func (w *RoundWriter) Add(r Round) {
	if w.size += len(r.Data); w.size > maxRoundFileBytes {
		return
	}

	record, _ := binary.Append(nil, binary.BigEndian, r.Head) // its size is fixed
	record = binary.BigEndian.AppendUint32(record, uint32(len(r.Data)))
	if _, err := w.file.Write(append(record, r.Data...)); err != nil {
		w.size = maxRoundFileBytes // a later record would be taken for the rest of this one
	}
}

// RoundHistories returns each sequence of rounds in dir that leads from the round after first to the round last.
func RoundHistories(dir string, first, last uint64) (histories [][]Round) {
	var ends []pagetrie.Hash
	byRoot := map[pagetrie.Hash]Round{}
	entries, _ := os.ReadDir(dir) // a run without the folder has no histories
	for _, e := range entries {
		for _, r := range readRoundFile(filepath.Join(dir, e.Name())) {
			if _, seen := byRoot[r.After]; seen || r.Number > last {
				continue
			}
			r.Data = slices.Clone(r.Data) // else it would keep the whole file in memory
			if byRoot[r.After] = r; r.Number == last {
				ends = append(ends, r.After)
			}
		}
	}

	for _, root := range ends {
		var history []Round
		for n := last; n > first && byRoot[root].Number == n; n-- {
			history = append(history, byRoot[root])
			root = byRoot[root].Before
		}
		if slices.Reverse(history); uint64(len(history)) == last-first {
			histories = append(histories, history)
		}
	}
	return histories
}

// readRoundFile returns the complete records of a file. Its process may have been killed while it wrote the last.
func readRoundFile(path string) (rounds []Round) {
	rest, _ := os.ReadFile(path) // another replica may have the same rounds
	for {
		var r Round
		n, err := binary.Decode(rest, binary.BigEndian, &r.Head)
		if err != nil || len(rest) < n+4 {
			return rounds
		}
		length := uint64(binary.BigEndian.Uint32(rest[n:]))
		if rest = rest[n+4:]; length > uint64(len(rest)) {
			return rounds
		}
		r.Data, rest = rest[:length], rest[length:]
		rounds = append(rounds, r)
	}
}

package wire

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/lockstep-raft/lockstep/fsm"
)

// LogPath serves the rounds in a replica's log, committed or not, that follow the index in the query parameter "after".
// A HEAD request returns only their number, in HeaderRounds. The body is a list of records, with big-endian numbers. It
// ends with a record of index 0. The status is 410 if the log no longer has the first entry.
//
//	size  field
//	8     log index
//	4     n
//	n     the round, which has its own checksum
const (
	LogPath      = "/v1/backup/log"
	HeaderRounds = "Lockstep-Rounds"
)

// HoldPath makes a replica keep its log after the index in the query parameter "after", for the parameter "writer".
// On both paths, the parameter "rules" is the newest rule set that the sender can read.
const HoldPath = "/v1/backup/hold"

// ErrCompacted means that a replica's log no longer has an entry.
var ErrCompacted = errors.New("the log no longer has the entry")

// Hold is a request of an archive's writer for the log.
type Hold struct {
	// Writer identifies the writer among those of the cluster.
	Writer uint64
	// After is the index of the last entry that the writer has.
	After uint64
	// Rules is the newest rule set that the writer can read, or 0 if it is too old to say.
	Rules fsm.Rules
	// Host is the address from which the request came, without its port.
	Host string
}

// LogRound is an encoded round with its log index.
type LogRound struct {
	Index uint64
	Data  []byte
}

// WriteLogRound writes one record.
func WriteLogRound(w io.Writer, r LogRound) error {
	_, err := w.Write(binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(nil, r.Index), uint32(len(r.Data))))
	if err == nil {
		_, err = w.Write(r.Data)
	}
	return err
}

// ReadLogRound reads one record. It returns io.EOF only for the record that ends the list.
func ReadLogRound(from io.Reader) (r LogRound, err error) {
	var head [12]byte
	if _, err = io.ReadFull(from, head[:]); err == nil {
		size := binary.BigEndian.Uint32(head[8:])
		if r.Index = binary.BigEndian.Uint64(head[:]); r.Index == 0 {
			return r, io.EOF
		}
		if size > fsm.MaxRoundBytes {
			return r, fmt.Errorf("log entry %d has %d bytes, at most %d are possible", r.Index, size, fsm.MaxRoundBytes)
		}
		r.Data = make([]byte, size)
		_, err = io.ReadFull(from, r.Data)
	}
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	return r, err
}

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
// ends with a record of index 0.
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
const HoldPath = "/v1/backup/hold"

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

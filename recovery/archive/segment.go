package archive

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"iter"
	"syscall"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/pagetrie"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// A segment is the magic, one byte with the version, and records, of which the first is a mark. Numbers are big endian.
//
//	size  field
//	1     kind: 'M' or 'R'
//	4     n
//	4     CRC-32C of the payload
//	4     CRC-32C of the nine bytes above, so that a corrupt length is not taken for a torn write
//	n     payload: the fields of Mark; or a round's log index (8), its stamp (8) and its log entry
const (
	magic   = "LSAR"
	version = 1

	kindMark  = 'M'
	kindRound = 'R'

	headerBytes      = int64(len(magic) + 1)
	headBytes        = 13
	roundPrefixBytes = 16
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Mark is a position of the leader. The order and the sizes of its fields are part of the format.
type Mark struct {
	Identity fsm.ClusterIdentity
	// Round is the newest applied round, and Root the root after it. No later round has a log index up to Index.
	Round, Index uint64
	Root         pagetrie.Hash
	// Stamp is the time of Round by the leader's clock. Time is the writer's clock before it asked the leader. Both
	// are in nanoseconds since 1970.
	Stamp, Time int64
	Voters      uint8
}

// Record is a round or, if Mark is set, a mark after the round with the number Round.
type Record struct {
	Round, Index uint64
	// Stamp is fsm.Round.Time, and Data the encoded round.
	Stamp int64
	Data  []byte
	Mark  *Mark
}

// Time returns a round's stamp, or a mark's time.
func (r *Record) Time() int64 {
	if r.Mark != nil {
		return r.Mark.Time
	}
	return r.Stamp
}

// Decode returns the record's round, which is nil for a mark, and the root that the record attests.
func (r *Record) Decode() (*fsm.Round, fsm.Attestation, error) {
	if r.Mark != nil {
		return nil, fsm.Attestation{Round: fsm.RoundNumber(r.Round), Root: r.Mark.Root}, nil
	}
	round, err := fsm.DecodeRound(r.Data)
	if err != nil {
		return nil, fsm.Attestation{}, fmt.Errorf("round %d: %w", r.Round, err)
	}
	return round, round.Attested, nil
}

func (m Mark) record() Record {
	return Record{Round: m.Round, Index: m.Index, Stamp: m.Stamp, Mark: &m}
}

func (r Record) encode() []byte {
	b := make([]byte, headBytes, headBytes+roundPrefixBytes+len(r.Data))
	if r.Mark != nil {
		b[0] = kindMark
		b, _ = binary.Append(b, binary.BigEndian, r.Mark) // all fields have a fixed size
	} else {
		b[0] = kindRound
		b = binary.BigEndian.AppendUint64(b, r.Index)
		b = binary.BigEndian.AppendUint64(b, uint64(r.Stamp))
		b = append(b, r.Data...)
	}

	binary.BigEndian.PutUint32(b[1:], uint32(len(b)-headBytes))
	binary.BigEndian.PutUint32(b[5:], crc32.Checksum(b[headBytes:], castagnoli))
	binary.BigEndian.PutUint32(b[9:], crc32.Checksum(b[:9], castagnoli))
	return b
}

// ErrCorrupt is matched by the errors for corrupt or missing parts of an archive.
var ErrCorrupt = errors.New("corrupt")

// badSectorAsCorrupt returns err, or an error that also matches ErrCorrupt if the disk could not read a file.
func badSectorAsCorrupt(path string, err error) error {
	if errors.Is(err, syscall.EIO) {
		return fmt.Errorf("%s is %w: %w", path, ErrCorrupt, syscall.EIO)
	}
	return err
}

// records yields the records of d's file from d.offset on, including any rounds after its last mark. That offset
// is 0, or that of a mark. A record that the file's end cuts off is no error, unless it is the first.
func (d *decoder) records() iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		file, done, err := d.open()
		if err != nil {
			yield(Record{}, err)
			return
		}
		defer done()

		d.from = bufio.NewReaderSize(io.NewSectionReader(file, d.offset, d.end-d.offset), int(min(64<<10, d.end)))
		for {
			r, err := d.next()
			isCut := err == io.EOF || err == io.ErrUnexpectedEOF
			if isCut && d.hasMark {
				return
			}
			if isCut {
				err = d.corrupt("the file ends early")
			}
			if !yield(r, err) || err != nil {
				return
			}
		}
	}
}

// decoder reads the records of one segment.
type decoder struct {
	entry
	from io.Reader
	// offset is that of the next record, and end the offset beyond which nothing is read.
	offset, end int64
	round       uint64 // of the previous record
	hasMark     bool
}

func (d *decoder) corrupt(fault string) error {
	return fmt.Errorf("%s is %w at offset %d: %s", d.path, ErrCorrupt, d.offset, fault)
}

func (d *decoder) next() (r Record, err error) {
	if d.offset == 0 {
		if err := d.readHeader(); err != nil {
			return r, err
		}
	}
	kind, payload, err := d.readFrame()
	if err != nil {
		return r, err
	}

	switch {
	case kind == kindMark:
		var m Mark
		if _, err := binary.Decode(payload, binary.BigEndian, &m); err != nil || d.hasMark && m.Round != d.round {
			return r, d.corrupt("a mark does not match the rounds before it")
		}
		r = m.record()
		d.hasMark = true
	case kind == kindRound && d.hasMark && len(payload) > roundPrefixBytes:
		r = Record{Round: d.round + 1, Index: binary.BigEndian.Uint64(payload),
			Stamp: int64(binary.BigEndian.Uint64(payload[8:])), Data: payload[roundPrefixBytes:]}
	default:
		return r, d.corrupt("unexpected record")
	}

	d.round = r.Round
	d.offset += headBytes + int64(len(payload))
	return r, nil
}

func (d *decoder) readHeader() error {
	var header [headerBytes]byte
	if _, err := io.ReadFull(d.from, header[:]); err != nil {
		return err
	}
	if string(header[:len(magic)]) != magic {
		return d.corrupt("it is not a file of rounds")
	}
	if found := header[len(magic)]; found != version {
		return &snapshot.VersionError{What: d.path, Version: uint64(found), Known: fmt.Sprint("version ", version)}
	}
	d.offset = headerBytes
	return nil
}

func (d *decoder) readFrame() (kind byte, payload []byte, err error) {
	var head [headBytes]byte
	if _, err := io.ReadFull(d.from, head[:]); err != nil {
		return 0, nil, err
	}
	size := binary.BigEndian.Uint32(head[1:])
	isValid := crc32.Checksum(head[:9], castagnoli) == binary.BigEndian.Uint32(head[9:])
	if !isValid || size > roundPrefixBytes+fsm.MaxRoundBytes {
		return 0, nil, d.corrupt("invalid record header")
	}

	payload = make([]byte, size)
	if _, err := io.ReadFull(d.from, payload); err != nil {
		return 0, nil, err
	}
	if crc32.Checksum(payload, castagnoli) != binary.BigEndian.Uint32(head[5:]) {
		return 0, nil, d.corrupt("wrong checksum")
	}
	return head[0], payload, nil
}

package crashloop

import (
	"encoding/binary"
	"hash/crc32"
)

// record is the content of the file, with big-endian numbers:
//
//	size  field
//	4     magic "LSD1"
//	1     IsOpen
//	24    Running: index, term, round
//	24    Suspect: index, term, round
//	4     Deaths
//	4     CRC-32 of the above
type record struct {
	// IsOpen is set from the replica's start until its orderly stop.
	IsOpen bool
	// Running is the round of the stored log that is being applied, or zero.
	Running position
	// Suspect is a round that the replica has not finished since Deaths processes ended in it, or zero.
	Suspect position
	Deaths  uint32
}

// position identifies a round. The term tells it from an entry that has replaced it.
type position struct{ Index, Term, Round uint64 }

const magic = "LSD1"

var recordBytes = len(record{}.encode())

func (r record) encode() []byte {
	b, _ := binary.Append([]byte(magic), binary.BigEndian, r) // all fields have a fixed size
	return binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b))
}

// decode returns the zero record if b, of recordBytes, is corrupt or of another version.
func decode(b []byte) (r record) {
	if _, err := binary.Decode(b[len(magic):], binary.BigEndian, &r); err != nil || string(r.encode()) != string(b) {
		return record{}
	}
	return r
}

// blame counts a death in a round.
func (r *record) blame(p position) {
	if r.Suspect != p {
		r.Suspect = p
		r.Deaths = 0
	}
	r.Deaths++
}

func (r *record) acquit() {
	r.Suspect = position{}
	r.Deaths = 0
}

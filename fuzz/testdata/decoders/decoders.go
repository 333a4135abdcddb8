// Package decoders has updates whose commands the search cannot generate, or that refuse them.
package decoders

import (
	"encoding/asn1"
	"encoding/binary"
	"encoding/json"
	"errors"
	"hash/crc32"
	"time"
)

type Store struct {
	index   uint64
	applied int
	last    string
	zoned   bool
}

func New() *Store { return &Store{} }

func (s *Store) InvariantCounted() bool { return s.applied >= 0 }

// Skip ignores all that it cannot decode, after some bookkeeping.
func (s *Store) Skip(index uint64, data []byte) {
	s.index = index
	s.applied += len(data)

	var c struct{ Node, Zone string }
	if _, err := asn1.Unmarshal(data, &c); err == nil {
		s.last = c.Node
	}
}

// Stamp is like Skip, and has an effect that only a call in JSON can have.
func (s *Store) Stamp(at time.Time, data []byte) {
	if _, offset := at.Zone(); offset != 0 {
		s.zoned = true
	}
	s.Skip(0, data)
}

// Keep stores opaque bytes, whether or not they decode.
func (s *Store) Keep(data []byte) {
	if _, err := asn1.Unmarshal(data, &s.last); err != nil {
		s.last = string(data)
	}
}

// Parse has a format that random bytes can meet.
func (s *Store) Parse(data []byte) {
	if len(data) > 0 && data[0]%4 == 1 {
		s.applied++
	}
}

// Framed takes a checksum and JSON.
func (s *Store) Framed(data []byte) error {
	if len(data) < 4 || binary.BigEndian.Uint32(data) != crc32.ChecksumIEEE(data[4:]) {
		return errors.New("bad checksum")
	}

	var c struct{ Key string }
	err := json.Unmarshal(data[4:], &c)
	s.last = c.Key
	return err
}

// Sealed refuses every command, and ignores an empty entry. For its result, some calls are sent in JSON.
func (s *Store) Sealed(data []byte) any {
	if len(data) == 0 {
		return nil
	}

	var c struct{ Key string }
	if err := json.Unmarshal(data, &c); err != nil {
		return err
	}
	return errors.New("cannot set " + c.Key)
}

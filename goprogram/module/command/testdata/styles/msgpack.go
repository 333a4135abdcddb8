package styles

import (
	"bytes"
	"fmt"
	"net/netip"
	"time"

	msgpack "github.com/hashicorp/go-msgpack/v2/codec"
)

var strictHandle = func() msgpack.Handle {
	h := &msgpack.MsgpackHandle{}
	h.ErrorIfNoField = true
	h.RawToString = true
	return h
}()

func unpack(data []byte, v any) error {
	return msgpack.NewDecoder(bytes.NewReader(data), strictHandle).Decode(v)
}

type Packed struct {
	Wide
	*Put
	Delete `codec:"nested"`
	Small  string // hides that of Wide
	Tagged int    `codec:"c,omitempty" json:"j"`
	Addr   netip.Addr
	Until  *time.Time
	Any    any
}

func (s *State) MsgpackWide(data []byte) (string, error) {
	var c Packed
	err := unpack(data, &c)
	Decoded = c
	return "", err
}

var unbound = map[Kind]func(*State, []byte, uint64) (string, error){}

func init() {
	unbound[KindPut] = (*State).unpackPut
	unbound[KindDelete] = (*State).unpackDelete
}

func (s *State) bindHandlers() {
	s.bound = map[Kind]func([]byte, uint64) (string, error){}
	for kind, fn := range unbound {
		s.bound[kind] = func(body []byte, index uint64) (string, error) { return fn(s, body, index) }
	}
}

func (s *State) unpackPut(body []byte, _ uint64) (string, error) {
	var c Put
	err := unpack(body, &c)
	return c.Key + c.Value, err
}

func (s *State) unpackDelete(body []byte, _ uint64) (string, error) {
	var c Delete
	err := msgpack.NewDecoderBytes(body, new(msgpack.MsgpackHandle)).Decode(&c)
	return c.Key, err
}

// MsgpackTable clears a flag in the kind, and calls a handler that New has bound.
func (s *State) MsgpackTable(data []byte) (string, error) {
	kind := Kind(data[0])
	if kind&ignorable == ignorable {
		kind &= ^ignorable
	}
	if fn := s.bound[kind]; fn != nil {
		return fn(data[1:], 0)
	}
	return "", errKind
}

type Parcel struct {
	Kind Kind
	Body []byte
	Raw  msgpack.Raw
}

func (s *State) MsgpackEnvelope(data []byte) (string, error) {
	var p Parcel
	if err := unpack(data, &p); err != nil {
		return "", err
	}
	switch p.Kind {
	case KindPut:
		return s.unpackPut(p.Body, 0)
	case KindDelete:
		return s.unpackDelete(p.Raw, 0)
	}
	return "", errKind
}

//lockstep:command msgpack Put KindPut
func (s *State) MsgpackDirected(data []byte) (string, error) { return s.MsgpackTable(data) }

func (s *State) MsgpackOwnDecoder(data []byte) (string, error) {
	var addr netip.Addr
	err := unpack(data, &addr)
	return fmt.Sprint(addr), err
}

func (s *State) OtherHandle(data []byte) (string, error) {
	var c Put
	err := msgpack.NewDecoderBytes(data, new(msgpack.JsonHandle)).Decode(&c)
	return c.Key, err
}

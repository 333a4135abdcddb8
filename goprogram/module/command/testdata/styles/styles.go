// Package styles has a method for each common way to take commands in bytes. A method returns what it has read, and an
// error for a command that it cannot decode or does not know.
package styles

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"strings"
)

type State struct {
	handlers map[Kind]handler
	codec    codec
	kept     []Flat
	bound    map[Kind]func([]byte, uint64) (string, error)
}

func New() *State {
	s := &State{codec: jsonCodec{}, handlers: map[Kind]handler{}}
	for kind, h := range registered {
		s.handlers[kind] = h
	}
	s.bindHandlers()
	return s
}

var errKind = errors.New("unknown kind")

type Flat struct {
	Op    string `json:"op"`
	Key   string `json:"key,omitempty"`
	Value string `json:"value,omitempty"`
	Mode  string `json:"mode"`
	Count uint8  `json:"count,string"`
}

func (s *State) Switch(data []byte) (string, error) {
	var c Flat
	if err := json.Unmarshal(data, &c); err != nil {
		return "", err
	}
	switch c.Op {
	case "put":
		return s.put(&c), nil
	case "delete", "get":
		return c.Key, nil
	case "tick":
		return "", nil
	}
	return "", errKind
}

func (s *State) put(c *Flat) string { return fmt.Sprint(c.Key, c.Value, c.Count, c.Mode == "force") }

func parse(text string) (c Flat, _ error) {
	return c, json.NewDecoder(strings.NewReader(text)).Decode(&c)
}

// Ifs keeps one kind of command, so that needs all its fields.
func (s *State) Ifs(index uint64, text string) (string, error) {
	c, err := parse(text)
	if err != nil {
		return "", err
	}
	if c.Op == "keep" {
		s.kept = append(s.kept, c)
		return "", nil
	} else if strings.ToLower(c.Op) != "count" {
		return "", errKind
	}
	return fmt.Sprint(index, c.Count), nil
}

type Kind uint8

const (
	KindPut Kind = iota
	KindDelete
	KindClear
	ignorable Kind = 128
)

type (
	Put    struct{ Key, Value string }
	Delete struct{ Key string }
)

func decode(data []byte, out any) error { return json.NewDecoder(bytes.NewReader(data)).Decode(out) }

func (s *State) KindByte(data []byte) (string, error) {
	if len(data) == 0 {
		return "", errKind
	}
	kind := Kind(data[0])
	kind &^= ignorable
	switch kind {
	case KindPut:
		var put Put
		err := decode(data[1:], &put)
		return put.Key + put.Value, err
	case KindDelete:
		return string(data[1:]), nil
	case KindClear:
		return "", nil
	}
	return "", errKind
}

type handler func(*State, []byte) (string, error)

var registered = map[Kind]handler{}

func register[T any](kind Kind, apply func(*State, T) string) {
	registered[kind] = func(s *State, payload []byte) (string, error) {
		var v T
		if err := s.codec.decode(payload, &v); err != nil {
			return "", err
		}
		return apply(s, v), nil
	}
}

func init() {
	register(KindPut, (*State).applyPut)
	register(KindDelete, func(_ *State, d *Delete) string { return d.Key })
}

func (s *State) applyPut(p Put) string { return p.Key + p.Value }

type codec interface{ decode([]byte, any) error }

type jsonCodec struct{}

func (jsonCodec) decode(data []byte, out any) error { return json.Unmarshal(data, out) }

// Table has a version byte, and a kind of two bytes.
func (s *State) Table(data []byte) (string, error) {
	if len(data) < 3 || data[0] != 7 {
		return "", errKind
	}
	h, ok := s.handlers[Kind(binary.BigEndian.Uint16(data[1:3]))]
	if !ok {
		return "", errKind
	}
	return h(s, data[3:])
}

func (s *State) KindParameter(kind Kind, payload []byte) (string, error) {
	if h := registered[kind]; h != nil {
		return h(s, payload)
	}
	return "", errKind
}

type Envelope struct {
	Type    string
	Payload json.RawMessage
	Batch   []Envelope
}

type applier interface{ apply() string }

func (p *Put) apply() string    { return p.Key + p.Value }
func (d *Delete) apply() string { return d.Key }

var factories = map[string]func() applier{
	"put":    func() applier { return new(Put) },
	"delete": func() applier { return &Delete{} },
}

func (s *State) Enveloped(data []byte) (string, error) {
	var e Envelope
	if err := json.Unmarshal(data, &e); err != nil {
		return "", err
	}
	if e.Type != "batch" {
		return e.open()
	}

	all := ""
	for _, inner := range e.Batch {
		text, err := inner.open()
		if err != nil {
			return "", err
		}
		all += text
	}
	return all, nil
}

func (e Envelope) open() (string, error) {
	create, ok := factories[e.Type]
	if !ok {
		return "", errKind
	}
	c := create()
	if err := json.Unmarshal(e.Payload, c); err != nil {
		return "", err
	}
	return c.apply(), nil
}

type Entry struct {
	Index uint64
	Data  []byte
}

// Twice decodes the kind first, and then the same bytes again.
func (s *State) Twice(e *Entry) (string, error) {
	var head struct{ Op string }
	if err := json.Unmarshal(e.Data, &head); err != nil {
		return "", err
	}

	var c applier
	switch head.Op {
	case "put":
		c = &Put{}
	case "delete":
		c = &Delete{}
	default:
		return "", errKind
	}
	err := json.Unmarshal(e.Data, c)
	return c.apply(), err
}

func (s *State) Batch(entries [][]byte) (all string, _ error) {
	for i := range entries {
		text, err := s.KindByte(entries[i])
		if err != nil {
			return "", err
		}
		all += text
	}
	return all, nil
}

func (s *State) Union(data []byte) (string, error) {
	var c struct {
		Put    *Put
		Delete *Delete
	}
	if err := json.Unmarshal(data, &c); err != nil {
		return "", err
	}
	switch {
	case c.Put != nil:
		return c.Put.apply(), nil
	case c.Delete != nil:
		return c.Delete.apply(), nil
	}
	return "", errKind
}

// Stored takes bytes that are no command.
func (s *State) Stored(key string, value []byte) (string, error) {
	if key[0] == '/' || key[0] == '.' {
		return "", errKind
	}
	return string(value), nil
}

func (s *State) OtherFormat(data []byte) (string, error) {
	var put Put
	err := xml.Unmarshal(data, &put)
	return put.Key, err
}

func (s *State) InBase64(text string) (string, error) {
	data, _ := base64.StdEncoding.DecodeString(text)
	return s.Switch(data)
}

func (s *State) IntoMap(data []byte) (string, error) {
	var m map[string]any
	err := json.Unmarshal(data, &m)
	return fmt.Sprint(m["op"]), err
}

func (s *State) ByHand(data []byte) (string, error) { return string(data[1 : 1+data[0]]), nil }

// Directed hides its decoder behind a field.
//
//lockstep:command json Put KindPut
//lockstep:command json *Delete 1
func (s *State) Directed(data []byte) (string, error) { return s.handlers[Kind(data[0])](s, data[1:]) }

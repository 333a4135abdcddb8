package styles

import (
	"bytes"
	"encoding/gob"
	"encoding/json"
	"fmt"
	"math/big"
	"net/netip"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/known/structpb"
)

type Color int

const (
	Red Color = iota
	Green
)

func (c *Color) UnmarshalJSON(text []byte) error {
	switch string(bytes.Trim(text, `"`)) {
	case "red":
		*c = Red
	case "green":
		*c = Green
	}
	return nil
}

type Base struct{ ID int32 }

// Wide has the types that both JSON and gob can carry.
type Wide struct {
	Base
	On      bool
	Small   int8
	Large   uint64
	Ratio   float32
	Blob    []byte
	Hash    [3]byte
	Pair    [2]string
	At      time.Time
	TTL     time.Duration
	Kind    Kind
	Next    *Wide
	Counts  map[string]int
	ByID    map[int][]Put
	Ignored string `json:"-"`
	hidden  int
}

type Parsed struct {
	Wide
	Addr   netip.Addr
	Amount *big.Int
	Raw    json.RawMessage
	Color  Color
	Any    any
}

// Decoded has the last command of the methods in this file.
var Decoded any //lockstep:ignore

func (s *State) WideJSON(data []byte) (string, error) {
	d := json.NewDecoder(bytes.NewReader(data))
	d.DisallowUnknownFields()
	var c Parsed
	err := d.Decode(&c)
	Decoded = c
	return "", err
}

func (s *State) WideGob(data []byte) (string, error) {
	var c Wide
	err := gob.NewDecoder(bytes.NewBuffer(data)).Decode(&c)
	Decoded = c
	return "", err
}

type Clear struct{ Prefix string }

func (c Clear) apply() string { return c.Prefix }

func init() {
	gob.Register(&Put{})
	gob.Register(Clear{})
	gob.RegisterName("del", &Delete{})
}

func (s *State) GobInterface(data []byte) (string, error) {
	var c applier
	if err := gob.NewDecoder(bytes.NewReader(data)).Decode(&c); err != nil {
		return "", err
	}
	return c.apply(), nil
}

func (s *State) GobStream(data []byte) (string, error) {
	d := gob.NewDecoder(bytes.NewReader(data))
	var kind Kind
	if err := d.Decode(&kind); err != nil {
		return "", err
	}
	switch kind {
	case KindPut:
		var put Put
		err := d.Decode(&put)
		return put.Key + put.Value, err
	case KindDelete:
		var key string
		err := d.Decode(&key)
		return key, err
	}
	return "", errKind
}

func (s *State) Oneof(data []byte) (string, error) {
	c := new(structpb.Value)
	if err := proto.Unmarshal(data, c); err != nil {
		return "", err
	}
	Decoded = c
	if c.Kind == nil {
		return "", errKind
	}
	return "", nil
}

// ProtobufEnvelope has its kind in the name, and its payload in the bytes of an option.
func (s *State) ProtobufEnvelope(data []byte) (string, error) {
	var e descriptorpb.UninterpretedOption
	if err := proto.Unmarshal(data, &e); err != nil {
		return "", err
	}
	switch e.GetIdentifierValue() {
	case "location":
		var at descriptorpb.SourceCodeInfo_Location
		err := proto.Unmarshal(e.StringValue, &at)
		return fmt.Sprint(at.GetPath(), e.GetNegativeIntValue(), e.GetDoubleValue()), err
	case "field":
		var f descriptorpb.FieldDescriptorProto
		err := proto.UnmarshalOptions{}.Unmarshal(e.GetStringValue(), &f)
		return fmt.Sprint(f.GetLabel(), f.GetName()), err
	}
	return "", errKind
}

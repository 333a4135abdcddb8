package infer

import (
	"go/types"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/sourcetest"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
)

// libraries has the packages that a test's source may import. A walk knows a library only by its path and its
// declarations, so these stand in for the real ones, which would take seconds to load.
var libraries = map[string]string{
	"bytes": `package bytes
		type Reader struct{}
		func NewReader([]byte) *Reader
		func (*Reader) ReadByte() (byte, error)
		func (*Reader) Read([]byte) (int, error)`,
	"encoding/base64": `package base64
		type Encoding struct{}
		var StdEncoding *Encoding
		func (*Encoding) DecodeString(string) ([]byte, error)`,
	"encoding/binary": `package binary
		type bigEndian struct{}
		var BigEndian bigEndian
		func (bigEndian) Uint16([]byte) uint16`,
	"encoding/gob":  `package gob; func Register(any); func RegisterName(string, any);` + streamDecoder,
	"encoding/json": `package json; type RawMessage []byte; type Number string;` + streamDecoder + unmarshal + marshal,
	"encoding/xml":  `package xml;` + unmarshal,
	"strconv":       `package strconv; func Atoi(string) (int, error)`,
	"strings":       `package strings; func ToLower(string) string`,
	"time":          `package time; type Time struct{ wall uint64 }; type Duration int64`,

	"google.golang.org/protobuf/proto":         `package proto;` + unmarshal,
	"github.com/vmihailenco/msgpack/v5":        `package msgpack; type RawMessage []byte;` + streamDecoder + unmarshal,
	"github.com/hashicorp/go-msgpack/codec":    msgpackCodec,
	"github.com/hashicorp/go-msgpack/v2/codec": msgpackCodec + `type TypeInfos struct{}`,

	// A walk does not follow a value into this package, so the value counts as read.
	"example.com/store": `package store; func Use(...any); func Target() any`,
}

const (
	marshal       = `func Marshal(any) ([]byte, error);`
	unmarshal     = `func Unmarshal([]byte, any) error;`
	streamDecoder = `type Decoder struct{}; func NewDecoder(any) *Decoder; func (*Decoder) Decode(any) error;`
	msgpackCodec  = `package codec
		type MsgpackHandle struct{ TimeNotBuiltin bool }
		type CborHandle struct{}
		type Decoder struct{}
		func NewDecoderBytes([]byte, any) *Decoder
		func (*Decoder) Decode(any) error;`
)

// prelude begins each source. The source itself imports a library for MessagePack.
const prelude = `package kv; import ("bytes"; "encoding/base64"; "encoding/binary"; "encoding/gob"; "encoding/json";
	"encoding/xml"; "example.com/store"; "google.golang.org/protobuf/proto"; "strconv"; "strings"; "time");`

// defaultState ends each source that has no constructor.
const defaultState = "\ntype FSM struct{}; func New() *FSM { return &FSM{} }"

// usesOfPrelude ends each source, which need not use every import.
const usesOfPrelude = `
	var _, _, _, _, _ = bytes.NewReader, base64.StdEncoding, binary.BigEndian, gob.Register, json.Unmarshal
	var _, _, _, _, _, _ = xml.Unmarshal, store.Use, proto.Unmarshal, strconv.Atoi, strings.ToLower, time.Duration(0)`

// testProgram is the package example.com/kv, whose type FSM has the method Apply.
type testProgram struct {
	*Program
	pkg    *types.Package
	apply  *types.Func
	params []*types.Var
}

func newTestProgram(t *testing.T, source string) testProgram {
	t.Helper()
	if !strings.Contains(source, "func New(") {
		source += defaultState
	}
	code := sourcetest.Load(t, "example.com/kv", prelude+source+usesOfPrelude, libraries)
	pkg := code.Root.Types

	p := testProgram{pkg: pkg}
	p.apply = gotypes.Method(p.typeNamed("FSM"), "Apply")
	p.params = slices.Collect(p.apply.Signature().Params().Variables())
	p.Program = New(Source{
		Code:        code,
		Constructor: pkg.Scope().Lookup("New").(*types.Func),
		Examples:    func(types.Object) []string { return []string{"put", "get"} },
		OneofCases:  p.implementations,
		IsJSONValue: func(types.Type) bool { return false },
	})
	return p
}

func (p testProgram) typeNamed(name string) types.Type { return p.pkg.Scope().Lookup(name).Type() }

// implementations returns the package's structs that implement an interface, in the order of their names.
func (p testProgram) implementations(t types.Type) (list []*types.Named) {
	required := t.Underlying().(*types.Interface)
	for _, name := range p.pkg.Scope().Names() {
		named, ok := p.typeNamed(name).(*types.Named)
		if ok && gotypes.IsStruct(named) && types.Implements(types.NewPointer(named), required) {
			list = append(list, named)
		}
	}
	return list
}

// inference is a source, and what must be found for its method Apply, in the notation of describe.
type inference struct{ name, source, want string }

func expectInferences(t *testing.T, cases []inference) {
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			p := newTestProgram(t, c.source)
			m := p.Method(p.apply, p.params)
			expectDescription(t, m, c.want)
			expectLoadable(t, p, m)

			again := newTestProgram(t, c.source)
			if second := again.Method(again.apply, again.params); describe(second) != describe(m) {
				t.Errorf("the same source now gives\n%s", describe(second))
			}
		})
	}
}

// expectLoadable checks that package command accepts the forms. It would silently drop a method with an invalid one.
func expectLoadable(t *testing.T, p testProgram, m *command.Method) {
	t.Helper()
	params, ok := p.candidParams()
	if m == nil || !ok {
		return
	}

	d, err := candid.Parse("service : { apply : (" + params + ") -> () }")
	if err != nil {
		t.Fatal(err)
	}
	if section := (command.Methods{"apply": m}).Encode(); command.Load([]byte(section), d)["apply"] == nil {
		t.Errorf("Load refuses %s", section)
	}
}

// candidParams returns the parameters of Apply in Candid. It reports false unless all are byte slices or strings.
func (p testProgram) candidParams() (list string, ok bool) {
	for _, v := range p.params {
		switch {
		case isByteSlice(v.Type()):
			list += "blob, "
		case isBytes(v.Type()):
			list += "text, "
		default:
			return "", false
		}
	}
	return strings.TrimSuffix(list, ", "), true
}

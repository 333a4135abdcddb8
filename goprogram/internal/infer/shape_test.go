package infer

import "testing"

// The sources have their struct tags in double quotes, since a raw string cannot hold a backquote.
func TestShapesInJSON(t *testing.T) {
	expectInferences(t, []inference{{
		name: "basic and well-known types",
		source: `
			type Command struct{ A int; B uint16; C float32; D []byte; E [2]byte; F time.Time; G time.Duration }
			func (f *FSM) Apply(data []byte) { json.Unmarshal(data, new(Command)) }`,
		want: `json(Command{A int64, B uint16, C float32, D []byte, E [2]byte, F time, G duration})`,
	}, {
		name: "containers",
		source: `
			type Command struct{ A *bool; B []*bool; C [2]bool; D map[int8]*bool; E any; F json.Number }
			func (f *FSM) Apply(data []byte) { json.Unmarshal(data, new(Command)) }`,
		want: `json(Command{A *bool, B *[]&bool, C [2]bool, D *map[int8]&bool, E string, F int64})`,
	}, {
		name: "fields that JSON cannot carry",
		source: `
			type Command struct{ A bool; b bool; C func(); D chan int; E error; F [0]int; G [1025]int }
			func (f *FSM) Apply(data []byte) { json.Unmarshal(data, new(Command)) }`,
		want: `json(Command{A bool})`,
	}, {
		name: "tags",
		source: `
			type Command struct {
				A bool   "json:\"a,omitempty\""
				B int	"json:\",string\""
				C []bool "json:\",string\""
				D bool   "json:\"-\""
			}
			func (f *FSM) Apply(data []byte) { json.Unmarshal(data, new(Command)) }`,
		want: `json(Command{A:a bool, B quoted int64, C *[]bool})`,
	}, {
		name: "embedded structs",
		source: `
			type Base struct{ ID, Key string }
			type Meta struct{ N int8 }
			type Command struct{ Base; Meta "json:\"meta\""; Key bool }
			func (f *FSM) Apply(data []byte) { json.Unmarshal(data, new(Command)) }`,
		want: `json(Command{ID string, Meta:meta Meta{N int8}, Key bool})`,
	}, {
		name: "a recursive type is cut off",
		source: `
			type Command struct{ A bool; Next *Command }
			func (f *FSM) Apply(data []byte) { json.Unmarshal(data, new(Command)) }`,
		want: `json(Command{A bool, Next *Command{A bool}})`,
	}, {
		name: "enumerations, but no limits of an amount",
		source: `
			type Color string
			type Level int8
			type Amount int8
			const (Red Color = "r"; Blue Color = "b"; Low Level = 1; High Level = 2; Min Amount = 1; Max Amount = 99)
			type Command struct{ C Color; L Level; A Amount }
			func (f *FSM) Apply(data []byte) { json.Unmarshal(data, new(Command)) }`,
		want: `json(Command{C string(Red|Blue), L int8(Low|High), A int8})`,
	}, {
		name: "constants that another method compares with",
		source: `
			type Command struct{ Role string }
			func isAdmin(c Command) bool { return "admin" == c.Role }
			func (f *FSM) Apply(data []byte) { json.Unmarshal(data, new(Command)) }`,
		want: `json(Command{Role string(admin)})`,
	}, {
		name: "constants of the type that a field is converted to",
		source: `
			type Mode string
			type Level int8
			type Name string
			const (Shared Mode = "s"; Alone Mode = "a"; Low Level = 1; High Level = 2; Root Name = "root")
			type Command struct{ Direct, Parsed, Copied, Name string; Level int8 }
			type request struct{ mode string }
			func parse(text string) Mode { return Mode(strings.ToLower(text)) }
			func run(c Command) {
				r := request{mode: c.Copied}
				copied := r.mode
				store.Use(Mode(c.Direct), parse(c.Parsed), Mode(copied), Name(c.Name), Level(c.Level))
			}
			func (f *FSM) Apply(data []byte) { json.Unmarshal(data, new(Command)) }`,
		want: `json(Command{Direct string(Shared|Alone), Parsed string(Shared|Alone), Copied string(Shared|Alone), ` +
			`Name string, Level int8(Low|High)})`,
	}, {
		name: "types that parse themselves",
		source: `
			type Text int
			func (*Text) UnmarshalText([]byte) error { return nil }
			type Cents struct{ n int }
			func (c *Cents) UnmarshalJSON(b []byte) (err error) { c.n, err = strconv.Atoi(string(b)); return }
			type Name int
			func (*Name) UnmarshalJSON(b []byte) error { var s string; return json.Unmarshal(b, &s) }
			type Command struct{ T Text; C Cents; N Name }
			func (f *FSM) Apply(data []byte) { json.Unmarshal(data, new(Command)) }`,
		want: `json(Command{T string~(put|get), C int64, N string~(put|get)})`,
	}, {
		name: "a parser whose source leaves a doubt",
		source: `
			type Command int8
			func (c *Command) UnmarshalJSON(b []byte) error { store.Use(c, b); return nil }
			func (f *FSM) Apply(data []byte) { json.Unmarshal(data, new(Command)) }`,
		want: `json(either(Value json(int8) | Text json(string~(put|get))))`,
	}, {
		name: "a kind that parses itself",
		source: `
			type Op int
			const (OpPut Op = iota; OpGet)
			func (*Op) UnmarshalText([]byte) error { return nil }
			type Command struct{ Op Op }
			func (f *FSM) Apply(data []byte) {
				var c Command
				json.Unmarshal(data, &c)
				switch c.Op {
				case OpPut, OpGet:
				}
			}`,
		want: `
			OpPut: json(Command{Op =put})
			OpGet: json(Command{Op =get})
			(other): json(Command{Op string~(put|get)})`,
	}, {
		name: "a command within an argument",
		source: `
			type Log struct{ Index uint64; Data []byte; note string }
			func (f *FSM) Apply(entries []*Log) {
				for _, e := range entries {
					json.Unmarshal(e.Data, new(bool))
				}
			}`,
		want: `[]&Log{Index:index declared, Data:data json(bool)}`,
	}})
}

func TestShapesInOtherFormats(t *testing.T) {
	expectInferences(t, []inference{{
		name: "gob with several values",
		source: `
			type Sealed struct{ N int }
			func (*Sealed) GobDecode([]byte) error { return nil }
			type Command struct{ Key string "json:\"k\""; S Sealed; V any }
			func (f *FSM) Apply(data []byte) {
				d := gob.NewDecoder(bytes.NewReader(data))
				d.Decode(new(uint8))
				d.Decode(new(Command))
			}`,
		want: `gob(uint8, Command{Key string, V choice(string string)})`,
	}, {
		name: "gob has empty maps, but no empty slices",
		source: `
			type Command struct{ L []bool; M map[string]bool }
			func (f *FSM) Apply(data []byte) { gob.NewDecoder(bytes.NewReader(data)).Decode(new(Command)) }`,
		want: `gob(Command{L []bool, M *map[string]bool})`,
	}, {
		name: "MessagePack has both",
		source: `
			import "github.com/vmihailenco/msgpack/v5"
			type Command struct{ L []bool; M map[string]bool }
			func (f *FSM) Apply(data []byte) { msgpack.Unmarshal(data, new(Command)) }`,
		want: `msgpack(Command{L#1 *[]bool, M#2 *map[string]bool})`,
	}, {
		name: "gob with registered types",
		source: `
			type Command interface{ run() }
			type Put struct{ Key string }
			type Get struct{ Key string }
			type Clear struct{ All bool }
			type Reply struct{ OK bool }
			func (Put) run() {}
			func (*Get) run() {}
			func (Clear) run() {}
			func init() { gob.Register(Put{}); gob.Register(&Get{}) }
			func init() { gob.RegisterName("c", Clear{}); gob.Register(Reply{}) }
			func (f *FSM) Apply(data []byte) { gob.NewDecoder(bytes.NewReader(data)).Decode(new(Command)) }`,
		want: `
			Put: gob(choice(Put:example.com/kv.Put Put{Key string}))
			Get: gob(choice(Get:*kv.Get Get{Key string}))
			Clear: gob(choice(Clear:c Clear{All bool}))`,
	}, {
		name: "gob with a registered constant",
		source: `
			type Level int8
			func init() { gob.Register(Level(1)) }
			func (f *FSM) Apply(data []byte) { gob.NewDecoder(bytes.NewReader(data)).Decode(new(any)) }`,
		want: `gob(choice(Level:example.com/kv.Level int8))`,
	}, {
		name: "protobuf with getters",
		source: `
			type Command struct {
				ID	 int64		   "protobuf:\"zigzag64,1,opt\""
				Tags   map[string]bool "protobuf:\"bytes,2\" protobuf_key:\"bytes,1\" protobuf_val:\"varint,2\""
				Unread bool			"protobuf:\"varint,3,opt\""
			}
			func (c *Command) Unmarshal([]byte) error { return nil }
			func (c *Command) GetID() int64 { store.Use(c); return c.ID }
			func (f *FSM) Apply(data []byte) {
				var c Command
				c.Unmarshal(data)
				store.Use(c.GetID(), c.Tags)
			}`,
		want: `protobuf(Command{ID#1zigzag64 int64, Tags#2bytes map[string]bool})`,
	}, {
		name: "protobuf with a oneof",
		source: `
			type Command struct{ Op isCommand_Op "protobuf_oneof:\"op\"" }
			type isCommand_Op interface{ isCommand_Op() }
			type Put struct{ Key string "protobuf:\"bytes,1,opt\"" }
			type Command_Put struct{ Put *Put "protobuf:\"bytes,1,opt,oneof\"" }
			type Command_Clear struct{ Clear bool "protobuf:\"varint,2,opt,oneof\"" }
			func (*Command_Put) isCommand_Op() {}
			func (*Command_Clear) isCommand_Op() {}
			func (f *FSM) Apply(data []byte) { proto.Unmarshal(data, new(Command)) }`,
		want: `
			Clear: protobuf(Command{Op choice(Clear#2varint bool)})
			Put: protobuf(Command{Op choice(Put#1bytes &Put{Key#1bytes string})})`,
	}, {
		name: "MessagePack after a kind byte with a flag",
		source: `
			import "github.com/vmihailenco/msgpack/v5"
			type Command struct{ Unread bool; V any; R msgpack.RawMessage }
			func (f *FSM) Apply(data []byte) {
				r := bytes.NewReader(data)
				if kind, _ := r.ReadByte(); kind&^0x80 == 1 {
					var c Command
					msgpack.NewDecoder(r).Decode(&c)
					store.Use(c.V, c.R)
				}
			}`,
		want: `
			01/80+msgpack(Command{V#2 any, R#3 msgpack(any)})
			(other): 00+verbatim()`,
	}})
}

// The libraries differ in their tags, in which of two fields gets a key, and in how they read a time.
func TestDialectsOfMessagePack(t *testing.T) {
	expectInferences(t, []inference{{
		name: "go-msgpack v0",
		source: `
			import "github.com/hashicorp/go-msgpack/codec"
			type Base struct{ ID, Key string }
			type Command struct {
				Base
				Key  bool "codec:\"Key\""
				Name string "json:\"j\" msgpack:\"m\""
				Skip bool "codec:\"-\" msgpack:\"-\""
				At   time.Time
			}
			func (f *FSM) Apply(data []byte) {
				codec.NewDecoderBytes(data, &codec.MsgpackHandle{}).Decode(new(Command))
			}`,
		want: `msgpack(Command{ID#1 string, Key#2 string, Name#3 string, At#4 binary time})`,
	}, {
		name: "go-msgpack v2",
		source: `
			import "github.com/hashicorp/go-msgpack/v2/codec"
			type Base struct{ ID, Key string }
			type Command struct {
				Base
				Key  bool "codec:\"Key\""
				Name string "json:\"j\" msgpack:\"m\""
				Skip bool "codec:\"-\" msgpack:\"-\""
				At   time.Time
			}
			func (f *FSM) Apply(data []byte) {
				codec.NewDecoderBytes(data, &codec.MsgpackHandle{}).Decode(new(Command))
			}`,
		want: `msgpack(Command{ID#1 string, Key#2 bool, Name:j#3 string, At#4 time})`,
	}, {
		name: "go-msgpack v2 with TimeNotBuiltin",
		source: `
			import "github.com/hashicorp/go-msgpack/v2/codec"
			type Command struct{ At time.Time }
			func (f *FSM) Apply(data []byte) {
				codec.NewDecoderBytes(data, &codec.MsgpackHandle{TimeNotBuiltin: true}).Decode(new(Command))
			}`,
		want: `msgpack(Command{At#1 binary time})`,
	}, {
		name: "vmihailenco",
		source: `
			import "github.com/vmihailenco/msgpack/v5"
			type Base struct{ ID, Key string }
			type Command struct {
				Base
				Key  bool "codec:\"Key\""
				Name string "json:\"j\" msgpack:\"m\""
				Skip bool "codec:\"-\" msgpack:\"-\""
				At   time.Time
			}
			func (f *FSM) Apply(data []byte) { msgpack.Unmarshal(data, new(Command)) }`,
		want: `msgpack(Command{ID#1 string, Key#3 bool, Name:m#4 string, At#5 time})`,
	}})
}

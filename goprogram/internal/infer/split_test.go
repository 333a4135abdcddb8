package infer

import "testing"

// A form for each kind has only that kind's payload and fields.
func TestKindsOfCommands(t *testing.T) {
	expectInferences(t, []inference{{
		name: "switch on a field",
		source: `
			type Command struct{ Op, Key, Value string }
			func (f *FSM) Apply(data []byte) {
				var c Command
				json.Unmarshal(data, &c)
				switch c.Op {
				case "put":
					store.Use(c.Key, c.Value)
				case "delete":
					store.Use(c.Key)
				}
			}`,
		want: `
			put: json(Command{Op =put, Key string, Value string})
			delete: json(Command{Op =delete, Key string})
			(other): json(Command{Op string(put|delete)})`,
	}, {
		name: "chain of ifs",
		source: `
			type Op uint8
			const (Put Op = iota; Delete)
			type Command struct{ Op Op; Key, Value string }
			func (f *FSM) Apply(data []byte) {
				var c Command
				json.Unmarshal(data, &c)
				if c.Op != Put && c.Op != Delete {
					return
				}
				store.Use(c.Key)
				if !(Delete == c.Op) {
					store.Use(c.Value)
				}
			}`,
		want: `
			Put: json(Command{Op =Put, Key string, Value string})
			Delete: json(Command{Op =Delete, Key string})
			(other): json(Command{Op uint8(Put|Delete)})`,
	}, {
		name: "fallthrough and break",
		source: `
			type Command struct{ Op int; A, B, C bool }
			func (f *FSM) Apply(data []byte) {
				var c Command
				json.Unmarshal(data, &c)
				switch c.Op {
				case 1:
					store.Use(c.A)
					fallthrough
				case 2:
					store.Use(c.B)
					return
				case 3:
					break
				default:
					return
				}
				store.Use(c.C)
			}`,
		want: `
			1: json(Command{Op =1, A bool, B bool})
			2: json(Command{Op =2, B bool})
			3: json(Command{Op =3, C bool})
			(other): json(Command{Op int64(1|2|3)})`,
	}, {
		name: "envelope with a payload",
		source: `
			type Put struct{ Key, Value string }
			type Delete struct{ Key string }
			type Command struct{ Type string; Body json.RawMessage }
			func decode[T any](data []byte) (v T) { json.Unmarshal(data, &v); return v }
			func (f *FSM) Apply(data []byte) {
				var c Command
				json.Unmarshal(data, &c)
				switch strings.ToLower(c.Type) {
				case "put":
					store.Use(decode[Put](c.Body))
				case "delete":
					store.Use(decode[Delete](c.Body))
				}
			}`,
		want: `
			put: json(Command{Type =put, Body json(Put{Key string, Value string})})
			delete: json(Command{Type =delete, Body json(Delete{Key string})})
			(other): json(Command{Type string})`,
	}, {
		name: "kind decoded first from the same object",
		source: `
			type Put struct{ Key, Value string }
			type Delete struct{ Key string }
			func decode[T any](data []byte) (v T) { json.Unmarshal(data, &v); return v }
			func (f *FSM) Apply(data []byte) {
				switch decode[struct{ Op string }](data).Op {
				case "put":
					store.Use(decode[Put](data))
				case "delete":
					store.Use(decode[Delete](data))
				}
			}`,
		want: `
			put: json(Put{Op =put, Key string, Value string})
			delete: json(Delete{Op =delete, Key string})
			(other): json({Op string(put|delete)})`,
	}, {
		name: "kind byte",
		source: `
			const (kindPut = iota; kindDelete; kindClear)
			type Put struct{ Key string }
			func decode[T any](data []byte) (v T) { json.Unmarshal(data, &v); return v }
			func (f *FSM) Apply(data []byte) {
				switch data[0] {
				case kindPut:
					store.Use(decode[Put](data[1:]))
				case kindDelete:
					store.Use(string(data[1:]))
				case kindClear:
				}
			}`,
		want: `
			kindPut: 00+json(Put{Key string})
			kindDelete: 01+verbatim(string)
			kindClear: 02+verbatim()
			(other): 03+verbatim()`,
	}, {
		name: "kind in the low bits, and a flag that is no kind",
		source: `
			func decode[T any](data []byte) (v T) { json.Unmarshal(data, &v); return v }
			func (f *FSM) Apply(data []byte) {
				if data[0]&0x80 == 0x80 {
					store.Use("urgent")
				}
				switch data[0] & 0x0f {
				case 1:
					store.Use(decode[bool](data[1:]))
				case 2:
					store.Use(decode[string](data[1:]))
				}
			}`,
		want: `
			1: 01+json(bool)
			2: 02+json(string)
			(other): 00+verbatim()`,
	}, {
		name: "version byte and a kind of two bytes",
		source: `
			func decode[T any](data []byte) (v T) { json.Unmarshal(data, &v); return v }
			func (f *FSM) Apply(data []byte) {
				if data[0] != 7 {
					return
				}
				switch binary.BigEndian.Uint16(data[1:]) {
				case 0x102:
					store.Use(decode[bool](data[3:]))
				case 0x103:
					store.Use(decode[string](data[3:]))
				}
			}`,
		want: `
			258: 070102+json(bool)
			259: 070103+json(string)
			(other): 070000+verbatim()
			(other 4): 00+verbatim()`,
	}, {
		name: "table that the constructor fills",
		source: `
			type Put struct{ Key, Value string }
			type Delete struct{ Key string }
			func decode[T any](data []byte) (v T) { json.Unmarshal(data, &v); return v }
			type FSM struct{ handlers map[byte]func([]byte) }
			func New() *FSM {
				f := &FSM{handlers: map[byte]func([]byte){}}
				f.handlers['p'] = f.put
				f.handlers['d'] = func(body []byte) { store.Use(decode[Delete](body)) }
				return f
			}
			func (f *FSM) put(body []byte) { store.Use(decode[Put](body)) }
			func (f *FSM) Apply(data []byte) { f.handlers[data[0]](data[1:]) }`,
		want: `
			'p': 70+json(Put{Key string, Value string})
			'd': 64+json(Delete{Key string})
			(other): 00+verbatim(string)`,
	}, {
		name: "registered handlers that the constructor binds",
		source: `
			func decode[T any](data []byte) (v T) { json.Unmarshal(data, &v); return v }
			var registered = map[byte]func(*FSM, []byte){1: (*FSM).set}
			func init() { registered[2] = (*FSM).name }
			func (f *FSM) set(body []byte) { store.Use(decode[bool](body)) }
			func (f *FSM) name(body []byte) { store.Use(decode[string](body)) }
			type FSM struct{ bound map[byte]func([]byte) }
			func New() *FSM {
				f := &FSM{bound: map[byte]func([]byte){}}
				for kind, handler := range registered {
					f.bound[kind] = func(body []byte) { handler(f, body) }
				}
				return f
			}
			func (f *FSM) Apply(data []byte) { f.bound[data[0]](data[1:]) }`,
		want: `
			1: 01+json(bool)
			2: 02+json(string)
			(other): 00+verbatim(string)`,
	}, {
		name: "table of factories",
		source: `
			type Put struct{ Key, Value string }
			type Delete struct{ Key string }
			type Runner interface{ Run() }
			func (p *Put) Run() { store.Use(p.Value) }
			func (d *Delete) Run() { store.Use(d.Key) }
			var factories = []func() Runner{func() Runner { return new(Put) }, func() Runner { return &Delete{} }}
			func (f *FSM) Apply(data []byte) {
				c := factories[data[0]]()
				json.Unmarshal(data[1:], c)
				c.Run()
			}`,
		want: `
			0: 00+json(Put{Value string})
			1: 01+json(Delete{Key string})
			(other): 02+verbatim(string)`,
	}, {
		name: "pointer for each kind",
		source: `
			type Put struct{ Key, Value string }
			type Delete struct{ Key string }
			type Command struct{ Put *Put; Delete *Delete }
			func (f *FSM) Apply(data []byte) {
				var c Command
				json.Unmarshal(data, &c)
				switch {
				case c.Put != nil:
					store.Use(c.Put.Value)
				case c.Delete != nil:
					store.Use(c.Delete.Key)
				}
			}`,
		want: `
			Put: json(Command{Put &Put{Value string}})
			Delete: json(Command{Delete &Delete{Key string}})
			(other): json(Command{Put *Put{Value string}, Delete *Delete{Key string}})`,
	}, {
		name: "kind that needs its pointer",
		source: `
			type Put struct{ Key, Value string }
			type Delete struct{ Key string }
			type Command struct{ Op int; Put *Put; Delete *Delete }
			func (f *FSM) Apply(data []byte) {
				var c Command
				json.Unmarshal(data, &c)
				switch c.Op {
				case 1:
					store.Use(c.Put.Value)
				case 2:
					store.Use(c.Put.Key, c.Delete.Key)
				}
			}`,
		want: `
			1: json(Command{Op =1, Put &Put{Value string}})
			2: json(Command{Op =2, Put *Put{Key string}, Delete *Delete{Key string}})
			(other): json(Command{Op int64(1|2)})`,
	}, {
		name: "batch of one type",
		source: `
			type Command struct{ Op, Key string }
			func (f *FSM) Apply(data []byte) {
				var c []Command
				json.Unmarshal(data, &c)
				for _, item := range c {
					switch item.Op {
					case "put", "get":
						store.Use(item.Key)
					}
				}
			}`,
		want: `json([]Command{Op string(put|get), Key string})`,
	}, {
		name: "batch with payloads",
		source: `
			type Item struct{ Op int; Body []byte }
			func decode[T any](data []byte) (v T) { json.Unmarshal(data, &v); return v }
			func (f *FSM) Apply(data []byte) {
				var c []Item
				json.Unmarshal(data, &c)
				for _, item := range c {
					switch item.Op {
					case 1:
						store.Use(decode[bool](item.Body))
					case 2:
						store.Use(decode[string](item.Body))
					}
				}
			}`,
		want: `json([]either(1 Item{Op =1, Body json(bool)} | 2 Item{Op =2, Body json(string)}))`,
	}, {
		name: "kind in another argument",
		source: `
			func decode[T any](data []byte) (v T) { json.Unmarshal(data, &v); return v }
			func (f *FSM) Apply(kind string, body []byte, client string) {
				switch kind {
				case "set":
					store.Use(decode[bool](body), client)
				case "name":
					store.Use(decode[string](body))
				}
			}`,
		want: `
			set: =set, json(bool), declared
			name: =name, json(string), declared
			(other): string, []byte, declared`,
	}, {
		name: "tests for a missing value or an amount select no kind",
		source: `
			type Command struct{ Key string; N int }
			func (f *FSM) Apply(data []byte) {
				var c Command
				json.Unmarshal(data, &c)
				if c.Key == "" || c.N == 0 || c.N == 100 {
					return
				}
			}`,
		want: `json(Command{Key string, N int64})`,
	}})
}

package infer

import "testing"

func TestOnlyFieldsThatCannotBeReadAreLeftOut(t *testing.T) {
	expectInferences(t, []inference{{
		name: "read directly",
		source: `
			type Command struct{ A, B, C bool }
			func (f *FSM) Apply(data []byte) {
				var c Command
				json.Unmarshal(data, &c)
				store.Use(c.A, c.B)
			}`,
		want: `json(Command{A bool, B bool})`,
	}, {
		name: "read by a method, a closure and a deferred call",
		source: `
			type Command struct{ A, B, C, D bool }
			func (c *Command) run() { store.Use(c.A) }
			func (f *FSM) Apply(data []byte) {
				var c Command
				json.Unmarshal(data, &c)
				c.run()
				go func() { store.Use(c.B) }()
				defer store.Use(c.C)
			}`,
		want: `json(Command{A bool, B bool, C bool})`,
	}, {
		name: "read in a loop and a select",
		source: `
			type Command struct{ A, B, C bool }
			func (f *FSM) Apply(data []byte) {
				var c Command
				json.Unmarshal(data, &c)
				for c.A {
					select {
					case make(chan bool) <- c.B:
					}
				}
			}`,
		want: `json(Command{A bool, B bool})`,
	}, {
		name: "carried in a struct",
		source: `
			type Command struct{ A, B, C bool }
			type request struct{ command *Command }
			func serve(r request) { store.Use(r.command.B) }
			func (f *FSM) Apply(data []byte) {
				var c Command
				json.Unmarshal(data, &c)
				store.Use(c.A)
				serve(request{command: &c})
			}`,
		want: `json(Command{A bool, B bool})`,
	}, {
		name: "returned by a helper, or zero beside an error",
		source: `
			type Command struct{ A, B, C bool }
			func parse(data []byte) (Command, error) {
				var c Command
				err := json.NewDecoder(bytes.NewReader(data)).Decode(&c)
				if err == nil {
					return c, nil
				}
				return Command{}, err
			}
			func (f *FSM) Apply(data []byte) {
				c, _ := parse(data)
				store.Use(c.A, c.B)
			}`,
		want: `json(Command{A bool, B bool})`,
	}, {
		name: "passed to a library",
		source: `
			type Command struct{ A, B, C bool }
			func (f *FSM) Apply(data []byte) {
				var c Command
				json.Unmarshal(data, &c)
				store.Use(c.A, &c)
			}`,
		want: `json(Command{A bool, B bool, C bool})`,
	}, {
		name: "passed to a library within a struct",
		source: `
			type Command struct{ A, B, C bool }
			type request struct{ command Command }
			func (f *FSM) Apply(data []byte) {
				var c Command
				json.Unmarshal(data, &c)
				store.Use(c.A, request{command: c})
			}`,
		want: `json(Command{A bool, B bool, C bool})`,
	}, {
		name: "bound to a method that a library gets",
		source: `
			type Command struct{ A, B, C bool }
			func (c Command) run() {}
			func (f *FSM) Apply(data []byte) {
				var c Command
				json.Unmarshal(data, &c)
				store.Use(c.A, c.run)
			}`,
		want: `json(Command{A bool, B bool, C bool})`,
	}, {
		name: "captured by a closure that a library gets",
		source: `
			type Command struct{ A, B, C bool }
			func (f *FSM) Apply(data []byte) {
				var c Command
				json.Unmarshal(data, &c)
				store.Use(c.A, func() bool { return c.B })
			}`,
		want: `json(Command{A bool, B bool})`,
	}, {
		name: "stored in the state",
		source: `
			type Command struct{ A, B, C bool }
			type FSM struct{ last Command }
			func New() *FSM { return &FSM{} }
			func (f *FSM) Apply(data []byte) {
				var c Command
				json.Unmarshal(data, &c)
				store.Use(c.A)
				f.last = c
			}`,
		want: `json(Command{A bool, B bool, C bool})`,
	}, {
		name: "appended to a list",
		source: `
			type Command struct{ A, B, C bool }
			var history []Command
			func (f *FSM) Apply(data []byte) {
				var c Command
				json.Unmarshal(data, &c)
				store.Use(c.A)
				history = append(history, c)
			}`,
		want: `json(Command{A bool, B bool, C bool})`,
	}, {
		name: "returned as the reply",
		source: `
			type Command struct{ A, B, C bool }
			func (f *FSM) Apply(data []byte) any {
				var c Command
				json.Unmarshal(data, &c)
				store.Use(c.A)
				return c
			}`,
		want: `json(Command{A bool, B bool, C bool})`,
	}, {
		name: "passed to an unknown function",
		source: `
			type Command struct{ A, B, C bool }
			var hook func(Command)
			func (f *FSM) Apply(data []byte) {
				var c Command
				json.Unmarshal(data, &c)
				store.Use(c.A)
				hook(c)
			}`,
		want: `json(Command{A bool, B bool, C bool})`,
	}, {
		name: "passed to a variadic function",
		source: `
			type Command struct{ A, B, C bool }
			func log(...any) {}
			func (f *FSM) Apply(data []byte) {
				var c Command
				json.Unmarshal(data, &c)
				store.Use(c.A)
				log(c)
			}`,
		want: `json(Command{A bool, B bool, C bool})`,
	}, {
		name: "decoded by a codec behind an interface",
		source: `
			type Command struct{ A, B, C bool }
			type Codec interface{ Read([]byte, any) }
			type jsonCodec struct{}
			func (jsonCodec) Read(data []byte, v any) { json.Unmarshal(data, v) }
			var codec Codec
			func (f *FSM) Apply(data []byte) {
				var c Command
				codec.Read(data, &c)
				store.Use(c.A)
			}`,
		want: `json(Command{A bool, B bool, C bool})`,
	}, {
		name: "a goto, which a walk does not follow",
		source: `
			type Command struct{ A, B, C bool }
			func (f *FSM) Apply(data []byte) {
				var c Command
				json.Unmarshal(data, &c)
				again:
				if c.A {
					goto again
				}
			}`,
		want: `json(Command{A bool, B bool, C bool})`,
	}, {
		name: "a type with its own decoder",
		source: `
			type Command struct{ A, B, C bool }
			func (*Command) UnmarshalJSON([]byte) error { return nil }
			func (f *FSM) Apply(data []byte) {
				var c Command
				json.Unmarshal(data, &c)
				store.Use(c.A)
			}`,
		want: `json(Command{A bool, B bool, C bool})`,
	}, {
		name: "no field seems to be read",
		source: `
			type Command struct{ A, B, C bool }
			func (f *FSM) Apply(data []byte) {
				var c Command
				json.Unmarshal(data, &c)
			}`,
		want: `json(Command{A bool, B bool, C bool})`,
	}})
}

// A method must say that it does not know, so that the user is advised to name the type.
func TestUnknownCommands(t *testing.T) {
	expectInferences(t, []inference{{
		name: "bytes that are only stored",
		source: `
			func (f *FSM) Apply(key string, value []byte) { store.Use(key, value, len(value)) }`,
		want: `no commands`,
	}, {
		name: "bytes that are not the argument",
		source: `
			type Command struct{ A, B, C bool }
			func (f *FSM) Apply(data []byte) {
				var c Command
				json.Unmarshal([]byte("{}"), &c)
				store.Use(c, data)
			}`,
		want: `no commands`,
	}, {
		name: "another format",
		source: `
			type Command struct{ A, B, C bool }
			func (f *FSM) Apply(data []byte) { xml.Unmarshal(data, new(Command)) }`,
		want: `unknown: it decodes them with xml.Unmarshal`,
	}, {
		name: "a conversion before a known format",
		source: `
			type Command struct{ A, B, C bool }
			func (f *FSM) Apply(text string) {
				data, _ := base64.StdEncoding.DecodeString(text)
				json.Unmarshal(data, new(Command))
			}`,
		want: `unknown: it decodes them with base64.DecodeString`,
	}, {
		name: "another handle of package codec",
		source: `
			import "github.com/hashicorp/go-msgpack/v2/codec"
			func (f *FSM) Apply(data []byte) {
				codec.NewDecoderBytes(data, &codec.CborHandle{}).Decode(new(string))
			}`,
		want: `unknown: it decodes them with codec.NewDecoderBytes`,
	}, {
		name: "a type that decodes its own MessagePack",
		source: `
			import "github.com/vmihailenco/msgpack/v5"
			type Command struct{ A, B, C bool }
			func (*Command) UnmarshalMsgpack([]byte) error { return nil }
			func (f *FSM) Apply(data []byte) { msgpack.Unmarshal(data, new(Command)) }`,
		want: `unknown: it decodes them with Command.UnmarshalMsgpack`,
	}, {
		name: "a variable from a library",
		source: `
			func (f *FSM) Apply(data []byte) { json.Unmarshal(data, store.Target()) }`,
		want: `unknown: the variable that it decodes them into could have any type`,
	}, {
		name: "a map with constant keys, in another format than JSON",
		source: `
			func (f *FSM) Apply(data []byte) {
				var c map[string]string
				gob.NewDecoder(bytes.NewReader(data)).Decode(&c)
				store.Use(c["op"])
			}`,
		want: `
			gob(map[string]string)
			unknown: it decodes them into a map`,
	}, {
		name: "single bytes",
		source: `
			func (f *FSM) Apply(data []byte) { store.Use(data[1 : 1+data[0]]) }`,
		want: `unknown: it takes their bytes apart itself`,
	}, {
		name: "reads from a reader",
		source: `
			func (f *FSM) Apply(data []byte) { bytes.NewReader(data).Read(make([]byte, 4)) }`,
		want: `unknown: it takes their bytes apart itself`,
	}, {
		name: "only one kind is unknown",
		source: `
			func (f *FSM) Apply(data []byte) {
				switch data[0] {
				case 1:
					json.Unmarshal(data[1:], new(bool))
				case 2:
					xml.Unmarshal(data[1:], new(bool))
				}
			}`,
		want: `
			1: 01+json(bool)
			2: 02+verbatim(string)
			(other): 00+verbatim()
			unknown: it decodes them with xml.Unmarshal`,
	}})
}

package infer

import (
	"strings"
	"testing"
)

func TestEncodingsWithinACaseOfGob(t *testing.T) {
	const program = `
		type Body interface{ run() }
		type Command struct{ Body Body }
		type Put struct{ Mode, Document string }
		type Drop struct{ Name string }
		type Profile struct{ Theme string }
		func init() { gob.Register(&Put{}); gob.Register(Drop{}) }
		func (Drop) run() {}
		func (p *Put) run() {
			switch p.Mode {
			case "add", "set":
			}
			json.Unmarshal([]byte(p.Document), new(Profile))
		}
		func (f *FSM) Apply(data []byte) {
			var c Command
			gob.NewDecoder(bytes.NewReader(data)).Decode(&c)`

	var cases []inference
	for _, c := range []struct{ name, use string }{
		{"type switch", `switch body := c.Body.(type) { case Drop: body.run(); case *Put: body.run() }`},
		{"assertion", `if put, ok := c.Body.(*Put); ok { put.run() }`},
		{"method", `c.Body.run()`},
	} {
		cases = append(cases, inference{name: c.name, source: program + "\n" + c.use + "}", want: `
			Put: gob(Command{Body choice(Put:*kv.Put Put{Mode string(add|set), Document json(Profile{Theme string})})})
			Drop: gob(Command{Body choice(Drop:example.com/kv.Drop Drop{Name string})})`})
	}
	expectInferences(t, cases)
}

func TestEncodingsWithinACaseOfAOneof(t *testing.T) {
	const program = `
		type Command struct{ Op isCommand_Op "protobuf_oneof:\"op\"" }
		type isCommand_Op interface{ isCommand_Op() }
		type Put struct{ Type int32 "protobuf:\"varint,1,opt\""; Body []byte "protobuf:\"bytes,2,opt\"" }
		type Command_Put struct{ Put *Put "protobuf:\"bytes,1,opt,oneof\"" }
		type Command_Clear struct{ Clear bool "protobuf:\"varint,2,opt,oneof\"" }
		func (*Command_Put) isCommand_Op() {}
		func (*Command_Clear) isCommand_Op() {}
		func (*Command) GetPut() *Put { return nil } // a library's getter has no source
		func put(p *Put) {
			switch p.Type {
			case 1:
				json.Unmarshal(p.Body, new(bool))
			case 2:
				json.Unmarshal(p.Body, new(string))
			}
		}
		func (f *FSM) Apply(data []byte) {
			var c Command
			proto.Unmarshal(data, &c)`
	const want = `
		Clear: protobuf(Command{Op choice(Clear#2varint bool)})
		Put: protobuf(Command{Op choice(Put#1bytes either(1 &Put{Type#1varint =1, Body#2bytes json(bool)} | ` +
		`2 &Put{Type#1varint =2, Body#2bytes json(string)}))})`

	expectInferences(t, []inference{
		{name: "type switch", source: program + "\nswitch op := c.Op.(type) { case *Command_Put: put(op.Put) } }",
			want: want},
		{name: "getter", source: program + "\nput(c.GetPut()) }", want: want},
	})
}

// The variable has another type for each kind byte, and a type switch finds it again.
func TestEncodingAfterATypeSwitchOnAVariable(t *testing.T) {
	expectInferences(t, []inference{{
		name: "pointer in an interface",
		source: `
			type Put struct{ Document string }
			type Drop struct{ Document string }
			func create(kind byte) any {
				if kind == 1 {
					return new(Put)
				} else if kind == 2 {
					return new(Drop)
				}
				return nil
			}
			func (f *FSM) Apply(data []byte) {
				c := create(data[0])
				json.Unmarshal(data[1:], c)
				switch c := c.(type) {
				case *Put:
					json.Unmarshal([]byte(c.Document), new(bool))
				}
			}`,
		want: `
			1: 01+json(Put{Document json(bool)})
			2: 02+json(Drop{Document string})
			(other): 00+verbatim(string)`,
	}})
}

// A form has no cases for these interfaces, so a walk must find no command in them.
func TestInterfacesAmongTheParameters(t *testing.T) {
	expectInferences(t, []inference{{
		name: "a oneof",
		source: `
			type Request struct{ Head []byte; Op isOp }
			type isOp interface{ isOp() }
			type Put struct{ Body []byte }
			func (*Put) isOp() {}
			func (f *FSM) Apply(r Request) {
				json.Unmarshal(r.Head, new(bool))
				json.Unmarshal(r.Op.(*Put).Body, new(bool))
			}`,
		want: `Request{Head:head json(bool), Op:op declared}`,
	}, {
		name:   "any value",
		source: `func (f *FSM) Apply(v any) { store.Use(v.([]byte)[0]) }`,
		want:   `no commands`,
	}})
}

func TestATreeOfCasesLeavesStepsForTheRest(t *testing.T) {
	source := `
		type Condition interface{ holds() bool }
		type Command struct{ If Condition; Body []byte }
		func run(body []byte) { json.Unmarshal(body, new(bool)) }
		func (f *FSM) Apply(data []byte) {
			var c Command
			gob.NewDecoder(bytes.NewReader(data)).Decode(&c)
			if c.If.holds() {
				run(c.Body)
			}
		}`
	for _, name := range []string{"And", "Or", "Xor", "Nor"} {
		source += strings.ReplaceAll(`
			type NODE struct{ L, R Condition }
			func (n NODE) holds() bool { return n.L.holds() && n.R.holds() }
			func init() { gob.Register(NODE{}) }`, "NODE", name)
	}

	p := newTestProgram(t, source)
	if got := describe(p.Method(p.apply, p.params)); !strings.Contains(got, "Body json(bool)") {
		t.Errorf("the body is not decoded in\n%s", got)
	}
}

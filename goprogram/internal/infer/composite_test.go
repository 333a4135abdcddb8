package infer

import (
	"strings"
	"testing"
)

// The kind and the body of a command reach the switch in a struct of the program.
func TestKindsInAStructOfTheProgram(t *testing.T) {
	const program = `
		type body struct{ Key string }
		type entry struct{ kind byte; body body }
		func (f *FSM) Apply(data []byte) {
			switch e, _ := decode(data); e.kind {
			case 1, 2:
				store.Use(e.body.Key)
			}
		}`

	var cases []inference
	for _, c := range []struct{ name, decode string }{
		{"after an early return", `(entry, bool) {
			if len(data) == 0 { return entry{}, false }
			var b body
			json.Unmarshal(data[1:], &b)
			return entry{kind: data[0], body: b}, true }`},
		{"between returns of some fields", `(entry, bool) {
			var b body
			if json.Unmarshal(data[1:], &b) != nil { return entry{body: b}, false }
			if b.Key != "" { return entry{kind: data[0], body: b}, true }
			return entry{}, false }`},
		{"behind a pointer", `(*entry, bool) {
			var b body
			if json.Unmarshal(data[1:], &b) == nil { return &entry{kind: data[0], body: b}, true }
			return &entry{}, false }`},
		{"assigned to the fields of a result", `(e entry, ok bool) {
			if len(data) == 0 { return entry{}, false }
			e.kind = data[0]
			json.Unmarshal(data[1:], &e.body)
			return e, true }`},
		{"assigned through a pointer", `(*entry, bool) {
			e := new(entry)
			e.kind = data[0]
			json.Unmarshal(data[1:], &e.body)
			return e, true }`},
	} {
		source := program + "\nfunc decode(data []byte) " + c.decode
		cases = append(cases, inference{name: c.name, source: source, want: `
			1: 01+json(body{Key string})
			2: 02+json(body{Key string})
			(other): 00+json(body{Key string})`})
	}
	expectInferences(t, cases)
}

// An entry reaches its decoder in a list, as when Apply calls ApplyBatch.
func TestEntriesInAList(t *testing.T) {
	const program = `
		type Log struct{ Data []byte }
		type Command struct{ Op string }
		func run(c Command) { switch c.Op { case "put", "get": } }
		func apply(l *Log) { var c Command; json.Unmarshal(l.Data, &c); run(c) }
		func all(logs ...*Log) { for _, l := range logs { apply(l) } }
		func (f *FSM) Apply(data []byte) { batch([]*Log{{Data: data}}) }`

	var cases []inference
	for _, c := range []struct{ name, body string }{
		{"range", `for _, l := range logs { apply(l) }`},
		{"index", `for i := 0; i < len(logs); i++ { apply(logs[i]) }`},
		{"variadic", `all(logs[0])`},
		{"spread", `all(logs[:1]...)`},
		{"filtered", `var kept []*Log
			for _, l := range logs { kept = append(kept, l) }
			all(kept...)`},
		{"decoded first", `commands := make([]Command, len(logs))
			for i, l := range logs { json.Unmarshal(l.Data, &commands[i]) }
			for _, c := range commands { run(c) }`},
		{"decoded and assigned", `commands := make([]*Command, len(logs))
			for i, l := range logs { c := new(Command); json.Unmarshal(l.Data, c); commands[i] = c }
			for _, c := range commands { run(*c) }`},
	} {
		source := program + "\nfunc batch(logs []*Log) {" + c.body + "}"
		cases = append(cases, inference{name: c.name, source: source, want: `
			put: json(Command{Op =put})
			get: json(Command{Op =get})
			(other): json(Command{Op string(put|get)})`})
	}
	expectInferences(t, cases)
}

func TestStructsThatChangeOrReferToThemselves(t *testing.T) {
	expectInferences(t, []inference{{
		name: "a field that may be replaced keeps its value",
		source: `
			type Log struct{ Data []byte }
			func (f *FSM) Apply(data []byte) {
				l := &Log{Data: data}
				if len(data) > 9 {
					l.Data = store.Target().([]byte)
				}
				json.Unmarshal(l.Data, new(bool))
			}`,
		want: `json(bool)`,
	}, {
		name: "two cycles",
		source: `
			type node struct{ next *node; data []byte }
			func ring(data []byte) *node { n := &node{data: data}; n.next = n; return n }
			func one(data []byte) *node {
				if len(data) > 9 {
					return ring(data)
				}
				return ring(data)
			}
			func (f *FSM) Apply(data []byte) { json.Unmarshal(one(data).next.data, new(bool)) }`,
		want: `json(bool)`,
	}})
}

// Each step doubles the paths from a node to the first one.
func TestStructsThatShareTheirParts(t *testing.T) {
	program := `
		type node struct{ left, right *node; data []byte }
		func chain(data []byte) *node {
			n := &node{data: data}` + strings.Repeat("\nn = &node{left: n, right: n, data: data}", 60) + `
			return n
		}
		func one(data []byte) *node {
			if len(data) > 9 {
				return chain(data)
			}
			return chain(data)
		}
		func (f *FSM) Apply(data []byte) `

	expectInferences(t, []inference{
		{name: "escaping", source: program + `{ json.Unmarshal(chain(data).data, new(bool)) }`, want: `json(bool)`},
		{name: "combined", source: program + `{ json.Unmarshal(one(data).data, new(bool)) }`, want: `json(bool)`},
	})
}

package gobuild

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

const jsonValueTypes = `package p

import ("encoding/json"; "io"; "sync")

type T struct{ n int }
func New() *T { return nil }

type Optional[V any] struct{ value V }
func (o *Optional[V]) UnmarshalJSON(b []byte) error { return json.Unmarshal(b, &o.value) }
type Slug struct{ text string }
func (*Slug) UnmarshalText([]byte) error { return nil }
type Total struct{ n int }
func (Total) MarshalJSON() ([]byte, error) { return nil, nil }
type Checked struct{ N int }
func (*Checked) UnmarshalJSON([]byte) error { return nil }

type Shape interface{ Area() int }
type Square struct{ Side int }
func (Square) Area() int { return 0 }
type Tx interface{ Commit() }
type tx struct{ t *T }
func (*tx) Commit() {}
type Reader = io.Reader
type Locked struct{ Mu sync.Mutex }
type Tree struct{ Next *Tree; Value any }
type Loop *Loop
`

// analyzeWithJSONValues analyzes a package with jsonValueTypes and the given methods.
func analyzeWithJSONValues(t *testing.T, methods string) (*program, *candid.Description) {
	files := map[string]string{"go.mod": "module p\n\ngo 1.24\n", "p.go": jsonValueTypes + methods}
	s, err := load(t.Context(), testfiles.Write(t, files))
	if err != nil {
		t.Fatal(err)
	}
	p, did, err := s.analyze()
	if err != nil {
		t.Fatal(err)
	}
	d, err := candid.Parse(did)
	if err != nil {
		t.Fatal(err)
	}
	return p, d
}

// outline describes a list of types, with J for a JSON value. outer are the types that contain them.
func outline(list []*candid.Type, outer ...*candid.Type) string {
	var texts []string
	for _, t := range list {
		t = t.Resolved()
		var inner []*candid.Type
		if t.Elem != nil {
			inner = append(inner, t.Elem)
		}
		for _, f := range t.Fields {
			inner = append(inner, f.Type)
		}

		switch {
		case clientjson.IsValue(t):
			texts = append(texts, "J")
		case inner == nil || slices.Contains(outer, t):
			texts = append(texts, t.Kind.String())
		default:
			texts = append(texts, t.Kind.String()+outline(inner, append(outer, t)...))
		}
	}
	return "(" + strings.Join(texts, " ") + ")"
}

func TestOfferedSignatures(t *testing.T) {
	const leftOut = "left out"
	cases := []struct{ signature, want string }{
		{"(any, ...any)", "(J vec(J)) ()"},
		{"(map[string]any) (any, bool)", "(vec(record(text J))) (J bool)"},
		{"(struct{ Name Optional[string] }, *Slug)", "(record(J) J) ()"},
		{"(map[Slug]int)", "(vec(record(J int64))) ()"},
		{"(struct{ UserID, UserId int })", "(J) ()"},
		{"(Tree)", "(record(J opt(record))) ()"},
		{"(Locked)", "(record(record)) ()"},
		{"() (Total, Shape)", "() (J J)"},
		{"() ([]Shape, error)", "() (variant(vec(J) text))"},

		// Candid has these, and stored calls rely on that.
		{"(Checked, json.RawMessage, json.Number)", "(record(int64) vec(nat8) text) ()"},
		{"() any", "() (variant(text text))"},
		{"(Loop)", "(opt(opt)) ()"},

		{"(Shape)", leftOut},
		{"(Total)", leftOut},
		{"(map[any]int)", leftOut},
		{"(struct{ V any; F func() })", leftOut},
		{"() chan any", leftOut},
		{"() Reader", leftOut},
		{"() *T", leftOut},
		{"() (Tx, error)", leftOut},
	}
	var methods string
	for i, c := range cases {
		methods += fmt.Sprintf("func (*T) M%d%s { panic(0) }\n", i, c.signature)
	}

	_, d := analyzeWithJSONValues(t, methods)
	for i, c := range cases {
		got := leftOut
		if m := d.Methods[fmt.Sprint("m", i)]; m != nil {
			got = outline(m.Args) + " " + outline(m.Results)
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", c.signature, got, c.want)
		}
	}
}

func TestCommandsAlongWithJSONValues(t *testing.T) {
	p, d := analyzeWithJSONValues(t, `
func (t *T) Apply(kind Slug, extra any, meta map[string]any, data []byte) {
	var c struct{ N int }
	if text, ok := extra.(string); ok { json.Unmarshal([]byte(text), &c) }
	if text, ok := meta["more"].(string); ok { json.Unmarshal([]byte(text), &c) }
	switch kind.text {
	case "add": json.Unmarshal(data, &c); t.n += c.N
	case "set": json.Unmarshal(data, &c); t.n = c.N
	}
}`)
	if m := command.Load([]byte(p.commands.Encode()), d)["apply"]; m == nil || len(m.Forms) == 0 {
		t.Errorf("no command fits the interface: %s", p.commands.Encode())
	}
}

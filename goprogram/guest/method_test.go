//go:build linux

package guest

import (
	"context"
	"encoding/json"
	"errors"
	"math"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/guest/jsoncall"
)

var errSoldOut = errors.New("sold out")

// outcome has the method Error, which panics after a success.
type outcome struct {
	error
	Count int
}

// secret is written differently if it has an address.
type secret struct{ Text string }

func (*secret) MarshalJSON() ([]byte, error) { return []byte(`"masked"`), nil }

const jsonValue = `record { "json.text" : text }`

// calls has an outcome for each kind of signature, result and fault.
var calls = []struct {
	name      string
	method    Method
	arg, want string
}{
	{name: "no arguments or results", method: method(func() {}, ""), want: "()"},
	{name: "arguments in order", method: method(strings.Repeat, "text"), arg: `("ab", 2)`, want: `("abab")`},
	{name: "several results", method: method(func() (int8, bool) { return -1, true }, "int8, bool"),
		want: "(-1 : int8, true)"},
	{name: "context", method: method(func(ctx context.Context, b bool) bool { return ctx.Err() == nil && b }, "bool"),
		arg: "(true)", want: "(true)"},
	{name: "variadic", method: method(func(parts ...string) string { return strings.Join(parts, "+") }, "text"),
		arg: `(vec { "a"; "b" })`, want: `("a+b")`},

	{name: "wrong type", method: method(func(int) { panic("called") }, ""), arg: `("1")`,
		want: "reject: invalid argument 1: got text, want int"},
	{name: "missing argument", method: method(func(int, int) { panic("called") }, ""), arg: "(1)",
		want: "reject: invalid argument 2: missing…"},
	{name: "not Candid", method: method(func() { panic("called") }, ""), arg: "junk",
		want: "reject: invalid argument…"},

	{name: "nil error", method: method(func() error { return nil }, orError("null")), want: "(variant { Ok })"},
	{name: "results and a nil error",
		method: method(func() (string, bool, error) { return "a", true, nil }, orError("record { text; bool }")),
		want:   `(variant { Ok = record { "a"; true } })`},
	{name: "error", method: method(func() (string, error) { return "\xff", errSoldOut }, orError("text")),
		want: `(variant { Err = "sold out" })`},
	{name: "error that is not UTF-8", method: method(func() error { return errors.New("a\xff") }, orError("null")),
		want: "(variant { Err = \"a\uFFFD\" })"},
	{name: "result that is not UTF-8", method: method(func() string { return "\xff" }, "text"),
		want: "trap: the result cannot be sent: …is not UTF-8…"},

	{name: "any", method: method(func() any { return []int{1} }, orError("text")), want: `(variant { Ok = "[1]" })`},
	{name: "any that is nil", method: method(func() any { return nil }, orError("text")),
		want: `(variant { Ok = "null" })`},
	{name: "any that is an error", method: method(func() any { return errSoldOut }, orError("text")),
		want: `(variant { Err = "sold out" })`},
	{name: "any and an error", method: method(func() (any, error) { return 1, errSoldOut }, orError("text")),
		want: `(variant { Err = "sold out" })`},
	{name: "any that embeds a nil error", method: method(func() any { return outcome{Count: 2} }, orError("text")),
		want: `(variant { Ok = "{\"Count\":2}" })`},
	{name: "any that JSON cannot carry", method: method(func() any { return math.NaN() }, orError("text")),
		want: `(variant { Ok = "\"float64\"" })`},

	{name: "JSON value", method: method(func() secret { return secret{Text: "a"} }, jsonValue),
		want: `(record { "json.text" = "{\"Text\":\"a\"}" })`},
	{name: "JSON value that is refused", method: method(func() []any { return []any{math.NaN()} }, jsonValue),
		want: "trap: " + codec.MarshalTrap + "…NaN"},

	{name: "panic", method: method(func() { panic(errSoldOut) }, ""), want: "trap: panic: sold out"},
	{name: "panic that is not UTF-8", method: method(func() { panic("a\xff") }, ""), want: "trap: panic: a\uFFFD"},
}

// A failure that a search finds in a burst must also happen on a replica, so all kinds of call share their cases.
func TestCalls(t *testing.T) {
	for kind, call := range map[string]func(r *replica, i int, arg string) string{
		"update": (*replica).update,
		"query":  (*replica).query,
		"burst": func(r *replica, i int, arg string) string {
			return r.step(&Burst{Updates: []TypedUpdate{{Method: i}}}, 0, arg)
		},
	} {
		for _, c := range calls {
			t.Run(kind+"/"+c.name, func(t *testing.T) {
				r := newReplica(t)
				MarshalJSON = json.Marshal
				jsoncall.LinkJSONValues()
				r.install(method(func() { panic("another method") }, ""), c.method)
				r.expect(call(r, 1, c.arg), c.want)
			})
		}
	}
}

func TestInit(t *testing.T) {
	type option func()
	for _, c := range []struct {
		name        string
		constructor any
		options     bool
		arg, want   string
		wantState   string
	}{
		{name: "argument", constructor: func(s string) *string { return &s }, arg: `("a")`, wantState: "a"},
		{name: "context and nil error", arg: `("a")`, wantState: "a",
			constructor: func(_ context.Context, s string) (*string, error) { return &s, nil }},
		{name: "options", options: true, arg: `("a")`, wantState: "a",
			constructor: func(s string, _ ...option) *string { return &s }},
		{name: "invalid argument", constructor: func(s string) *string { return &s }, arg: "(1)",
			want: "trap: Open: invalid argument 1: …"},
		{name: "error", constructor: func() (*string, error) { return nil, errSoldOut }, want: "trap: Open: sold out"},
		{name: "nil", constructor: func() *string { return nil }, want: "trap: Open returned nil"},
		{name: "panic", constructor: func() *string { panic("early") }, want: "trap: panic: early"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newReplica(t)
			ConstructorName = "Open"
			bound := ""
			p := Program{New: c.constructor, Options: c.options, Bind: func(state any) []Method {
				bound = *state.(*string)
				return nil
			}}

			r.expect(r.send(c.arg, p.Init), c.want)
			r.expect(bound, c.wantState)
		})
	}
}

func TestInitPublishesTheState(t *testing.T) {
	r, root := newReplica(t), new(int)
	r.expect(r.send("", program(func() *int { return root }).Init), "")

	if _, hasSample := anchor.sample.(*sample1); !hasSample || anchor.state != root {
		t.Errorf("the anchor is %+v, want a sample and the state %p", anchor, root)
	}
}

// properties has a property of each signature that holds, and one that fails.
var properties = []struct {
	name string
	f    any
	want string
}{
	{name: "true", f: func() bool { return true }, want: "(true)"},
	{name: "false", f: func() bool { return false }, want: "(false)"},
	{name: "nil", f: func() error { return nil }, want: "(true)"},
	{name: "error", f: func() error { return errSoldOut }, want: "reject: sold out"},
	{name: "context, true", f: func(ctx context.Context) bool { return ctx.Err() == nil }, want: "(true)"},
	{name: "context, false", f: func(context.Context) bool { return false }, want: "(false)"},
	{name: "context, nil", f: context.Context.Err, want: "(true)"},
	{name: "context, error", f: func(context.Context) error { return errSoldOut }, want: "reject: sold out"},
	{name: "panic", f: func() bool { panic("broken") }, want: "trap: panic: broken"},
}

func TestProperties(t *testing.T) {
	for _, c := range properties {
		t.Run(c.name, func(t *testing.T) {
			r := newReplica(t)
			r.install(method(c.f, "bool"))
			r.expect(r.send("ignored", func() { Property(0) }), c.want)
		})
	}
}

func TestOneofCasesAreKnownToCallsAndUpgrades(t *testing.T) {
	newReplica(t)
	AddOneofCases((*secret)(nil))

	if len(types.Cases) != 1 || len(StateConfig.Types) != 1 {
		t.Errorf("calls know %v, and upgrades %v", types.Cases, StateConfig.Types)
	}
}

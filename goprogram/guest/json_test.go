//go:build linux

package guest

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"math/big"
	"reflect"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/guest/jsoncall"
)

// watchedCodec records how the package prepares its codec.
type watchedCodec struct {
	jsoncall.Codec
	usesPlain bool
	prepared  []reflect.Type
}

func (c *watchedCodec) UsePlain() {
	c.usesPlain = true
	c.Codec.UsePlain()
}

func (c *watchedCodec) Prepare(types []reflect.Type) { c.prepared = append(c.prepared, types...) }

// useJSON makes the next installation take calls in JSON.
func useJSON() *watchedCodec {
	c := new(watchedCodec)
	JSON = c
	return c
}

type item struct {
	Name  string
	Count int
}

type panicking int

func (panicking) MarshalJSON() ([]byte, error) { panic("no text") }

// Each case is also sent with codec.TypedReplySuffix, and must then trap if and only if it does without.
func TestCallsInJSON(t *testing.T) {
	for _, c := range []struct {
		name            string
		method          Method
		arg             string
		want, wantTyped string // wantTyped is empty if they are equal
	}{
		{name: "no result", method: method(func() {}, ""), arg: "[]", want: "JSON: null", wantTyped: "()"},
		{name: "one result", method: method(strings.Repeat, "text"), arg: `["ab", 2]`,
			want: `JSON: "abab"`, wantTyped: `("abab")`},
		{name: "several results", method: method(func(i item) (string, int) { return i.Name, i.Count }, "text, int64"),
			arg: `[{"name":"a","count":2}]`, want: `JSON: ["a",2]`, wantTyped: `("a", 2 : int64)`},
		{name: "context and nil error", arg: "[true]", want: "JSON: true", wantTyped: "(variant { Ok = true })",
			method: method(func(ctx context.Context, b bool) (bool, error) { return b, ctx.Err() }, orError("bool"))},
		{name: "error", method: method(func() (float64, error) { return math.NaN(), errSoldOut }, orError("float64")),
			arg: "[]", want: "JSON error: sold out", wantTyped: `(variant { Err = "sold out" })`},
		{name: "result that only JSON carries", method: method(func() string { return "\xff" }, "text"), arg: "[]",
			want: `JSON: "…"`},

		{name: "unknown field", method: method(func(item) { panic("called") }, ""), arg: `[{"price":1}]`,
			want: `reject: invalid argument 1: …"price"`},
		{name: "wrong count", method: method(func(int) { panic("called") }, ""), arg: "[1, 2]",
			want: "reject: 2 arguments, the method takes 1…"},

		{name: "result that JSON refuses", method: method(math.NaN, "float64"), arg: "[]",
			want: "trap: " + codec.MarshalTrap + "…NaN"},
		{name: "marshaler that panics", method: method(func() panicking { return 0 }, "int64"), arg: "[]",
			want: "trap: panic: no text", wantTyped: "trap: " + codec.MarshalTrap + "panic: no text"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newReplica(t)
			useJSON()
			r.install(c.method)

			r.expect(r.update(0, c.arg), c.want)
			if c.wantTyped == "" {
				c.wantTyped = c.want
			}
			r.expect(r.update(0, c.arg+codec.TypedReplySuffix), c.wantTyped)
		})
	}
}

// The suffixes are spelled out, since logs store them. Values are exact without them too.
func TestExactCalls(t *testing.T) {
	const anyResults, oneResult = "\r\r\t\t", " \r\r\t\t"
	number := method(func() struct{ N big.Int } { return struct{ N big.Int }{*big.NewInt(7)} }, "record {}")
	for _, c := range []struct {
		method    Method
		arg, want string
	}{
		{method: number, arg: "[]", want: `JSON: {"N":7}`},
		{method: number, arg: "[]" + anyResults, want: `JSON: {"N":7}`},
		{method: number, arg: "[ ]" + oneResult + codec.SentinelsSuffix, want: `JSON: {"N":7}`},

		{method: method(strings.Repeat, "text"), arg: `["\udcff", 2]`, want: `JSON: "\udcff\udcff"`},
		{method: method(strings.Repeat, "text"), arg: `["\udcff", 2]` + oneResult, want: `JSON: "\udcff\udcff"`},

		{method: method(func() error { panic("called") }, orError("null")), arg: "[]" + oneResult,
			want: "reject: the method has 0 results, and the client expects 1: generate the client again"},
		{method: number, arg: "[] " + oneResult, want: "reject: the method has 1 results, and the client expects 2…"},
	} {
		t.Run(c.want, func(t *testing.T) {
			r := newReplica(t)
			useJSON()
			r.install(c.method)
			r.expect(r.update(0, c.arg), c.want)
		})
	}
}

type lockedError struct {
	Holder string
	Detail any
	secret string
}

func (e *lockedError) Error() string { return "locked" }

type codeError int

func (codeError) Error() string { return "code" }

func TestErrorValues(t *testing.T) {
	defer func() { errorTypes = nil }()
	AddErrorType[*lockedError]("*m#Locked")
	AddErrorType[codeError]("m#Code")
	cyclic := map[string]any{}
	cyclic["self"] = cyclic

	asks := codec.ErrorValuesSuffix(200)
	for _, c := range []struct {
		name, suffix string
		detail       any
		want         string
	}{
		{name: "not asked", suffix: codec.SentinelsSuffix},
		{name: "asked", suffix: asks, want: `{"*m#Locked":{"Holder":"a b","Detail":null},"m#Code":7}`},
		{name: "with the other suffixes", suffix: asks + codec.ExactSuffix(0) + codec.SentinelsSuffix, detail: 1,
			want: `{"*m#Locked":{"Holder":"a b","Detail":1},"m#Code":7}`},

		// Each of these leaves the outcome as it is.
		{name: "too long", suffix: asks, detail: strings.Repeat("x", 100), want: `{"m#Code":7}`},
		{name: "cycle", suffix: asks, detail: cyclic, want: `{"m#Code":7}`},
		{name: "panic", suffix: asks, detail: panicking(0), want: `{"m#Code":7}`},
		{name: "no room", suffix: codec.ErrorValuesSuffix(10)},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newReplica(t)
			useJSON()
			locked := &lockedError{Holder: "a b", Detail: c.detail, secret: "s"}
			r.install(method(func() error { return fmt.Errorf("%w: %w", locked, codeError(7)) }, orError("null")))

			r.expect(r.update(0, "[]"+c.suffix), "JSON error: locked: code"+c.want)
		})
	}
}

func TestModuleWithoutJSONRejectsIt(t *testing.T) {
	r := newReplica(t)
	r.install(method(func() {}, ""))
	r.expect(r.update(0, "[]"), "reject: invalid argument…")
}

func TestPropertyInJSON(t *testing.T) {
	r := newReplica(t)
	useJSON()
	r.install(method(func() bool { return false }, "bool"), method(func() error { return errSoldOut }, "bool"))

	r.expect(r.send("[]", func() { Property(0) }), "JSON: false")
	r.expect(r.send("[]", func() { Property(1) }), "JSON error: sold out")
	r.expect(r.send("()", func() { Property(0) }), "(false)")
}

// The sizes lie around the first copy of an argument, and around the end of the buffer for an argument or a reply.
func TestArgumentsOfAllSizesArriveWhole(t *testing.T) {
	r := newReplica(t)
	useJSON()
	r.install(method(func(s string) string { return s }, "text"))

	for _, limit := range []int{1024, len(buffer)} {
		for size := limit - 50; size < limit+5; size++ {
			quoted := `"` + strings.Repeat("0123456789", size/10+1)[:size] + `"`
			r.expect(r.update(0, "["+quoted+"]"), "JSON: "+quoted)
			r.expect(r.update(0, "("+quoted+")"), "("+quoted+")")
		}
	}
}

// A page that a call leaves as it was is neither hashed nor stored.
func TestCallInJSONLeavesTheBufferZero(t *testing.T) {
	r := newReplica(t)
	useJSON()
	r.install(method(func(_ string, n int) string { return strings.Repeat("r", n) }, "text"))

	long := strings.Repeat("a", 5000)
	for name, arg := range map[string]string{
		"long argument":           `["` + long + `", 1]`,
		"long reply":              `["", 5000]`,
		"reply beyond the buffer": `["", 100000]`,
		"rejected argument":       `["` + long + `"]`,
	} {
		r.update(0, arg)
		if left := len(bytes.Trim(buffer[:], "\x00")); left > 0 {
			t.Errorf("%s: %d bytes are left", name, left)
			clear(buffer[:])
		}
	}
}

func TestCallsInJSONShareNoValues(t *testing.T) {
	r := newReplica(t)
	useJSON()
	var kept []item
	r.install(method(func(i item) string { kept = append(kept, i); return i.Name }, "text"))

	r.update(0, `[{"Name":"first","Count":1}]`)
	r.update(0, `[{"Name":"rejected","Count":2,"Price":3}]`)
	r.update(0, `[{"Name":"last"}]`)
	r.expect(fmt.Sprint(kept), "[{first 1} {last 0}]")
	if result := methods[0].json.results[0]; !result.IsZero() {
		t.Errorf("the result %v stays alive", result)
	}
}

func TestRejectionIsBounded(t *testing.T) {
	r := newReplica(t)
	useJSON()
	r.install(method(func(item) {}, ""))

	got := r.update(0, `[{"`+strings.Repeat("x", 5000)+`":1}]`)
	r.expect(got, "reject: invalid argument 1: …xxx")
	if len(got) > len("reject: ")+maxRejection {
		t.Errorf("the rejection has %d bytes", len(got))
	}
}

// The caches draw random numbers, which would make a replica differ from a search.
func TestCachesWaitForAClientsUpdateInJSON(t *testing.T) {
	r := newReplica(t)
	c := useJSON()
	r.install(method(func(int) {}, ""), method(func() bool { return true }, "bool"))

	r.update(0, "(1)")
	r.update(0, "[1]"+codec.TypedReplySuffix)
	r.update(0, `["rejected"]`)
	r.query(1, "[]")
	r.expect(fmt.Sprint(c.prepared), "[]")

	for range 2 {
		r.update(0, "[1]")
		r.expect(fmt.Sprint(c.prepared), "[int bool]")
	}
}

func TestPlainJSONNeedsASupportedGo(t *testing.T) {
	for _, isSupported := range []bool{true, false} {
		r := newReplica(t)
		if !isSupported {
			internals = nil
		}
		c := useJSON()
		r.install(method(strings.ToUpper, "text"))

		r.expect(r.update(0, `["a"]`), `JSON: "A"`)
		if c.usesPlain != isSupported {
			t.Errorf("Go is supported: %t, plainjson is used: %t", isSupported, c.usesPlain)
		}
	}
}

func TestExamples(t *testing.T) {
	r := newReplica(t)
	useJSON()
	r.install(method(func() {}, ""), method(func(context.Context, string, item) {}, ""))

	r.expect(r.send(`[[], ["key", "i"]]`, Examples), `JSON: [[],["key",{"Name":"Name","Count":0}]]`)
	r.expect(r.send("[]", Examples), "reject: want the names of each method's parameters")
}

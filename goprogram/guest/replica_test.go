//go:build linux

package guest

import (
	"math"
	"reflect"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/guest/state"
)

// replica sends messages to this package, as if it were a module. The package's variables are that module's memory, so
// no two tests can run in parallel.
type replica struct {
	fakeSystem
	t       *testing.T
	runtime *fakeRuntime
}

func newReplica(t *testing.T) *replica {
	// A module has one thread, and runGoroutines relies on that.
	threads, percent, limit := runtime.GOMAXPROCS(1), debug.SetGCPercent(100), debug.SetMemoryLimit(-1)
	t.Cleanup(func() {
		runtime.GOMAXPROCS(threads)
		debug.SetGCPercent(percent)
		debug.SetMemoryLimit(limit)
	})

	r := &replica{version: 1, maxStablePages: 100, t: t}
	r.link()
	r.instantiate()
	return r
}

// instantiate gives the package the variables of a new module, whose program is package shop.
func (r *replica) instantiate() {
	zero(&types, &methods, &buffer, &anchor, &installed, &memoryLimit, &unsupportedGo, &RaftLog, &Hazards, &Modules,
		&JSON, &hasJSONClients, &hasFilledCaches, &MarshalJSON, &codec.JSONValues, &Schedule, &KeepReply)
	PackageName = "shop"
	StateConfig = state.Config{Packages: []string{reflect.TypeFor[Program]().PkgPath()}}
	ConstructorName = "New"

	r.runtime = &fakeRuntime{system: &r.fakeSystem}
	internals = r.runtime
	debug.SetGCPercent(100)
	debug.SetMemoryLimit(math.MaxInt64)

	// In a synctest bubble, the new timer follows the bubble's clock, which jumps as a module's does.
	watchdog = time.AfterFunc(maxWait, reportBlocked)
	watchdog.Stop()
}

func zero(pointers ...any) {
	for _, p := range pointers {
		reflect.ValueOf(p).Elem().SetZero()
	}
}

// send runs an export with argumentOf(arg), and returns "trap: TEXT", or else its answers.
func (r *replica) send(arg string, export func()) string {
	r.t.Helper()
	r.arg = r.argumentOf(arg)
	r.answers = nil
	r.trapped = make(chan string, 1)

	returned := make(chan struct{})
	go func() {
		export()
		close(returned)
	}()
	select {
	case <-returned:
		return strings.Join(r.answers, ", and ")
	case text := <-r.trapped:
		watchdog.Stop()
		return "trap: " + text
	}
}

// argumentOf encodes a text in parentheses as Candid values, and returns any other as it is.
func (r *replica) argumentOf(text string) []byte {
	r.t.Helper()
	if !strings.HasPrefix(text, "(") {
		return []byte(text)
	}
	message, err := candid.Encode(text, nil)
	if err != nil {
		r.t.Fatal(err)
	}
	return message
}

// describeReply returns "JSON: TEXT", "JSON error: TEXT", the text of Candid values, or else "bytes: DATA".
func describeReply(data []byte) string {
	if r, ok := codec.ParseJSONReply(data); ok && r.Failed {
		return "JSON error: " + string(r.Text) + string(r.Values)
	} else if ok {
		return "JSON: " + string(r.Text)
	}

	names := map[uint32]string{}
	for _, name := range []string{"Ok", "Err", codec.JSONField} {
		names[candid.Hash(name)] = name
	}
	text, err := candid.Decode(data, names)
	if err != nil {
		return "bytes: " + string(data)
	}
	return text
}

func (r *replica) update(i int, arg string) string { return r.send(arg, func() { Update(i) }) }
func (r *replica) query(i int, arg string) string  { return r.send(arg, func() { Query(i) }) }

// expect compares an outcome with want, in which each … stands for any text.
func (r *replica) expect(got, want string) {
	r.t.Helper()
	if !matches(got, want) {
		r.t.Errorf("got  %.2000q\nwant %.2000q", got, want)
	}
}

func matches(text, pattern string) bool {
	literal, rest, hasGap := strings.Cut(pattern, "…")
	text, ok := strings.CutPrefix(text, literal)
	if !ok || !hasGap {
		return ok && text == ""
	}
	for i := range len(text) + 1 {
		if matches(text[i:], rest) {
			return true
		}
	}
	return false
}

// install installs a program that has these methods and an empty state.
func (r *replica) install(list ...Method) {
	r.t.Helper()
	r.expect(r.send("", program(func() *int { return new(int) }, list...).Init), "")
}

func program(constructor any, list ...Method) Program {
	return Program{New: constructor, Bind: func(any) []Method { return slices.Clone(list) }}
}

// method returns what the builder generates for a method whose results have the given Candid types.
func method(f any, results string) Method {
	d, err := candid.Parse("service : { m : () -> (" + results + ") }")
	if err != nil {
		panic(err)
	}
	return Method{Func: f, Call: caller(reflect.ValueOf(f)), Header: string(candid.Header(d.Methods["m"].Results))}
}

// orError returns the Candid type of results that come with an error.
func orError(results string) string { return "variant { Ok : " + results + "; Err : text }" }

// caller returns the Method.Call of fn.
func caller(fn reflect.Value) func(Addresses) {
	t, call := fn.Type(), fn.Call
	if t.IsVariadic() {
		call = fn.CallSlice
	}
	return func(addresses Addresses) {
		in := make([]reflect.Value, t.NumIn())
		for i := range in {
			in[i] = reflect.NewAt(t.In(i), addresses[i]).Elem()
		}
		for i, result := range call(in) {
			reflect.NewAt(t.Out(i), addresses[len(in)+i]).Elem().Set(result)
		}
	}
}

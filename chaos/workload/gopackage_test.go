package workload

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
	leases "github.com/lockstep-raft/lockstep/examples/leases/buggy"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

const goMarker = `(@custom "icp:public lockstep:go" "app")`

// moduleWith returns a module that has the given sections, and update methods with the given parameters.
func moduleWith(t *testing.T, sections, params string, methods ...string) []Module {
	var service string
	for _, name := range methods {
		service += fmt.Sprintf("%s : (%s) -> (); ", name, params)
		sections += fmt.Sprintf(`(func (export "canister_update %s"))`, name)
	}
	m, err := ParseModule("m", fmt.Appendf(nil, `(module (@custom "icp:public candid:service" %q) %s)`,
		"service : { "+service+"}", sections))
	if err != nil {
		t.Fatal(err)
	}
	return []Module{m}
}

// generatedArgs returns a function that generates calls to a module, with their arguments as text.
func generatedArgs(t *testing.T, modules []Module, calls []Call, seed uint64) func() (method, args string) {
	next, err := drawer(modules, calls, seed)
	if err != nil {
		t.Fatal(err)
	}
	return func() (string, string) {
		m, d := next(), modules[0].Interface
		args, err := candid.DecodeAs(m.Arg, d.Methods[m.Method].Args, d.Names())
		if err != nil {
			t.Fatalf("% x: %v", m.Arg, err)
		}
		return m.Method, args
	}
}

// The lease bug needs three calls for one lock, two of them by one owner. The service runs natively here, for 20 s.
func TestCallsOfAGoPackageFindTheLeaseBug(t *testing.T) {
	modules := moduleWith(t, goMarker, "text, text", "acquire", "renew", "release")
	for seed := range uint64(20) {
		synctest.Test(t, func(t *testing.T) {
			l, next := leases.New(), generatedArgs(t, modules, nil, seed)
			for range generatedMessages {
				method, args := next()
				switch lock, owner, _ := strings.Cut(args, ","); method {
				case "acquire":
					_, _ = l.Acquire(lock, owner)
				case "renew":
					_, _ = l.Renew(lock, owner)
				default:
					l.Release(lock, owner)
				}
				if l.InvariantOneHolder() != nil {
					return
				}
				time.Sleep(40 * time.Millisecond)
			}
			t.Errorf("seed %d misses the bug", seed)
		})
	}
}

const mixedParams = `text, int16, blob, vec record { text; opt nat64 }, record { "time.Duration" : int64 }`

func TestHotValuesAreFrequentButNotAll(t *testing.T) {
	calls := []Call{{Canister: "m", Method: "set", Weight: 1, Draw: true}}
	next := generatedArgs(t, moduleWith(t, goMarker, mixedParams, "set"), calls, 1)
	var all strings.Builder
	for range 1000 {
		_, args := next()
		all.WriteString(strings.Join(strings.Fields(args), " ") + "\n")
	}
	for _, hot := range []string{`\( ?"key[0-3]"`, `"key\d+", [0-3]\b`, `blob "\\0[0-3]"`} {
		if n := len(regexp.MustCompile(hot).FindAllString(all.String(), -1)); n < 400 || n > 950 {
			t.Errorf("%d of 1000 calls match %s", n, hot)
		}
	}
	if strings.Contains(all.String(), `ns"`) {
		t.Error("a duration was replaced as if it were an integer")
	}
}

// A stored plan has only the seed of its calls.
func TestCallsOfOtherModulesAreAsReleased(t *testing.T) {
	l, err := Draw("m", moduleWith(t, "", "text, int16, blob, vec record { text; opt nat64 }", "a", "b"), nil, 1)
	if err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprintf("%.8x", sha256.Sum256(l.Text)); got != "59097cdedd245bc0" {
		t.Errorf("the calls have the hash %s", got)
	}
}

func TestTextIsJSONOnlyForAGoPackage(t *testing.T) {
	const encoded = "DIDL\x00\x01\x7b\x00"
	for _, test := range []struct{ marker, fields, want, err string }{
		{marker: goMarker, fields: `"text":"[0]"`, want: encoded},
		{marker: goMarker, fields: `"text":"(0)"`, want: encoded},
		{marker: goMarker, fields: `"generate":"uniform","keys":1,"text":"[$key]"`, want: encoded},
		{marker: goMarker, fields: `"text":"DIDL\u0000\u0001{\u0000"`, want: encoded},
		{marker: goMarker, fields: `"text":""`, want: ""},
		{marker: goMarker, fields: `"hex":"5b305d"`, want: "[0]"},
		{marker: goMarker, fields: `"text":"[1, 2]"`, err: "line 1: argument of m.put: 2 arguments"},
		{fields: `"text":"[0]"`, want: "[0]"},
	} {
		w, err := mustParse(t, `{"canister":"m","method":"put",`+test.fields+`}`).
			For(moduleWith(t, test.marker, "nat8", "put"))
		if err != nil || test.err != "" {
			if test.err == "" || !strings.Contains(fmt.Sprint(err), test.err) {
				t.Errorf("%s: got the error %v, want %q", test.fields, err, test.err)
			}
			continue
		}
		if got := string(w.Message(1, 0).Arg); got != test.want {
			t.Errorf("%s: got %q, want %q", test.fields, got, test.want)
		}
	}
}

func TestArgsReachTheModuleAsJSON(t *testing.T) {
	did := metadata.InterfaceHeader + metadata.JSONLine + "service : { put : (record { n : nat8 }) -> () }"
	m, err := InstalledGoPackage("m", did)
	if err != nil {
		t.Fatal(err)
	}

	for fields, want := range map[string]string{
		`"args":[{"N": 1}]`: `[{"N": 1}]` + codec.TypedReplySuffix,
		`"generate":"uniform","keys":1,"args":"[{\"N\": $key}]"`: `[{"N": 0}]` + codec.TypedReplySuffix,
	} {
		lines := mustParse(t, `{"canister":"m","method":"Put",`+fields+`}`)
		w, err := lines.For([]Module{m})
		if err != nil || string(w.Message(1, 0).Arg) != want {
			t.Errorf("%s: want %q; the error is %v", fields, want, err)
		}
	}

	_, err = mustParse(t, `{"canister":"m","method":"put","args":[1]}`).For(moduleWith(t, "", "nat8", "put"))
	if !strings.Contains(fmt.Sprint(err), "only for the methods of a Go package") {
		t.Errorf("for another language, the error is %v", err)
	}
}

// A simulation's process gets its modules as JSON, and encodes the workload's arguments itself.
func TestSentGoPackageTakesTheSameJSON(t *testing.T) {
	modules := moduleWith(t, goMarker, "record { unit_price : nat8 }", "put")
	text, err := json.Marshal(modules)
	if err != nil {
		t.Fatal(err)
	}
	var sent []Module
	if err := json.Unmarshal(text, &sent); err != nil {
		t.Fatal(err)
	}

	var args []string
	for _, modules := range [][]Module{modules, sent} {
		w, err := mustParse(t, `{"canister":"m","method":"put","text":"[{\"UnitPrice\": 7}]"}`).For(modules)
		if err != nil {
			t.Fatal(err)
		}
		args = append(args, string(w.Message(1, 0).Arg))
	}
	if args[1] != args[0] {
		t.Errorf("got %q, want %q", args[1], args[0])
	}
}

func TestGeneratedRawMessagesAreValid(t *testing.T) {
	section := fmt.Sprintf("(@custom %q %q)", clientjson.Section,
		`{"shapes":[{"kind":"raw"}],"methods":{"put":{"params":[0]}}}`)
	next, err := drawer(moduleWith(t, goMarker+section, "blob", "put"), nil, 1)
	if err != nil {
		t.Fatal(err)
	}

	for range 100 {
		args, err := candid.Args(next().Arg)
		if err != nil {
			t.Fatal(err)
		}
		if text, _ := args[0].Blob(); !json.Valid(text) {
			t.Fatalf("generated %q", text)
		}
	}
}

package typed

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fuzz/generate"
	"github.com/lockstep-raft/lockstep/goprogram/module/calltext"
	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

var epoch = time.Date(2030, 1, 1, 7, 13, 5, 0, time.UTC)

// program stands in for a Go package.
type program struct {
	did   string
	hints hints.Section
	seed  uint64
	// call returns the reply as text, or "" to refuse. depth is the number of checks that have passed.
	call func(state map[string]string, method string, args []candid.Raw) (reply string, depth int)
}

// rates runs sequences of twelve calls, and returns each method's percentage of successes in the second half.
func (p program) rates(t *testing.T, sequences int) map[string]int {
	d, err := candid.Parse(p.did)
	if err != nil {
		t.Fatal(err)
	}
	g, names := p.newGenerator(d)

	calls, successes := map[string]int{}, map[string]int{}
	for n := range sequences {
		if n == sequences/2 {
			clear(calls)
			clear(successes)
		}
		g.NewStyle()

		var history *value.Call
		state := map[string]string{}
		for label := range 12 {
			center, arg, _ := g.Next(history, func(int) bool { return true })
			name := names[center]
			if whole := calltext.RestoreOmitted(arg, d.Methods[name].Args); whole != nil {
				arg = whole
			}
			if _, err := candid.DecodeAs(arg, d.Methods[name].Args, nil); err != nil {
				t.Fatalf("%s %x: %v", name, arg, err)
			}

			args, _ := candid.Args(arg)
			text, depth := p.call(state, name, args)
			g.Learn(text != "", depth)
			if calls[name]++; text == "" {
				continue
			}
			successes[name]++
			reply, err := candid.Encode(text, d.Methods[name].Results)
			if err != nil {
				t.Fatal(err)
			}
			history = history.Then(value.Call{Label: label + 1, Center: center, Arg: arg, Reply: reply})
		}
	}

	for name, n := range calls {
		successes[name] = 100 * successes[name] / n
	}
	return successes
}

func (p program) newGenerator(d *candid.Description) (_ *Generator, names []string) {
	all := hints.Load(func(string) []byte { return []byte(p.hints.Encode()) }, d)
	for name := range d.Methods {
		names = append(names, name)
	}
	slices.Sort(names)

	var methods []Method
	for center, name := range names {
		m := d.Methods[name]
		signature := &value.Signature{Described: true, Types: m.Args, Header: candid.Header(m.Args)}
		methods = append(methods,
			Method{Signature: signature, Name: name, Results: m.Results, Hints: &all, Center: center, Weight: 1})
	}

	env := generate.Environment{Messages: func() *value.List { return nil }, Now: epoch.UnixNano}
	values := generate.New(rand.New(rand.NewPCG(p.seed, 2)), env)
	values.NewMix()
	return New(values, methods, func() time.Time { return epoch }), names
}

func text(r candid.Raw, field string) string {
	f, _ := r.Field(field)
	s, _ := f.Text()
	return s
}

func wantRates(t *testing.T, got, least map[string]int) {
	t.Helper()
	for name, want := range least {
		if got[name] < want {
			t.Errorf("%d%% of the calls of %s succeed, want at least %d%%", got[name], name, want)
		}
	}
}

// The names give no hint here, and the second value must belong to the first.
func TestIssuedValuesAreLearned(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	p := program{did: `service : {
		submit : () -> (record { x : text; noise : text });
		claim : (record { what : text }) -> (record { y : text });
		finish : (record { what : text; proof : text }) -> () }`}
	p.call = func(state map[string]string, method string, args []candid.Raw) (string, int) {
		fresh := fmt.Sprint(random.Uint64())
		if method == "submit" {
			state[fresh] = "ready"
			return fmt.Sprintf(`(record { x = %q; noise = "n%s" })`, fresh, fresh), 0
		}

		job := text(args[0], "what")
		switch {
		case method == "claim" && state[job] == "ready":
			state[job] = fresh
			return fmt.Sprintf(`(record { y = %q })`, fresh), 0
		case method == "finish" && state[job] != "" && state[job] == text(args[0], "proof"):
			delete(state, job)
			return "()", 0
		}
		return "", min(len(state[job]), 1)
	}
	for p.seed = range 3 {
		wantRates(t, p.rates(t, 1500), map[string]int{"claim": 40, "finish": 20})
	}
}

// An appointment moves only to a slot that is free, and so not to its own. Most IDs in a sequence are dead.
func TestTheStateOfObjectsIsLearned(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	p := program{did: `service : {
		open : () -> (record { slot_id : text });
		withdraw : (record { slot_id : text }) -> ();
		book : (record { slot_id : text }) -> (record { booking_id : text; slot_id : text });
		cancel : (record { booking_id : text }) -> ();
		move : (record { booking_id : text; slot_id : text }) -> () }`}
	p.call = func(state map[string]string, method string, args []candid.Raw) (string, int) {
		fresh := fmt.Sprint(random.Uint64())
		if method == "open" {
			state[fresh] = "free"
			return fmt.Sprintf(`(record { slot_id = %q })`, fresh), 0
		}

		slot, booking := text(args[0], "slot_id"), text(args[0], "booking_id")
		needsSlot, needsBooking := method != "cancel", method == "cancel" || method == "move"
		if needsSlot && state[slot] != "free" || needsBooking && state[booking] != "booked" {
			return "", 0
		}
		delete(state, slot)
		switch method {
		case "book":
			state[fresh] = "booked"
			return fmt.Sprintf(`(record { booking_id = %q; slot_id = %q })`, fresh, slot), 0
		case "cancel":
			delete(state, booking)
		}
		return "()", 0
	}

	// Few states of twelve calls allow a move. No seed may learn to avoid it altogether.
	for p.seed = range 5 {
		wantRates(t, p.rates(t, 400), map[string]int{"book": 40, "cancel": 40, "move": 6})
	}
}

// Each check alone is passed by few values, so only the progress of failed calls can lead to a success.
func TestValidatedFieldsAreLearned(t *testing.T) {
	const pattern = `^[A-Z]{2}-\d{3}$`
	p := program{did: `type Time = record { "time.sec" : int64; "time.nsec" : nat32 };
		service : { book : (record { kind : text; plate : text; contact : text; key : blob; from : Time; to : Time }) -> () }`}
	p.hints = hints.Section{Patterns: []string{pattern}, Places: []hints.Place{
		{Method: "book", Path: []string{"0", "kind"},
			Type: "p.Kind", Declared: hints.Constants{Strings: []string{"van", "car"}}},
		{Method: "book", Path: []string{"0", "key"}, Length: 16},
	}}

	plate := regexp.MustCompile(pattern)
	p.call = func(_ map[string]string, _ string, args []candid.Raw) (string, int) {
		seconds := func(field string) int64 {
			at, _ := args[0].Field(field)
			sec, _ := at.Field("time.sec")
			if n, err := sec.Nat(); err == nil {
				return n.Int64()
			}
			return 0
		}
		field, _ := args[0].Field("key")
		key, _ := field.Blob()

		checks := []bool{text(args[0], "kind") == "van", len(key) == 16, plate.MatchString(text(args[0], "plate")),
			strings.Contains(text(args[0], "contact"), "@"), seconds("from") > epoch.Unix() && seconds("from")%900 == 0,
			seconds("to") > seconds("from")}
		if failed := slices.Index(checks, false); failed >= 0 {
			return "", failed
		}
		return "()", len(checks)
	}
	wantRates(t, p.rates(t, 500), map[string]int{"book": 10})
}

func TestRecursiveTypesEnd(t *testing.T) {
	p := program{did: `type Tree = record { name : text; children : vec Tree; left : opt Tree; right : opt Tree;
			kind : variant { leaf : float32; node : Tree }; ok : bool };
		service : { plant : (Tree, opt vec vec Tree) -> () }`}
	p.call = func(map[string]string, string, []candid.Raw) (string, int) { return "()", 0 }
	wantRates(t, p.rates(t, 10), map[string]int{"plant": 100})
}

// Bugs hide behind refused calls too.
func TestChoicesThatAlwaysFailStayInUse(t *testing.T) {
	p := program{did: `service : { name : (record { name : text }) -> () }`}
	p.call = func(_ map[string]string, _ string, args []candid.Raw) (string, int) {
		if text(args[0], "name") == "" {
			return "", 0
		}
		return "()", 0
	}
	if rate := p.rates(t, 400)["name"]; rate == 100 {
		t.Error("no call had an empty name")
	}
}

// Nothing in the names links the credential to its source, and publish has no successes to learn from.
func TestAMethodThatNeverSucceedsLearnsFromOthers(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	p := program{did: `service : {
		sign_up : () -> (record { x : text; y : text; z : text });
		write : (record { credential : text }) -> ();
		publish : (record { credential : text }) -> () }`}

	var calls, admitted int
	p.call = func(state map[string]string, method string, args []candid.Raw) (string, int) {
		if method == "sign_up" {
			fresh := fmt.Sprint("secret-", random.Uint64())
			state[fresh] = "valid"
			return fmt.Sprintf(`(record { x = %q; y = "y%[1]s"; z = "z%[1]s" })`, fresh), 0
		}

		valid := state[text(args[0], "credential")] != ""
		if method == "write" && valid {
			return "()", 0
		}
		if method == "publish" && len(state) > 0 {
			calls++
			if valid {
				admitted++
			}
		}
		return "", 0
	}
	for p.seed = range 3 {
		calls, admitted = 0, 0
		if p.rates(t, 1000); admitted < calls/2 {
			t.Errorf("seed %d: %d of %d calls of publish have a valid credential", p.seed, admitted, calls)
		}
	}
}

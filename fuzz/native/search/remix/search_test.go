package remix

import (
	"errors"
	"math/rand/v2"
	"reflect"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
	"github.com/lockstep-raft/lockstep/fuzz/proposal"
	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
)

// garage rents bays until a full hour within a day. Its bug: Extend revives a ticket whose bay was rented again.
type garage struct {
	now     func() time.Time
	tickets []*ticket
}

type ticket struct {
	bay   string
	until time.Time
}

var (
	validBay   = regexp.MustCompile(`^level-\d/bay-\d\d$`)
	errRefused = errors.New("refused")
)

func (g *garage) renters(bay string) (n int) {
	for _, t := range g.tickets {
		if t.bay == bay && t.until.After(g.now()) {
			n++
		}
	}
	return n
}

func (g *garage) Rent(bay string, until time.Time) (int, error) {
	ahead := until.Sub(g.now())
	if !validBay.MatchString(bay) || g.renters(bay) > 0 || ahead <= 0 || ahead > 24*time.Hour || until.Unix()%3600 != 0 {
		return 0, errRefused
	}
	g.tickets = append(g.tickets, &ticket{bay, until})
	return 7000 + len(g.tickets), nil
}

func (g *garage) Extend(id int) error {
	if id <= 7000 || id > 7000+len(g.tickets) {
		return errRefused
	}
	g.tickets[id-7001].until = g.now().Add(time.Hour)
	return nil
}

func (g *garage) Oldest() string { return g.tickets[0].bay }

func (g *garage) InvariantOneRenter() bool {
	return !slices.ContainsFunc(g.tickets, func(t *ticket) bool { return g.renters(t.bay) > 1 })
}

const garageInterface = `type Tree = record { int8; nat16; float32; blob; bool; opt variant { a : text; b : null };
	vec Tree; record { "time.sec" : int64; "time.nsec" : nat32 } };
service : {
	rent : (text, record { "time.sec" : int64; "time.nsec" : nat32 }) -> (variant { Ok : int64; Err : text });
	extend : (int64) -> (variant { Ok : null; Err : text });
	oldest : () -> (text);
	plant : (Tree) -> () }`

var garageProgram = Program{New: func() *garage { return &garage{now: time.Now} },
	Methods: map[string]string{"rent": "Rent", "extend": "Extend", "oldest": "Oldest", "one": "InvariantOneRenter"}}

var (
	start    = time.Date(2026, 1, 1, 0, 0, 0, 2, time.UTC)
	fakeTime = time.Date(2019, 5, 6, 9, 0, 0, 0, time.UTC)
)

// recorded returns the calls of a test that rents a bay at the time now, and extends that.
func recorded(now time.Time) (calls []wire.Call) {
	g := reflect.ValueOf(&garage{now: func() time.Time { return now }})
	call := func(method string, args ...any) {
		var in []reflect.Value
		for _, arg := range args {
			in = append(in, reflect.ValueOf(arg))
		}
		c := wire.Call{Method: method, Time: now.UnixNano()}
		c.Arg, _ = wire.Arguments(method, in)
		c.Reply, _ = wire.Reply(method, g.MethodByName(garageProgram.Methods[method]).Call(in))
		calls = append(calls, c)
	}
	call("rent", "level-2/bay-07", now.Truncate(time.Hour).Add(2*time.Hour))
	call("extend", 7001)
	return calls
}

func newRequest(t *testing.T, methods ...string) *wire.Request {
	r := &wire.Request{Seed: 1, Steps: 20_000, Start: start.UnixNano(), MaxWait: maxAge, Invariants: []string{"one"},
		Tests: [][]wire.Call{recorded(fakeTime)}, ProposeTests: true}
	for _, name := range methods {
		r.Methods = append(r.Methods, wire.Method{Name: name, Weight: 1})
	}
	d, err := candid.Parse(garageInterface)
	if err != nil {
		t.Fatal(err)
	}
	proposal.DescribeMethods(r, d, new(hints.Hints))
	return r
}

func explored(t *testing.T, r *wire.Request) (reports []wire.Report, failures []wire.Failure) {
	newSearch(t, garageProgram, r, func(next wire.Report) {
		reports = append(reports, next)
		failures = append(failures, next.Failures...)
	}).explore()
	return reports, failures
}

func TestABugBehindValidationIsFoundAndShortened(t *testing.T) {
	for seed := range uint64(10) {
		r := newRequest(t, "rent", "extend")
		r.Seed = seed
		if seed%2 == 1 { // the search must find out by itself where Extend gets its ID
			r.Tests[0] = r.Tests[0][:1]
		}

		// The shortest case is: rent, wait, rent, extend.
		_, failures := explored(t, r)
		if len(failures) != 1 || failures[0].Method != "one" || len(failures[0].Sequences[0]) > 8 {
			t.Errorf("seed %d: the failures are %+v", seed, failures)
		}
	}
}

func TestASeedRepeats(t *testing.T) {
	first, _ := explored(t, newRequest(t, "rent", "extend"))
	if second, _ := explored(t, newRequest(t, "rent", "extend")); !reflect.DeepEqual(first, second) {
		t.Error("two searches with one seed differ")
	}
}

func TestTheRequestNarrowsTheSearch(t *testing.T) {
	for name, narrow := range map[string]func(*wire.Request){
		"no time":   func(r *wire.Request) { r.MaxWait = 0 },
		"no method": func(r *wire.Request) { r.Methods = r.Methods[:1] },
		"a fixed argument": func(r *wire.Request) {
			r.Methods[1].Fixed = [][]byte{slices.Concat(r.Methods[1].Header, make([]byte, 8))}
		},
	} {
		r := newRequest(t, "rent", "extend")
		narrow(r)
		if reports, failures := explored(t, r); len(failures) > 0 || reports[len(reports)-1].Steps < r.Steps {
			t.Errorf("%s: the search has ended early, with %+v", name, failures)
		}
	}
}

func TestAPanicIsProposedOnce(t *testing.T) {
	for _, stops := range []bool{false, true} {
		r := newRequest(t, "rent", "oldest")
		r.StopAtPanic = stops
		reports, failures := explored(t, r)
		if stopped := reports[len(reports)-1].Steps < r.Steps; len(failures) != 1 || stopped != stops {
			t.Errorf("StopAtPanic %t: stopped %t, with %+v", stops, stopped, failures)
		}
	}
}

func TestATestSucceedsWhateverItsClockWas(t *testing.T) {
	for _, now := range []time.Time{fakeTime, fakeTime.Add(20 * time.Minute), start.Add(9000*time.Hour + 987654321987)} {
		r := newRequest(t, "rent", "extend")
		r.Steps, r.Tests = 1, [][]wire.Call{recorded(now)}
		if reports, _ := explored(t, r); reports[0].Diverged != 0 || len(reports[0].Tests[0]) < 2 {
			t.Errorf("a test at %v has run as %+v", now, reports[0])
		}
	}

	r := newRequest(t, "extend")
	if reports, _ := explored(t, r); reports[0].Diverged != 1 {
		t.Errorf("without its first call, %d calls of the test have diverged, want 1", reports[0].Diverged)
	}
}

// The module rejects an argument that does not have its type.
func TestVariationsKeepTheirType(t *testing.T) {
	r := newRequest(t, "plant")
	m := &method{args: newPlaces(r.Places)[r.Methods[0].Args]}
	s := &search{machine: &machine{now: r.Start}, random: random{rand.New(rand.NewPCG(1, 1))},
		swarm: swarmConfig{mutatePercent: 50}}

	for range 2000 {
		v := mutation{search: s, base: &step{method: m, arg: m.args.zero()}}
		arg := v.argument()
		encoded := m.args.encode(nil, arg)
		_, err := candid.Parts(nil, slices.Concat(r.Methods[0].Header, encoded))
		if decoded, ok := m.args.decode(encoded); err != nil || !ok || !equal(decoded, arg) {
			t.Fatalf("%+v has become %+v: %v", arg, decoded, err)
		}
		if _, ok := m.args.decode(encoded[:s.IntN(len(encoded))]); ok {
			t.Fatalf("a part of %x is valid", encoded)
		}
	}
}

func TestATestIsProposedWholeDespiteAPanic(t *testing.T) {
	for _, expected := range []bool{false, true} {
		r := newRequest(t, "rent", "extend", "oldest")
		r.Steps = 1
		r.Workload = []wire.Call{{Method: "oldest"}}
		first := wire.Call{Method: "oldest", Time: fakeTime.UnixNano(), Failed: expected, Panicked: expected}
		r.Tests[0] = slices.Insert(r.Tests[0], 0, first)

		reports, _ := explored(t, r)
		test := reports[slices.IndexFunc(reports, func(r wire.Report) bool { return r.Tests != nil })].Tests[0]
		if len(test) != 3 || test[0].Method != "oldest" || test[2].Failed {
			t.Errorf("the test has become %+v", test)
		}
	}
}

func TestASearchCanKeepToTheConstantsOfAnEnum(t *testing.T) {
	for _, keeps := range []bool{false, true} {
		r := newRequest(t, "rent", "extend")
		r.KeepsEnums = keeps

		// The bug needs the ID 7001 in Extend.
		id := &r.Places[r.Places[r.Methods[1].Args].Parts[0]]
		id.Closed = true
		id.Integers = []int64{1, 2}
		if _, failures := explored(t, r); (len(failures) == 0) != keeps {
			t.Errorf("KeepsEnums is %t, and the failures are %v", keeps, failures)
		}
	}
}

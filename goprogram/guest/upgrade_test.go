//go:build linux

package guest

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-raft/lockstep/goprogram/guest/state"
)

type ledger struct {
	owner   string
	entries []string
}

// ledgerProgram has one update, which appends an entry and returns the state as a text.
var ledgerProgram = Program{
	New: func(owner string) *ledger { return &ledger{owner: owner} },
	Bind: func(untyped any) []Method {
		l := untyped.(*ledger)
		return []Method{method(func(entry string) string {
			l.entries = append(l.entries, entry)
			return l.owner + ": " + strings.Join(l.entries, " ")
		}, "text")}
	},
}

// withLedger returns a replica whose ledger has one entry.
func withLedger(t *testing.T) *replica {
	r := newReplica(t)
	r.expect(r.send(`("ann")`, ledgerProgram.Init), "")
	r.expect(r.update(0, `("a")`), `("ann: a")`)
	return r
}

// save runs the first half of an upgrade. The next message goes to a new module.
func (r *replica) save() {
	r.t.Helper()
	r.expect(r.send("", PreUpgrade), "")
	r.replaceModule()
}

func (r *replica) replaceModule() {
	r.version++
	r.instantiate()
}

func TestUpgradeKeepsTheState(t *testing.T) {
	r := withLedger(t)

	// The second state needs more pages than the first, and the third fits into those.
	want := "ann: a"
	for _, entry := range []string{strings.Repeat("b", 2*pageSize), "c", "d"} {
		r.save()
		r.expect(r.send("", ledgerProgram.PostUpgrade), "")
		if left := len(bytes.Trim(r.stable, "\x00")); left > 0 {
			t.Errorf("%d bytes are left in stable memory", left)
		}
		if percent := debug.SetGCPercent(100); percent != 100 {
			t.Errorf("the collector's percentage is %d", percent)
		}

		want += " " + entry
		r.expect(r.update(0, `("`+entry+`")`), `("`+want+`")`)
	}
	if pages := stablePages(); pages != 3 {
		t.Errorf("stable memory has %d pages, want 3", pages)
	}
}

func TestUpgradeRepeatsTheLastArgumentOfNew(t *testing.T) {
	r := newReplica(t)
	got := ""
	p := program(func(arg []byte) *int {
		got = string(arg)
		clear(arg) // the saved argument is a copy
		return new(int)
	})
	r.expect(r.send(`(blob "first")`, p.Init), "")

	for _, step := range []struct{ arg, want string }{
		{arg: "", want: "first"},
		{arg: "()", want: "first"},
		{arg: `(blob "second")`, want: "second"},
		{arg: "", want: "second"},
	} {
		r.save()
		r.expect(r.send(step.arg, p.PostUpgrade), "")
		r.expect(got, step.want)
	}
}

func TestGoroutinesOfNewCannotOverwriteTheLoadedState(t *testing.T) {
	r := newReplica(t)
	var count *int
	p := program(func() *int {
		count = new(int)
		go func() {
			new(slowJob).run()
			*count = 1
		}()
		return count
	}, method(func() int { *count++; return *count }, "int64"))
	r.expect(r.send("", p.Init), "")
	r.expect(r.update(0, ""), "(2 : int64)")

	r.save()
	r.expect(r.send("", p.PostUpgrade), "")
	r.expect(r.update(0, ""), "(3 : int64)")
}

func TestUpgradeWithoutASavedStateIsRefused(t *testing.T) {
	for name, prepare := range map[string]func(*replica){
		"no stable memory": (*replica).replaceModule,
		"skipped hook after an earlier upgrade": func(r *replica) {
			r.save()
			r.expect(r.send("", ledgerProgram.PostUpgrade), "")
			r.replaceModule()
		},
		"another module has run since": func(r *replica) {
			r.save()
			r.replaceModule()
		},
		"length beyond stable memory": func(r *replica) {
			r.save()
			binary.LittleEndian.PutUint64(r.stable[8:], pageSize-headerSize+1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := withLedger(t)
			prepare(r)
			r.expect(r.send("", ledgerProgram.PostUpgrade), "trap: the old module has saved no state: …reinstall")
		})
	}
}

func TestStateBeyondStableMemoryIsRefused(t *testing.T) {
	r := withLedger(t)
	r.maxStablePages = 1
	r.update(0, `("`+strings.Repeat("b", pageSize)+`")`)

	r.expect(r.send("", PreUpgrade), "trap: the state cannot be saved: …raise StableBytes")
}

func TestRemovedFieldIsRefused(t *testing.T) {
	type smaller struct{ owner string }
	r := withLedger(t)
	r.save()

	next := program(func(owner string) *smaller { return &smaller{owner: owner} })
	r.expect(r.send("", next.PostUpgrade), "trap: the state cannot be kept: …//lockstep:drop ledger.entries")
}

// Only the next version can accept a loss, so PreUpgrade must not refuse it.
func TestLossIsRefusedUnlessDropped(t *testing.T) {
	for name, lose := range map[string]func(*replica){
		"shop.hazard": func(*replica) { Hazards = []state.Loss{{Name: "shop.hazard", Text: "it is lost"}} },
		"os.Setenv":   func(r *replica) { r.t.Setenv("SHOP_MODE", "changed") },
		"shop.startCleaner": func(r *replica) {
			r.runtime.waiting = []goroutine{{creator: startCleaner()}}
		},
		"runtime.unsupported": func(*replica) { internals = nil },
	} {
		t.Run(name, func(t *testing.T) {
			r := withLedger(t)
			lose(r)
			r.save()
			saved := bytes.Clone(r.stable)
			r.expect(r.send("", ledgerProgram.PostUpgrade), "trap: the state cannot be kept: …//lockstep:drop "+name)

			r.stable = saved
			r.instantiate()
			StateConfig.Dropped = []string{name}
			r.expect(r.send("", ledgerProgram.PostUpgrade), "")
			r.expect(r.update(0, `("b")`), `("ann: a b")`)
		})
	}
}

func TestChangedVariableIsRefused(t *testing.T) {
	r, visits := newReplica(t), 0
	Watch(state.Variable{Name: "shop.visits", Pointer: &visits})
	p := program(func() *int { return new(int) }, method(func() { visits++ }, ""))
	r.expect(r.send("", p.Init), "")
	r.update(0, "")

	r.save()
	r.expect(r.send("", p.PostUpgrade), "trap: the state cannot be kept: …variable shop.visits has changed…")
}

// The next upgrade repeats what New does, but not what a migration has done.
func TestOnlyTheBackgroundOfNewIsRepeated(t *testing.T) {
	for _, c := range []struct {
		name        string
		inMigration bool
		want        string
	}{
		{name: "New"},
		{name: "migration", inMigration: true, want: "trap: …//lockstep:drop os.Setenv shop.startCleaner"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := withLedger(t)
			start := func(now bool) {
				if now {
					t.Setenv("SHOP_MODE", "started")
					r.runtime.waiting = []goroutine{{creator: startCleaner()}}
				}
			}
			next := program(func(string) *ledger { start(!c.inMigration); return new(ledger) })
			migrate := func(*ledger, *struct{}) error { start(c.inMigration); return nil }

			for _, want := range []string{"", c.want} {
				r.save()
				StateConfig.Version = 2
				StateConfig.Migrations = []state.Migration{{From: 1, Method: migrate}}
				r.expect(r.send("", next.PostUpgrade), want)
			}
		})
	}
}

func TestUnsupportedGoCannotLoad(t *testing.T) {
	r := withLedger(t)
	r.save()
	internals = nil
	unsupportedGo.cause = "go9 is not supported"
	unsupportedGo.advice = "Use another"

	r.expect(r.send("", ledgerProgram.PostUpgrade), "trap: the state cannot be kept: go9 is not supported. Use another")
}

// brittle fails in the marshaler that it names. Without an interface, it would be saved by its fields.
type brittle struct{ failsIn any }

func (b *brittle) MarshalBinary() ([]byte, error) {
	if b.failsIn == "MarshalBinary" {
		return nil, errSoldOut
	}
	return []byte("data"), nil
}

func (*brittle) UnmarshalBinary([]byte) error { return errSoldOut }

// Package gobuild tells a bug in a marshaler from a refusal by the beginning of the text.
func TestFailedMarshalerIsNoRefusal(t *testing.T) {
	const want = "trap: a marshaler has failed: …sold out"
	p := program(func(failsIn string) *brittle { return &brittle{failsIn: failsIn} })

	r := newReplica(t)
	r.expect(r.send(`("MarshalBinary")`, p.Init), "")
	r.expect(r.send("", PreUpgrade), want)

	r = newReplica(t)
	r.expect(r.send(`("UnmarshalBinary")`, p.Init), "")
	r.save()
	r.expect(r.send("", p.PostUpgrade), want)
}

func TestLongRefusalIsAbridgedAndLogged(t *testing.T) {
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	defer func(stderr *os.File) { os.Stderr = stderr }(os.Stderr)
	os.Stderr = log

	r := withLedger(t)
	for i := range 100 {
		Hazards = append(Hazards, state.Loss{Name: fmt.Sprint("shop.hazard", i), Text: fmt.Sprint("loss number ", i)})
	}
	r.save()

	got := r.send("", ledgerProgram.PostUpgrade)
	r.expect(got, "trap: the state cannot be kept: (the program's log has the whole text) loss number 0; … more. …")
	if len(got) > 2048 {
		t.Errorf("the trap has %d bytes", len(got))
	}
	logged, err := os.ReadFile(log.Name())
	if err != nil {
		t.Fatal(err)
	}
	r.expect(string(logged), "the state cannot be kept: loss number 0; …loss number 99. … shop.hazard99\n")
}

// Each bubble's clock begins at the same time, as a new module's begins at the round's.
func TestUpgradeResumesTheClocks(t *testing.T) {
	var saved []byte
	var savedAt, startedAt time.Time
	p := program(func() *int {
		startedAt = time.Now()
		return new(int)
	})

	synctest.Test(t, func(t *testing.T) {
		r := newReplica(t)
		r.runtime.origin = 7
		r.expect(r.send("", p.Init), "")
		time.Sleep(2 * maxWait)
		savedAt = time.Now()
		r.save()
		saved = r.stable
	})

	synctest.Test(t, func(t *testing.T) {
		r := newReplica(t)
		r.stable = saved
		r.version++
		r.expect(r.send("", p.PostUpgrade), "")

		if !startedAt.Equal(savedAt) {
			t.Errorf("New runs at %v, but the old version had reached %v", startedAt, savedAt)
		}
		if r.runtime.origin != 7 || !StateConfig.KeepsMonotonic {
			t.Errorf("the origin is %d, and KeepsMonotonic %t", r.runtime.origin, StateConfig.KeepsMonotonic)
		}
	})
}

package fsmbuild

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmcheck"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

// racing is a machine whose working directory selects a defect of Persist. Its calls read the clock and use a
// sync.Pool around each access, neither of which may hide a race.
var racing = map[string]string{
	"go.mod":                          "module example.com/m\n\ngo 1.24\n\nrequire example.com/fork v1.0.0\n",
	"vendor/modules.txt":              "# example.com/fork v1.0.0\n## explicit\nexample.com/fork\n",
	"vendor/example.com/fork/raft.go": ownRaft,
	"race.go":                         "//go:build race\n\npackage m\nfunc init() { underDetector = true }",
	"hall.go": `package m
import ("encoding/json"; "fmt"; "io"; "maps"; "sync"; "time"; "unsafe"; "example.com/fork")
type plan struct { mu sync.Mutex; seats *map[string]int; hits int; rows *[]int //lockstep:local
}
func (p *plan) Len() int { p.mu.Lock(); defer p.mu.Unlock(); return len(*p.seats) }
func (p *plan) Unguarded() int { return len(*p.seats) }
func (p *plan) Counted() int { p.mu.Lock(); p.mu.Unlock(); p.hits++; return 0 }
type Hall struct { mu sync.RWMutex; plan *plan; cache map[string]int; trait string; report func(); led chan bool }
func noise() { _ = fmt.Sprint(time.Now()) }
var underDetector bool
var sunk *[1 << 20]byte
func init() { sunk = (*[1 << 20]byte)(unsafe.Pointer(new([64]byte))) } // checkptr would end the process
func (h *Hall) Apply(l *raft.Log) any {
	noise(); defer noise(); h.report()
	h.mu.Lock(); defer h.mu.Unlock()
	h.plan.mu.Lock(); defer h.plan.mu.Unlock()
	(*h.plan.seats)[string(l.Data)] = 1
	return nil
}
func (h *Hall) view() map[string]int { h.mu.RLock(); defer h.mu.RUnlock(); return *h.plan.seats }
func (h *Hall) Taken() int { h.mu.RLock(); defer h.mu.RUnlock(); return h.plan.Len() }
func (h *Hall) Early(seat string) int { noise(); defer noise(); return h.view()[seat] }
func (h *Hall) Cached(seat string) int { h.mu.RLock(); defer h.mu.RUnlock(); h.cache[seat] = 1; return 1 }
func (h *Hall) Accepted() int { return len(h.view()) }
func (h *Hall) Leads() bool { return <-h.led }
func (h *Hall) Must(string) int { panic("no such seat") }
func (h *Hall) Old() bool { if time.Now().Year() != 2020 { panic("not the log's clock") }; return true }
func (h *Hall) Match(func()) int { return 0 }
func (h *Hall) Vacuum() int { clear(*h.plan.seats); return 0 }
func (h *Hall) OpenSeats() int { return len(h.view()) }
func (h *Hall) AddHit() int { h.plan.hits++; return 0 }
func (h *Hall) Lost() int { h.mu.RLock(); defer h.mu.RUnlock(); return len(*h.plan.rows) }
type saved struct { h *Hall; seats map[string]int }
func (h *Hall) Snapshot() (raft.FSMSnapshot, error) { return saved{h, maps.Clone(h.view())}, nil }
func (saved) Release() {}
func (s saved) Persist(sink raft.SnapshotSink) error {
	noise(); defer noise(); s.h.report()
	switch s.h.trait {
	case "unlocks-early": s.seats = s.h.view()
	case "fails": if underDetector && len(s.seats) == 2 { panic("full") }
	case "reads-field", "skips-same": if s.h.plan == nil { return io.EOF }
	}
	if err := json.NewEncoder(sink).Encode(s.seats); err != nil { return err }
	return sink.Close()
}
func (h *Hall) Restore(r io.ReadCloser) error {
	next := &plan{}
	if err := json.NewDecoder(r).Decode(&next.seats); err != nil { return err }
	h.mu.Lock(); defer h.mu.Unlock()
	h.plan.mu.Lock(); defer h.plan.mu.Unlock()
	if h.trait == "skips-same" && maps.Equal(*h.plan.seats, *next.seats) { return nil }
	h.plan.seats = nil
	h.plan = next
	return nil
}`,
	"hall_test.go": `package m
import ("os"; "path/filepath"; "testing")
//lockstep:accept race: Hall.Accepted // its callers hold a lock
func lockstepFSM(testing.TB) *Hall {
	dir, _ := os.Getwd()
	trait, events := filepath.Base(dir), 0
	return &Hall{plan: &plan{seats: &map[string]int{}, rows: new([]int)}, cache: map[string]int{}, trait: trait,
		report: func() { if trait == "stand-in" { events++ } }}
}`,
}

func TestRaces(t *testing.T) {
	longtest.Require(t, "links test binaries")
	root := testfiles.Write(t, racing)
	if err := gobuild.CheckRace(t.Context(), root); err != nil {
		t.Skip(err)
	}
	b, err := Build(t.Context(), root, Options{Scratch: t.TempDir(), Race: true})
	if err != nil {
		t.Fatal(err)
	}
	if b.binary.Unavailable != nil {
		t.Skip(b.binary.Unavailable)
	}

	if slices.ContainsFunc(b.Program.Race.Getters, func(g protocol.Getter) bool { return g.Method == "Snapshot" }) {
		t.Error("Snapshot counts as a getter")
	}

	for trait, c := range map[string]struct {
		getters, violations, warnings string
		undecided                     string // of a saved race
		failOn                        bool
		caveats                       []string
	}{
		"correct": {getters: "Taken Len Unguarded Leads Must Old Match Vacuum AddHit Lost", failOn: true,
			caveats: []string{"panic were not raced: Hall.Leads, Hall.Must;", "found were not raced: Hall.Match;",
				"after Restore were not raced with it: Hall.Lost;"}},
		"getters": {getters: "Accepted Early Cached Counted",
			warnings: "Hall.Cached races with itself; Hall.Early races with Apply; plan.Counted races with itself"},
		"fail-on":       {getters: "OpenSeats", failOn: true, violations: "Hall.OpenSeats races with Apply"},
		"stand-in":      {warnings: "Persist races with Apply, in a test file", caveats: []string{"no getter was"}},
		"unlocks-early": {violations: "Persist races with Apply"},
		"skips-same":    {violations: "Persist races with Restore"},
		"fails":         {undecided: "a run of Persist concurrently with Restore ended early"},
		"reads-field":   {violations: "Persist races with Restore"},
	} {
		t.Run(trait, func(t *testing.T) {
			p := b.Program
			p.Race = new(*p.Race)
			p.Race.Getters = slices.DeleteFunc(slices.Clone(p.Race.Getters), func(g protocol.Getter) bool {
				return !slices.Contains(strings.Fields(c.getters), g.Method)
			})
			p.Dir = filepath.Join(t.TempDir(), trait)
			if err := os.Mkdir(p.Dir, 0o700); err != nil {
				t.Fatal(err)
			}

			log := fsmlog.Log{Clock: time.Date(2020, 6, 1, 0, 0, 0, 0, time.UTC),
				Entries: []fsmlog.Entry{{Data: []byte("a")}, {Data: []byte("b")}}}
			p.NewGenerator = nil
			r, err := fsmcheck.Search(t.Context(), &p, []fsmlog.Log{log}, fsmcheck.Options{Steps: 2, Race: true,
				FailOnRaces: c.failOn, RepeatsRace: c.undecided != "", Accepted: b.Accepted, Scratch: t.TempDir()})
			if err != nil {
				t.Fatal(err)
			}
			if c.undecided != "" {
				check(t, strings.Join(r.Undecided, ";"), c.undecided)
				return
			}

			violations, warnings := racesOf(t, r.Violations, c.failOn), racesOf(t, r.Warnings, false)
			caveats := strings.Join(r.RaceCaveats, ";") + ";"
			isComplete := r.Stats.Raced > 0 && len(r.Undecided) == 0 && !strings.Contains(caveats, "ended early")
			if violations != c.violations || warnings != c.warnings || !isComplete {
				t.Errorf("got violations %q and warnings %q in %+v", violations, warnings, r)
			}
			for _, want := range c.caveats {
				check(t, caveats, want)
			}
		})
	}
}

// racesOf returns the sorted headlines of the races in a list, and checks that each has two stacks.
func racesOf(t *testing.T, list []*fsmcheck.Violation, needsFailOn bool) string {
	var headlines []string
	for _, v := range list {
		if v.Problem != fsmlog.Races {
			continue
		}
		headlines = append(headlines, v.Headline)
		if v.NeedsFailOn != needsFailOn || strings.Count(strings.Join(v.Advice, "\n"), ":\n  ") != 2 {
			t.Errorf("got %+v", v)
		}
	}
	slices.Sort(headlines)
	return strings.Join(headlines, "; ")
}

func TestRaceNeedsCgo(t *testing.T) {
	t.Setenv("CGO_ENABLED", "0")
	for cc, want := range map[string]string{"go": "set CGO_ENABLED=1", "absent-cc": "absent-cc was not found"} {
		t.Setenv("CC", cc)
		_, err := Build(t.Context(), t.TempDir(), Options{Race: true})
		check(t, err, want)
	}
}

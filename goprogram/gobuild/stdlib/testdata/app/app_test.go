package app

import (
	"context"
	"crypto/ecdh"
	crand "crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"hash/maphash"
	"log"
	"maps"
	"math/rand"
	randv2 "math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
	_ "unsafe"

	"example.com/app/_lockstep/protocol"
	"example.com/app/_lockstep/sources"
	bolt "go.etcd.io/bbolt"
)

var (
	epoch     = time.Date(2020, 1, 2, 3, 4, 5, 6, time.UTC)
	table     = filled(100, 0)
	isOther   = os.Getenv("LOCKSTEP_MACHINE_OTHER_INIT") != ""
	configure = sync.OnceFunc(func() {
		dir, _ := os.Getwd()
		sources.Configure([]sources.Module{{Path: "example.com/app", Dir: dir}})
	})
)

//go:linkname fastrand runtime.fastrand
func fastrand() uint32

func enter(c sources.Call) func() []protocol.Site {
	configure()
	if c.Now.IsZero() {
		c.Now = epoch
	}
	return sources.Enter(c)
}

// run returns the result of read in a call, and its sites but for that of the zone.
func run[T any](v protocol.Variation, read func() T) (T, []protocol.Site) {
	leave := enter(sources.Call{Key: 7, Variation: v})
	result := read()
	return result, slices.DeleteFunc(leave(), func(s protocol.Site) bool { return s.Source == protocol.TimeZone })
}

func original[T any](read func() T) T {
	result, _ := run(protocol.Variation{}, read)
	return result
}

func filled(size, hint int) map[int]bool {
	m := make(map[int]bool, hint)
	for i := range size {
		m[i] = true
	}
	return m
}

func elsewhere[T any](read func() T) T {
	result := make(chan T)
	go func() { result <- read() }()
	return <-result
}

func isReal(t time.Time) bool { return t.Unix() >= started.Unix() }

// reads has the source that each function depends on, or 0.
var reads = []struct {
	name   string
	source protocol.Source
	read   func() any
}{
	{"Now", protocol.Clock, func() any { return now().String() }},
	{"Since a wall time", protocol.Clock, func() any { return time.Since(epoch) }},
	{"Until a monotonic time", protocol.Clock, func() any { return time.Until(started).Round(time.Hour) }},
	{"a worker", protocol.Clock, func() any { return elsewhere(now) }},
	{"a database's callback", protocol.Clock, func() (v any) { bolt.Update(func() { v = now() }); return v }},
	{"a callback from C", protocol.Clock, func() (v any) { throughC(func() { v = now() }); return v }},
	{"math/rand", protocol.Random, func() any { return random() }},
	{"math/rand.Read", protocol.Random, func() any { b := make([]byte, 3); rand.Read(b); return b }},
	{"math/rand/v2", protocol.Random, func() any { return randv2.Perm(20) }},
	{"runtime.fastrand", protocol.Random, func() any { return fastrand() }},
	{"crypto/rand", protocol.Random, func() any { return crand.Text() }},
	{"a key", protocol.Random, func() any { k, _ := ecdh.P256().GenerateKey(crand.Reader); return k.Bytes() }},
	{"range", protocol.MapOrder, func() any { return order(filled(8, 0)) }},
	{"several tables", protocol.MapOrder, func() any { return order(filled(3000, 0)) }},
	{"a map on the stack", protocol.MapOrder, func() any {
		m := map[int]bool{}
		for i := range 50 {
			m[i] = true
		}
		return order(m)
	}},
	{"a map from initialization", protocol.MapOrder, func() any { return order(table) }},
	{"maps", protocol.MapOrder, func() any { return slices.Collect(maps.Keys(filled(100, 0))) }},
	{"reflect", protocol.MapOrder, func() any { return reflect.ValueOf(filled(8, 0)).MapKeys()[0].Int() }},
	{"sync.Map", protocol.MapOrder, func() any {
		var m sync.Map
		for i := range 20 {
			m.Store(i, true)
		}
		var keys []any
		m.Range(func(k, _ any) bool { keys = append(keys, k); return true })
		return keys
	}},
	{"the zone", protocol.TimeZone, func() any { return time.Unix(0, 0).Format(time.RFC3339) }},
	{"a seed", protocol.Random, func() any { return maphash.String(maphash.MakeSeed(), "a") }},
	{"a Hash without a seed", protocol.Random, func() any { return new(maphash.Hash).Sum64() }},
	{"a logger", 0, func() any {
		var out strings.Builder
		log.New(&out, "", log.LstdFlags|log.LUTC).Print()
		return out.String()
	}},
	{"a database's map", 0, func() any { _, _, keys := bolt.Read(filled(8, 0)); return keys }},
	{"temporary names", 0, func() any {
		first, _ := os.MkdirTemp("", "")
		defer os.Remove(first)
		second, _ := os.MkdirTemp("", "")
		defer os.Remove(second)
		return filepath.Base(first) + " " + filepath.Base(second)
	}},
}

// TestPrintOriginals prints what must be the same in each process of a machine.
func TestPrintOriginals(t *testing.T) {
	fmt.Println(maphash.String(seed, "a"))
	for _, r := range reads {
		fmt.Printf("%s: %.200s\n", r.name, fmt.Sprint(original(r.read)))
	}
}

// TestUsual is for a process that is no machine's.
func TestUsual(t *testing.T) {
	m, firsts := filled(8, 0), map[int]bool{}
	for range 1000 {
		firsts[order(m)[0]] = true
	}
	if len(firsts) != 8 || !isReal(now()) || maphash.MakeSeed() == seed || crand.Text() == crand.Text() {
		t.Errorf("a source is controlled: ranges begin at %v, and it is %v", firsts, now())
	}
	if _, err := os.Stat(t.TempDir()); err != nil {
		t.Error(err)
	}
}

// TestChosenZone is for a process of its own.
func TestChosenZone(t *testing.T) {
	time.Local = time.FixedZone("", 3*3600+1)
	leave := enter(sources.Call{Variation: protocol.Variation{Source: protocol.TimeZone, Variant: 1}})
	_, offset := time.Unix(0, 0).Zone()
	if sites := leave(); offset != 3*3600+1 || len(sites) > 0 {
		t.Errorf("the offset is %d, with the sites %v", offset, sites)
	}
}

func TestOnlyItsSourceChangesARead(t *testing.T) {
	for _, r := range reads {
		value, sites := run(protocol.Variation{}, r.read)
		want := fmt.Sprint(value)
		hasSite := r.source != 0 && r.source != protocol.TimeZone
		if hasSite && (len(sites) != 1 || sites[0].Source != r.source) || !hasSite && len(sites) > 0 {
			t.Errorf("%s has the sites %v", r.name, sites)
		}

		for _, source := range protocol.Sources {
			// The clock's text has the zone, too.
			if source == protocol.TimeZone && r.source == protocol.Clock {
				continue
			}
			for variant := range source.Variants() + 1 {
				got, _ := run(protocol.Variation{Source: source, Variant: variant}, r.read)
				mustDiffer := source == r.source && variant > 0
				if differs := fmt.Sprint(got) != want; differs != mustDiffer {
					t.Errorf("%s, variant %d of %s: got %.99s, originally %.99s",
						r.name, variant, source, fmt.Sprint(got), want)
				}
			}
		}
	}
}

func TestSitesAndOneLine(t *testing.T) {
	times, sites := run(protocol.Variation{Source: protocol.Clock, Variant: 2, Line: "app.go:11"}, func() []time.Time {
		random()
		order(filled(1, 0))
		order(filled(2, 0))
		return []time.Time{later(), now()}
	})
	if times[0].Equal(epoch) || !times[1].Equal(epoch) {
		t.Errorf("got %v, want only the first to vary", times)
	}
	want := []protocol.Site{
		{Source: protocol.MapOrder, Line: "app.go:16"},
		{Source: protocol.Clock, Line: "app.go:11", Via: "time.Now"},
		{Source: protocol.Clock, Line: "app.go:9", Via: "time.Now"},
		{Source: protocol.Random, Line: "app.go:13", Via: "math/rand.Int63"},
	}
	if !slices.Equal(sites, want) {
		t.Errorf("got %+v, want %+v", sites, want)
	}
}

func TestReadDeepInALibrary(t *testing.T) {
	var nested any = filled(2, 0)
	for range 100 {
		nested = []any{nested}
	}
	_, sites := run(protocol.Variation{}, func() error { _, err := json.Marshal(nested); return err })
	if len(sites) != 1 || sites[0].Via != "encoding/json.Marshal" {
		t.Errorf("got the sites %v", sites)
	}
}

func TestVariantsBeginAtEachEntry(t *testing.T) {
	for _, hint := range []int{0, 100, 5000} {
		for size := 2; size <= 8; size++ {
			m, firsts := filled(size, hint), map[int]bool{}
			for variant := range protocol.MapOrder.Variants() + 1 {
				v := protocol.Variation{Source: protocol.MapOrder, Variant: variant}
				keys, _ := run(v, func() []int { return order(m) })
				firsts[keys[0]] = len(keys) == size
			}
			if !maps.Equal(firsts, m) {
				t.Errorf("%d entries with room for %d: complete ranges begin at %v", size, hint, firsts)
			}
		}
	}
}

func TestDatabaseHasRealSources(t *testing.T) {
	draw := func() int64 {
		at, n, _ := bolt.Read(nil)
		if !isReal(at) || bolt.Until(now().Add(time.Second)) <= 0 {
			t.Errorf("for a database it is %v, or the machine's deadline has expired", at)
		}
		return n
	}
	if original(draw) == original(draw) {
		t.Error("a database's random numbers repeat")
	}
}

func TestSeedLastsForOneCall(t *testing.T) {
	before := original(random)
	seeded := original(func() int64 { rand.Seed(1); return random() })
	if seeded != rand.New(rand.NewSource(1)).Int63() || original(random) != before {
		t.Error("rand.Seed has no effect, or a lasting one")
	}
}

func TestTemporaryNameIsRetried(t *testing.T) {
	dir := t.TempDir()
	for range 3 {
		if err := original(func() error { _, err := os.MkdirTemp(dir, ""); return err }); err != nil {
			t.Fatal(err)
		}
	}
}

func TestWaitingEnds(t *testing.T) {
	wait := func(d time.Duration, pause func()) func() int {
		return func() (rounds int) {
			for start := now(); time.Since(start) < d; rounds++ {
				pause()
			}
			return rounds
		}
	}
	original(wait(time.Second, func() {}))
	original(wait(time.Millisecond, func() { <-time.After(10 * time.Millisecond) }))
	if rounds := original(wait(3*time.Millisecond, func() { time.Sleep(time.Millisecond) })); rounds != 3 {
		t.Errorf("a loop has slept %d times, want 3", rounds)
	}
}

func TestDeadlines(t *testing.T) {
	for variant := range protocol.Clock.Variants() + 1 {
		run(protocol.Variation{Source: protocol.Clock, Variant: variant}, func() any {
			long, cancel := context.WithTimeout(context.Background(), time.Minute)
			defer cancel()
			short, cancel := context.WithTimeout(long, 5*time.Millisecond)
			defer cancel()
			<-short.Done()

			r, w, _ := os.Pipe()
			defer r.Close()
			defer w.Close()
			r.SetReadDeadline(time.Now().Add(5 * time.Millisecond))
			if _, err := r.Read(make([]byte, 1)); long.Err() != nil || !errors.Is(err, os.ErrDeadlineExceeded) {
				t.Errorf("variant %d: the context has %v, and the read %v", variant, long.Err(), err)
			}
			return nil
		})
	}
}

func TestOverlappingCalls(t *testing.T) {
	second := epoch.Add(time.Hour)
	leaveFirst := enter(sources.Call{})
	leaveSecond := elsewhere(func() func() []protocol.Site { return enter(sources.Call{Now: second}) })
	if own, other := now(), elsewhere(now); !own.Equal(epoch) || !other.Equal(second) {
		t.Errorf("the first call reads %v, and a worker %v", own, other)
	}
	leaveFirst()
	if !now().Equal(second) {
		t.Errorf("after the first call it is %v", now())
	}
	leaveSecond()
	if !isReal(now()) {
		t.Errorf("after both calls it is %v", now())
	}
}

func TestConstructorControlsOneGoroutine(t *testing.T) {
	defer enter(sources.Call{Constructor: true})()
	if own, other := now(), elsewhere(now); !own.Equal(epoch) || !isReal(other) {
		t.Errorf("the constructor reads %v, and its goroutine %v", own, other)
	}
}

func TestKeptTimeStaysLocal(t *testing.T) {
	kept, _ := run(protocol.Variation{Source: protocol.TimeZone, Variant: 1}, now)
	if _, offset := kept.Zone(); kept.Location() != time.Local || offset != 0 {
		t.Errorf("after the call, the time is %v", kept)
	}
	if sites := enter(sources.Call{})(); !slices.Equal(sites, []protocol.Site{{Source: protocol.TimeZone}}) {
		t.Errorf("an empty call has the sites %v", sites)
	}
}

// TestStress reads in parallel with calls, collections, timers and finalizers.
func TestStress(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(4))
	var workers sync.WaitGroup
	for range 4 {
		workers.Go(func() {
			for i := range 100 {
				v := protocol.Variation{Source: protocol.Sources[i%4], Variant: 1}
				run(v, reads[i%5].read)
				run(v, reads[6+i%6].read)
				runtime.SetFinalizer(new([64]byte), func(*[64]byte) { order(filled(20, 0)); random() })
				_ = (<-time.After(time.Microsecond)).String()
				if i%10 == 0 {
					runtime.GC()
				}
			}
		})
	}
	workers.Wait()
}

func TestUserFrames(t *testing.T) {
	configure()
	defer func() {
		recover()
		if got := sources.UserFrames(1); !strings.HasPrefix(got, "app.go:22, app_test.go:") {
			t.Errorf("got %q", got)
		}
	}()
	fail()
}

func TestReplaceTempDir(t *testing.T) {
	dir := t.TempDir()
	defer sources.ReplaceTempDir(nil)
	if !sources.ReplaceTempDir(func() string { return dir }) {
		t.Fatal("there are no hooks")
	}
	t.Run("inner", func(t *testing.T) {
		if got := t.TempDir(); got != dir {
			t.Errorf("got %s", got)
		}
	})
	if _, err := os.Stat(dir); err != nil {
		t.Error(err)
	}
}

func TestInitialClock(t *testing.T) {
	configure()
	at := now()
	wall, monotonic := at.Round(0).Sub(started), at.Sub(started)
	if lag := wall - monotonic; (lag > time.Minute/2) != isOther {
		t.Errorf("the clock of initialization was %v behind", lag)
	}
}

func TestPools(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	defer runtime.GOMAXPROCS(1)
	for _, processors := range []int{1, 4} {
		runtime.GOMAXPROCS(processors)
		var pool sync.Pool
		pool.Put(1)
		for range processors { // each may keep one to itself
			pool.Put(1)
		}
		if got := pool.Get(); (got == nil) != isOther {
			t.Errorf("with %d processors, the pool has %v", processors, got)
		}
	}
}

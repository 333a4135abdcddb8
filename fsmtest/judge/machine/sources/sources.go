package sources

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
)

var (
	// mu protects calls and their contents.
	mu sync.Mutex
	// calls has the entered calls, the newest last.
	calls []*call

	// unseeded is a generator for math/rand's top-level functions that reads the hook, and has no bytes left over.
	unseeded rand.Rand
)

// Configure names the user's modules, and makes UTC the host's time zone. It must be called once, before the first
// Enter.
func Configure(modules []Module) {
	userModules = modules
	if !Available() {
		return
	}
	hooks.entered.Store(0)
	hooks.servesFixtures = false
	hooks.read = read
	hooks.fixesSeeds = true
	hooks.variesInit = false
	initZones()

	// Make math/rand create its default generator. With a go line before 1.20, that would have a constant seed.
	_ = os.Setenv("GODEBUG", os.Getenv("GODEBUG")+",randautoseed=1") // fails only for an invalid name
	generator.Store(nil)
	rand.Int63()
	unseeded = *generator.Load()
}

// Call describes the sources during one call of the machine.
type Call struct {
	// Now is the original clock, and Key selects the original random numbers.
	Now       time.Time
	Key       uint64
	Variation protocol.Variation
	// Constructor limits the control to the entering goroutine.
	Constructor bool
}

// Enter controls the sources until leave is called, which returns the sites that were read, in a fixed order. Calls may
// overlap, and leave in any order. The entering goroutine reads the values of this call, and a goroutine that has
// entered none those of the newest.
//
// Reads of the time zone cannot be observed. So there always is a Site for it, without a Line, unless the program has
// replaced time.Local.
func Enter(c Call) (leave func() []protocol.Site) {
	if v := c.Variation; v.Variant < 0 || v.Variant > v.Source.Variants() {
		panic(fmt.Sprintf("invalid variant %d of %s", v.Variant, v.Source))
	}
	if !Available() {
		return func() []protocol.Site { return nil }
	}

	entered := newCall(c, hooks.goroutine())
	if time.Local == hostZone {
		entered.sites[zoneSite] = true
	}

	// Forget an earlier rand.Seed, and the bytes that an earlier rand.Read has left over. A seed makes no later call
	// deterministic: in a server, hashicorp/raft uses the same generator.
	fresh := unseeded
	generator.Store(&fresh)

	changeCalls(func() { calls = append(calls, entered) })
	return func() []protocol.Site {
		changeCalls(func() { calls = slices.DeleteFunc(calls, func(c *call) bool { return c == entered }) })
		return slices.SortedFunc(maps.Keys(entered.sites), func(a, b protocol.Site) int {
			return cmp.Or(cmp.Compare(a.Source, b.Source), cmp.Compare(a.Line, b.Line), cmp.Compare(a.Via, b.Via))
		})
	}
}

// changeCalls lets change edit calls, and updates what depends on them.
func changeCalls(change func()) {
	mu.Lock()
	defer mu.Unlock()
	change()
	hooks.entered.Store(uint32(len(calls)))

	zone := 0
	if len(calls) > 0 {
		zone = calls[len(calls)-1].variant(zoneSite)
	}
	setZone(zone)
}

// callOf returns the call that controls a goroutine, or nil. The caller holds mu.
func callOf(goroutine uint64) *call {
	var newest *call
	for _, c := range slices.Backward(calls) {
		if c.goroutine == goroutine {
			return c
		}
		if newest == nil && !c.Constructor {
			newest = c
		}
	}
	return newest
}

// read is the runtime's hook. It returns the value of a source, or false for the real one.
func read(kind int, goroutine uint64, sleep int64) (uint64, bool) {
	var r *reader
	if kind != readSleep {
		r = findReader(kind)
	}

	mu.Lock()
	defer mu.Unlock()
	c := callOf(goroutine)
	switch {
	case c != nil && kind == readSleep:
		c.slept[goroutine] += time.Duration(max(sleep, 0))
		return 0, false
	case c == nil || r.isReal:
		return 0, kind == readOrder // map order is fixed even here
	}
	return c.read(kind, r, goroutine), true
}

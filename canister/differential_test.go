package canister

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash"
	"math/rand/v2"
	"os"
	"reflect"
	"regexp"
	"strconv"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// TestLevelsAgree runs random modules at every level of optimisation. Replies, traps, fuel and the state after each message must be equal.
// LOCKSTEP_PROGRAMS is how many modules are run, LOCKSTEP_SEED the first.
func TestLevelsAgree(t *testing.T) {
	longtest.Require(t, "compiles many or large modules")
	seed, programs := generatedSeeds(100)
	d := newDuel(t)
	for range programs {
		if !d.program(seed) {
			t.Fatalf("repeat: LOCKSTEP_LONG=1 LOCKSTEP_SEED=%d go test -run TestLevelsAgree ./canister", seed)
		}
		seed++
	}
	t.Logf("%d modules; messages by how they ended: %v; all outcomes together %x", programs, d.ended, d.sum.Sum(nil)[:8])
	if winchSupportsCPU() && d.onWinch < programs*3/4 {
		t.Errorf("only %d of %d modules ran on Winch's code", d.onWinch, programs)
	}
	if all := d.ended[Replied] + d.ended[Trapped] + d.ended[OutOfFuel]; d.ended[Replied] < all/2 || programs >= 100 && (d.ended[Trapped] == 0 || d.ended[OutOfFuel] == 0) {
		t.Error("the modules are too tame or too wild")
	}
}

// generatedSeeds returns the first seed and the number of modules to generate: usual, unless a variable says otherwise.
func generatedSeeds(usual int) (first uint64, programs int) {
	if seed, err := strconv.ParseUint(os.Getenv("LOCKSTEP_SEED"), 10, 64); err == nil {
		return seed, 1
	}
	if n, err := strconv.Atoi(os.Getenv("LOCKSTEP_PROGRAMS")); err == nil {
		return 1, n
	}
	return 1, usual
}

// duel compares the optimisation levels with each other.
type duel struct {
	t       *testing.T
	engines []*Engine
	configs []Config
	run     int // programs on these engines
	onWinch int // programs that did not fall back to Cranelift
	ended   map[Status]int
	sum     hash.Hash // over all outcomes: two engines that print the same agree
}

// enginePrograms limits the programs per engine, because an engine keeps all that it compiles.
const enginePrograms = 500

func newDuel(t *testing.T) *duel {
	d := &duel{t: t, ended: make(map[Status]int), sum: sha256.New()}
	for range levels {
		d.configs = append(d.configs, plainSetup().config(t))
	}
	d.renew()
	t.Cleanup(d.close)
	return d
}

func (d *duel) close() {
	for _, e := range d.engines {
		e.Close()
	}
	d.engines = nil
}

func (d *duel) renew() {
	d.close()
	for i, level := range levels {
		e, err := NewEngine(EngineConfig{OptLevel: level})
		if err != nil {
			d.t.Fatal(err)
		}
		d.engines = append(d.engines, e)
		d.configs[i].Engine = e
	}
}

// tailCall matches the instructions of a generated module that Winch cannot compile.
var tailCall = regexp.MustCompile(`return_(call\s+\$leaf|call_indirect\s+\(type\s+\$t\))`)

// program runs one module and reports whether the levels agree.
func (d *duel) program(seed uint64) bool {
	d.t.Helper()
	if d.run++; d.run%enginePrograms == 0 {
		d.renew()
	}
	r := rand.New(rand.NewPCG(seed, 14))
	g := &generator{Rand: r, flow: seed%3 == 0}
	text := g.module()
	if seed%2 != 0 {
		text = tailCall.ReplaceAllString(text, "$1 return")
	}
	wasm := wat(d.t, text)
	limits := plainSetup().limits
	limits.Fuel = []uint64{100_000, 100_000, 100_000, 300}[r.IntN(4)]
	cans := make([]*rig, len(levels))
	for i := range levels {
		d.configs[i].Limits = limits
		cans[i] = &rig{t: d.t, config: d.configs[i]}
		can, out, err := Install(d.configs[i], compile(d.t, d.configs[i], wasm), cans[i].env(), nil)
		if err != nil || can == nil {
			d.t.Fatalf("seed %d: install: %v %v\n%s", seed, out, err, text)
		}
		cans[i].Canister = can
		defer can.Close()
		if cans[i].onWinch() {
			d.onWinch++
		}
	}
	for n := range 3 * generatedFuncs {
		method, arg := fmt.Sprintf("m%d", n%generatedFuncs), generateArgument(r)
		var first Outcome
		for i, can := range cans {
			out := can.update(method, arg)
			if i == 0 {
				first = out
				d.ended[out.Status]++
				fmt.Fprintf(d.sum, "%v %x\n", out, out.Reply)
			}
			if !reflect.DeepEqual(out, first) || can.root() != cans[0].root() {
				d.t.Errorf("seed %d, message %d: %s(%x) at level %s: %v %x, at level %s: %v %x; the same state: %v\n%s", seed, n, method, arg,
					levels[i], out, out.Reply, levels[0], first, first.Reply, can.root() == cans[0].root(), text)
				return false
			}
		}
	}
	return true
}

// generateArgument returns a number of each type. Each may also be read as another type.
func generateArgument(r *rand.Rand) string {
	bits := []uint64{0, 1, 7, 31, 32, 63, 64, 255, 65528, 0x7fffffff, 0x80000000, 0xffffffff, 1 << 32, 1 << 63, ^uint64(0),
		0x3f800000, 0xbfc00000, 0x7fc00000, 0xffa00001, 0x4f000000, 0x3ff8000000000000, 0x7ff8000000000000, 0xfff4000000000001, 0x43e0000000000000}
	var out []byte
	for range 4 {
		v := bits[r.IntN(len(bits))]
		if r.IntN(3) == 0 {
			v = r.Uint64()
		}
		out = binary.LittleEndian.AppendUint64(out, v)
	}
	return string(out)
}

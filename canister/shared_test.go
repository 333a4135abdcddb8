package canister

import (
	"hash/crc32"
	"reflect"
	"runtime"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/canister/systemapi"
)

// A module in use is prepared once per set of limits, and dropped when it is no longer used.
func TestPreparedProgramsAreShared(t *testing.T) {
	limits, other := DefaultLimits(), DefaultLimits()
	other.StackUnits /= 2
	wasm := wat(t, `(module (memory 1) (func (export "canister_update only_here")))`)
	kept := func() int {
		n := 0
		prepared.Range(func(key, _ any) bool {
			if key.(preparation).checksum == crc32.ChecksumIEEE(wasm) {
				n++
			}
			return true
		})
		return n
	}
	prepareFor := func(wasm []byte, l Limits) *Program {
		p, err := Prepare(wasm, l)
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	func() {
		a, b, c := prepareFor(wasm, limits), prepareFor(append([]byte(nil), wasm...), limits), prepareFor(wasm, other)
		if a != b || a == c || kept() != 2 {
			t.Errorf("one program: %v, the same under other limits: %v, %d kept", a == b, a == c, kept())
		}
		runtime.KeepAlive([]*Program{a, b, c})
	}()
	for range 100 {
		if runtime.GC(); kept() == 0 {
			return
		}
		time.Sleep(10 * time.Millisecond)
	}
	t.Errorf("%d programs are kept that nothing uses", kept())
}

// Preparation is deterministic. No other test shows that, because replicas in one process share a program.
func TestPreparingTwiceGivesTheSame(t *testing.T) {
	cfg := Config{Limits: DefaultLimits()}.shape()
	cfg.Imports, cfg.Waits = systemapi.ImportType, systemapi.ImportWaits
	for i, text := range []string{counterWAT, scribbleWAT} {
		wasm := wat(t, text)
		first, err := program.Prepare(wasm, cfg)
		if err != nil {
			t.Fatal(err)
		}
		for range 20 {
			again, err := program.Prepare(wasm, cfg)
			if err != nil {
				t.Fatal(err)
			}
			if !reflect.DeepEqual(first, again) {
				t.Fatalf("module %d is prepared in another way the second time", i)
			}
		}
	}
}

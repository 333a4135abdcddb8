package canister

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/bytecodealliance/wasmtime-go/v48"
)

// TestPreparedAsReleased: under rule set 1 a module is always prepared as release 5eaa3a7 prepared it. Stored fuel
// counts and stack depths depend on that.
func TestPreparedAsReleased(t *testing.T) {
	for _, name := range []string{"narrow", "wide"} {
		original, err := os.ReadFile(filepath.Join("testdata", "rules1", name+".wasm"))
		if err != nil {
			t.Fatal(err)
		}
		want, err := os.ReadFile(filepath.Join("testdata", "rules1", name+".prepared.wasm"))
		if err != nil {
			t.Fatal(err)
		}
		p, err := Prepare(original, DefaultLimits())
		if err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(p.Wasm, want) {
			t.Errorf("%s: %d bytes with hash %s, which are not the %d released", name, len(p.Wasm), p.Hash, len(want))
		}
		if p, err = (Config{Limits: DefaultLimits(), Rules: 2}).Prepare(original); err != nil || bytes.Equal(p.Wasm, want) {
			t.Errorf("%s: rules 2 change nothing (%v)", name, err)
		}
	}
}

// bulkWAT has f, which moves its argument's number of bytes by one instruction.
func bulkWAT(address, instruction string) string {
	segment := ""
	if instruction == "memory.init $d" {
		segment = fmt.Sprintf(`(data $d "%s")`, bytes.Repeat([]byte("x"), 1<<16))
	}
	source, length := "i32.const 0", address
	switch instruction {
	case "memory.copy":
		source = address + ".const 0"
	case "memory.init $d":
		length = "i32"
	default:
		source = "i32.const 1"
	}
	return fmt.Sprintf(`(module (memory %s 2) %s (func (export "f") (param $n %s)
	  (%s (%s.const 65536) (%s) (local.get $n))))`, map[string]string{"i64": "i64"}[address], segment, length, instruction, address, source)
}

// TestBulkInstructionsArePaidByLength: a unit of fuel for 4 bytes, in both widths and at every level, spent before the first byte moves.
func TestBulkInstructionsArePaidByLength(t *testing.T) {
	for _, level := range levels {
		e := testEngine(t, EngineConfig{OptLevel: level})
		for _, address := range []string{"i32", "i64"} {
			for _, instruction := range []string{"memory.fill", "memory.copy", "memory.init $d"} {
				t.Run(fmt.Sprintf("%s/%s/%.11s", level, address, instruction), func(t *testing.T) {
					p, err := (Config{Limits: DefaultLimits(), Rules: 2}).Prepare(wat(t, bulkWAT(address, instruction)))
					if err != nil {
						t.Fatal(err)
					}
					m := newBulk(t, e, p)
					least := m.run(0, 1<<40)
					const length = 1 << 16
					if got := m.run(length, 1<<40) - least; got < length/4 || got > length/4+8 {
						t.Errorf("%d bytes cost %d units more than none, want a unit for 4", length, got)
					}
					m.clear()
					// the count is checked once in the loop that spends the price of 128 bytes
					if m.run(length, length/4-64); !m.isClear() {
						t.Error("bytes moved although the fuel was too little")
					}
				})
			}
		}
	}
}

// bulk is an instance of a prepared bulkWAT.
type bulk struct {
	t      *testing.T
	store  *wasmtime.Store
	f      *wasmtime.Func
	memory *wasmtime.Memory
	meter  *wasmtime.Global
}

func newBulk(t *testing.T, e *Engine, p *Program) *bulk {
	t.Helper()
	compiled, err := e.Compile(p)
	if err != nil {
		t.Fatal(err)
	}
	b := &bulk{t: t, store: wasmtime.NewStore(compiled.code().backend.engine)}
	t.Cleanup(b.store.Close)
	in, err := wasmtime.NewInstance(b.store, compiled.code().compiled, nil)
	if err != nil {
		t.Fatal(err)
	}
	b.f, b.memory = in.GetFunc(b.store, "f"), in.GetExport(b.store, "lockstep:memory").Memory()
	b.meter = in.GetExport(b.store, "lockstep:fuel").Global()
	b.clear()
	return b
}

// run returns the fuel used.
func (b *bulk) run(length int32, fuel uint64) uint64 {
	b.t.Helper()
	if err := b.meter.Set(b.store, wasmtime.ValI64(int64(fuel))); err != nil {
		b.t.Fatal(err)
	}
	var n any = length
	if b.f.Type(b.store).Params()[0].Kind() == wasmtime.KindI64 {
		n = int64(length)
	}
	_, err := b.f.Call(b.store, n)
	left := uint64(max(0, b.meter.Get(b.store).I64()))
	if err != nil && left > 0 {
		b.t.Fatal(err)
	}
	return fuel - left
}

// clear sets the source half of the memory to 7 and the destination half to 0.
func (b *bulk) clear() {
	data := b.memory.UnsafeData(b.store)
	for i := range data[:1<<16] {
		data[i], data[1<<16+i] = 7, 0
	}
}

func (b *bulk) isClear() bool {
	return !slices.ContainsFunc(b.memory.UnsafeData(b.store)[1<<16:], func(v byte) bool { return v != 0 })
}

// TestHostFunctionsArePaidByLength: host functions charge as much per copied byte as instructions do, under the
// canister's rule set.
func TestHostFunctionsArePaidByLength(t *testing.T) {
	for rules, want := range map[Rules]uint64{0: 16, 1: 16, 2: 4} {
		s := plainSetup()
		s.rules = rules
		r := install(t, s, wat(t, `(module `+imports()+`(memory 2) (func (export "canister_update f")
		  (call $msg_arg_data_copy (i32.const 0) (i32.const 0) (call $msg_arg_data_size)) (call $msg_reply))
		  (func (export "canister_update stable") (drop (call $stable64_grow (i64.const 1)))
		  (call $stable64_write (i64.const 0) (i64.const 0) (i64.extend_i32_u (call $msg_arg_data_size))) (call $msg_reply)))`))
		const length = 1 << 12
		for _, method := range []string{"f", "stable"} {
			little, much := r.update(method, string(make([]byte, 16))), r.update(method, string(make([]byte, length+16)))
			if got := much.Fuel - little.Fuel; got/8 != (length/want)/8 && method == "f" || got < length/want {
				t.Errorf("rules %d: %s of %d bytes more costs %d units, want %d", rules, method, length, got, length/want)
			}
		}
	}
}

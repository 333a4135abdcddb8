package canister

import (
	"encoding/binary"
	"reflect"
	"slices"
	"strings"
	"testing"
)

const trapper = `(module
  (import "ic0" "trap" (func $trap (param i32 i32)))
  (memory 1)
  (data (i32.const 0) "no")
  (func $inner unreachable)
  (func (call $inner))
  (func $complain (call $trap (i32.const 0) (i32.const 2)))
  (func $again (call $again))
  (func $spin (loop (br 0)))
  (func (export "canister_update engine") (call 2))
  (func (export "canister_update host") (call $complain))
  (func (export "canister_update deep") (call $again))
  (func (export "canister_update endless") (call $spin))
  (func (export "canister_update fill") (loop (memory.fill (i32.const 8) (i32.const 0) (i32.const 60000)) (br 0)))
  (func (export "canister_update fine")))`

func TestTrapsAreLoggedWithTheirStack(t *testing.T) {
	for _, path := range []CallPath{CallThin, CallStock} {
		s := plainSetup()
		s.engine.CallPath = path
		r := install(t, s, wat(t, trapper))
		for _, c := range []struct{ method, stack string }{
			{"engine", "at inner\nat function 2\nat canister_update engine"},
			{"deep", "at again (20 times)\n(the innermost 20 calls)"},
			{"host", "at complain\nat canister_update host"},
			{"endless", "at spin\nat canister_update endless"},
			{"fill", "at canister_update fill"}, // the fuel ends in a function that preparation added
			{"fine", ""},
		} {
			r.log = nil
			r.update(c.method, "")
			if _, stack, _ := strings.Cut(strings.Join(r.log, ""), "\n"); stack != c.stack {
				t.Errorf("%v, %s: log %q, want the stack %q", path, c.method, r.log, c.stack)
			}
		}
	}
}

func TestStackOfAGoPackageHasGoNames(t *testing.T) {
	const module = `(module (memory 1) (@custom "icp:public lockstep:go" "a.org/q")
	  (func $a.org_q.__Q_.spin (loop (br 0)))
	  (func $a.org_q.__Q_.spin_fm (call 0))
	  (func $a.org_q.__Q_.Pop_fm (call 1))
	  (func (export "canister_update pop") (call 2)))`
	r := install(t, plainSetup(), wat(t, module))
	r.update("pop", "")

	const want = "at q.(*Q).spin\nat q.(*Q).Pop\nat canister_update pop"
	if _, stack, _ := strings.Cut(strings.Join(r.log, ""), "\n"); stack != want {
		t.Errorf("log %q, want the stack %q", r.log, want)
	}
}

// Enabling the canister log must not change outcomes or state.
func TestStacksReachNoOutcome(t *testing.T) {
	logged, silent := install(t, plainSetup(), wat(t, trapper)), install(t, plainSetup(), wat(t, trapper))
	for _, method := range []string{"engine", "host", "deep", "endless"} {
		env := silent.env()
		env.Log = nil
		without, err := silent.Update(env, Message{Method: method})
		if err != nil {
			t.Fatal(err)
		}
		if with := logged.update(method, ""); !reflect.DeepEqual(with, without) || strings.Contains(with.Text, "\n") || logged.root() != silent.root() {
			t.Errorf("%s: %+v with a log, %+v without", method, with, without)
		}
	}
}

// A module is accepted whatever its "name" section holds, and its trap has a short stack trace.
func FuzzNameSection(f *testing.F) {
	for _, seed := range []string{"", "\x01", "\x01\x04\x01\x00\x01f", "\x01\x04\x01\x09\x01f", "\x01\x7f\x01", "\x01\x05\xff\xff\xff\xff\x0f",
		"\x01\x04\x01\x00\x01\xff", "\x01\x06\x01\x00\x03a\nb", "\x01\x84\x08\x01\x00\x80\x08" + strings.Repeat("é", 512)} {
		f.Add([]byte(seed))
	}
	bare, config := wat(f, `(module (func (export "canister_update f") unreachable))`), plainSetup().config(f)
	f.Fuzz(func(t *testing.T, names []byte) {
		p, err := config.Prepare(slices.Concat(bare, binary.AppendUvarint([]byte{0}, uint64(len(names)+5)), []byte("\x04name"), names))
		if err != nil {
			t.Fatal(err)
		}
		if stack := (&Module{Program: p}).backtrace([]uint32{0}); strings.Count(stack, "\n") != 1 || len(stack) > len("\nat ")+maxFrameName {
			t.Errorf("stack %q", stack)
		}
	})
}

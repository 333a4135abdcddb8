package generate

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// newTestGenerator returns a Generator that uses all sources alike. earlier is the only message so far, or nil.
func newTestGenerator(earlier []byte) *Generator {
	messages := (*value.List)(nil).WithMessage(earlier)
	v := New(rand.New(rand.NewPCG(1, 2)), Environment{
		Users:       [][]byte{{1}, {2}, {3}, {4}},
		Methods:     [][]string{nil},
		Messages:    func() *value.List { return messages },
		Now:         func() int64 { return 0 },
		AnyCanister: func() []byte { return []byte{5} },
	})
	v.weights = [valueSources]int{1, 1, 1, 1, 1, 1}
	return v
}

// Boundary values include vectors of a thousand elements, which can exceed the limits of decoders.
func TestLongVectorsAreValid(t *testing.T) {
	for _, arguments := range []string{
		`vec record { name : text; fields : vec record { key : text; value : variant { a : text; b : nat } } }`,
		`vec Tree, vec record { empty }`,
		`vec record { null; record {}; reserved }, vec vec null`,
	} {
		d, err := candid.Parse(`type Tree = variant { leaf : nat; node : record { Tree; Tree; Tree } };
			service : (` + arguments + `) -> {}`)
		if err != nil {
			t.Fatal(err)
		}
		m := &value.Signature{Described: true, Types: d.Init, Header: candid.Header(d.Init)}
		v := newTestGenerator(nil)
		v.weights = [valueSources]int{fromSmall: 1, fromBoundary: 1}
		for range 100 {
			generated := v.Argument(m)
			for _, arg := range [][]byte{generated, v.Mutated(m, generated)} {
				if !value.Decodes(arg) || !bytes.HasPrefix(arg, m.Header) {
					t.Fatalf("%s: invalid argument %.80x", arguments, arg)
				}
			}
		}
	}
}

// A cluster would refuse a longer argument, so a failure that needs one is none.
func TestArgumentsFitACluster(t *testing.T) {
	d, err := candid.Parse(`service : (vec record { text; text; text; text }) -> {}`)
	if err != nil {
		t.Fatal(err)
	}
	m := &value.Signature{Described: true, Types: d.Init, Header: candid.Header(d.Init)}
	v := newTestGenerator(nil)
	v.weights = [valueSources]int{fromBoundary: 1}

	for range 100 {
		generated := v.Argument(m)
		if n := max(len(generated), len(v.Mutated(m, generated))); n > MaxBytes {
			t.Fatalf("an argument has %d bytes", n)
		}
	}
}

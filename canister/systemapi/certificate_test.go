package systemapi

import (
	"testing"

	"github.com/lockstep-raft/lockstep/internal/ic/certificate"
)

// A query sees a signed certificate of its canister's data and the round's time. Replicated executions see none, under
// any rule set, so its format is not part of one.
func TestCertificate(t *testing.T) {
	h := NewHost(&machine{mem: make([]byte, 65536), fuel: 1e9}, Limits{})
	for _, want := range []string{"first", "second"} {
		h.Start(Execution{Occasion: InQuery, Env: Env{Canister: 7, Time: 300}}, []byte(want))
		tree, err := certificate.Verify(h.certificate())
		if err != nil {
			t.Fatal(err)
		}
		data, _ := tree.Lookup("canister", string(Principal(7)), "certified_data")
		if time, _ := tree.Lookup("time"); string(data) != want || string(time) != "\xac\x02" {
			t.Errorf("the tree has the data %q and the time %q", data, time)
		}
	}
	for o := Occasion(1); o != 0; o <<= 1 {
		if o&isReplicated == 0 {
			continue
		}
		h.Start(Execution{Occasion: o}, nil)
		if present, err := h.certificatePresent(nil); present != 0 || err != nil || h.certificate() != nil {
			t.Errorf("%s sees a certificate: %d, %v", o, present, err)
		}
	}
}

package preflight

import (
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/memstore"
)

// All sizes are in MiB. The first four peaks were measured on replicas.
func TestPeak(t *testing.T) {
	const pagesPerMiB = 1 << 20 / memstore.PageSize
	status := func(mib int) fsm.CanisterStatus {
		return fsm.CanisterStatus{ID: 1, Module: canister.ModuleHash{1}, MemoryBytes: uint64(mib) << 20,
			PagesUsed: mib * pagesPerMiB}
	}
	counted := func(memory int, heap uint64) sizeFinding {
		return sizeFinding{status: status(memory), isGoPackage: true, heapBytes: heap << 20}
	}

	for name, tc := range map[string]struct {
		memory  int
		private uint64
		finding sizeFinding
		peak    uint64
	}{
		"byte slices":            {memory: 99, private: 107, finding: counted(99, 96), peak: 830},
		"more of them":           {memory: 624, private: 632, finding: counted(624, 620), peak: 4541},
		"mapped":                 {memory: 624, finding: counted(624, 620), peak: 3394},
		"records":                {memory: 111, private: 119, finding: counted(111, 104), peak: 899},
		"not counted yet":        {memory: 99, private: 107, peak: 830},
		"grown since the count":  {memory: 624, private: 632, finding: counted(99, 96), peak: 4541},
		"after an upgrade":       {memory: 1243, finding: counted(1243, 620), peak: 3394},
		"beside another program": {memory: 99, private: 1107, finding: counted(99, 96), peak: 3830},
		"a module of 0.9.0": {memory: 303, private: 311, peak: 12 * 303,
			finding: sizeFinding{status: status(303), isGoPackage: true, isOld: true, heapBytes: 300 << 20}},
		"small":         {memory: 15, private: 1000},
		"no Go package": {memory: 99, private: 107, finding: sizeFinding{status: status(99)}},
	} {
		var m SizeMonitor
		m.findings.Store(&map[fsm.CanisterID]sizeFinding{1: tc.finding})
		const mapped = 50 * pagesPerMiB
		state := &fsm.MachineStatus{Pages: memstore.StoreStats{Live: tc.private*pagesPerMiB + mapped, Files: mapped}}

		if got := m.Peak(state, status(tc.memory)) >> 20; got < tc.peak || got > tc.peak*6/5 {
			t.Errorf("%s: the estimate is %d MiB, want %d MiB and at most a fifth more", name, got, tc.peak)
		}
	}
}

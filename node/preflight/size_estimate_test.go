package preflight

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
)

func TestWarnings(t *testing.T) {
	const mib = 1 << 20
	for name, tc := range map[string]struct {
		change func(*sizedProgram)
		want   string
	}{
		"below half": {func(p *sizedProgram) { p.heap = gostate.Census{Bytes: 700 * mib, PointerObjects: 1e6} }, ""},
		"fuel": {func(p *sizedProgram) { p.heap.PointerObjects = 2e6 }, "about 30.0 of its 40.0 billion units of InstallFuel: " +
			"raise that with cluster limits --program shop InstallFuel=160000000000"},
		"size": {func(p *sizedProgram) { p.heap.Bytes = 800 * mib },
			"its heap has 800 MiB, and an upgrade can keep about 1536 MiB: delete data"},
		"less memory": {func(p *sizedProgram) { p.heap.Bytes, p.limits.MemoryBytes = 200*mib, 1024*mib },
			"about 384 MiB: raise its MemoryBytes"},
		"older module": {func(p *sizedProgram) { p.heap.Bytes, p.isOld = 300*mib, true }, "about 450 MiB: build it"},
		"older cluster": {func(p *sizedProgram) { p.heap.Bytes, p.clusterRules = 256*mib, fsm.Rules7 },
			"about 512 MiB: run this release on all replicas"},
	} {
		p := sizedProgram{name: "shop", limits: fsm.NewestLimits().Canister, clusterRules: fsm.Rules8}
		tc.change(&p)
		if got := p.warnings(); len(got) != min(len(tc.want), 1) || !strings.Contains(strings.Join(got, ""), tc.want) {
			t.Errorf("%s: %q, want %q", name, got, tc.want)
		}
	}
}

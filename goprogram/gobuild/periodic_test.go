package gobuild

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

// The misuses of the directive are in testdata/refused.
func TestPeriods(t *testing.T) {
	s, err := load(t.Context(), testfiles.Write(t, map[string]string{
		"go.mod": "module m\ngo 1.24\n",
		"part/part.go": `package part
			type Cache[V any] struct{ Values []V }
			//lockstep:every 1h30m
			func (*Cache[V]) Evict() []V { return nil }
			type Service struct{}
			//lockstep:every 1s
			func (*Service) Unused() {}`,
		"m.go": `package m
			import ("context"; "m/part")
			type T struct{ part.Cache[int] }
			func New() *T { return &T{} }
			//lockstep:every 1s // a remark
			func (*T) ExpireLeases(context.Context) (int, error) { return 0, nil }
			// Lockstep:Every 10s
			func (T) Report() any { return nil }
			func (*T) Put() {}`,
	}))
	if err != nil {
		t.Fatal(err)
	}
	p, _, err := s.analyze()
	if err != nil {
		t.Fatal(err)
	}

	want := metadata.Periods{"evict": 90 * time.Minute, "expire_leases": time.Second, "report": 10 * time.Second}
	if !maps.Equal(p.periods, want) {
		t.Errorf("the periods are %v, want %v", p.periods, want)
	}
	if w := s.warnings; len(w) != 1 || !strings.Contains(w[0], "has no effect here: Unused is no update") {
		t.Errorf("the warnings are %q", w)
	}
}

func TestFSMHasNoPeriods(t *testing.T) {
	dir := writeMachine(t, map[string]string{"b.go": emptyStep + "//lockstep:every 1s\nfunc (*fsm) Sweep() {}\n"})
	const want = "b.go:3: //lockstep:every does not work with a raft.FSM"
	if _, err := Build(t.Context(), dir, Options{}); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %s", err, want)
	}
}

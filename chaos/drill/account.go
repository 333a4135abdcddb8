package drill

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/node"
)

// repair is a repair that has begun. It ends when the replicas next agree.
type repair struct {
	began time.Time
	// describe says how the cluster recovered. It is called once the replicas agree, so it can report what they did.
	describe func() string
}

// destroyed sets Result.Destroyed. A drill calls it when the disaster has happened.
func (r *harness) destroyed(format string, args ...any) {
	r.result.Destroyed = fmt.Sprintf(format, args...)
	r.calls.noteDisaster()
	r.step("destroyed: %s", r.result.Destroyed)
}

// beginRepair starts the clock for Result.Repair. It replaces a repair that has not ended.
func (r *harness) beginRepair(describe func() string) {
	r.repair = &repair{began: time.Now(), describe: describe}
}

// endRepair records the repair that is under way, if any. The replicas must agree.
func (r *harness) endRepair() {
	if r.repair == nil {
		return
	}
	r.result.Repair = max(r.result.Repair, time.Since(r.repair.began))
	r.result.Recovered, r.repair = r.repair.describe(), nil
	r.step("recovered: %s", r.result.Recovered)
}

// caughtUp describes how replica v has caught up since its start, as the end of a sentence.
func (r *harness) caughtUp(v int) string {
	s, ok := r.status(v)
	switch {
	case !ok:
		return "caught up"
	case slices.ContainsFunc(s.Transfers, func(t node.TransferReport) bool {
		return t.Direction == "receiving" && t.State == "done"
	}):
		return "received a checkpoint from the leader"
	}
	return "caught up from the log"
}

// nameList returns the names of replicas, such as "n4 and n5".
func (r *harness) nameList(replicas ...int) string {
	var names []string
	for _, i := range replicas {
		names = append(names, r.members()[i].ID)
	}
	return strings.Join(names, " and ")
}

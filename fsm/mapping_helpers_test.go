package fsm

import "github.com/lockstep-raft/lockstep/snapshot"

// tryMap maps the memories of more than above bytes from the newest checkpoint.
func (r *replica) tryMap(above uint64) error {
	c := must(snapshot.FromReader(r.openNewest()))
	defer c.Close()
	_, err := r.MapCheckpoint(r.t.Context(), c, above)
	return err
}

// mapped takes a checkpoint and maps it.
func (r *replica) mapped(above uint64) *replica {
	r.t.Helper()
	r.checkpoint()
	must(r.checkpoints.Merge())
	if err := r.tryMap(above); err != nil {
		r.t.Fatal(err)
	}
	return r
}

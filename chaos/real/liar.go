package real

import (
	"context"
	"time"
)

// lieEvery is the interval at which the lie command is repeated.
const lieEvery = 50 * time.Millisecond

// plantLie makes one follower alter a message, until that is detected or ctx ends. If the follower becomes leader,
// another replica takes over. The command is repeated in case the replica was killed before it could act.
func (r *run) plantLie(ctx context.Context) {
	tick := time.NewTicker(lieEvery)
	defer tick.Stop()
	for liar := 0; ; {
		if leader := r.track.view().leader; liar == 0 || liar == leader {
			if liar != 0 {
				r.members[liar-1].command("0 end")
			}
			liar = 1 + leader%len(r.members)
		}
		r.members[liar-1].command("0 lie")
		select {
		case <-ctx.Done():
			return
		case <-r.alarm:
			return
		case <-tick.C:
		}
	}
}

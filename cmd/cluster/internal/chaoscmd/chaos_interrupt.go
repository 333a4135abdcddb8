package chaoscmd

import (
	"context"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
)

// interrupts returns a context that is cancelled when running work should be abandoned. For real runs that need a
// verdict, that is at the second signal: the first only stops the faults and lets the run finish. All other runs
// (simulations, planted bugs, shrinking) are useful only if complete, so the first signal cancels them.
func (o *chaosCommand) interrupts(parent context.Context, out *chaosOutput) (context.Context, func()) {
	gently := o.layer.JudgesInterrupted && !o.shrink && !o.planted
	notice := "interrupted: stopping without a verdict"
	if gently {
		notice = "interrupted: ending the faults, and checking the run once its replicas have settled; " +
			"interrupt again to abort"
	}
	stop, ctx, forget := cli.Interrupts(parent, func() { out.say(notice) })
	o.interrupt = stop
	if gently {
		return ctx, forget
	}
	ctx, cancel := context.WithCancel(ctx)
	go func() { // ends with ctx
		select {
		case <-stop:
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, func() { cancel(); forget() }
}

// interrupted reports whether the user has interrupted the command.
func (o *chaosCommand) interrupted() bool {
	select {
	case <-o.interrupt:
		return true
	default:
		return false
	}
}

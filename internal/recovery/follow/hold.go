package follow

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/node"
)

// refusalPause is the time for which a replica without the route for holds is not asked again.
const refusalPause = time.Minute

// holdRequest says which part of their logs the replicas must keep.
type holdRequest struct {
	addresses []string
	after     uint64
}

// holdLog asks the replicas to keep the log after the archive's last mark. It does not wait for them.
func (f *follower) holdLog() {
	folder, last := f.archive.History()
	if folder == "" {
		return
	}
	select {
	case <-f.holds: // it is out of date
	default:
	}
	f.holds <- holdRequest{addresses: f.knownAddresses(), after: last.Index}
}

// renewHolds sends each request of holdLog to all replicas, since any may lead next. It repeats the last one while a
// poll takes long. Failures are ignored: at worst there is a gap, which the poll reports.
func (f *follower) renewHolds(ctx context.Context) {
	var request holdRequest
	refused := map[string]time.Time{}
	for {
		select {
		case request = <-f.holds:
		case <-time.After(2 * f.Interval):
		case <-ctx.Done():
			return
		}

		errs := make([]error, len(request.addresses))
		var asking sync.WaitGroup
		for i, address := range request.addresses {
			if time.Since(refused[address]) >= refusalPause {
				asking.Go(func() { errs[i] = f.sendHold(ctx, address, request.after) })
			}
		}
		asking.Wait()

		for i, err := range errs {
			failed, _ := errors.AsType[*node.CallError](err)
			if failed != nil && failed.Code == http.StatusNotFound {
				refused[request.addresses[i]] = time.Now()
			}
		}
	}
}

// holdLogNow is like holdLog, but waits for the replicas. Failures are ignored, as in renewHolds.
func (f *follower) holdLogNow(ctx context.Context) {
	folder, last := f.archive.History()
	if folder == "" {
		return
	}
	var asking sync.WaitGroup
	for _, address := range f.knownAddresses() {
		asking.Go(func() { _ = f.sendHold(ctx, address, last.Index) })
	}
	asking.Wait()
}

func (f *follower) sendHold(ctx context.Context, address string, after uint64) error {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	client, err := f.Client(address)
	if err != nil {
		return err
	}
	return client.HoldLog(ctx, address, f.ID, after)
}

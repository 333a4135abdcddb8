package follow

import (
	"context"
	"sync"
	"time"
)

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
	for {
		select {
		case request = <-f.holds:
		case <-time.After(2 * f.Interval):
		case <-ctx.Done():
			return
		}

		f.sendHolds(ctx, request)
	}
}

// holdLogNow is like holdLog, but waits for the replicas. Failures are ignored, as in renewHolds.
func (f *follower) holdLogNow(ctx context.Context) {
	folder, last := f.archive.History()
	if folder == "" {
		return
	}
	f.sendHolds(ctx, holdRequest{addresses: f.knownAddresses(), after: last.Index})
}

func (f *follower) sendHolds(ctx context.Context, request holdRequest) {
	var asking sync.WaitGroup
	for _, address := range request.addresses {
		asking.Go(func() { _ = f.sendHold(ctx, address, request.after) })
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

package serve

import (
	"context"
	"errors"

	"github.com/lockstep-raft/lockstep/chaos/localcluster"
	"github.com/lockstep-raft/lockstep/chaos/real"
	"github.com/lockstep-raft/lockstep/chaos/report"
)

// startLive starts the replicas, the dashboard's timeline and, if faults is set, the socket of `cluster fault`. The
// caller must have claimed the user's local cluster. stop ends all of them, and kills the replicas when its context
// ends.
func startLive(config localcluster.ClusterConfig, faults bool) (_ *localcluster.Cluster,
	stop func(context.Context) error, _ error) {
	timeline := new(report.Live)
	socket, stopTimeline, err := serveTimeline(timeline)
	if err == nil {
		config.Extra = append(config.Extra, "--timeline", socket)
	} else { // not every file system holds sockets, and the cluster works without this one
		config.Log.Warn("the dashboard has no timeline", "err", err)
		stopTimeline = func() {}
	}
	live, err := real.StartLive(real.LiveConfig{Cluster: config, Faults: faults, Record: timeline.Record})
	if err != nil {
		stopTimeline()
		return nil, nil, err
	}
	stopFaults := func() {}
	if faults {
		if stopFaults, err = serveFaults(live); err != nil {
			stopTimeline()
			ending, cancel := context.WithTimeout(context.Background(), downWithin)
			defer cancel()
			return nil, nil, errors.Join(err, live.Close(ending))
		}
	}
	return live.Cluster(), func(ctx context.Context) error {
		defer stopTimeline()
		stopFaults()
		return live.Close(ctx)
	}, nil
}

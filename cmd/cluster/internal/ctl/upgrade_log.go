package ctl

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/goprogram/guest/state"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
	"github.com/lockstep-raft/lockstep/node"
)

// upgradeLog is the end of one replica's log before an upgrade. An upgrade has no reply, so a Go package prints its
// warnings, and the command reads them from there on.
type upgradeLog struct {
	inspector
	address string
	next    uint64
	err     error
}

// markUpgradeLog returns nil for a module that prints no such warnings.
func (in inspector) markUpgradeLog(ctx context.Context, module []byte) *upgradeLog {
	if !bytes.Contains(module, []byte(state.WarningPrefix)) {
		return nil
	}
	ctx, cancel := in.limit(ctx)
	defer cancel()

	address := preferLeader(ctx, in.client, in.addresses)
	report, err := in.client.Logs(ctx, address, 1, 0)
	return &upgradeLog{inspector: in, address: address, next: report.Next, err: err}
}

// warnings returns the warnings of the upgrade that a round has applied.
func (l *upgradeLog) warnings(ctx context.Context, name string, round uint64) (warnings []string) {
	if l == nil {
		return nil
	}
	ctx, cancel := l.limit(ctx)
	defer cancel()

	var report node.LogReport
	err := l.err
	if err == nil {
		report, err = l.readAfter(ctx, round)
	}

	program := logReader{only: name}
	for _, line := range report.Lines {
		if _, text, ok := strings.Cut(line.Text, state.WarningPrefix); ok && program.wants(&line) {
			warnings = append(warnings, strings.TrimSpace(text))
		}
	}
	if err != nil {
		warnings = append(warnings, "could not read all warnings of the upgrade; see cluster logs: "+err.Error())
	}
	return warnings
}

// readAfter returns the new lines once the replica, which may not be the leader any more, has applied the round.
func (l *upgradeLog) readAfter(ctx context.Context, round uint64) (node.LogReport, error) {
	for {
		status, err := l.client.Status(ctx, l.address)
		if err != nil {
			return node.LogReport{}, err
		}
		if status.Round >= round {
			break
		}
		ctxwait.Sleep(ctx, 50*time.Millisecond) // the next request reports a timeout
	}

	report, err := l.client.Logs(ctx, l.address, l.next, 0)
	if err == nil && report.Lost > 0 {
		err = errors.New("the replica has discarded some lines")
	}
	return report, err
}

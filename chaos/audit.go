package chaos

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/internal/text/display"
	"github.com/lockstep-raft/lockstep/node"
)

// auditWithin bounds the full memory audit of a replica.
const auditWithin = 10 * time.Minute

// MemoryAudit is the outcome of comparing all live memory of one replica with its state, at the end of a run.
type MemoryAudit struct {
	Replica string `json:"replica"`
	// Pages is the number of pages that were audited, if the audit completed and found no difference.
	Pages uint64 `json:"pages"`
	// Mismatch names the canister and page that differ. Incomplete is why the audit could not be done.
	Mismatch   string `json:"mismatch,omitempty"`
	Incomplete string `json:"incomplete,omitempty"`
}

// auditMemory asks all replicas, concurrently, to compare their live canister memory with their state. settled says
// whether the replicas reached the same round. If not, the verdict cannot be Agreed anyway and a replica may hang, so
// auditMemory asks only those that have stopped applying rounds: they report at once whether a failed audit stopped
// them.
func (r *run) auditMemory(settled bool) ([]MemoryAudit, error) {
	client, err := node.NewClient(node.ClientConfig{Addresses: r.remote.addresses, Timeout: auditWithin})
	if err != nil {
		return nil, err
	}
	defer client.Close()
	ctx, release := r.record.busy.UntilInterrupted(r.ctx, r.Stop) // an audit waits for the running round
	defer release()
	views := r.observer.Views()
	audits := make([]MemoryAudit, len(views))
	var asked sync.WaitGroup
	for i, view := range views {
		a := &audits[i]
		a.Replica = view.Name
		switch {
		case !view.Reachable:
			a.Incomplete = "it is unreachable"
		case !settled && view.Report.Stopped == "":
			a.Incomplete = "the replicas did not settle"
		default:
			asked.Go(func() { a.note(client.Audit(ctx, r.remote.addresses[i])) })
		}
	}
	asked.Wait()
	return audits, nil
}

// judgeFailedStart handles a run that failed before its clients started. It returns the verdict Disagreed if a replica
// stopped because a memory audit failed while the canisters were being installed, and otherwise returns the error that
// it was given.
func (r *run) judgeFailedStart(failure error) (*Verdict, error) {
	if r.observer == nil {
		return nil, failure
	}
	client, err := node.NewClient(node.ClientConfig{Addresses: r.remote.addresses, Timeout: lookWithin})
	if err != nil {
		return nil, errors.Join(failure, err)
	}
	defer client.Close()
	v := &Verdict{Judgement: verdict.Disagreed, Replicas: []ReplicaVerdict{}}
	for i, name := range r.remote.names {
		a := MemoryAudit{Replica: name}
		if a.note(client.Audit(r.ctx, r.remote.addresses[i])); a.Mismatch != "" {
			v.Audits = append(v.Audits, a)
			v.Replicas = append(v.Replicas, ReplicaVerdict{Name: name, State: stateStopped})
		}
	}
	mismatches, _ := auditFindings(v.Audits)
	if len(mismatches) == 0 {
		return nil, failure
	}
	v.Sentence = "DISAGREED: before the clients started, " + strings.Join(mismatches, "; ") + "."
	return v, r.cluster.KeepFolder()
}

func (a *MemoryAudit) note(report node.AuditReport, err error) {
	a.Pages = report.Pages
	if failed, ok := errors.AsType[*node.CallError](err); ok && errors.Is(err, node.ErrAuditMismatch) {
		a.Mismatch = failed.Reason
	} else if err != nil {
		a.Incomplete = err.Error()
	}
}

// auditFindings returns one line of text for each replica whose memory differed from its state (mismatches), and one
// for each replica whose audit did not complete (missing).
func auditFindings(audits []MemoryAudit) (mismatches, missing []string) {
	for _, a := range audits {
		if a.Mismatch != "" {
			mismatches = append(mismatches, a.Replica+": "+a.Mismatch)
		} else if a.Incomplete != "" {
			missing = append(missing, fmt.Sprintf("the memory of %s was not audited: %s", a.Replica, a.Incomplete))
		}
	}
	return mismatches, missing
}

// writeAudits prints a line about the audits, if all of them passed.
func (v Verdict) writeAudits(b *strings.Builder) {
	var pages uint64
	for _, a := range v.Audits {
		if a.Mismatch != "" || a.Incomplete != "" {
			return
		}
		pages += a.Pages
	}
	if len(v.Audits) > 0 {
		fmt.Fprintf(b, "audited: all live memory of every replica equals its state, byte for byte (%s in all)\n",
			display.Count(pages, "page"))
	}
}

package chaos

import (
	"fmt"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// AgreementConfig configures an Agreement.
type AgreementConfig struct {
	// Replicas names the replicas, 1 to history.MaxReplicas. Report and Skip identify them by their index in this list.
	Replicas []string
	// From is the newest round that existed before the run. Rounds up to From are left out of the counts, so missing
	// reports of them do not matter. They are still compared if two replicas report them, and a difference is a
	// disagreement.
	From fsm.RoundNumber
	// Window is the number of recent rounds whose roots are kept for comparison, at 56 bytes each; 0 means 1<<20. A
	// report of an older round is counted as late and not compared.
	Window int
}

// Agreement compares the roots that replicas report, round by round. It uses no network, clock or goroutine: the result
// does not depend on the order of reports, as long as they fall within the window. It is not safe for concurrent use.
//
// It wraps the check.RootTable that package check also uses. A round counts as compared by k replicas only after k of
// them have reported the same root for it.
type Agreement struct {
	replicas []string
	roots    *check.RootTable[struct{}]
	found    *Disagreement
}

// ReplicaCounts counts what happened to one replica's root reports. Rounds up to AgreementConfig.From count only
// towards Repeated and Late.
type ReplicaCounts struct {
	// Reported counts the rounds whose root this replica has reported.
	Reported uint64 `json:"reported"`
	// Compared counts the reported rounds that at least one other replica has reported as well.
	Compared uint64 `json:"compared"`
	// Skipped counts the rounds that this replica never reported because it resumed from a later checkpoint.
	Skipped uint64 `json:"skipped"`
	// Repeated counts the reports of a round that this replica had reported before: rounds replayed after a restart.
	Repeated uint64 `json:"repeated"`
	// Late counts the reports that were not compared because their round was older than AgreementConfig.Window allows.
	Late uint64 `json:"late"`
}

// Root is a state root that is printed as 64 hexadecimal digits, also in JSON.
type Root pagetrie.Hash

// String returns the root in hexadecimal.
func (r Root) String() string { return pagetrie.Hash(r).String() }

// MarshalText encodes the root in hexadecimal.
func (r Root) MarshalText() ([]byte, error) { return []byte(r.String()), nil }

// Short returns the given number of leading hexadecimal digits of the root, or "-" for the zero root.
func (r Root) Short(digits int) string {
	if r == (Root{}) {
		return "-"
	}
	return r.String()[:digits]
}

// Witness is the root that one replica reported for a round.
type Witness struct {
	Replica string `json:"replica"`
	Root    Root   `json:"root"`
}

// Disagreement describes a round for which two different roots were reported.
type Disagreement struct {
	Round fsm.RoundNumber `json:"round"`
	// Agreed lists the replicas that had reported the round's first root, in the order of AgreementConfig.Replicas.
	Agreed []Witness `json:"agreed"`
	// Differs is the conflicting report. Its replica may also be in Agreed, if replaying the round after a restart
	// produced a different root.
	Differs Witness `json:"differs"`
}

// String describes the disagreement in one sentence.
func (d *Disagreement) String() string {
	var names []string
	for _, w := range d.Agreed {
		names = append(names, w.Replica)
	}
	return fmt.Sprintf("round %d: %s had root %s, %s has root %s",
		d.Round, strings.Join(names, ", "), d.Agreed[0].Root, d.Differs.Replica, d.Differs.Root)
}

// NewAgreement returns an Agreement with no reports.
//
// Preconditions: there are 1 to history.MaxReplicas replicas.
func NewAgreement(c AgreementConfig) *Agreement {
	if len(c.Replicas) < 1 || len(c.Replicas) > history.MaxReplicas {
		panic(fmt.Sprintf("chaos: agreement of %d replicas, 1 to %d are possible", len(c.Replicas),
			history.MaxReplicas))
	}
	return &Agreement{replicas: c.Replicas,
		roots: check.NewRootTable(check.RootTableConfig[struct{}]{Replicas: len(c.Replicas), From: uint64(c.From), Window: uint64(max(c.Window, 0))})}
}

// Report records a replica's root after a round, and returns the disagreement that this reveals, or nil. After the
// first disagreement it ignores reports and keeps returning that disagreement.
//
// Preconditions: the round is at least 1.
func (a *Agreement) Report(replica int, att fsm.Attestation) *Disagreement {
	if a.found != nil {
		return a.found
	}
	if att.Round < 1 {
		panic("chaos: a root was reported for round 0")
	}
	if !a.roots.Report(replica, uint64(att.Round), att.Root) {
		a.found = a.disagreement(replica, att)
	}
	return a.found
}

// Skip records that a replica resumed from a checkpoint and will not report the rounds first to last. Rounds that it
// already reported are unaffected.
func (a *Agreement) Skip(replica int, first, last fsm.RoundNumber) {
	if a.found == nil {
		a.roots.Skip(replica, uint64(first), uint64(last))
	}
}

// disagreement describes a report that differs from the earlier reports for its round.
func (a *Agreement) disagreement(replica int, att fsm.Attestation) *Disagreement {
	r := a.roots.At(uint64(att.Round))
	d := &Disagreement{Round: att.Round, Differs: Witness{Replica: a.replicas[replica], Root: Root(att.Root)}}
	for i, name := range a.replicas {
		if r.SeenBy(i) {
			d.Agreed = append(d.Agreed, Witness{Replica: name, Root: Root(r.Root)})
		}
	}
	return d
}

// Newest returns the newest round that was reported or skipped. Before the first report, the result is at most
// AgreementConfig.From.
func (a *Agreement) Newest() fsm.RoundNumber { return fsm.RoundNumber(a.roots.Newest()) }

// newestAgreed returns the newest round after known, and up to last, for which every replica has reported the same
// root. It returns known if there is none. Rounds from a disagreement on do not count.
func (a *Agreement) newestAgreed(known fsm.Attestation, last fsm.RoundNumber) fsm.Attestation {
	if a.found != nil {
		if last = min(last, a.found.Round-1); known.Round > last {
			known = fsm.Attestation{}
		}
	}
	for round := last; round > known.Round; round-- {
		r, all := a.roots.At(uint64(round)), true
		for i := range a.replicas {
			all = all && r.SeenBy(i)
		}
		if all {
			return fsm.Attestation{Round: round, Root: r.Root}
		}
	}
	return known
}

// Disagreement returns the first disagreement, or nil.
func (a *Agreement) Disagreement() *Disagreement { return a.found }

// AgreementCounts is a summary of what was compared so far.
type AgreementCounts struct {
	// Rounds is the number of reported rounds after AgreementConfig.From.
	Rounds uint64 `json:"rounds"`
	// Witnessed[k] is the number of rounds that exactly k replicas reported. Only rounds with k >= 2 were compared.
	Witnessed []uint64 `json:"witnessed"`
	// Replicas holds the counts of each replica, in the order of AgreementConfig.Replicas.
	Replicas []ReplicaCounts `json:"replicas"`
}

// Compared returns the number of rounds for which at least two replicas reported equal roots.
func (c AgreementCounts) Compared() uint64 {
	return check.RootCounts{Witnessed: c.Witnessed}.Compared()
}

// Unproven returns the number of rounds that fewer than two replicas reported.
func (c AgreementCounts) Unproven() uint64 { return c.Rounds - c.Compared() }

// Missing returns the number of rounds that a replica neither reported nor skipped.
func (c AgreementCounts) Missing(replica int) uint64 {
	return c.Rounds - c.Replicas[replica].Reported - c.Replicas[replica].Skipped
}

// Counts summarises the reports so far. The caller owns the result.
func (a *Agreement) Counts() AgreementCounts { return a.countsUpTo(a.Newest()) }

// countsUpTo is Counts without the rounds after last.
func (a *Agreement) countsUpTo(last fsm.RoundNumber) AgreementCounts {
	counts := a.roots.Counts(uint64(last))
	c := AgreementCounts{Rounds: counts.Rounds, Witnessed: counts.Witnessed}
	for _, r := range counts.Replicas {
		c.Replicas = append(c.Replicas, ReplicaCounts(r))
	}
	return c
}

package check

import (
	"fmt"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/goprogram/module/callresult"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// Verdict is the result of a run: its judgement, findings and totals.
type Verdict struct {
	//lint:ignore U1000 package wording calls its promoted method
	wordings

	Judgement verdict.Verdict `json:"judgement"`
	// Sentence states the judgement and its reasons.
	Sentence string `json:"sentence"`
	// Outside is set if Judgement is based on an observation that is not in the history. Checking the history again
	// then keeps that judgement, unless it finds a violation.
	Outside bool `json:"outside,omitempty"`
	// Untested is set if the run is Undecided only because it tested too little: no fault had an effect, all generated
	// updates returned errors, or the user's command succeeded without enough answered calls under faults. Other runs
	// of a Batch can make up for that.
	Untested bool `json:"untested,omitempty"`
	// Leading is the checker whose violation was found first; "" without one.
	Leading string `json:"leading,omitempty"`
	// Findings holds the result of each checker, in the order of Names, followed by those of Command, Test and Replies
	// if the run has them.
	Findings []Finding `json:"findings"`
	// Marks counts the rare paths that were reached.
	Marks map[history.MarkName]uint64 `json:"marks"`
	// Faults records how often each fault had an effect, in the order in which the faults began.
	Faults []FaultCount `json:"faults"`
	Totals Totals       `json:"totals"`
	// Calls counts the outcomes of each method's calls.
	Calls []CallCount `json:"calls,omitempty"`
	// Successes counts the successful calls of each of the user's methods.
	Successes Successes `json:"successes,omitempty"`
	// Warnings name methods that never succeeded, stopped replying, reached a limit or held up rounds. They do not
	// change the Judgement.
	Warnings []string `json:"warnings,omitempty"`
	// Certain is the point after which the violation was unavoidable, or nil if it was not searched for.
	Certain *Certain `json:"certain,omitempty"`
}

// wordings has the parts of a verdict's sentence, warnings and reasons, from which the commands render them.
type wordings = wording.Book

// FaultCount records how often one fault of the plan had an effect.
type FaultCount struct {
	Fault uint32 `json:"fault"`
	Text  string `json:"text"`
	// Begun and Over report whether the fault began and ended. A fault may not be over if the run stopped early.
	Begun bool `json:"begun"`
	Over  bool `json:"over"`
	// Struck is the number of messages or operations that the fault affected.
	Struck uint64 `json:"struck"`
}

// Totals are sums over a run.
type Totals struct {
	Events   uint64        `json:"events"`
	Rounds   uint64        `json:"rounds"`
	OK       uint64        `json:"ok"`
	Refused  uint64        `json:"refused"`
	Unknown  uint64        `json:"unknown"`
	Duration time.Duration `json:"duration_ns"`
}

// State is the outcome of one checker.
type State string

// The outcomes of a checker.
const (
	// Held: the checker found no violation.
	Held State = "held"
	// Broken: a violation was found.
	Broken State = "violated"
	// Open: the checker could not decide, so the run is at best undecided.
	Open State = "undecided"
	// Unseen: the history has none of the events that this checker examines. If the checker is required, the run is at
	// best undecided.
	Unseen State = "unseen"
	// Excused: a violation was found, but the plan allows it.
	Excused State = "excused"
)

// Finding is one checker's result.
type Finding struct {
	Checker string `json:"checker"`
	State   State  `json:"state"`
	// Checked counts the items that were checked, and Of names them, as in "rounds compared".
	Checked uint64 `json:"checked"`
	Of      string `json:"of"`
	// Outside reports that the finding cannot be reproduced from the history: it came from replaying the log, or from
	// the exit of the process that ran the cluster.
	Outside bool `json:"outside,omitempty"`
	// Reason explains the checker's result. It is usually empty if the check held.
	Reason    string     `json:"reason,omitempty"`
	Violation *Violation `json:"violation,omitempty"`
}

// Violation describes a broken invariant, with the evidence for it.
type Violation struct {
	Checker string `json:"checker"`
	// Sentence says what is wrong, with all numbers.
	Sentence string        `json:"sentence"`
	At       time.Duration `json:"at_ns"`
	Nodes    []int         `json:"nodes,omitempty"`
	Term     uint64        `json:"term,omitempty"`
	Index    uint64        `json:"index,omitempty"`
	Round    uint64        `json:"round,omitempty"`
	// Roots lists the conflicting roots for Round, each with its source.
	Roots []Witness `json:"roots,omitempty"`
	// Calls lists the client calls (history.Event.Op) that the violation concerns.
	Calls []uint64 `json:"calls,omitempty"`
	// Evidence holds the events that contradict each other, and Before the faults and changes that preceded them.
	Evidence []history.Event `json:"evidence,omitempty"`
	Before   []history.Event `json:"before,omitempty"`
	// Where holds the result of a search for the cause, as lines: round, message, canister, page and the bytes on both
	// sides. Searched is the wall time of the search, or 0 if there was none. The runner fills in both.
	Where    []string      `json:"where,omitempty"`
	Searched time.Duration `json:"searched_ns,omitempty"`
}

// Witness is a root and the source that reported it.
type Witness struct {
	Who  string        `json:"who"`
	Root pagetrie.Hash `json:"-"`
	// Text is Root in hexadecimal.
	Text string `json:"root"`
}

func witness(who string, root pagetrie.Hash) Witness {
	return Witness{Who: who, Root: root, Text: root.String()}
}

// String describes the violation in one line.
func (v *Violation) String() string {
	return fmt.Sprintf("%s at %s: %s", v.Checker, history.Clock(v.At), v.Sentence)
}

// text returns v.Sentence with its parts.
func (v *Violation) text() wording.Text {
	for _, e := range v.Evidence {
		if e.Kind == history.Judged {
			return wording.Within(v.Sentence, wording.Property(e.Text))
		}
	}
	return wording.Verbatim(v.Sentence)
}

// Failed returns the verdict for a run whose harness failed. If the installation of a Go program has reached a function
// that is missing on wasip1, the run is undecided instead.
func Failed(err error) Verdict {
	if missing := callresult.Missing(fmt.Sprint(err)); missing != "" {
		return Unfinished(missing)
	}

	v := Verdict{Judgement: verdict.HarnessError}
	v.Sentence = wording.Record(&v, wording.Format("HARNESS ERROR: %v. Nothing is known about the cluster.", err))
	return v
}

// Unfinished returns the verdict for a run that ended before there was anything to check. why says when it ended.
func Unfinished(why string) Verdict {
	return Verdict{Judgement: verdict.Undecided,
		Sentence: fmt.Sprintf("UNDECIDED: %s. Nothing is known about the cluster.", why)}
}

// broken returns a violation revealed by the event e.
func broken(e *history.Event, format string, args ...any) *Violation {
	v := &Violation{Sentence: fmt.Sprintf(format, args...), At: e.At, Term: e.Term, Index: e.Index, Round: e.Round,
		Evidence: []history.Event{*e}}
	if e.Node != 0 {
		v.Nodes = []int{int(e.Node)}
	}
	if e.Op != 0 {
		v.Calls = []uint64{e.Op}
	}
	return v
}

// against adds to v's evidence an earlier event e that the violating event contradicts, and returns v.
func (v *Violation) against(e history.Event) *Violation {
	v.Evidence = append([]history.Event{e}, v.Evidence...)
	if e.Node != 0 && (len(v.Nodes) == 0 || v.Nodes[0] != int(e.Node)) {
		v.Nodes = append([]int{int(e.Node)}, v.Nodes...)
	}
	if e.Op != 0 && (len(v.Calls) == 0 || v.Calls[0] != e.Op) {
		v.Calls = append([]uint64{e.Op}, v.Calls...)
	}
	return v
}

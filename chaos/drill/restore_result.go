package drill

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/goterms"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/callprint"
	"github.com/lockstep-raft/lockstep/goprogram/module/callresult"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/recovery/storedstate"
)

// RestoreResult is the outcome of Restore. Fields of phases that were not reached are zero.
type RestoreResult struct {
	Result
	// Source is the backup file or folder, and Started the start of the drill.
	Source  string    `json:"source"`
	Started time.Time `json:"started"`
	// Round is the newest round of the backup, Root the root after that round, and Time the round's timestamp. Age is
	// Started minus Time, or minus Archived if that is set.
	Round uint64        `json:"round,omitempty"`
	Root  string        `json:"root,omitempty"`
	Time  time.Time     `json:"time,omitzero"`
	Age   time.Duration `json:"age_ns,omitempty"`
	// Archived is the time up to which an archive has all acknowledged calls. It advances while the archive's writer
	// runs, even if the cluster is idle.
	Archived time.Time `json:"archived,omitzero"`
	// Bytes is the size of the state on one replica's disk.
	Bytes     uint64             `json:"bytes,omitempty"`
	Canisters []RestoredCanister `json:"canisters,omitempty"`
	// Notes describe the parts of the source folder that were not restored, and what the drill could not check.
	Notes []string `json:"notes,omitempty"`
	// Nodes is the number of restored replicas.
	Nodes int `json:"nodes,omitempty"`
	// FirstAnswer is the time from Started until the cluster answered a message. FullRedundancy is the time until
	// every replica was a voter and had applied a new write, with equal roots.
	FirstAnswer    time.Duration `json:"first_answer_ns,omitempty"`
	FullRedundancy time.Duration `json:"full_redundancy_ns,omitempty"`
	// MaxAge and MaxTime are those of the RestoreConfig.
	MaxAge  time.Duration `json:"max_age_ns,omitempty"`
	MaxTime time.Duration `json:"max_time_ns,omitempty"`
	Phases  []Phase       `json:"phases"`
	// Answers holds the outcomes of the first 100 messages. Result.Calls counts the outcomes of all messages.
	Answers []Answer `json:"answers,omitempty"`
	// RepliesCompared counts the query replies that were fetched from further replicas and found equal to the first
	// reply.
	RepliesCompared int `json:"replies_compared"`

	terms goterms.Terms
	// goReplies has the replies of Go packages in Go's terms, by their index in Answers.
	goReplies map[int]string
}

// Phase is one step of Restore. Done is false if the step failed, which ends the drill.
type Phase struct {
	Name    string        `json:"name"`
	Elapsed time.Duration `json:"elapsed_ns"`
	Done    bool          `json:"done"`
}

// RestoredCanister describes a canister in the backup: its name, its module's hash and its lifecycle state.
type RestoredCanister struct {
	Name   string `json:"name"`
	Module string `json:"module"`
	State  string `json:"state"`
}

// Answer is the outcome of one message. Text is the start of the reply, or the reason why there is none.
type Answer struct {
	Method string `json:"method"`
	Query  bool   `json:"query,omitempty"`
	Ended  string `json:"ended"`
	Text   string `json:"text"`
}

const (
	keptAnswers = 100
	answerRunes = 200
	// clockSlack is how far the source's time may be ahead of this machine's clock.
	clockSlack = time.Minute
	// writerSilence is the age at which an archive gets a warning, unless the user has set a limit.
	writerSilence = time.Minute
	deadWriter    = "its writer has stopped, or cannot reach a leader"
)

func (r *RestoreResult) describe(s *storedstate.State) {
	r.Round, r.Root, r.Time = s.Round, s.Root.String(), s.Time
	if s.Round > 0 { // a state gets its time from its rounds
		r.Age = r.Started.Sub(s.Time)
	}
	if !s.Archived.IsZero() {
		r.Archived = s.Archived.UTC()
		// A running writer adds to the archive while it is read, which is no sign of a wrong clock.
		r.Age = min(max(r.Started.Sub(s.Archived), 0), time.Since(s.Archived))
	}

	r.Bytes, r.Notes = s.Bytes, s.Notes
	if r.MaxAge == 0 && !r.Archived.IsZero() && r.Age > writerSilence {
		r.Notes = append(r.Notes, fmt.Sprintf("the archive ended %s ago: %s", Span(r.Age), deadWriter))
	}
	if s.Position != nil && !s.Position.IsVerified {
		r.Notes = append(r.Notes, "the restored root is unverified: no record of the cluster confirms it")
	}
	for _, c := range s.Contents.Canisters {
		r.Canisters = append(r.Canisters, RestoredCanister{c.Name, c.Module.String(), c.Life.String()})
	}
}

func (r *RestoreResult) keep(m *workload.Message, a Answer) {
	if len(r.Answers) == keptAnswers {
		return
	}
	if a.Method, a.Query = m.Title(), m.Query; utf8.RuneCountInString(a.Text) > answerRunes {
		a.Text = fmt.Sprintf("%.*s…", answerRunes, a.Text)
	}
	r.Answers = append(r.Answers, a)
}

// ShownAnswers returns Answers as the page shows them: those of a Go package have its own names and plain values.
func (r *RestoreResult) ShownAnswers() []Answer {
	shown := slices.Clone(r.Answers)
	for i := range shown {
		a := &shown[i]
		a.Method = r.terms.Render(wording.Method(a.Method))
		a.Text = cmp.Or(r.goReplies[i], r.terms.Render(wording.Outcome(a.Ended, a.Text)))
	}
	return shown
}

// keepGoReply keeps the reply for the next element of Answers, if it is a Go package's.
func (x *restoration) keepGoReply(m *workload.Message, response *node.Response) {
	i := slices.IndexFunc(x.calls.modules, func(module workload.Module) bool { return module.Name == m.Canister })
	isGoReply := i >= 0 && x.calls.modules[i].IsGoPackage() && response.Status == fsm.StatusReplied
	if !isGoReply || len(x.out.Answers) >= keptAnswers {
		return
	}

	module := &x.calls.modules[i]
	text := callprint.New(module.Wasm, module.Interface).Reply(m.Method, response.Reply)
	if callresult.Of(response.Status.String(), response.Reply, nil) == callresult.ErrorReply {
		text = "error: " + text
	}
	x.out.goReplies[len(x.out.Answers)] = text
}

// replyText returns a reply on one line: as Candid, as text or in hexadecimal. Without a reply it returns reason.
func (x *restoration) replyText(m *workload.Message, response *node.Response, reason string) string {
	text := reason
	if response.Status == fsm.StatusReplied {
		text = response.ReplyText
		if decoded, err := x.decode(m, response.Reply); err == nil {
			text = decoded
		} else if text == "" && len(response.Reply) > 0 {
			text = fmt.Sprintf("0x%x", response.Reply[:min(len(response.Reply), answerRunes)])
		}
	}
	return strings.Join(strings.Fields(text), " ")
}

func (x *restoration) decode(m *workload.Message, reply []byte) (string, error) {
	var names map[uint32]string
	i := slices.IndexFunc(x.calls.modules, func(module workload.Module) bool { return module.Name == m.Canister })
	if i >= 0 && x.calls.modules[i].Interface != nil {
		names = x.calls.modules[i].Interface.Names()
	}
	return candid.Decode(reply, names)
}

// missedBounds returns a sentence for each of the limits MaxAge and MaxTime that the restore did not meet.
func (r *RestoreResult) missedBounds() (reasons []string) {
	switch {
	case r.MaxAge > 0 && r.Age > r.MaxAge && !r.Archived.IsZero():
		reasons = append(reasons, fmt.Sprintf("the archive is %s old, over the limit of %s: %s", Span(r.Age),
			Span(r.MaxAge), deadWriter))
	case r.MaxAge > 0 && r.Age > r.MaxAge:
		reasons = append(reasons, fmt.Sprintf("the state is %s old, over the limit of %s", Span(r.Age), Span(r.MaxAge)))
	case r.MaxAge > 0 && r.Age < -clockSlack:
		reasons = append(reasons, fmt.Sprintf("the age is unknown: the state's time is %s ahead of this machine's clock",
			Span(-r.Age)))
	}
	if r.MaxTime > 0 && r.FullRedundancy > r.MaxTime {
		reasons = append(reasons, fmt.Sprintf("full redundancy took %s, over the limit of %s", Span(r.FullRedundancy),
			Span(r.MaxTime)))
	}
	return reasons
}

// object turns the result into a violation if reasons is not empty.
func (r *RestoreResult) object(reasons []string) {
	if len(reasons) > 0 {
		r.end(verdict.Violation, wording.Within("it restores, but "+strings.Join(reasons, "; "), unanswered(&r.Result)))
	}
}

// Sentence returns the verdict in words.
func (r *RestoreResult) Sentence() string {
	if r.Verdict != verdict.Passed {
		return r.Reason
	}
	subject := "its state"
	if !r.Archived.IsZero() {
		subject = "the archive"
	}
	return fmt.Sprintf("%s restores: first answer after %s, full redundancy after %s; %s is %s",
		r.Source, Span(r.FirstAnswer), Span(r.FullRedundancy), subject, r.AgeText())
}

// AgeText returns the backup's age in words, such as "3h 5m old".
func (r *RestoreResult) AgeText() string {
	if r.Age < -clockSlack {
		return Span(-r.Age) + " ahead of this machine's clock"
	}
	return Span(max(r.Age, 0)) + " old"
}

// Span formats a duration with at most two units, such as "2d 3h" or "1.5s".
func Span(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d >= day:
		return fmt.Sprintf("%dd %dh", d/day, d%day/time.Hour)
	case d >= time.Hour:
		return fmt.Sprintf("%dh %dm", d/time.Hour, d%time.Hour/time.Minute)
	case d >= time.Minute:
		return fmt.Sprintf("%dm %ds", d/time.Minute, d%time.Minute/time.Second)
	case d >= time.Second:
		return fmt.Sprintf("%.1fs", d.Seconds())
	}
	return fmt.Sprintf("%dms", d.Milliseconds())
}

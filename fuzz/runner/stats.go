package runner

import (
	"cmp"
	"regexp"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/callresult"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
	"github.com/lockstep-raft/lockstep/internal/ic/rejects"
)

// Counts holds the outcomes of the calls of a method, the checks of a property or the upgrades of a canister.
type Counts struct {
	// Calls is the number of calls that have completed.
	Calls uint64 `json:"calls"`
	// Succeeded counts the calls that were not refused or rejected, did not trap, and did not reply with an Err variant
	// or another refusal (see refusals).
	Succeeded uint64 `json:"succeeded"`
	// Served is the number of times that the method replied to a call from another canister without an error.
	Served uint64 `json:"served,omitempty"`
	// Unknown is the number of checks of a property that got no answer.
	Unknown uint64 `json:"unknown,omitempty"`
	// Why is the reason of one call that did not succeed.
	Why string `json:"why,omitempty"`

	// guessedRefusals counts the calls whose reply looked like a refusal (see refusals). They may have succeeded.
	guessedRefusals uint64
	// errors counts the failed calls by the kind of their error.
	errors errorTallies
	// refusalPaths records how far the failed calls before the first success have got (obstacle.go).
	refusalPaths refusalPaths
	// bypassed is the part of Unknown that this runner has left out after slow states (slow.go).
	bypassed uint64
	// unanswered is set if the last check of a property got no answer.
	unanswered bool
	// unsetField is the path of a nil field that has made a call panic (see Runner.UnsetField), or "".
	unsetField string
	// slow is set if a check of the property has run out of fuel, or was cut short.
	slow bool
	// outOfTime is set if the clock has ended before the timers could make the property true.
	outOfTime bool
	// decoded is set if bytes that Lockstep has not encoded have turned out to be a command (decoded.go).
	decoded bool
	// compared is set if the answer of a query, or all fields, were compared across an upgrade.
	compared bool

	// branchesRecorded is set if the branches of a raft.FSM's entries were observed (entries.go).
	branchesRecorded bool
	// formSucceeded is set for a branch of Apply in which an entry of an inferred form has succeeded.
	formSucceeded bool
	// excusedPanics counts the panics that gave no warning, because their entries were probably invalid.
	excusedPanics uint64
	// reportedPanics counts the other panics of an update, except those that a directive accepts.
	reportedPanics uint64

	// notCompared gives the reasons why fields were left out of the comparison across an upgrade, for the first upgrade
	// that had any.
	notCompared string
	// inHook names the first field that an upgrade has changed inside a hook, or is "".
	inHook string
}

// Passed returns the number of calls that may have succeeded: an insertion can reply false or null for a new key.
func (c *Counts) Passed() uint64 { return c.Succeeded + c.guessedRefusals }

func (c *Counts) add(other *Counts) {
	c.Calls, c.Succeeded = c.Calls+other.Calls, c.Succeeded+other.Succeeded
	c.Served += other.Served
	c.Unknown += other.Unknown
	c.guessedRefusals += other.guessedRefusals
	c.slow, c.compared = c.slow || other.slow, c.compared || other.compared
	c.outOfTime = c.outOfTime || other.outOfTime
	c.unsetField = cmp.Or(c.unsetField, other.unsetField)
	c.decoded = c.decoded || other.decoded
	c.branchesRecorded = c.branchesRecorded || other.branchesRecorded
	c.formSucceeded = c.formSucceeded || other.formSucceeded
	c.excusedPanics += other.excusedPanics
	c.reportedPanics += other.reportedPanics
	c.notCompared = cmp.Or(c.notCompared, other.notCompared)
	c.inHook = cmp.Or(c.inHook, other.inHook)
	c.Why = cmp.Or(c.Why, other.Why)
	c.refusalPaths.merge(&other.refusalPaths)
	for _, e := range other.errors {
		c.errors.add([]byte(e.kind), &e.first, e.calls, e.varies)
	}
}

// Stats counts what a runner has done.
type Stats struct {
	// Centers holds the counts of each cost center (see budget).
	Centers []Counts
	// faults counts the injected faults by kind.
	faults map[sequence.Fault]uint64
	// Passed is the sum of Counts.Passed over all users' calls.
	Passed   uint64
	refusals refusals
	// rejected is set while the result of an entry is being counted, if the raft.FSM has rejected that entry without an
	// error.
	rejected bool
	// maskedTexts caches the results of Masked.
	maskedTexts map[string]string
	// Messages caches decoded arguments and replies.
	Messages value.Cache
	// parts holds the parts of the reply that is being counted.
	parts []candid.Part
	// kind is the buffer for the result of errorKind.
	kind []byte
	// missingFunction says which function that wasip1 lacks was reached first (see callresult.Missing), or is "".
	missingFunction string
	// LastPath, if not nil, returns the path of the call that has just ended, or the zero Path if that is not known.
	LastPath func() Path
	// onRefusal, if not nil, receives each result that is no success.
	onRefusal func(center int, r *fsm.Result)
}

func NewStats(t *Target) *Stats {
	return &Stats{Centers: make([]Counts, t.Centers), faults: map[sequence.Fault]uint64{},
		maskedTexts: map[string]string{}, Messages: value.Cache{}, refusals: newRefusals(t.Apps)}
}

func (s *Stats) Add(other *Stats) {
	for i := range s.Centers {
		s.Centers[i].add(&other.Centers[i])
	}
	for f, n := range other.faults {
		s.faults[f] += n
	}
	s.missingFunction = cmp.Or(s.missingFunction, other.missingFunction)
}

// variableParts matches the parts of an error's text that vary with the arguments: principals, quoted strings and
// numbers.
var variableParts = regexp.MustCompile(`[a-z0-9]{5}(-[a-z0-9]{1,5})+|"[^"]*"|[0-9][0-9_]*`)

// sourceLine matches a position in the source, which is all that tells one failed assertion from another.
var sourceLine = regexp.MustCompile(`\.(mo|rs|go|c|ts):[0-9]+`)

// kindBytes is the length of the prefix of a masked text that identifies its kind.
const kindBytes = 120

// Masked returns the kind of a trap's or an error's text: its beginning with # in place of the variableParts, and the
// first source line that it names.
func (s *Stats) Masked(text string) string {
	if len(text) > value.MaxMessageBytes {
		text = strings.Clone(text[:value.MaxMessageBytes])
	}
	kind, known := s.maskedTexts[text]
	if !known {
		brief := rejects.Brief(text)
		kind = variableParts.ReplaceAllString(brief, "#")
		kind = kind[:min(len(kind), kindBytes)] + sourceLine.FindString(brief)
		if len(s.maskedTexts) >= 256 {
			clear(s.maskedTexts)
		}
		s.maskedTexts[text] = kind
	}
	return kind
}

func (s *Stats) countFaults(applied *sequence.Step) {
	sequence.FaultsOf(applied, func(f sequence.Fault) { s.faults[f]++ })
}

// recordResult counts the result of a user's call or of an upgrade, unless it is still pending.
func (s *Stats) recordResult(center int, r *fsm.Result) {
	if r.Status == fsm.StatusPending {
		return
	}

	c := &s.Centers[center]
	passed, succeeded := c.Passed(), c.Succeeded
	s.tally(center, r)
	s.Passed += c.Passed() - passed
	if s.onRefusal != nil && c.Succeeded == succeeded {
		s.onRefusal(center, r)
	}
}

// tally adds a result to the counts of one cost center.
func (s *Stats) tally(center int, r *fsm.Result) {
	c := &s.Centers[center]
	c.Calls++
	s.parts = s.Messages.Decode(r.Reply).Parts
	if len(r.Reply) > value.MaxMessageBytes && !s.refusals.queries[center] {
		// The reply is too long for the cache, but it may be an error.
		if parts, err := candid.Parts(nil, r.Reply); err == nil {
			s.parts = parts
		}
	}

	why := "replied with Err"
	switch class := callresult.Of(r.Status.String(), r.Reply, s.parts); {
	case class == callresult.Failed:
		why = r.Status.String() + ": " + r.Text
		s.missingFunction = cmp.Or(s.missingFunction, callresult.Missing(r.Text))
	case class == callresult.ErrorReply:
	case s.rejected || s.refusals.match(center, r.Reply, s.parts):
		why = "replied with a refusal"
		c.guessedRefusals++
	default:
		c.Succeeded++
		return
	}
	c.Why = cmp.Or(c.Why, why)

	kind := s.errorKind(r)
	c.errors.add(kind, r, 1, false)

	// Paths matter only for a method that never succeeds.
	if s.LastPath != nil && c.Succeeded == 0 {
		c.refusalPaths.add(s.LastPath(), kind, r)
	}
}

func (s *Stats) upgraded(a *App, r *fsm.Result) { s.recordResult(a.upgradeCenter, r) }

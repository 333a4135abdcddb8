package fsmcheck

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
)

// jsonTypeError matches a json.UnmarshalTypeError without the machine's words around it, which may quote the state.
var jsonTypeError = regexp.MustCompile(`json: cannot unmarshal .*? of type \S+`)

// mayBeDueToGuess is policy.GuessedPayload.
func (c *comparison) mayBeDueToGuess(f *finding) bool {
	if c.program.KeepsGuess == nil || !command.IsTypeMismatch(f.failure.Text) {
		return false
	}
	if c.check.Plan != nil { // if a guess is the cause, the fault's controls fail too
		return false
	}

	// A saved violation must fail until it is fixed. The file of an overtaken entry names no problem.
	if c.job.isSaved && f.problem() == cmp.Or(c.job.problem, fsmlog.Traps) {
		return false
	}

	isGuess := func(e entry) bool { return c.inputs.IsGenerated(e) && c.program.KeepsGuess(e.Data) }
	if f.failure.IsAtEntry() {
		end := min(f.failure.At+max(1, len(f.failure.Entries)), len(c.script.Entries))
		return slices.ContainsFunc(c.script.Entries[:end], isGuess)
	}

	// The base run has the same payloads, and lacks only a snapshot before the first command.
	if c.check.Has(policy.NeedsBarrier) && c.other != nil && f.failure == c.other.failure {
		return false
	}

	others := slices.DeleteFunc(slices.Clone(c.script.Entries), isGuess)
	return len(others) < len(c.script.Entries) && !c.failsRoundTrip(others, f)
}

// failsRoundTrip reports whether saving or restoring the state after some entries has the failure of f.
func (c *comparison) failsRoundTrip(entries []entry, f *finding) bool {
	if c.isAbandoned() {
		return false
	}

	// Unlike a check, this also tries the empty state: every command may have a guessed payload.
	s := script{Entries: entries}
	ops := slices.Concat(check.Ops{session.Open{}}, s.Apply(0, len(entries)),
		check.Ops{session.Snapshot{}, session.Open{}, session.Restore{}, session.FinalSnapshot{}})
	again := c.execute(settings{mayBeInvalid: true}, ops...).failure
	if c.clearAbandoned() || again == nil {
		return false
	}

	// The empty state lacks every key, as a guessed payload may, and can have placeholders of other types. The check of
	// empty snapshots judges whether the server can save it.
	lacksKey := strings.Contains(again.Text, " is nil, not ")
	isOtherError := jsonTypeError.FindString(again.Text) != jsonTypeError.FindString(f.failure.Text)
	if s.Commands() == 0 && (lacksKey || isOtherError) {
		return false
	}
	return again.Op == f.failure.Op && again.Response.Stack == f.failure.Response.Stack &&
		command.IsTypeMismatch(again.Text)
}

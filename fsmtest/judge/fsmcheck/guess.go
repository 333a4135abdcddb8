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

// If a command has a payload whose type the source does not show, the generator guesses that type. A machine may store
// the payload, and fail later on a type assertion or in a decoder, although its server never sends such a type. This
// file decides whether a failure may have that cause, in which case it usually only warns.

// jsonTypeError matches the text of a json.UnmarshalTypeError. It leaves out the machine's own words around it, which
// may quote the state.
var jsonTypeError = regexp.MustCompile(`json: cannot unmarshal .*? of type \S+`)

// mayBeDueToGuess reports whether the failure f is a type mismatch that a guessed payload may have caused.
func (c *comparison) mayBeDueToGuess(f *finding) bool {
	if c.program.KeepsGuess == nil || !command.IsTypeMismatch(f.failure.Text) {
		return false
	}
	if c.check.Plan != nil { // if a guess is the cause, the control runs without the fault fail too
		return false
	}

	// A saved violation must fail until it is fixed. The file of an overtaken entry names no problem, so Traps is the
	// default.
	if c.job.isSaved && f.problem() == cmp.Or(c.job.problem, fsmlog.Traps) {
		return false
	}

	isGuess := func(e entry) bool { return c.inputs.IsGenerated(e) && c.program.KeepsGuess(e.Data) }
	if f.failure.IsAtEntry() {
		end := min(f.failure.At+max(1, len(f.failure.Entries)), len(c.script.Entries))
		return slices.ContainsFunc(c.script.Entries[:end], isGuess)
	}

	// The base run has worked with the same payloads. It lacks only the snapshot before the first command, so that is
	// the cause.
	if c.check.Has(policy.NeedsBarrier) && c.other != nil && f.failure == c.other.failure {
		return false
	}

	// A snapshot or Restore has failed. The guesses may be to blame only if the failure vanishes without them.
	others := slices.DeleteFunc(slices.Clone(c.script.Entries), isGuess)
	return len(others) < len(c.script.Entries) && !c.failsRoundTrip(others, f)
}

// failsRoundTrip reports whether saving or restoring the state after some entries fails in the same way as f.
func (c *comparison) failsRoundTrip(entries []entry, f *finding) bool {
	if c.isAbandoned() {
		return false
	}

	// Unlike a check, this also takes a snapshot of the empty state, since every command may have had a guessed
	// payload.
	s := script{Entries: entries}
	ops := slices.Concat(check.Ops{session.Open{}}, s.Apply(0, len(entries)),
		check.Ops{session.Snapshot{}, session.Open{}, session.Restore{}, session.FinalSnapshot{}})
	again := c.execute(settings{mayBeInvalid: true}, ops...).failure
	if c.clearAbandoned() || again == nil {
		return false
	}

	// The empty state may fail for reasons of its own: it lacks every key, as a guessed payload may, and can have
	// placeholders of other types. That is left to the check of empty snapshots.
	lacksKey := strings.Contains(again.Text, " is nil, not ")
	isOtherError := jsonTypeError.FindString(again.Text) != jsonTypeError.FindString(f.failure.Text)
	if s.Commands() == 0 && (lacksKey || isOtherError) {
		return false
	}
	return again.Op == f.failure.Op && again.Response.Stack == f.failure.Response.Stack &&
		command.IsTypeMismatch(again.Text)
}

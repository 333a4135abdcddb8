package twin

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// This file looks into a difference to choose the advice that its story ends with.

// onlyReads reports whether the method of the last call in r has changed no field and no package variable in any of its
// calls. Only then may the user be advised to mark it as a query, since no twin would check its writes any more.
func (c *Checker) onlyReads(r *run) (bool, error) {
	method := r.calls[len(r.calls)-1].export
	for i := range r.calls {
		k := &r.calls[i]
		if k.export != method {
			continue
		}

		// Writes cannot be ruled out if fields are unreadable, or if a panic has discarded them.
		if c.initialState == nil || k.result.Status == fsm.StatusTrapped {
			return false, nil
		}

		fields, err := c.diffAll(r.before(i), &k.outcome)
		if len(fields.List) > 0 || fields.Incomplete != "" || err != nil {
			return false, err
		}
		variables, err := c.compareVariables(r.before(i), &k.outcome, gostate.TwinOptions{})
		if len(variables) > 0 || err != nil {
			return false, err
		}
	}
	return true, nil
}

// lostLocalFields returns the differences in //lockstep:local fields directly after the Restore of d, except those in
// d.fields. The checks ignore such fields, but they may explain why a reply or a later field differs.
func (c *Checker) lostLocalFields(d *difference) ([]gostate.Change, error) {
	if len(c.Local) == 0 {
		return nil, nil
	}
	found, err := c.diffAll(&d.run.calls[d.trial.save].outcome, d.restored)

	isLocal := func(field string) bool {
		return slices.ContainsFunc(c.Local, func(l metadata.Field) bool { return l.Name == topField(field) })
	}
	return slices.DeleteFunc(found.List, func(change gostate.Change) bool {
		return slices.Contains(d.fields, change) || !slices.ContainsFunc(strings.Split(change.Field, "."), isLocal)
	}), err
}

// localReplyAdvice says what to do about a call whose reply may show a local field.
func (c *Checker) localReplyAdvice(k *call) string {
	advice := fmt.Sprintf("//lockstep:local excuses a field, but no reply. If %s reads one, save or rebuild that field",
		c.goName(k.export))
	if k.query {
		return advice + "; or, if it only describes this replica, write //lockstep:ignore above the method."
	}
	return advice + "."
}

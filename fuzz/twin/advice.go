package twin

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// onlyReads reports whether no call in r of its last method has changed anything. A method that writes must not be
// marked as a query, since no twin would check it any more.
func (c *Checker) onlyReads(r *run) (bool, error) {
	method := r.calls[len(r.calls)-1].export
	for i := range r.calls {
		k := &r.calls[i]
		if k.export != method {
			continue
		}
		if c.initialState == nil || k.result.Status == fsm.StatusTrapped { // a panic discards what the call has written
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

// lostLocalFields returns the differences in local fields after the Restore that has changed a reply.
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

package dryrun

import (
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/node/preflight"
)

// tryUpdates looks for updates that panic because an added field is zero in the saved objects.
func (r *rehearsal) tryUpdates() error {
	if !r.addsNestedField() {
		return nil
	}

	// An update that the old version cannot answer is compared with a new installation, in which New has set the field.
	var common, added []*probe
	exports := r.next.forClients(r.next.module.Updates)
	for _, export := range exports {
		if slices.Contains(r.old.forClients(r.old.module.Updates), export) {
			if p := r.newProbe(&r.old, export, len(exports)); len(p.calls) > 0 {
				common = append(common, p)
				continue
			}
		}
		if r.fresh != nil {
			added = append(added, r.newProbe(&r.next, export, len(exports)))
		}
	}
	all := slices.Concat(common, added)
	for _, p := range all {
		p.isUpdate = true
	}
	for _, p := range common {
		r.useJSON(p)
	}

	if err := r.callAll(common, beforeUpgrade, r.old.saved); err != nil {
		return err
	}
	if len(added) > 0 {
		if err := r.callAll(added, beforeUpgrade, *r.fresh); err != nil {
			return err
		}
	}
	if err := r.callAll(all, afterUpgrade, r.next.saved); err != nil {
		return err
	}

	// A new installation also lacks the data, so other panics than those of a zero say nothing.
	for _, p := range added {
		p.calls = slices.DeleteFunc(p.calls, func(c *call) bool { return c.panicsNewly() && !isPanicOfZero(c) })
	}
	for _, p := range all {
		r.noteFailures(p)
		r.reportPanics(p)
		r.report.Updates = append(r.report.Updates, p.Method)
	}
	return nil
}

func (r *rehearsal) addsNestedField() bool {
	return len(r.report.Unset) > 0 || slices.ContainsFunc(r.report.Fields, func(g gostate.Group) bool {
		return g.Kind == gostate.Added && preflight.IsNestedField(g.Field)
	})
}

// mayComeFromAddedField reports whether a new panic leaves the upgrade undecided. If a method makes the struct, and not
// New, only the panic's text tells that the field needs a value.
func (r *rehearsal) mayComeFromAddedField(c *call) bool {
	return len(r.report.Unset) > 0 || r.addsNestedField() && isPanicOfZero(c)
}

// panicsOfZero are parts of the runtime's messages for the use of a zero value.
var panicsOfZero = []string{"nil map", "nil pointer", "nil channel", "divide by zero", "with length 0"}

func isPanicOfZero(c *call) bool {
	return slices.ContainsFunc(panicsOfZero, func(part string) bool { return strings.Contains(panicText(c), part) })
}

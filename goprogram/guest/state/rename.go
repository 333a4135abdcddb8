package state

import (
	"fmt"
	"reflect"
	"slices"
	"unicode"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/goprogram/guest/rename"
)

// This file matches the saved fields with those that a tag renames.

// source returns the field of the saved struct s that is loaded into the field to, or nil. The current name comes
// first, so a tag has no effect once its upgrade has run.
func (s *shape) source(to *field) *field {
	from := s.field(to.name)
	for i := 0; from == nil && i < len(to.former); i++ {
		from = s.field(to.former[i])
	}
	return from
}

// target is the inverse of source: it returns the field of s into which a field of the struct saved is loaded, or nil.
func (s *shape) target(saved *shape, from *field) *field {
	if to := s.field(from.name); to != nil {
		return to
	}
	if to := s.formerField(from.name); to != nil && saved.source(to) == from {
		return to
	}
	return nil
}

// renames describes the renames of one upgrade.
type renames struct {
	// newRenames has those of Config.Renamed that the old version lacked.
	newRenames map[string]bool
	// savedNames has the saved name of each field with former names that is loaded.
	savedNames map[typeField]string
	// currentLabels has the labels of the renamed fields, by their saved ones.
	currentLabels map[string]string

	judgedHooks    map[*shape]bool // those that have been refused, or whose loss is accepted
	renamedInHooks *valueSearch    // finds the structs with a field of newRenames
}

type typeField struct {
	owner reflect.Type
	name  string
}

// findRenames sets l.renames. Without a tag it costs nothing.
func (l *loader) findRenames() {
	hasTag := func(s *shape) bool {
		return slices.ContainsFunc(s.fields, func(f field) bool { return f.former != nil })
	}
	if len(l.config.Renamed) == 0 && !slices.ContainsFunc(l.plan.shapes, hasTag) {
		return
	}
	l.renames = renames{newRenames: map[string]bool{}, savedNames: map[typeField]string{},
		currentLabels: map[string]string{}, judgedHooks: map[*shape]bool{}}
	l.renamedInHooks = newValueSearch(leadsOutOfHook, l.renameOf)

	// An old tag in a struct that gets another name counts as new. That errs towards the refusal of a hook.
	surplus := map[string]int{}
	for _, label := range l.ties.annex.renamed {
		surplus[label]--
	}
	for _, label := range l.config.Renamed {
		surplus[label]++
		if surplus[label] > 0 && !l.isSameSource() {
			l.newRenames[label] = true
		}
	}

	for _, c := range l.trialLoader().derived {
		for i := range c.from.fields {
			from := &c.from.fields[i]
			to := c.to.target(c.from, from)
			if to == nil || to.former == nil {
				continue
			}

			// Several saved structs may be loaded into one type. The result must not depend on their order.
			key := typeField{c.to.typ, to.name}
			l.savedNames[key] = max(l.savedNames[key], from.name)
			if from.name != to.name {
				l.currentLabels[from.label] = max(l.currentLabels[from.label], to.label)
			}
		}
	}
}

// trialLoader returns a loader with the conversions of all that can be loaded into the new state. Each pass derives its
// own.
func (l *loader) trialLoader() *loader {
	trial := *l
	trial.derived = nil
	trial.migrations = nil
	trial.plan = newPlan(l.start, l.ties.byFields, loading) // l.plan must not get the types in interfaces yet
	trial.split = split{}                                   // New also has objects in the fields that a migration fills

	trial.resetConversions()
	root := trial.plan.shapes[0].elem
	if compatible(l.saved[0].elem, root, map[shapePair]bool{}) {
		trial.convertRoot(root)
	}
	return &trial
}

// currentLabel returns the label that a saved field has in the new version.
func (r *renames) currentLabel(saved string) string {
	if label, isRenamed := r.currentLabels[saved]; isRenamed {
		return label
	}
	return saved
}

// savedName returns the name that a field with former names had in the old version.
//
// The saved state does not describe a struct that only variables and presets hold. There a new tag's first name is
// assumed. If that is wrong, the objects behind the field have no counterparts, as after a rename without a tag.
func (r *renames) savedName(owner reflect.Type, f *fieldLayout) string {
	if name, isLoaded := r.savedNames[typeField{owner, f.name}]; isLoaded {
		return name
	}
	if r.newRenames[structName(owner)+"."+f.name] {
		return f.former[0]
	}
	return f.name
}

// renameHint suggests a tag for a removed field of the struct that c converts, if one added field has its type.
func (l *loader) renameHint(c *conversion, removed *field) string {
	if l.standIns != nil || c.to.library {
		return ""
	}

	candidates := slices.DeleteFunc(slices.Clone(c.added), func(added *field) bool {
		isSameType := added.shape.matching(removed.shape).name == removed.shape.name &&
			compatible(removed.shape, added.shape, map[shapePair]bool{})
		return !isSameType || c.from.source(added) != nil
	})
	if len(candidates) != 1 {
		return ""
	}

	added := candidates[0]
	tags := rename.Tag(append([]string{removed.name}, added.former...)...)
	if first, _ := utf8.DecodeRuneInString(removed.name); unicode.IsUpper(first) {
		tags += ", and a json tag with the name that clients know"
	}
	return fmt.Sprintf(" (if it is now %s, give that field the tag %s)", added.name, tags)
}

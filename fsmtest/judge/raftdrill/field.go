package raftdrill

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmcheck"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// maxExamples limits the places of a field that are shown, and whose writers are looked for.
const maxExamples = 3

// maxPaths limits the places of a field that are left out one by one. If more are nondeterministic, any may be.
const maxPaths = 8

// listStep matches the step of a path into a list, or into a map with integer keys.
var listStep = regexp.MustCompile(`\[\d+\]`)

// fieldKey identifies a kind of difference. Rows whose values depend on the clock must not hide rows that are missing.
type fieldKey struct {
	kind      string
	isMissing bool
}

// field has the differences of one kind between two states.
type field struct {
	fieldKey
	// name is the kind as it may be shown.
	name string
	// places counts the differences, and onlyAfter those that the first state lacks.
	places, onlyAfter uint64
	examples          []example
	// kinds has the kinds with their private names.
	kinds map[string]bool
	// declared has a difference for each declaration and shape.
	declared map[accept.Finding]image.Difference
	// paths has the first maxPaths places, and inList is set if one may lie in a list, where positions move.
	paths  []string
	inList bool
	// isDatabase is set if name stands for a whole database.
	isDatabase bool
}

type example struct {
	image.Difference
	place image.Place
}

// differences compares two states, apart from the places in which new machines differ.
func (d *drill) differences(a, b *state) []*field { return d.differencesExcept(a, b, nil) }

// differencesExcept is like differences, but also leaves out some paths.
func (d *drill) differencesExcept(a, b *state, paths map[string]bool) (fields []*field) {
	haveOneSnapshot := a.saved == b.saved && a.saved != [sha256.Size]byte{}
	byKey := map[fieldKey]*field{}
	image.Each(a.image, b.image, func(x image.Difference, place image.Place) {
		// The zone of a time follows the node, and the format of its log.
		if d.noisy[x.Path] || paths[x.Path] || fsmcheck.IsOneInstant(x) {
			return
		}
		if x.InLevelDB && haveOneSnapshot { // Restore has made up the row
			return
		}

		key := fieldKey{kind: d.publicKind(x, place), isMissing: x.Before == nil || x.After == nil}
		f := byKey[key]
		if f == nil {
			f = &field{fieldKey: key, name: fsmcheck.PathText(key.kind), kinds: map[string]bool{},
				declared: map[accept.Finding]image.Difference{}}
			byKey[key] = f
			fields = append(fields, f)
		}

		f.kinds[x.Kind] = true
		f.declared[fsmcheck.MemoryNameOf("", x)] = x
		f.isDatabase = f.isDatabase || x.NamesDatabase() || isAllTables(key.kind, place)
		f.places++
		if x.Before == nil {
			f.onlyAfter++
		}
		if len(f.paths) < maxPaths {
			f.paths = append(f.paths, x.Path)
			f.inList = f.inList || place.Element != 0 || listStep.MatchString(x.Path)
		}
		if len(f.examples) < maxExamples {
			f.examples = append(f.examples, example{Difference: x, place: place})
		}
	})
	return slices.DeleteFunc(fields, func(f *field) bool { return f.isMissing && f.places <= d.noisyKeys[f.kind] })
}

// publicKind returns the kind of a difference without private names. A kind has the names of buckets and tables, but a
// machine may have one for each customer. Those that a new machine has come from the code.
func (d *drill) publicKind(x image.Difference, place image.Place) string {
	if place.Table == "" {
		return x.Kind
	}
	if i := slices.Index(place.Steps, place.Table); i >= 0 {
		if table := (image.Place{Steps: place.Steps[:i+1]}); table.Sum(d.empty.image) != 0 {
			return x.Kind
		}
	}

	if rest, ok := strings.CutPrefix(x.Kind, place.Store+place.Table); ok {
		return place.Store + "[*]" + rest
	}
	return x.Kind
}

// isAllTables reports whether publicKind has left nothing but the name of a database.
func isAllTables(kind string, place image.Place) bool {
	return place.Table != "" && strings.Trim(strings.TrimPrefix(kind, place.Store), "[*]") == ""
}

// learnBaseline finds the places in which machines differ before they get any data, such as the time of their start.
func (d *drill) learnBaseline() error {
	d.Progress("creating the machine")
	var states [2]*state
	for seed := range states {
		if err := d.withMachine(nil, uint64(seed), func(m *machine) (err error) {
			d.Machine = m.session.Machine.Type
			states[seed], err = m.observe()
			return err
		}); err != nil {
			return err
		}
	}

	d.empty = states[0]
	image.Each(states[0].image, states[1].image, func(x image.Difference, _ image.Place) {
		if !x.IsData() && (x.Before == nil || x.After == nil) {
			d.noisyKeys[x.Kind]++
		} else {
			d.noisy[x.Path] = true
		}
		d.caveat("%s differs between two new machines, and was not compared", fsmcheck.PathText(x.Kind))
	})
	return nil
}

// nameIn returns the name under which a directive accepts the field in a check.
func (f *field) nameIn(check accept.Check) accept.Finding {
	return fsmcheck.NameOf(check, image.Difference{Kind: f.kind})
}

// lineIn returns the directive to offer for the field in a check, or "" if that would hide a whole database.
func (f *field) lineIn(check accept.Check) string {
	if f.isDatabase {
		return ""
	}
	return f.nameIn(check).Line()
}

// accepts reports whether a directive covers a field in a check. It may name a table that the field's name hides.
func (d *drill) accepts(check accept.Check, f *field) bool {
	if len(f.kinds) == 1 && f.examples != nil {
		for _, kind := range f.examples[0].Aliases() {
			if d.Accepted.Accepts(fsmcheck.NameOf(check, image.Difference{Kind: kind})) {
				return true
			}
		}
	}

	for kind := range f.kinds {
		if !d.Accepted.Accepts(fsmcheck.NameOf(check, image.Difference{Kind: kind})) {
			return d.Accepted.Accepts(f.nameIn(check)) || d.acceptsDeclared(check, f)
		}
	}
	return true
}

// acceptsDeclared is like accepts for lines that name "Type.field". Shapes cover nothing that a snapshot has carried.
func (d *drill) acceptsDeclared(check accept.Check, f *field) bool {
	for name, x := range f.declared {
		name.Check = check
		hasShape := d.comparesMemory && !x.Stored && d.Accepted.Accepts(name)
		if !hasShape && !fsmcheck.AcceptsDeclared(d.Accepted, check, x) {
			return false
		}
	}
	return len(f.declared) > 0
}

// acceptsCause reports whether a directive covers a defect that also makes the field differ in a check.
func (d *drill) acceptsCause(check accept.Check, f *field) bool {
	return slices.ContainsFunc(policy.Causes(check), func(cause accept.Check) bool { return d.accepts(cause, f) })
}

// values returns lines with the keys and values of the examples, if they may be shown.
func (d *drill) values(f *field) (lines []string) {
	if !d.ShowState {
		return nil
	}
	for _, x := range f.examples {
		before, after := x.Sides()
		lines = append(lines, fmt.Sprintf("  %s: %s against %s", fsmcheck.PathText(x.Path), before, after))
	}
	return lines
}

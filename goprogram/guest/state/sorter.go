package state

import (
	"reflect"
	"slices"
)

// This file tests the fields that the program sorts or searches by a function, as with slices.SortFunc.

// Sorter is a comparison by which the source orders the slices in a field. The build lifts it out of its function.
type Sorter struct {
	// Package and Owner are the path and the name of the struct that has the Field.
	Package, Owner, Field string
	// Hash is that of its Comparison.
	Hash string
	// Heap is set if the slices may be binary heaps, and are tested as such.
	Heap bool
	// Items is a nil slice of the sorted type, which the field is or leads to. It is nil if the build cannot name that.
	Items any
	// Less returns the comparison of the items of one slice. It gets pointers to the state and to the field's struct.
	// It is nil if the comparison needs other variables.
	Less func(state, owner, items any) func(i, j int) bool
}

// allSorters has the program's Sorters, in the order of the source.
var allSorters []*Sorter

// AddSorter adds a Sorter of the program. It must be called during initialization.
func AddSorter(s Sorter) { allSorters = append(allSorters, &s) }

// sortersOf returns those of the fields of t.
var sortersOf = memoized(listSorters)

func listSorters(t reflect.Type) (sorters []*Sorter) {
	for _, s := range allSorters {
		if s.Owner == structName(t) && s.Package == t.PkgPath() && hasFields(t, s.Field) {
			sorters = append(sorters, s)
		}
	}
	return sorters
}

// SorterName returns Comparison.Name for the comparisons of a field.
func SorterName(field string) string { return "the comparison of the field " + field }

func (s *Sorter) label() string           { return s.Owner + "." + s.Field }
func (s *Sorter) itemsType() reflect.Type { return reflect.TypeOf(s.Items) }

// runSorter tests the slices in a field of the addressable struct owner.
func (t *orderTest) runSorter(s *Sorter, state any, owner reflect.Value) {
	t.try(func() {
		t.eachSlice(fieldNamed(owner, s.Field), s.itemsType(), func(items reflect.Value) {
			if s.Less == nil {
				t.skipped = true
				return
			}
			less := s.Less(state, owner.Addr().Interface(), items.Convert(s.itemsType()).Interface())
			if s.Heap {
				t.indexed(binaryHeap, items.Len(), less)
			} else {
				t.indexed(sortedSlice, items.Len(), less)
			}
		})
	})
}

// eachSlice calls visit for the slices with several items that v is or holds. They have the elements of the type want,
// unless that is nil.
func (t *orderTest) eachSlice(v reflect.Value, want reflect.Type, visit func(reflect.Value)) {
	switch kind := v.Kind(); {
	case kind == reflect.Slice && (want == nil || v.Type().Elem() == want.Elem()):
		if v.Len() > 1 {
			visit(v)
		} else {
			t.budget-- // a map may hold millions of them
		}
	case kind == reflect.Pointer:
		t.eachSlice(v.Elem(), want, visit)
	case kind == reflect.Map:
		for entry := v.MapRange(); entry.Next() && !t.isOver(); {
			t.eachSlice(entry.Value(), want, visit)
		}
	case kind == reflect.Slice || kind == reflect.Array:
		for i := 0; i < v.Len() && !t.isOver(); i++ {
			t.eachSlice(v.Index(i), want, visit)
		}
	}
}

// sorterTests has a test for each Sorter whose struct was found.
type sorterTests struct {
	state    any
	newTest  func() *orderTest
	bySorter map[*Sorter]*orderTest
}

func (t *sorterTests) of(s *Sorter) *orderTest {
	if t.bySorter == nil {
		t.bySorter = map[*Sorter]*orderTest{}
	}
	if t.bySorter[s] == nil {
		t.bySorter[s] = t.newTest()
	}
	return t.bySorter[s]
}

// sorterVerdict is the result of a Sorter of the field label.
type sorterVerdict struct {
	label, hash string
	verdict     orderVerdict
}

// testSorters returns the verdicts on the samples that Save has collected.
func (w *writer) testSorters() (verdicts []sorterVerdict) {
	if len(allSorters) == 0 || len(w.spans.list) == 0 {
		return nil
	}

	state := reflect.NewAt(w.plan.shapes[0].elem.typ, w.spans.list[0].at).Interface()
	tests := sorterTests{newTest: func() *orderTest { return &orderTest{budget: sampledPairs} }}
	for _, s := range w.plan.shapes {
		for _, sample := range s.samples {
			for _, sorter := range sortersOf(s.typ) {
				for _, owner := range sample.containers {
					tests.of(sorter).runSorter(sorter, state, owner)
				}
			}
		}
	}

	for _, s := range allSorters {
		if test := tests.bySorter[s]; test != nil {
			verdicts = append(verdicts, sorterVerdict{label: s.label(), hash: s.Hash, verdict: test.verdict()})
		}
	}
	return verdicts
}

// reportSorters refuses the fields that have lost their order.
func (e *edits) reportSorters(tests *sorterTests) {
	var labels []string
	byLabel := map[string][]*Sorter{}
	for _, s := range allSorters {
		if tests.bySorter[s] == nil {
			continue
		}
		if byLabel[s.label()] == nil {
			labels = append(labels, s.label())
		}
		byLabel[s.label()] = append(byLabel[s.label()], s)
	}

	for _, label := range labels {
		e.reportSorted(label, byLabel[label], tests)
	}
}

// judgedBySorters returns the Comparisons whose edits need no warning: a field's by its name, and a method by its type.
func (e *edits) judgedBySorters(tests *sorterTests) map[string]bool {
	judged := map[string]bool{}
	for _, s := range allSorters {
		test := tests.bySorter[s]
		isJudged := len(e.typesNamed(s.Owner)) == 0 // the state cannot hold the field
		if test != nil {
			isJudged = test.verdict() != untested || len(e.ties.annex.sorted) > 0
		}
		earlier, hasNamesake := judged[SorterName(s.Field)]
		judged[SorterName(s.Field)] = isJudged && (earlier || !hasNamesake)

		// A slice that was out of order may have been kept in the reverse order, which the edit has just turned around.
		hasHeld := slices.ContainsFunc(e.ties.annex.sorted, func(v sorterVerdict) bool {
			return e.currentLabel(v.label) == s.label() && v.verdict == inOrder
		})
		if hasHeld && test != nil && test.verdict() == inOrder {
			judged[e.config.declaredName(s.itemsType())] = true
			judged[e.config.declaredName(s.itemsType().Elem())] = true
		}
	}
	return judged
}

// reportSorted judges the Sorters of one field. A program may sort it in several ways, of which only the last holds,
// and nothing tells which edited Sorter was which. So the field has lost its order if fewer of those hold than before,
// and more of them fail.
func (e *edits) reportSorted(label string, sorters []*Sorter, tests *sorterTests) {
	before := slices.DeleteFunc(slices.Clone(e.ties.annex.sorted), func(v sorterVerdict) bool {
		return e.currentLabel(v.label) != label
	})
	if len(before) == 0 { // an earlier release has saved the state, or the old version did not sort the field
		for _, s := range sorters {
			e.warnOfOrder(label, tests.of(s), "sort it")
		}
		return
	}

	var failed *orderTest
	holding, failing := 0, 0 // the new counts, less the old ones
	for _, s := range sorters {
		test := tests.of(s)
		i := slices.IndexFunc(before, func(v sorterVerdict) bool { return v.hash == s.Hash })
		switch now := test.verdict(); {
		case i >= 0 && before[i].verdict == inOrder && now == outOfOrder: // by its items, or by data that it reads
			e.refuseOrder(label, test, "sort it")
		case i >= 0:
		case now == inOrder || now == nothingToCompare:
			holding++
			e.warnOfOrder(label, test, "sort it")
		default:
			failing++
			if failed == nil || now == outOfOrder {
				failed = test
			}
		}
		if i >= 0 {
			before = slices.Delete(before, i, i+1)
		}
	}

	for _, v := range before {
		if v.verdict == outOfOrder {
			failing--
		} else {
			holding--
		}
	}

	switch {
	case holding >= 0 || failing <= 0:
	case failed.verdict() == outOfOrder:
		e.refuseOrder(label, failed, "sort it")
	default:
		e.refuseUntestedOrder(label, "its comparison has changed, and needs more than its items, its struct and the state")
	}
}

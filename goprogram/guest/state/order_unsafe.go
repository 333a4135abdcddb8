package state

import (
	"cmp"
	"math"
	"reflect"
	"slices"
	"unsafe"
)

// This file finds the containers that were in order by the old version's comparison, and are not by the new one's.

// These bound the work for one field. Save tests only a sample, since every upgrade pays for it: the sample shows
// whether the program keeps the field in order at all. Load tests only after a comparison has changed.
const (
	sampledContainers = 256
	sampledPairs      = 16_384
	testedPairs       = 1_000_000
	// reflectedPair is the number of pairs of a slice that cost about as much as one pair of a library's container.
	reflectedPair = 16
	// fuelPerPair makes a costly comparison count as several pairs.
	fuelPerPair = 4000
)

// orderFuel is the fuel after which Load tests no further container, so that many costly fields cannot use up the fuel
// of an upgrade.
const orderFuel = testedPairs * fuelPerPair

// savedOrder says whether the containers of one shape in one field were in order.
type savedOrder struct {
	shape int
	label string
	held  bool
}

// orderSample has copies of the first containers of one shape in one field.
type orderSample struct {
	field      *field
	containers []reflect.Value
}

// noteContainer adds the value at p to the sample of the field being written.
func (w *writer) noteContainer(s *shape, p unsafe.Pointer) {
	i := slices.IndexFunc(s.samples, func(sample orderSample) bool { return sample.field == w.field })
	if i < 0 {
		i = len(s.samples)
		s.samples = append(s.samples, orderSample{field: w.field})
	}

	if sample := &s.samples[i]; len(sample.containers) < sampledContainers && !isTriviallyOrdered(s, p) {
		own := copyValue(reflect.NewAt(s.typ, p).Elem()) // p may be a buffer
		sample.containers = append(sample.containers, reflect.NewAt(s.typ, own).Elem())
	}
}

// isTriviallyOrdered reports whether the container at p plainly has nothing to compare.
func isTriviallyOrdered(s *shape, p unsafe.Pointer) bool {
	if s.order != sortedFields {
		return s.class == asSlice && (*sliceHeader)(p).len < 2
	}

	for _, sorter := range sortersOf(s.typ) {
		f := s.field(sorter.Field)
		if f == nil {
			continue
		}
		if f.shape.typ != sorter.itemsType() || (*sliceHeader)(unsafe.Add(p, f.offset)).len >= 2 {
			return false
		}
	}
	return true
}

func (w *writer) testOrders() (orders []savedOrder) {
	for _, s := range w.plan.shapes {
		for _, sample := range s.samples {
			test := orderTest{budget: sampledPairs}
			for _, v := range sample.containers {
				test.run(s.order, v)
			}
			if v := test.verdict(); v != nothingToCompare {
				orders = append(orders, savedOrder{shape: s.index, label: sample.field.label, held: v == inOrder})
			}
		}
	}
	return orders
}

// heldBefore reports whether the old version has found the containers of a field in order.
func (e *edits) heldBefore(saved *shape, label string) bool {
	// Save may have reached a shared container through another field. Then all of its type must have been in order.
	tested, allHeld := false, true
	for _, o := range e.ties.annex.meaning.orders {
		if o.shape != saved.index {
			continue
		}
		if o.label == label {
			return o.held
		}
		tested = true
		allHeld = allHeld && o.held
	}
	return tested && allHeld
}

// testedField is a field with containers of one type.
type testedField struct {
	holder
	*conversion
}

// orderBudget hands out the tests of one Load, which share their fuel.
type orderBudget struct {
	start uint64 // the result of usedFuel
	// isUnlimited is set after migrations of nested types. They may have changed any item, and have visited all anyway.
	isUnlimited bool
}

func (b orderBudget) newTest() *orderTest {
	if b.isUnlimited {
		return &orderTest{budget: math.MaxInt}
	}
	return &orderTest{budget: testedPairs}
}

// limit ends a test if the fuel is used up.
func (b orderBudget) limit(t *orderTest) *orderTest {
	if !b.isUnlimited && usedFuel()-b.start > orderFuel {
		t.budget = 0
	}
	return t
}

// checkOrders tests the containers below roots if a comparison or the items have changed, or may have.
func (e *edits) checkOrders(roots []loadedValue) {
	changed := slices.DeleteFunc(slices.Clone(e.before.Comparisons), func(c Comparison) bool {
		return slices.Contains(e.now.Comparisons, c)
	})
	isUnedited := (e.known && len(changed) == 0) || len(e.now.Comparisons) == 0
	if isUnedited && !e.itemsMigrated {
		return
	}

	var fields []testedField
	tests := map[testedField]*orderTest{}
	budget := orderBudget{start: usedFuel(), isUnlimited: e.itemsMigrated}
	sorters := sorterTests{state: e.start.root, newTest: budget.newTest}
	e.walk(roots, func(c *conversion) bool { return c.to.order != unordered }, func(v loadedValue) {
		for _, s := range sortersOf(v.to.typ) {
			budget.limit(sorters.of(s)).runSorter(s, sorters.state, v.value())
		}
		if v.to.order == sortedFields {
			return
		}

		f := testedField{v.holder, v.conversion}
		if tests[f] == nil {
			tests[f] = budget.newTest()
			fields = append(fields, f)
		}
		budget.limit(tests[f]).run(v.to.order, v.value())
	})

	e.reportSorters(&sorters)
	judged := e.judgedBySorters(&sorters)
	for _, f := range fields {
		e.reportOrder(f, tests[f])
		for _, t := range tests[f].compared {
			judged[e.config.declaredName(t)] = true
		}
	}

	// A comparison that is gone orders nothing any more.
	edited := slices.DeleteFunc(changed, func(c Comparison) bool {
		isSame := func(now Comparison) bool { return now.Type == c.Type && now.Name == c.Name }
		return !slices.ContainsFunc(e.now.Comparisons, isSame)
	})
	e.checkLinked(roots, edited)
	for _, c := range edited {
		if !judged[cmp.Or(c.Type, c.Name)] {
			e.warn("%s has changed: if the state keeps values in its order, a migration must sort them again", c.Name)
		}
	}
}

func (e *edits) reportOrder(f testedField, test *orderTest) {
	remedy := "take its items out in their order, clear it and insert them again"
	switch f.to.order {
	case sortedSlice:
		remedy = "sort it"
	case binaryHeap:
		remedy = "call heap.Init"
	}

	isInOrderOfArrival := f.to.class == asSlice && e.config.Unsorted[e.currentLabel(f.label)] == structName(f.to.typ)
	if test.verdict() == outOfOrder && !isInOrderOfArrival && e.heldBefore(f.from, f.label) {
		e.refuseOrder(f.label, test, remedy)
	} else {
		e.warnOfOrder(f.label, test, remedy)
	}
}

// refuseOrder refuses a field that was in order, and has failed its test.
func (e *edits) refuseOrder(label string, test *orderTest, remedy string) {
	now := "is not by the new one"
	if test.panicked {
		now = "the new one panics on its items"
	}
	e.refuseAspect(e.aspectOf(label, "order"),
		label+" was in order by the old comparison, and "+now+": restore the comparison, or "+remedy)
}

// refuseUntestedOrder refuses a field whose comparison has changed, and cannot be called. A migration may have restored
// the order, which no test could confirm, so it leaves a warning.
func (e *edits) refuseUntestedOrder(label, why string) {
	accepting := e.aspectOf(label, "order")
	if e.migration == nil {
		e.refuseAspect(accepting, label+" may have lost its order, since "+why+": restore the comparison, or put the "+
			"items in the new order")
	} else if !e.drops(accepting) {
		e.warn("%s may have lost its order, since %s: check that the migration restores it", label, why)
	}
}

// warnOfOrder reports what is doubtful about a field that is not known to have lost its order.
func (e *edits) warnOfOrder(label string, test *orderTest, remedy string) {
	switch {
	case e.drops(e.aspectOf(label, "order")):
	case test.broken:
		e.warn("%s is not in order by the new version's comparison: if it must be, %s in a migration", label, remedy)
	case test.panicked:
		e.warn("the order of %s could not be tested: the new version's comparison panics", label)
	case test.partial:
		e.warn("a comparison may have changed, and only a part of the order of %s was tested, to save fuel", label)
	}
}

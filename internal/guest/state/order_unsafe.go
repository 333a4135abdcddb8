package state

import (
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

	isTrivial := s.class == asSlice && (*sliceHeader)(p).len < 2
	if sample := &s.samples[i]; !isTrivial && len(sample.containers) < sampledContainers {
		own := copyValue(reflect.NewAt(s.typ, p).Elem()) // p may be a buffer
		sample.containers = append(sample.containers, reflect.NewAt(s.typ, own).Elem())
	}
}

func (w *writer) testOrders() (orders []savedOrder) {
	for _, s := range w.plan.shapes {
		for _, sample := range s.samples {
			test := orderTest{budget: sampledPairs}
			for _, v := range sample.containers {
				test.run(s.order, v)
			}
			if hasCompared := test.budget < sampledPairs || test.panicked; hasCompared {
				orders = append(orders, savedOrder{shape: s.index, label: sample.field.label,
					held: !test.broken && !test.panicked})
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

// checkOrders tests the containers below roots if a comparison has changed, or may have.
func (e *edits) checkOrders(roots []loadedValue) {
	changed := slices.DeleteFunc(slices.Clone(e.before.Comparisons), func(c Comparison) bool {
		return slices.Contains(e.now.Comparisons, c)
	})
	if e.known && len(changed) == 0 || len(e.now.Comparisons) == 0 {
		return
	}

	var fields []testedField
	tests := map[testedField]*orderTest{}
	start := usedFuel()
	e.walk(roots, func(c *conversion) bool { return c.to.order != unordered }, func(v loadedValue) {
		f := testedField{v.holder, v.conversion}
		if tests[f] == nil {
			tests[f] = &orderTest{budget: testedPairs}
			fields = append(fields, f)
		}
		if usedFuel()-start > orderFuel {
			tests[f].budget = 0
		}
		tests[f].run(v.to.order, v.value())
	})

	judged := map[string]bool{} // the types whose comparisons a test has called
	for _, f := range fields {
		e.reportOrder(f, tests[f])
		for _, t := range tests[f].compared {
			judged[e.config.declaredName(t)] = true
		}
	}
	for _, c := range changed {
		isSame := func(now Comparison) bool { return now.Type == c.Type && now.Name == c.Name }
		if !judged[c.Type] && slices.ContainsFunc(e.now.Comparisons, isSame) {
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

	// A slice may have been sorted by chance, so any migration is taken for the user's decision.
	isAccepted := f.trusted || e.migration != nil && f.to.order == sortedSlice
	isInOrderOfArrival := f.to.class == asSlice && e.config.Unsorted[e.currentLabel(f.label)] == structName(f.to.typ)
	switch {
	case test.broken && !isAccepted && !isInOrderOfArrival && e.heldBefore(f.from, f.label):
		e.refuseEdit(f.label + " was in order by the old comparison, and is not by the new one: restore the " +
			"comparison, or " + remedy)
	case test.broken:
		e.warn("%s is not in order by the new version's comparison: if it must be, %s in a migration", f.label, remedy)
	case test.panicked:
		e.warn("the order of %s could not be tested: the new version's comparison panics", f.label)
	case test.partial:
		e.warn("a comparison may have changed, and only a part of the order of %s was tested, to save fuel", f.label)
	}
}

package gostate

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// This file samples the values in a state, so that a dry run can generate calls with realistic arguments, such as the
// ID of an order that exists.

// Scalar is a number, text or other single value of a state.
type Scalar struct {
	// Name is the name of the nearest enclosing field.
	Name string
	// Type is the name of the Go type, without its package.
	Type string
	// Text is the contents of a string or of bytes, or else the value in its usual notation. Constants are numbers.
	Text string
	// IsString is set for strings and bytes, and for the usual notation of a decimal, a UUID or an address.
	IsString bool
	// IsKey is set for a map's key, or a part of a key.
	IsKey bool
}

// Record has the scalars of one map entry or list element, and the keys that lead to it. A nested list or map counts as
// its length, and its items are records of their own.
type Record []Scalar

const (
	// sampledItems bounds the items that are read of one container.
	sampledItems = 10_000
	// sampledPerField bounds the items that are read of all containers in the same field.
	sampledPerField = 20_000
	// sampleSteps is Options.Steps for a sample.
	sampleSteps = 200_000_000
	// rareValues is the number of distinct values of each field whose first records are preferred.
	rareValues = 12
	// recordScalars bounds the scalars of a record.
	recordScalars = 64
	// recordDepth bounds the nesting of structs within a record.
	recordDepth = 24
	// scalarBytes is the length of the longest string that is sampled.
	scalarBytes = 1024
)

// sampler is the state of a call of SampleRecords. It reads the program's state breadth first.
type sampler struct {
	mem   *reader
	views *viewer

	// limit is the number of records that the caller wants.
	limit int
	// pending is the queue of the items that are yet to be read.
	pending []sampledItem
	// entered has the shared objects that were read.
	entered map[identity]bool
	// queued counts the queued items of each field that holds containers.
	queued map[string]int
	// kept counts the records of each such field. Rare records have counters of their own.
	kept map[string]int
	// values has the first distinct values of each field that holds scalars.
	values map[string][]string

	// record is the record that is being read.
	record Record
	// isRare is set if that record has added a value to values.
	isRare bool
}

// sampledItem is an entry or element that is yet to be read.
type sampledItem struct {
	at sampleSite
	// outerKeys has the keys of the enclosing map entries.
	outerKeys Record
	// key has a nil type, except for a map's entry.
	key, elem value
	// index is the item's position in its container, or -1 for the root and for a linked node.
	index int
}

// sampleSite says where in the program's types a value lies.
type sampleSite struct {
	// owner is the name of the type that has the nearest enclosing field.
	owner string
	// name is the name of that field.
	name string
	// depth is the number of enclosing structs within the record.
	depth int
	// isKey is set inside a map's key.
	isKey bool
}

func (p sampleSite) field() string { return p.owner + "." + p.name }

// SampleRecords returns a sample of at most limit records, as material for arguments. The containers take turns.
// Records that bring a new value to a field come first, so that one cancelled order among thousands is in the sample.
//
// Unlike other results, the sample depends on the order of maps.
func (s *State) SampleRecords(limit int) ([]Record, error) {
	s.begin(Options{Steps: sampleSteps, Familiar: true})
	p := &sampler{mem: &s.mem, views: &s.views, limit: limit, pending: []sampledItem{{elem: s.root, index: -1}},
		entered: map[identity]bool{}, queued: map[string]int{}, kept: map[string]int{}, values: map[string][]string{}}

	var ranked []rankedRecord
	err := catchFailure(func() {
		for ; len(p.pending) > 0; p.pending = p.pending[1:] {
			if r, isKept := p.readRecord(p.pending[0]); isKept {
				ranked = append(ranked, r)
			}
		}
	})
	if err != nil && err != ErrTooLarge {
		return nil, err
	}

	// A rank counts the records of one field, so sorting by rank interleaves the containers.
	slices.SortStableFunc(ranked, func(a, b rankedRecord) int { return cmp.Compare(a.rank, b.rank) })
	records := make([]Record, min(len(ranked), limit))
	for i := range records {
		records[i] = ranked[i].record
	}
	return records, nil
}

type rankedRecord struct {
	record Record
	rank   int
}

// readRecord reads an item as a record, and ranks it. isKept is false if the item's field already has enough records.
func (p *sampler) readRecord(item sampledItem) (_ rankedRecord, isKept bool) {
	p.record = slices.Clone(item.outerKeys)
	p.isRare = false
	_ = catchUnreadable(func() { // a partial record is still useful
		if item.key.t != nil {
			p.read(item.key, sampleSite{owner: item.at.owner + keyStep, name: item.at.name, isKey: true})
		}
		p.read(item.elem, item.at)
	})
	if item.key.t == nil && item.index >= 0 {
		p.record = append(p.record, Scalar{Name: "index", Type: "int", Text: strconv.Itoa(item.index)})
	}

	// Rare records are counted apart, and rank before all others.
	counter, first := item.at.field(), 0
	if p.isRare {
		counter, first = counter+" rare", -p.limit
	}
	p.kept[counter]++
	return rankedRecord{p.record, first + p.kept[counter]}, p.kept[counter] <= p.limit
}

// read adds the scalars of v to the current record, and queues the items of its containers.
func (p *sampler) read(v value, at sampleSite) {
	w := p.views.view(v)
	if w.familiar != "" && w.form != leafForm {
		p.add(at, Scalar{Type: w.typeName, Text: w.familiar, IsString: true})
	}

	switch w.form {
	case leafForm:
		if w.text != "nil" && !strings.HasPrefix(w.text, "<") {
			p.add(at, Scalar{Type: w.typeName, Text: w.text})
		}
	case stringForm:
		if w.length <= scalarBytes {
			p.add(at, Scalar{Type: w.typeName, Text: string(p.mem.bytes(w.data, w.length)), IsString: true})
		}
	case recordForm:
		if w.familiar == "" && at.depth < recordDepth {
			p.readFields(v, w, at)
		}
	case listForm, mapForm:
		if p.enter(w) {
			p.queueItems(w, at)
		}
	}
}

func (p *sampler) readFields(v value, w view, at sampleSite) {
	// A link to another node of a tree or list begins another record.
	if at.depth > 0 && w.typeName == at.owner {
		if !p.entered[w.identity] {
			p.queue(sampledItem{at: at, elem: v, index: -1})
		}
		return
	}

	if p.enter(w) {
		for _, f := range w.fields {
			p.read(f.value, sampleSite{owner: w.typeName, name: f.name, depth: at.depth + 1, isKey: at.isKey})
		}
	}
}

// enter reports whether an object is reached for the first time.
func (p *sampler) enter(w view) bool {
	isFirst := w.identity == (identity{}) || !p.entered[w.identity]
	if w.identity != (identity{}) {
		p.entered[w.identity] = true
	}
	return isFirst
}

// queueItems queues the items of a list or map, and adds their number to the current record.
func (p *sampler) queueItems(w view, at sampleSite) {
	keys := slices.DeleteFunc(slices.Clone(p.record), func(s Scalar) bool { return !s.IsKey })
	n := 0
	for key, elem := range w.each {
		p.queue(sampledItem{at: at, outerKeys: keys, key: key, elem: elem, index: n})
		if n++; n == sampledItems {
			break
		}
	}
	p.add(sampleSite{owner: at.field(), name: "count"}, Scalar{Type: "int", Text: strconv.Itoa(n)})
}

func (p *sampler) queue(item sampledItem) {
	item.at.depth = 0
	if field := item.at.field(); p.queued[field] < sampledPerField {
		p.queued[field]++
		p.pending = append(p.pending, item)
	}
}

// add appends a scalar to the current record, and marks the record as rare if the value is new to its field.
func (p *sampler) add(at sampleSite, s Scalar) {
	if known := p.values[at.field()]; len(known) < rareValues && !slices.Contains(known, s.Text) {
		p.values[at.field()] = append(known, s.Text)
		p.isRare = true
	}

	s.Name = at.name
	s.IsKey = at.isKey
	s.Type = s.Type[strings.LastIndexAny(s.Type, ".*")+1:]
	if len(p.record) < recordScalars {
		p.record = append(p.record, s)
	}
}

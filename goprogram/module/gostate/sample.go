package gostate

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// Scalar is a number, text or other single value of a state.
type Scalar struct {
	// Name is that of the nearest field, and Type that of the Go type without its package.
	Name, Type string
	// Text is the contents of a string or of bytes, or else the value as its owner writes it. Constants are numbers.
	Text string
	// IsString is set for strings and bytes, and IsKey for a key or a part of one.
	IsString, IsKey bool
}

// Row is values that belong together: those of one entry or element, and the keys that lead to it. A list or map among
// them counts as its length.
type Row []Scalar

const (
	// sampledItems bounds the items that are read of one container, and sampledPerField those of all at one field.
	sampledItems, sampledPerField = 10_000, 20_000
	sampleSteps                   = 200_000_000
	// rareValues is the number of distinct values of each field whose rows are preferred.
	rareValues = 12
	// These bound a row.
	rowScalars, rowDepth, scalarBytes = 64, 24, 1024
)

// sampler is a running Rows.
type sampler struct {
	mem   *reader
	views *viewer

	limit   int
	pending []sampledItem
	entered map[identity]bool
	// queued and kept count the items and the rows of each container's field.
	queued, kept map[string]int
	// values has the first distinct values of each scalar's field.
	values map[string][]string

	// These describe the current row.
	row    Row
	isRare bool
}

// sampledItem is an entry or element that is yet to be read.
type sampledItem struct {
	at        samplePlace
	outerKeys Row
	key, elem value
	index     int
}

// samplePlace says where a value lies.
type samplePlace struct {
	owner, name string // the nearest field, and the type that has it
	depth       int    // within the row
	isKey       bool
}

func (p samplePlace) field() string { return p.owner + "." + p.name }

// Rows returns a sample of at most limit rows, as material for arguments. The containers take turns. Rows that bring a
// new value to a field come first, so that one cancelled order among thousands is in the sample.
//
// Unlike other results, the sample depends on the order of maps.
func (s *State) Rows(limit int) ([]Row, error) {
	s.begin(Options{Steps: sampleSteps, Familiar: true})
	p := &sampler{mem: &s.mem, views: &s.views, limit: limit, pending: []sampledItem{{elem: s.root, index: -1}},
		entered: map[identity]bool{}, queued: map[string]int{}, kept: map[string]int{}, values: map[string][]string{}}

	var ranked []rankedRow
	err := catchFailure(func() {
		for ; len(p.pending) > 0; p.pending = p.pending[1:] {
			if r, isKept := p.readRow(p.pending[0]); isKept {
				ranked = append(ranked, r)
			}
		}
	})
	if err != nil && err != ErrTooLarge {
		return nil, err
	}

	slices.SortStableFunc(ranked, func(a, b rankedRow) int { return cmp.Compare(a.rank, b.rank) })
	rows := make([]Row, min(len(ranked), limit))
	for i := range rows {
		rows[i] = ranked[i].row
	}
	return rows, nil
}

type rankedRow struct {
	row  Row
	rank int
}

func (p *sampler) readRow(item sampledItem) (_ rankedRow, isKept bool) {
	p.row = slices.Clone(item.outerKeys)
	p.isRare = false
	_ = catchUnreadable(func() { // a part of a row is as useful
		if item.key.t != nil {
			p.read(item.key, samplePlace{owner: item.at.owner + keyStep, name: item.at.name, isKey: true})
		}
		p.read(item.elem, item.at)
	})
	if item.key.t == nil && item.index >= 0 {
		p.row = append(p.row, Scalar{Name: "index", Type: "int", Text: strconv.Itoa(item.index)})
	}

	// Rare rows are counted apart, and rank before all others.
	counter, first := item.at.field(), 0
	if p.isRare {
		counter, first = counter+" rare", -p.limit
	}
	p.kept[counter]++
	return rankedRow{p.row, first + p.kept[counter]}, p.kept[counter] <= p.limit
}

// read adds the scalars of v to the current row, and queues the items of its containers.
func (p *sampler) read(v value, at samplePlace) {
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
		if w.familiar == "" && at.depth < rowDepth {
			p.readFields(v, w, at)
		}
	case listForm, tableForm:
		if p.enter(w) {
			p.queueItems(w, at)
		}
	}
}

func (p *sampler) readFields(v value, w view, at samplePlace) {
	// A link to another node of a tree or list begins another row.
	if at.depth > 0 && w.typeName == at.owner {
		if !p.entered[w.identity] {
			p.queue(sampledItem{at: at, elem: v, index: -1})
		}
		return
	}

	if p.enter(w) {
		for _, f := range w.fields {
			p.read(f.value, samplePlace{owner: w.typeName, name: f.name, depth: at.depth + 1, isKey: at.isKey})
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

func (p *sampler) queueItems(w view, at samplePlace) {
	keys := slices.DeleteFunc(slices.Clone(p.row), func(s Scalar) bool { return !s.IsKey })
	n := 0
	for key, elem := range w.each {
		p.queue(sampledItem{at: at, outerKeys: keys, key: key, elem: elem, index: n})
		if n++; n == sampledItems {
			break
		}
	}
	p.add(samplePlace{owner: at.field(), name: "count"}, Scalar{Type: "int", Text: strconv.Itoa(n)})
}

func (p *sampler) queue(item sampledItem) {
	item.at.depth = 0
	if field := item.at.field(); p.queued[field] < sampledPerField {
		p.queued[field]++
		p.pending = append(p.pending, item)
	}
}

func (p *sampler) add(at samplePlace, s Scalar) {
	if known := p.values[at.field()]; len(known) < rareValues && !slices.Contains(known, s.Text) {
		p.values[at.field()] = append(known, s.Text)
		p.isRare = true
	}

	s.Name = at.name
	s.IsKey = at.isKey
	s.Type = s.Type[strings.LastIndexAny(s.Type, ".*")+1:]
	if len(p.row) < rowScalars {
		p.row = append(p.row, s)
	}
}

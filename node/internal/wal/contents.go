package wal

import (
	"bytes"
	"cmp"
	"slices"
)

// place locates a log entry in the stream of records: the record that holds it, and the position and length of its
// bytes.
type place struct {
	index, bytes uint64
	record, at   position
}

// contents is the in-memory index that results from applying the records so far: where each log entry is, and the
// key-value pairs.
type contents struct {
	places []place // by index, ascending
	values map[string][]byte
}

func (c *contents) find(index uint64) (int, bool) {
	return slices.BinarySearchFunc(c.places, index,
		func(p place, index uint64) int { return cmp.Compare(p.index, index) })
}

// apply applies a record, both when it is written and when the file is opened. It returns false if the record's table
// is malformed.
func (c *contents) apply(r record) bool {
	at, table := r.body(), r.table
	for len(table) >= rowBytes {
		kind, a, b := table[0], be.Uint64(table[1:]), be.Uint64(table[9:])
		table = table[rowBytes:]
		switch left := uint64(len(table)); {
		case kind == rowEntry && b <= uint64(r.end()-at):
			c.put(place{index: a, bytes: b, record: r.at, at: at})
			at += position(b)
		case kind == rowDeletion:
			c.places = slices.DeleteFunc(c.places, func(p place) bool { return a <= p.index && p.index <= b })
		case kind == rowValue && a <= left && b <= left-a:
			c.values[string(table[:a])], table = bytes.Clone(table[a:a+b]), table[a+b:]
		default:
			return false
		}
	}
	return len(table) == 0 && at == r.end()
}

func (c *contents) put(p place) {
	if i, found := c.find(p.index); found {
		c.places[i] = p
	} else {
		c.places = slices.Insert(c.places, i, p)
	}
}

// oldest returns the position of the first record that holds a live entry, or limit if that is earlier.
func (c *contents) oldest(limit position) position {
	for _, p := range c.places {
		limit = min(limit, p.record)
	}
	return limit
}

//go:build cgo

package memstore

import "slices"

// derivedFaults replaces the thread's page faults where they cannot be sampled, as in a simulation. It is used only
// with StoreConfig.TrackerPages, since it takes two scans of the memory to save one.
//
// A write faults unless its page is already private and unprotected. So the faults of a message are the pages that have
// become so since Begin. Unlike the kernel's count, that does not depend on the host. Nor does it depend on the
// tracker's own records: a page that it has left unprotected by mistake takes no fault here either.
type derivedFaults struct {
	before, after []PageRun
}

var (
	// queryOwned finds the pages of a cold memory that can be written without a fault.
	queryOwned = scanQuery{anyOf: pageIsPresent | pageIsSwapped, mask: pageIsFile | pageIsZero,
		inverted: pageIsFile | pageIsZero}
	// queryOwnedOpen finds those of an armed memory.
	queryOwnedOpen = scanQuery{anyOf: queryOwned.anyOf, mask: queryOwned.mask | pageIsWritten,
		inverted: queryOwned.inverted}
)

// scanWritable appends the pages that can be written without a fault.
func (t *adaptive) scanWritable(runs []PageRun) ([]PageRun, error) {
	query := queryOwned
	if t.warm {
		query = queryOwnedOpen
	}
	return t.m.scan(runs, PageRun{0, uint32(t.m.tracked)}, query)
}

// startDeriving is the last step of begin.
func (t *adaptive) startDeriving() (err error) {
	if d := t.derived; d != nil {
		d.before, err = t.scanWritable(d.before[:0])
	}
	return err
}

// deriveFaults sets t.addrs to the addresses of the message's faults, and shows them to the prefaulter. It acts later
// than a trap would, but leaves the memory in the same state: units are replaced, and lose their protection and marks.
func (t *adaptive) deriveFaults() (err error) {
	d := t.derived
	if d.after, err = t.scanWritable(d.after[:0]); err != nil {
		return err
	}

	t.addrs = t.addrs[:0]
	before := d.before
	for _, r := range d.after {
		for p := r.Start; p < r.End; p++ {
			for len(before) > 0 && before[0].End <= p {
				before = before[1:]
			}
			if len(before) == 0 || p < before[0].Start {
				t.addrs = append(t.addrs, t.m.addr(p))
			}
		}
	}

	// The order of the writes is unknown, so messages take turns in both directions.
	if t.m.stats.Messages%2 == 0 {
		slices.Reverse(t.addrs)
	}
	if t.prefaulter != nil {
		t.prefaulter.simulate(t.m.tracked, t.addrs)
	}
	return t.endPrefault()
}

package wal

import (
	"bytes"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
)

const sectorBytes = 512

var errPlanted = errors.New("planted failure")

// fakeDisk is a file with a page cache. It fails from a chosen write or sync on.
type fakeDisk struct {
	cache, platter []byte
	dirty          map[int]bool // sectors
	// left counts down to the failure; negative for none.
	left, syncs int
}

func newFakeDisk() *fakeDisk {
	d := &fakeDisk{dirty: map[int]bool{}, left: -1}
	if err := errors.Join(head{salt: 7}.write(d), d.Sync()); err != nil {
		panic(err)
	}
	return d
}

func (d *fakeDisk) open() (*Log, error) {
	l, err := load(d, int64(len(d.cache)))
	if err == nil {
		err = l.settle()
	}
	return l, err
}

func (d *fakeDisk) fails() bool {
	if d.left > 0 {
		d.left--
	}
	return d.left == 0
}

func extended(b []byte, size int) []byte { return append(b, make([]byte, max(size-len(b), 0))...) }

func (d *fakeDisk) ReadAt(b []byte, at int64) (int, error) {
	return bytes.NewReader(d.cache).ReadAt(b, at)
}

func (d *fakeDisk) WriteAt(b []byte, at int64) (int, error) {
	if d.fails() {
		return 0, errPlanted
	}
	d.cache = extended(d.cache, int(at)+len(b))
	for s := int(at) / sectorBytes; s*sectorBytes < int(at)+len(b); s++ {
		d.dirty[s] = true
	}
	return copy(d.cache[at:], b), nil
}

func (d *fakeDisk) Sync() error {
	if d.fails() {
		return errPlanted
	}
	d.syncs++
	d.platter = extended(d.platter, len(d.cache))
	d.writeBack(func() bool { return true })
	return nil
}

func (d *fakeDisk) Close() error { return nil }

// writeBack writes some dirty sectors, and marks all of them clean.
func (d *fakeDisk) writeBack(arrives func() bool) {
	for _, s := range slices.Sorted(maps.Keys(d.dirty)) {
		if from, to := s*sectorBytes, min((s+1)*sectorBytes, len(d.cache)); arrives() {
			d.platter = extended(d.platter, to)
			copy(d.platter[from:], d.cache[from:to])
		}
	}
	clear(d.dirty)
}

// crash is one of: the process is killed, a sync fails halfway, the power fails.
func (d *fakeDisk) crash(r *rand.Rand) {
	kind, share := r.IntN(4), []float64{0, 0.5, 0.98, 1}[r.IntN(4)]
	if kind >= 1 {
		d.writeBack(func() bool { return r.Float64() < share })
	}
	if kind >= 2 {
		d.cache = append(d.cache[:0], d.platter...)
	}
}

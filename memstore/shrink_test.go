//go:build cgo

package memstore

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"golang.org/x/sys/unix"
)

// shrink replaces the end of the engine's memory, as package canister does.
func (e *engine) shrink(size int) error {
	old := e.size
	e.size = size
	return mmapFixed(addrOf(e.mem)+uintptr(size), uintptr(old-size), unix.PROT_NONE, unix.MAP_PRIVATE, -1, 0)
}

// jump moves the live memory to a version of any size, and reports whether it shrank.
func (b *testbed) jump(to past) (shrank bool, err error) {
	b.model = slices.Clone(to.model)
	if shrank = len(to.model) < b.engine.size; shrank {
		err = errors.Join(b.m.Shrink(to.version), b.engine.shrink(len(to.model)))
	} else {
		err = errors.Join(b.engine.grow(len(to.model)), b.m.Resize(b.engine.pages()), b.m.Advance(to.version))
	}
	if err != nil {
		return false, err
	}
	return shrank, b.m.Audit(0, b.engine.pages())
}

// branch runs generated messages, and jumps among their versions as a fuzzer does. It returns how often the memory
// shrank.
func (b *testbed) branch() (shrank int, err error) {
	if err := b.start(Version{}, 0, nil); err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, b.stop()) }()

	for n := 0; b.more(); n++ {
		if err := b.message(); err != nil {
			return 0, fmt.Errorf("message %d: %w", n, err)
		}
		b.past = append(b.past, past{version: b.m.Version(), model: slices.Clone(b.model)})
		if b.below(4) > 0 {
			continue
		}

		smaller, err := b.jump(b.past[b.below(len(b.past))])
		if err != nil {
			return 0, fmt.Errorf("jump after message %d: %w", n, err)
		}
		if smaller {
			shrank++
		}
	}
	return shrank, nil
}

func TestShrinkConforms(t *testing.T) {
	for _, name := range []Tracker{TrackerCow, TrackerUffd, TrackerAdaptive, TrackerProtect, TrackerCompare} {
		t.Run(string(name), func(t *testing.T) {
			skipUnavailable(t, name)
			total := 0
			for seed := range uint64(programs(t, 10)) {
				s, err := OpenStore(StoreConfig{ReserveBytes: 1 << 30})
				noError(t, err)
				s.Branch()

				b := &testbed{choices: newSeeded(seed, 80), store: s, tracker: name, sabotage: eager, maxWasm: 48}
				shrank, err := b.branch()
				if err := errors.Join(err, s.Close()); err != nil {
					t.Fatalf("seed %d: %v", seed, err)
				}
				total += shrank
			}
			if total < 10 {
				t.Errorf("the memory shrank only %d times", total)
			}
		})
	}
}

func TestShrinkCopiesOnlyThePagesThatDiffer(t *testing.T) {
	const size = 8 * WasmPageSize
	b := &testbed{store: openStore(t), tracker: TrackerAuto, maxWasm: 16}
	b.store.Branch()
	noError(t, b.start(Version{}, size, nil))
	defer func() { noError(t, b.stop()) }()
	write := func(grownTo int, written int, value byte) past {
		noError(t, b.m.Begin())
		noError(t, b.engine.grow(grownTo))
		fillBytes(b.engine.mem[grownTo-written:grownTo], value)
		c, err := b.m.Commit(b.engine.pages())
		noError(t, err)
		return past{version: c.Version, model: slices.Clone(b.engine.mem[:grownTo])}
	}
	small := write(size, size, 1)
	write(2*size, size+3*PageSize, 2)

	before := b.m.Stats().Copied
	_, err := b.jump(small)
	noError(t, err)
	if copied := b.m.Stats().Copied - before; copied != 3 {
		t.Errorf("%d pages were copied, want the 3 that differ", copied)
	}
}

// A fallback maps the layout's files again, so none may lie beyond the end.
func TestShrinkRefusesToCutAFile(t *testing.T) {
	const size = 4 * WasmPageSize
	b := &testbed{store: openStore(t), tracker: TrackerAuto, maxWasm: 4}
	noError(t, b.start(Version{}, size, nil))
	noError(t, b.m.Begin())
	fillBytes(b.engine.mem, 1)
	c, err := b.m.Commit(b.engine.pages())
	noError(t, errors.Join(err, b.stop()))
	mapped, err := checkpoint(b.store, t.TempDir(), c.Version)
	noError(t, err)

	noError(t, b.start(mapped, size, nil))
	defer func() { noError(t, b.stop()) }()
	if err := b.m.Shrink(Version{Size: pagesPerWasm}); !errors.Is(err, ErrSize) {
		t.Fatalf("Shrink returned %v, want ErrSize", err)
	}
	noError(t, b.m.Audit(0, b.engine.pages()))
}

// Pages that are written often stay unprotected. Protecting them after they are gone would fail, or would let the guest
// read beyond its memory.
func TestShrinkForgetsHotPages(t *testing.T) {
	for _, name := range []Tracker{TrackerAdaptive, TrackerProtect} {
		t.Run(string(name), func(t *testing.T) {
			skipUnavailable(t, name)
			b := &testbed{store: openStore(t), tracker: name, sabotage: eager, maxWasm: 8}
			b.store.Branch()
			noError(t, b.start(Version{}, 4*WasmPageSize, nil))
			defer func() { noError(t, b.stop()) }()
			tracker := atWork(b.m.tracker)

			writePages(t, b.engine, b.m, 0)
			small := past{version: b.m.Version(), model: slices.Clone(b.engine.mem[:b.engine.size])}
			noError(t, errors.Join(b.engine.grow(8*WasmPageSize), b.m.Resize(b.engine.pages())))
			for i := range 100 {
				writePages(t, b.engine, b.m, byte(i), 100)
			}

			_, err := b.jump(small)
			noError(t, err)
			for i := range 300 {
				writePages(t, b.engine, b.m, byte(i), 0)
			}
			if atWork(b.m.tracker) != tracker {
				t.Error("the tracker has failed, and was replaced")
			}
			if n := mappingsIn(t, b.engine.mem[b.engine.size+1:]); n > 0 {
				t.Errorf("%d mappings begin beyond the memory", n)
			}
		})
	}
}

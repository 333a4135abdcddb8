package offline

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/replay"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// verifyFolder verifies and inspects the newest two checkpoints of a replica, and records their roots. It skips a
// checkpoint that is larger than maxBytes, or that is invalid after a fault corrupted the replica's checkpoints.
func (o *operator) verifyFolder(f Folder) error {
	dirs, err := replay.ListCheckpoints(filepath.Join(f.Dir, layout.CheckpointsDir))
	if err != nil {
		return err
	}
	result := errNothing
	for _, dir := range dirs[max(len(dirs)-2, 0):] {
		_, size, err := fileSizes(dir)
		if err != nil {
			return err
		}
		if size > maxBytes {
			continue
		}
		report, err := o.verify(dir)
		if err != nil && f.CorruptCheckpoint {
			continue
		}
		if err != nil {
			return fmt.Errorf("no fault has corrupted its checkpoints: %w", err)
		}
		if err := o.checkSummary(dir, uint64(size)); err != nil {
			return fmt.Errorf("%s: %w", filepath.Base(dir), err)
		}
		o.valid, result = append(o.valid, checkpoint{report, f, dir}), nil
		if report.Round > 0 {
			o.events = append(o.events, history.Event{Kind: history.Inspected, Outcome: history.OK,
				Node: uint8(f.Replica), Round: report.Round, Root: report.Root, Text: Prefix + "verify"})
		}
	}
	return result
}

// checkSummary compares what "cluster inspect" shows of a checkpoint with its files, which have size bytes in all.
func (o *operator) checkSummary(dir string, size uint64) error {
	c, err := snapshot.OpenDir(dir)
	if err != nil {
		return err
	}
	defer c.Close()
	contents, err := fsm.ReadContents(c)
	if err != nil {
		return err
	}
	info := o.inspect(c)
	if info.Bytes != size {
		return fmt.Errorf("its summary says %d bytes, its files have %d", info.Bytes, size)
	}
	if info.Round != uint64(contents.Round) {
		return fmt.Errorf("its summary says round %d, its table round %d", info.Round, contents.Round)
	}
	for _, m := range info.Memories {
		visible := uint64(0)
		for _, l := range m.Layers {
			visible += l.Visible
		}
		if visible != m.Pages {
			return fmt.Errorf("memory %s has %d pages, its layers show %d", m.Name, m.Pages, visible)
		}
	}
	return nil
}

// diffWithOldest diffs c against the oldest valid checkpoint of any replica, and checks the result against their bytes.
// It returns errNothing if c is the oldest.
func (o *operator) diffWithOldest(c checkpoint) error {
	oldest := slices.MinFunc(o.valid, func(a, b checkpoint) int { return cmp.Compare(a.Round, b.Round) })
	if oldest.dir == c.dir {
		return errNothing
	}
	return withPair(oldest.dir, c.dir, func(a, b *snapshot.Checkpoint) error {
		d := o.diff(a, b)
		if d.Equal() && a.Root != b.Root {
			return fmt.Errorf("rounds %d and %d have different roots, but no difference", a.Round, b.Round)
		}
		if !bytes.Equal(patch(a.Table, d.Table), b.Table) {
			return fmt.Errorf("the difference does not turn the table of round %d into that of %d", a.Round, b.Round)
		}
		for _, m := range pairMemories(a, b) {
			i := slices.IndexFunc(d.Memories, func(d snapshot.MemoryDifference) bool { return d.Name == m.Name })
			if i >= 0 {
				m.Pages = d.Memories[i].Pages
			}
			if err := checkPages(m); err != nil {
				return fmt.Errorf("memory %s in rounds %d and %d: %w", m.Name, a.Round, b.Round, err)
			}
		}
		return nil
	})
}

// withPair opens two checkpoints, passes them to the callback, and closes them.
func withPair(first, second string, use func(a, b *snapshot.Checkpoint) error) error {
	a, err := snapshot.OpenDir(first)
	if err != nil {
		return err
	}
	defer a.Close()
	b, err := snapshot.OpenDir(second)
	if err != nil {
		return err
	}
	defer b.Close()
	return use(a, b)
}

// pairMemories pairs the memories of a and b by name, in sorted order. A side that lacks the memory is nil. The field
// Pages is left empty.
func pairMemories(a, b *snapshot.Checkpoint) (pairs []snapshot.MemoryDifference) {
	byName := map[string]snapshot.MemoryDifference{}
	for _, m := range a.Memories {
		byName[m.Name] = snapshot.MemoryDifference{Name: m.Name, A: m}
	}
	for _, m := range b.Memories {
		byName[m.Name] = snapshot.MemoryDifference{Name: m.Name, A: byName[m.Name].A, B: m}
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		pairs = append(pairs, byName[name])
	}
	return pairs
}

// pagesPatched is the number of a memory's differing pages whose byte ranges are checked.
const pagesPatched = 4

// checkPages returns an error unless m.Pages are exactly the pages whose bytes differ. Diff compares only hashes.
func checkPages(m snapshot.MemoryDifference) error {
	var sides [2]map[uint64][]byte
	for i, file := range []*snapshot.MemoryFile{m.A, m.B} {
		var err error
		if sides[i], err = readPages(file); err != nil {
			return err
		}
	}
	all := slices.AppendSeq(slices.Collect(maps.Keys(sides[0])), maps.Keys(sides[1]))
	slices.Sort(all)
	same := func(page uint64) bool { return bytes.Equal(sides[0][page], sides[1][page]) }
	differ := slices.DeleteFunc(slices.Compact(all), same)
	if !slices.Equal(m.Pages, differ) {
		return fmt.Errorf("the %d listed pages are not the %d that differ", len(m.Pages), len(differ))
	}
	whole := func(page []byte) []byte { return append(page, make([]byte, snapshot.PageSize-len(page))...) }
	for _, page := range differ[:min(len(differ), pagesPatched)] {
		ranges, err := m.Bytes(page)
		if err != nil {
			return err
		}
		if !bytes.Equal(patch(whole(sides[0][page]), ranges), whole(sides[1][page])) {
			return fmt.Errorf("the byte ranges of page %d do not turn one side into the other", page)
		}
	}
	return nil
}

// readPages returns the non-zero pages of a memory, which may be nil.
func readPages(m *snapshot.MemoryFile) (map[uint64][]byte, error) {
	pages := map[uint64][]byte{}
	if m == nil {
		return pages, nil
	}
	for page, ref := range m.Pages() {
		pages[page] = make([]byte, snapshot.PageSize)
		if err := m.ReadPage(ref, pages[page]); err != nil {
			return nil, err
		}
	}
	return pages, nil
}

// patch applies a diff: it returns a copy of a in which the bytes A of each range are replaced by the bytes B.
func patch(a []byte, ranges []snapshot.ByteRange) (b []byte) {
	at := 0
	for _, r := range ranges {
		from := max(min(int(r.Offset), len(a)), at)
		b = append(append(b, a[at:from]...), r.B...)
		at = min(from+len(r.A), len(a))
	}
	return append(b, a[at:]...)
}

// sameState returns an error unless the checkpoint in dir is valid, and has the same state as the checkpoint want.
func (o *operator) sameState(dir string, want checkpoint) error {
	got, err := o.verify(dir)
	if err != nil {
		return err
	}
	if got.Round != want.Round || got.Root != want.Root {
		return fmt.Errorf("it has round %d with root %s, want round %d with root %s", got.Round,
			history.ShortRoot(got.Root), want.Round, history.ShortRoot(want.Root))
	}
	d, err := replay.CompareDirs(dir, want.dir, 0)
	if err == nil && !d.Empty() {
		err = fmt.Errorf("it differs from its source: %q", d.Words("copy", "source"))
	}
	return err
}

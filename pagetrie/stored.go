package pagetrie

import (
	"fmt"
	"sync/atomic"
)

// Region is an aligned range of 32^Level keys that starts at First. Level is at least 2, First a multiple of 32^Level.
type Region struct {
	First uint64
	Level uint8
}

// TopLevel is the level of the Region that spans all keys below 2^30.
const TopLevel = 6

const leastLevel = 2 // the lowest level of a Region

// RegionOf returns the region of the given level that contains key.
func RegionOf(key uint64, level uint8) Region {
	return Region{First: key &^ (1<<(level*fanBits) - 1), Level: level}
}

// Last returns the region's highest key.
func (r Region) Last() uint64 { return r.First | (1<<(r.Level*fanBits) - 1) }

// Summary describes the entries of a map that lie in one Region. If they form a branch of the trie, it holds that
// branch's prefix and digest. Otherwise it holds only their count, and the entries must be stored separately.
type Summary struct {
	Region
	Count  int    // entries in the region
	Branch bool   // the entries form a branch, which the fields below describe
	Base   uint64 // the branch's prefix
	Shift  uint8
	Digest Hash
}

// Source loads the parts of a stored map. Its methods may be called concurrently, and repeatedly for one part. Each
// part is verified against its digest before use.
type Source interface {
	Hasher
	// Part returns the contents of a region: a Summary for each of its 32 subregions whose entries form a branch, and
	// the entries of all other subregions, both in ascending order. A region of level 2 has no subregions, only
	// entries.
	Part(r Region) (Part, error)
	// Damaged is called when a part does not match its digest. It returns the error to report.
	Damaged(r Region) error
}

// Part is the stored contents of one region.
type Part struct {
	Kids    []Summary
	Entries []Entry // the entries that are not in any of Kids, ascending
}

// Unreadable is the panic value of an operation on a stored map that meets an unreadable or corrupt part. Map
// operations return no errors, so use [CatchUnreadable] to recover.
type Unreadable struct{ Err error }

func (u *Unreadable) Error() string { return u.Err.Error() }
func (u *Unreadable) Unwrap() error { return u.Err }

// CatchUnreadable recovers an [Unreadable] panic and stores the error in *err. Other panics continue. Defer it in
// functions that use stored maps.
func CatchUnreadable(err *error) {
	switch r := recover().(type) {
	case nil:
	case *Unreadable:
		*err = r
	default:
		panic(r)
	}
}

// stored is a placeholder for a branch that has not been read from its Source. The branch is loaded, and verified
// against the digest, when a key below it is accessed.
type stored struct {
	Summary
	source Source
	real   atomic.Pointer[inner]
}

func (s *stored) entries() int   { return s.Count }
func (s *stored) anchor() uint64 { return s.Base }

// Stored returns a map that loads its nodes from source on demand. top summarises the whole map. If top.Branch is
// false, the map is built from entries instead, which must then list all its entries in ascending order. Neither Stored
// nor [Map.Root] of the result reads from source.
func Stored(source Source, top Summary, entries []Entry) (Map, error) {
	if top.Branch {
		if err := top.check(); err != nil {
			return Map{}, err
		}
		return Map{&stored{Summary: top, source: source}}, nil
	}
	if err := ascending(entries); err != nil {
		return Map{}, err
	}
	return FromSorted(entries), nil
}

func ascending(entries []Entry) error {
	for i := 1; i < len(entries); i++ {
		if entries[i-1].Key >= entries[i].Key {
			return fmt.Errorf("entries out of order: key %#x after %#x", entries[i].Key, entries[i-1].Key)
		}
	}
	return nil
}

// check returns an error if the branch is invalid.
func (s *Summary) check() error {
	if s.Shift < fanBits || s.Shift > 60 || s.Shift%fanBits != 0 || prefixAbove(s.Base, s.Shift) != s.Base || s.Shift+fanBits > s.Level*fanBits ||
		s.Base < s.First || s.Base > s.Last() || s.Count < crowd || uint64(s.Count)-1 > spanMask(s.Shift) {
		return fmt.Errorf("no branch of %d entries at key %#x, shift %d lies in the region of level %d at %#x", s.Count, s.Base, s.Shift, s.Level, s.First)
	}
	return nil
}

// open returns n or, if n is a *stored placeholder, the branch that it stands for, loading it if necessary.
func open(n node) node {
	if s, ok := n.(*stored); ok {
		return s.open()
	}
	return n
}

// open reads the branch unless it is already loaded. Two goroutines may do so at once; the first result is kept.
func (s *stored) open() *inner {
	if x := s.real.Load(); x != nil {
		return x
	}
	x, err := s.read()
	if err != nil {
		panic(&Unreadable{err})
	}
	if !s.real.CompareAndSwap(nil, x) {
		return s.real.Load()
	}
	return x
}

func (s *stored) matches(key uint64) bool { return (key^s.Base)>>s.Shift < fanOut }

// openAt returns n as a branch, loading it if it is stored, and reports whether it is a branch with the given shift.
func openAt(n node, shift uint8) (*inner, bool) {
	if s, ok := n.(*stored); ok && s.Shift == shift {
		return s.open(), true
	}
	x, ok := n.(*inner)
	return x, ok && x.shift == shift
}

// peek is like open, but never loads a branch: it returns the placeholder if the branch is not in memory yet.
func peek(n node) node {
	if s, ok := n.(*stored); ok {
		if x := s.real.Load(); x != nil {
			return x
		}
	}
	return n
}

// alike reports whether a and b are the same node, treating a *stored placeholder as the branch that it has loaded. It
// neither loads nor compares contents, so false does not mean that the subtrees differ.
func alike(a, b node) bool { return a == b || peek(a) == peek(b) }

// region returns the smallest region that contains the branch.
func (s *stored) region() Region { return Region{s.Base, s.Shift/fanBits + 1} }

func (s *stored) read() (*inner, error) {
	part, err := s.source.Part(s.region())
	if err != nil {
		return nil, err
	}
	n := s.build(part)
	x, ok := n.(*inner)
	if !ok || x.base != s.Base || x.shift != s.Shift || x.size != s.Count {
		return nil, s.source.Damaged(s.region())
	}
	d := digester{hasher: s.source}
	if d.node(x) != s.Digest {
		return nil, s.source.Damaged(s.region())
	}
	return x, nil
}

// build assembles the branch from the Part that the Source returned. It returns nil if the part is empty or malformed.
func (s *stored) build(p Part) node {
	r := s.region()
	if ascending(p.Entries) != nil || len(p.Entries) > 0 && (p.Entries[0].Key < r.First || p.Entries[len(p.Entries)-1].Key > r.Last()) {
		return nil
	}
	if s.Shift == fanBits {
		return shape(p.Entries, 0)
	}
	var all slots
	size := 0
	for first := r.First; ; first += 1 << s.Shift {
		below := Region{first, r.Level - 1}
		var kid node
		if len(p.Kids) > 0 && p.Kids[0].First == first {
			if p.Kids[0].Level != below.Level || p.Kids[0].check() != nil {
				return nil
			}
			kid = &stored{Summary: p.Kids[0], source: s.source}
			p.Kids = p.Kids[1:]
		} else if n := countUpTo(p.Entries, below.Last()); n > 0 {
			if !light(p.Entries[:n]) && p.Entries[0].Key^p.Entries[n-1].Key >= fanOut {
				return nil // malformed: these entries form a branch, and would have been stored as a Summary
			}
			kid = shape(p.Entries[:n], 0)
			p.Entries = p.Entries[n:]
		}
		if kid != nil {
			size += kid.entries()
			all.add(uint(kid.anchor()>>s.Shift)&slotMask, kid)
		}
		if below.Last() == r.Last() {
			break
		}
	}
	if len(p.Kids) > 0 || all.n == 0 {
		return nil
	}
	var packed slots
	packed.pack(all.starts, all.kids[:all.n], run{0, fanOut, s.Shift}, 0)
	if packed.n < 2 {
		return nil
	}
	return packed.branch(s.Base, s.Shift, size, 0)
}

// countUpTo returns how many of the ascending ents have keys up to last.
func countUpTo(ents []Entry, last uint64) int {
	n := searchEntries(ents, last)
	if n < len(ents) && ents[n].Key == last {
		n++
	}
	return n
}

// Summary describes the contents of m in a region.
//
// Cost: the nodes on the path, plus any hashes that are not cached.
func (m Map) Summary(r Region, h Hasher) Summary {
	s := Summary{Region: r}
	n := m.root
	for n != nil {
		var base uint64
		var shift uint8
		switch x := n.(type) {
		case *bucket:
			s.Count = countUpTo(x.ents(), r.Last()) - searchEntries(x.ents(), r.First)
			return s
		case *leaf:
			if x.base >= r.First && x.base <= r.Last() {
				s.Count = x.entries()
			}
			return s
		case *stored:
			base, shift = x.Base, x.Shift
		case *inner:
			base, shift = x.base, x.shift
		}
		if shift+fanBits <= r.Level*fanBits { // n is no wider than the region, so it lies entirely inside or outside it
			if base >= r.First && base <= r.Last() {
				d := digester{hasher: h}
				s.Branch, s.Base, s.Shift, s.Count, s.Digest = true, base, shift, n.entries(), d.node(n)
			}
			return s
		}
		x := open(n).(*inner)
		if !x.matches(r.First) || x.rank(x.slot(r.First)) == 0 {
			return s
		}
		n = x.kids.at(x.rank(x.slot(r.First)) - 1)
	}
	return s
}

// Seal returns the root hash of the map that s summarises. s must cover the whole map, and s.Branch must be true.
func (s *Summary) Seal() Hash {
	var d digester
	return d.seal(uint64(s.Count), s.Digest)
}

// Reading returns how many stored branches are loaded, and how many are known but not loaded yet. It is for tests and
// benchmarks.
func (m Map) Reading() (read, left int) {
	var walk func(node)
	walk = func(n node) {
		if s, ok := n.(*stored); ok {
			if x := s.real.Load(); x != nil {
				read++
				n = x
			} else {
				left++
			}
		}
		if x, ok := n.(*inner); ok {
			for i := range x.kids.count() {
				walk(x.kids.at(i))
			}
		}
	}
	walk(m.root)
	return read, left
}

// pack adds the given nodes to s in canonical shape. They are the children in the slot range r, and the bitmap marks
// the first slot of each. Each largest aligned range whose entries fit in one bucket is merged into one bucket.
func (s *slots) pack(starts bitmap, all []node, r run, token uint64) {
	switch {
	case len(all) == 0:
		return
	case len(all) == 1:
		s.add(starts.lowest(), all[0])
		return
	case (&kids{mixed: all}).light():
		var room [bucketMax]Entry
		ents := room[:0]
		for _, kid := range all {
			ents = appendEntries(ents, kid)
		}
		s.add(starts.lowest(), newBucket(ents, token))
		return
	}
	half := r.width / 2
	left := starts & below(r.from+half)
	at := left.count()
	s.pack(left, all[:at], run{r.from, half, r.shift}, token)
	s.pack(starts&^left, all[at:], run{r.from + half, half, r.shift}, token)
}

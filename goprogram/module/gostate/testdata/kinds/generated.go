package kinds

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// generated is the part of the state that Change changes at random.
type generated struct {
	Numbers numbers
	Names   map[string]int16
	Nested  map[int64]map[uint8]*numbers
	Large   map[[20]int64]large // a map holds such keys and elements by pointers
	Shapes  []shape
	Times   map[uint32]time.Time
	Shared  sync.Map
}

type numbers struct {
	I8  int8
	U16 uint16
	I32 int32
	U64 uint64
	F32 float32
	F64 float64
	B   bool
}

type large struct {
	Padding [200]struct{}
	Words   [18]uint64
}

type shape interface{ corners() int }

type (
	square   struct{ Side int }  // an interface holds it by a pointer
	triangle struct{ Base *int } // and this one itself
	polygon  int
)

func (square) corners() int    { return 4 }
func (triangle) corners() int  { return 3 }
func (p polygon) corners() int { return int(p) }

func randomNumbers(r *rand.Rand) numbers {
	return numbers{int8(r.Uint32()), uint16(r.Uint32()), int32(r.Uint32()), r.Uint64(), float32(r.NormFloat64()),
		r.NormFloat64() * 1e20, r.IntN(2) == 0}
}

// Change makes n random changes. Many of them delete, so that maps have tombstones.
func (s *State) Change(seed uint64, n int) {
	r, g := rand.New(rand.NewPCG(seed, 1)), &s.generated
	if g.Names == nil {
		g.Names, g.Nested = map[string]int16{}, map[int64]map[uint8]*numbers{}
		g.Large, g.Times = map[[20]int64]large{}, map[uint32]time.Time{}
	}

	for range n {
		name, deletes := strconv.Itoa(r.IntN(4000))+[]string{"", " ü", "]\"\x00"}[r.IntN(3)], r.IntN(3) == 0
		switch kind := r.IntN(12); {
		case kind == 0:
			g.Numbers = randomNumbers(r)
		case kind == 1 && deletes:
			delete(g.Nested, r.Int64N(30)-15)
		case kind == 1:
			key := r.Int64N(30) - 15
			if g.Nested[key] == nil {
				g.Nested[key] = map[uint8]*numbers{}
			}
			value := randomNumbers(r)
			g.Nested[key][uint8(r.IntN(12))] = &value
		case kind == 2:
			g.Large[[20]int64{19: r.Int64N(12)}] = large{Words: [18]uint64{17: r.Uint64()}}
		case kind == 3 && deletes && len(g.Shapes) > 0:
			at := r.IntN(len(g.Shapes))
			g.Shapes = slices.Delete(g.Shapes, at, at+1)
		case kind == 3:
			size := r.IntN(100)
			added := []shape{square{size}, triangle{&size}, polygon(size)}[r.IntN(3)]
			g.Shapes = slices.Insert(g.Shapes, r.IntN(len(g.Shapes)+1), added)
		case kind == 4:
			g.Times[r.Uint32N(40)] = time.Now().Add(time.Duration(r.Int64N(1e18))) // with a monotonic reading
		case kind == 5 && deletes:
			g.Shared.Delete(r.IntN(300))
		case kind == 5:
			g.Shared.Store(r.IntN(300), name)
		case deletes:
			delete(g.Names, name)
		default:
			g.Names[name] = int16(r.Uint32())
		}
	}
	if seed%2 == 0 {
		runtime.GC()
	}
}

// Leaves returns the program's own view of the generated part, as sorted lines "path = value".
func (s *State) Leaves() string {
	g := &s.generated
	var lines []string
	add := func(format string, args ...any) { lines = append(lines, "generated."+fmt.Sprintf(format, args...)) }
	addNumbers := func(path string, n numbers) {
		for name, value := range map[string]any{"I8": n.I8, "U16": n.U16, "I32": n.I32, "U64": n.U64, "B": n.B,
			"F32": strconv.FormatFloat(float64(n.F32), 'g', -1, 32), "F64": strconv.FormatFloat(n.F64, 'g', -1, 64)} {
			add("%s.%s = %v", path, name, value)
		}
	}

	addNumbers("Numbers", g.Numbers)
	for name, n := range g.Names {
		add("Names[%q] = %d", name, n)
	}
	for outer, m := range g.Nested {
		for inner, n := range m {
			addNumbers(fmt.Sprintf("Nested[%d][%d]", outer, inner), *n)
		}
	}
	for key, value := range g.Large {
		path := "Large[" + strings.ReplaceAll(fmt.Sprint(key), " ", ", ") + "]"
		add("%s.Padding = [200 empty values]", path)
		for i, word := range value.Words {
			add("%s.Words[%d] = %d", path, i, word)
		}
	}
	for i, shape := range g.Shapes {
		switch shape := shape.(type) {
		case square:
			add("Shapes[%d].Side = %d", i, shape.Side)
		case triangle:
			add("Shapes[%d].Base = %d", i, *shape.Base)
		case polygon:
			add("Shapes[%d] = kinds.polygon(%d)", i, shape)
		}
	}
	for key, t := range g.Times {
		add("Times[%d] = %s", key, t.UTC().Format(time.RFC3339Nano))
	}
	for key, value := range g.Shared.Range {
		add("Shared[%d] = %q", key, value)
	}

	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

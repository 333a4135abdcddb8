package image

import (
	"slices"
	"strconv"
	"strings"
	"testing"
)

func pathsOf(r *Rule, a, b any) (paths []string) {
	before, _ := r.Read(a)
	after, _ := r.Read(b)
	for _, d := range Differences(before, after) {
		paths = append(paths, d.Path)
	}
	return paths
}

func TestDifferencesListsEveryPath(t *testing.T) {
	type index struct{ cache, data *thing }
	shared := func(name string) index {
		row := &thing{name: name}
		return index{cache: row, data: row}
	}
	chain := func(last string) *thing {
		first := &thing{name: last}
		for range shownSteps {
			first = &thing{next: first}
		}
		return first
	}

	for _, c := range []struct {
		name string
		a, b any
		want []string
	}{
		{name: "equal", a: shared("a"), b: shared("a")},
		{name: "shared object", a: shared("a"), b: shared("b"), want: []string{".cache.name", ".data.name"}},
		{name: "emptied", a: map[string]int{"a": 0, "b": 1}, b: map[string]int{}, want: []string{""}},
		{name: "filled", a: []int{}, b: []int{1, 2}, want: []string{""}},
		{name: "long path", a: chain("a"), b: chain("b"), want: []string{strings.Repeat(".next", shownSteps) + ".name"}},
		{name: "many of a kind", a: make([]int, 6), b: slices.Repeat([]int{1}, 6),
			want: []string{"[0]", "[1]", "[2]", "[3]", "[4]", "[5]"}},
	} {
		if got := pathsOf(ownRule(), c.a, c.b); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

// diamonds returns a value in which the number of paths to leaf doubles with each of 60 levels.
func diamonds(leaf any) any {
	for range 60 {
		leaf = &[2]any{leaf, leaf}
	}
	return leaf
}

func TestAcceptedDifferencesCrowdOutNoOther(t *testing.T) {
	type machine struct {
		cache any
		rows  [1]any
		total int
	}
	read := func(name string) *Image {
		row := &thing{name: name}
		state, _ := ownRule().Read(machine{cache: diamonds(row), rows: [1]any{row}, total: len(name)})
		return state
	}

	var paths []string
	isInCache := func(d Difference) bool { return strings.HasPrefix(d.Path, ".cache") }
	for _, d := range DifferencesExcept(read("a"), read("bb"), isInCache) {
		paths = append(paths, d.Path)
	}
	if want := []string{".rows[0]", ".total"}; !slices.Equal(paths, want) {
		t.Errorf("got %q, want %q", paths, want)
	}
}

func TestManySharedRowsKeepTheirPaths(t *testing.T) {
	read := func(name string) *Image {
		rows := make([]*thing, 70_000)
		for i := range rows {
			rows[i] = &thing{name: name + strconv.Itoa(i)}
		}
		state, _ := ownRule().Read([2][]*thing{rows, slices.Clone(rows)})
		return state
	}

	isName := func(d Difference) bool { return strings.HasSuffix(d.Path, ".name") }
	if found := DifferencesExcept(read("a"), read("b"), isName); len(found) > 0 {
		t.Errorf("got a difference at %s, but only names differ", found[0].Path)
	}
}

func TestAListThatAllRowsShareIsComparedWithinTheBound(t *testing.T) {
	const rows = 5000
	read := func(length int) *Image {
		shared := make([]int, length)
		state, _ := ownRule().Read(slices.Repeat([]*[]int{&shared}, rows))
		return state
	}

	calls := 0
	DifferencesExcept(read(1), read(rows), func(Difference) bool {
		calls++
		return true
	})
	if most := maxRepeatedWork + 3*rows; calls > most {
		t.Errorf("got %d differences, want at most %d", calls, most)
	}
}

func TestDifferencesIsBounded(t *testing.T) {
	if got := len(pathsOf(ownRule(), diamonds(1), diamonds(2))); got != maxListedSteps/60+1 {
		t.Errorf("got %d paths", got)
	}
}

func TestDifferencesLeavesOutExcusedRows(t *testing.T) {
	one, two := numberImage("1"), numberImage("2")
	rows := func(value *Image) *Image { return join(Table, []Part{{"[0]", value}}) }

	for name, pair := range map[string][2]*Image{
		"expired":     {emptyTable, rows(one.with(optional))},
		"provisional": {rows(one).with(provisional), rows(two).with(provisional)},
	} {
		a, b := Join([]Part{{".db", pair[0]}}), Join([]Part{{".db", pair[1]}})
		if found := Differences(a, b); len(found) > 0 {
			t.Errorf("%s: found %q", name, kindsOf(found))
		}
	}
}

// A caller may accept the other field, and the level would then be the only finding.
func TestLevelIsExcusedBesideAnotherDifference(t *testing.T) {
	type list struct {
		head            *tower
		level, searches int
	}
	low, high := &list{skipList(1, 1, "b"), 1, 5}, &list{skipList(2, 2, "b"), 2, 0}
	if got := pathsOf(ownRule(), low, high); !slices.Equal(got, []string{".searches"}) {
		t.Errorf("found %q", got)
	}
}

package state

import (
	"encoding/json"
	"os"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
)

type (
	jobBefore struct {
		ID       string
		Attempts int32
	}
	jobAfter struct {
		Tries int64 `lockstep:"was=Retries,Attempts"`
		ID    string
	}
	jobUntagged struct {
		ID    string
		Tries int32
	}
)

// renaming returns the Config of a version whose tags rename these fields.
func renaming(names ...string) Config {
	c := own
	c.Renamed = names
	return c
}

func TestRenamedFieldKeepsItsData(t *testing.T) {
	type holders[J comparable] struct {
		value   J
		pointer *J
		inner   *string
		list    []J
		byKey   map[J]*J
	}
	job := &jobBefore{"a", 3}
	data := save(t, &holders[jobBefore]{value: *job, pointer: job, inner: &job.ID, list: []jobBefore{*job},
		byKey: map[jobBefore]*jobBefore{*job: job}})

	got, want := load(t, data, zero[holders[jobAfter]]), jobAfter{3, "a"}
	if got.value != want || *got.pointer != want || got.list[0] != want {
		t.Errorf("got %+v", got)
	}
	if got.byKey[want] != got.pointer || got.inner != &got.pointer.ID {
		t.Errorf("the objects are no longer shared: %+v", got)
	}

	// The tag stays.
	if again := load(t, save(t, got), zero[holders[jobAfter]]); again.value != want {
		t.Errorf("after a second upgrade: %+v", again.value)
	}
}

func TestRenameRefusals(t *testing.T) {
	type withBoth struct{ Attempts, Tries int32 }
	type withBothFormer struct{ Attempts, Retries int32 }
	type twoAdded struct {
		ID           string
		Tries, Limit int32
	}
	type retyped struct {
		ID    string
		Tries string `lockstep:"was=Attempts"`
	}
	type misspelled struct {
		ID    string
		Tries int32 `lockstep:"was=Atempts"`
	}

	const removed = ".Attempts holds data, but the new version does not save such a field"
	job := only(jobBefore{"a", 3})
	for _, c := range []struct {
		name, drop, want string
		old, next        any
	}{
		{name: "no tag", old: job, next: new(onlyA[jobUntagged]),
			want: removed + " (if it is now Tries, give that field the tag `lockstep:\"was=Attempts\"`, " +
				"and a json tag with the name that clients know). "},
		{name: "misspelled", old: job, next: new(onlyA[misspelled]), want: `"was=Attempts,Atempts"`},
		{name: "two candidates", old: job, next: new(onlyA[twoAdded]), want: removed + ". "},
		{name: "the current name was saved too", old: only(withBoth{1, 2}), next: new(onlyA[jobAfter]), want: removed},
		{name: "two former names were saved", old: only(withBothFormer{1, 2}), next: new(onlyA[jobAfter]),
			want: removed},
		{name: "retyped", old: job, next: new(onlyA[retyped]), want: "retyped.Tries had the type int32"},
		{name: "retyped and dropped", old: job, next: new(onlyA[retyped]), drop: "retyped.Tries"},
	} {
		t.Run(c.name, func(t *testing.T) {
			expectError(t, upgrade(t, own, c.old, func() {})(c.next, c.drop), c.want)
		})
	}
}

// Each version's New makes a counter that a skipped field refers to, and a function, both behind renamed fields.
type (
	partsBefore struct {
		Counter *int
		Less    func(a, b int) bool
	}
	wiredBefore struct {
		Parts  [2]partsBefore
		Nested *partsBefore
		watch  *int `lockstep:"-"`
	}

	partsAfter struct {
		Count   *int                `lockstep:"was=Counter"`
		Compare func(a, b int) bool `lockstep:"was=Less"`
	}
	wiredAfter struct {
		Pieces [2]partsAfter `lockstep:"was=Parts"`
		Nested *partsAfter
		watch  *int `lockstep:"-"`
	}
)

func newWiredAfter() *wiredAfter {
	w := &wiredAfter{Nested: &partsAfter{Compare: ascending}, watch: new(int)}
	w.Pieces[1] = partsAfter{Count: w.watch, Compare: ascending}
	return w
}

func TestObjectsOfNewAreFoundBehindRenamedFields(t *testing.T) {
	old := &wiredBefore{Nested: &partsBefore{Less: ascending}, watch: new(int)}
	old.Parts[1] = partsBefore{Counter: old.watch, Less: ascending}
	data := saveAfter(t, own, old, func() { *old.watch = 7 })

	// The second upgrade follows the paths that the renamed version has saved.
	config := renaming("partsAfter.Count", "partsAfter.Compare", "wiredAfter.Pieces")
	for range 2 {
		next := newWiredAfter()
		start := starting(config, func() any { return next })()
		if err := Load(data, func() *Baseline { return start }); err != nil {
			t.Fatal(err)
		}
		if *next.watch != 7 || next.Pieces[1].Count != next.watch || next.Nested.Compare == nil {
			t.Fatalf("got %+v, and %d through the skipped field", next, *next.watch)
		}

		start.Settle()
		var err error
		if data, err = saveWhole(start, Moment{}); err != nil {
			t.Fatal(err)
		}
	}
}

func TestRandomFunctionIsRefusedUnderItsNewName(t *testing.T) {
	type table struct {
		less func(a, b int) bool
		seed int
	}
	type before struct{ Seeded []table }
	type after struct {
		Salted []table `lockstep:"was=Seeded"`
	}
	data := saveAfter(t, own, &before{[]table{{ascending, 1}}}, func() {})

	config := renaming("after.Salted")
	config.Initializer = "edited"
	config.Random = map[string]bool{"after.Salted": false}
	expectError(t, loadInto(config, data, &after{[]table{{ascending, 2}}}), "from the time or from randomness")
}

// jsonHook saves its value by encoding/json. The function makes an upgrade call it.
type jsonHook[T any] struct {
	value  T
	notify func()
}

func (h *jsonHook[T]) MarshalBinary() ([]byte, error)    { return json.Marshal(h.value) }
func (h *jsonHook[T]) UnmarshalBinary(data []byte) error { return json.Unmarshal(data, &h.value) }

func TestRenameInsideAHookIsRefused(t *testing.T) {
	type jobs = map[string][]*jobAfter
	hooked := func(c Config, value any) []byte {
		text, _ := json.Marshal(value)
		value = nil
		_ = json.Unmarshal(text, &value) // the old version's hook keeps only the types of JSON
		old := new(onlyA[jsonHook[any]])
		return saveAfter(t, c, old, func() { old.a = jsonHook[any]{value: value, notify: func() {}} })
	}
	oneJob := map[string][]jobBefore{"q": {{"a", 3}}}
	const refusal = "the field jobAfter.Tries is renamed inside onlyA.a, which jsonHook.MarshalBinary saves"

	next := renaming("jobAfter.Tries")
	expectError(t, loadInto(next, hooked(own, oneJob), new(onlyA[jsonHook[jobs]])), refusal)

	// Nothing is lost without such a value, or if the old version had the new name already.
	expectError(t, loadInto(next, hooked(own, map[string][]jobBefore{}), new(onlyA[jsonHook[jobs]])), "")
	got, newer := new(onlyA[jsonHook[jobs]]), hooked(next, jobs{"q": {{3, "a"}}})
	expectError(t, loadInto(renaming("jobAfter.Tries", "other.Tries"), newer, got), "")
	if tries := got.a.value["q"][0].Tries; tries != 3 {
		t.Errorf("Tries is %d", tries)
	}

	// Another struct loses the same tag.
	expectError(t, loadInto(next, hooked(renaming("other.Tries"), oneJob), new(onlyA[jsonHook[jobs]])), refusal)

	// The value lies in a skipped field.
	type skipping struct {
		Jobs jobs `lockstep:"-"`
	}
	expectError(t, loadInto(next, hooked(own, map[string]any{"Jobs": oneJob}), new(onlyA[jsonHook[skipping]])), refusal)

	// The hook's code uses a renamed field that its value lacks.
	next.HookRenames = map[string][]string{"jsonHook": {"jobAfter.Tries"}}
	expectError(t, loadInto(next, hooked(own, 1), new(onlyA[jsonHook[int]])), refusal)

	next.Dropped = []string{"jsonHook.MarshalBinary"}
	expectError(t, loadInto(next, hooked(own, oneJob), new(onlyA[jsonHook[jobs]])), "")
}

func TestRenameIsFoundBehindUntypedPointers(t *testing.T) {
	type holder struct {
		byKey   sync.Map
		current atomic.Pointer[jobAfter]
		owner   atomic.Pointer[jobAfter] `lockstep:"-"`
	}
	for want, fill := range map[string]func(*holder){
		"":            func(h *holder) { h.byKey.Store("a", 1); h.owner.Store(&jobAfter{}) },
		"in a map":    func(h *holder) { h.byKey.Store("a", &jobAfter{}) },
		"at a target": func(h *holder) { h.current.Store(&jobAfter{}) },
	} {
		h := new(holder)
		fill(h)
		r := renames{newRenames: map[string]bool{"jobAfter.Tries": true}}
		if got := newValueSearch(leadsOutOfHook, r.renameOf).find(reflect.ValueOf(h)); (got == "") != (want == "") {
			t.Errorf("%q: got %q", want, got)
		}
	}
}

func TestMigrationReadsAFieldThatIsAlsoRenamed(t *testing.T) {
	type before struct{ Attempts, Limit int }
	type after struct {
		Tries int `lockstep:"was=Attempts"`
		Max   int `lockstep:"was=Limit"`
	}
	type v1 struct{ Limit int }

	config := renaming("after.Tries", "after.Max")
	config.Version = 2
	config.Migrations = []Migration{{From: 1, Method: func(s *after, old *v1) error {
		s.Max += 10 * old.Limit
		return nil
	}}}
	got := new(after)
	expectError(t, loadInto(config, save(t, &before{3, 4}), got), "")
	if *got != (after{3, 40}) {
		t.Errorf("got %+v", got)
	}
}

// testdata/renames.bin has an annex with both lists.
func TestStoredRenamesLoad(t *testing.T) {
	if *writeFixture != "" {
		start := starting(renaming("jobAfter.Tries"), func() any { return &jobAfter{3, "a"} })()
		start.NoteArgument(ArgumentNames{Renamed: []string{"Workers Pool 1f"}})
		start.Settle()
		data, err := saveWhole(start, Moment{})
		if err == nil {
			err = os.WriteFile(*writeFixture, data, 0o666)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	data, err := os.ReadFile("testdata/renames.bin")
	if err != nil {
		t.Fatal(err)
	}

	l := newLoader(data, maxMemory)
	l.readPrelude()
	if !reflect.DeepEqual(l.ties.annex.renamed, []string{"jobAfter.Tries"}) {
		t.Errorf("the renamed fields are %q", l.ties.annex.renamed)
	}

	loadWith := func(argument string, followed ...string) error {
		return Load(data, func() *Baseline {
			start := NewBaseline(own, []byte(argument), func() any { return new(jobAfter) })
			follows := func(name string) bool { return slices.Contains(followed, name) }
			start.NoteArgument(ArgumentNames{Follows: follows})
			return start
		})
	}
	expectError(t, loadWith("argument", "Other"), "the stored argument of New still has the old name Workers for Pool,")
	expectError(t, loadWith("argument", "Workers Pool 1f"), "")
	expectError(t, loadWith("another argument"), "")
}

//lint:file-ignore U1000 Save and Load use the fields by reflection.

package state

import (
	"container/list"
	"errors"
	"fmt"
	"log"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// migrating returns the configuration of version 2 of a program.
func migrating[New, Old any](method func(*New, *Old) error, dropped ...string) Config {
	c := own
	c.Version = 2
	c.Dropped = dropped
	c.Migrations = []Migration{{From: 1, Method: method}}
	return c
}

// oldA is the struct of a migration from onlyA.
type oldA[A any] struct{ a A }

func loadInto(c Config, data []byte, root any) error {
	return Load(data, starting(c, func() any { return root }))
}

func expectMatch(t *testing.T, err error, pattern string) {
	t.Helper()
	if err == nil || !regexp.MustCompile(pattern).MatchString(err.Error()) {
		t.Errorf("got the error %v, want %s", err, pattern)
	}
}

// asReleased returns a saved state as a module without annexes would have saved it.
func asReleased(t *testing.T, data []byte) []byte {
	l := newLoader(data, maxMemory)
	l.readPrelude()
	annex := string(appendText([]byte{1}, l.ties.annex.String()))
	if strings.Count(string(data), annex) != 1 {
		t.Fatal("the state has no annex")
	}
	return []byte(strings.Replace(string(data), annex, "\x00", 1))
}

func TestMigration(t *testing.T) {
	type before struct {
		first  *item
		byID   map[int]*item
		ttl    int64
		recent list.List
	}
	type after struct {
		first *item
		items []*item
		ttl   time.Duration
	}
	type v1 struct {
		byID   map[int]*item
		ttl    int64
		recent list.List
	}

	old := &before{byID: map[int]*item{}}
	data := saveAfter(t, own, old, func() {
		old.first = &item{id: 1}
		old.byID[1] = old.first
		old.ttl = 30
		old.recent.PushBack(old.first)
	})

	runs := 0
	config := migrating(func(s *after, old *v1) error {
		runs++
		if s.first == nil || s.ttl != time.Hour || old.recent.Remove(old.recent.Front()) != s.first || old.recent.Len() > 0 {
			return fmt.Errorf("it began with %v and %v", s, old)
		}
		s.items = append(s.items, old.byID[1])
		s.ttl = time.Duration(old.ttl) * time.Second
		return nil
	})
	s := &after{ttl: time.Hour}
	expectError(t, loadInto(config, data, s), "")
	if s.ttl != 30*time.Second || len(s.items) != 1 || s.items[0] != s.first {
		t.Fatalf("the migration has left %v", s)
	}

	// The next upgrade finds the new version in the state.
	migrated := saveAfter(t, config, s, func() {})
	expectError(t, loadInto(config, migrated, new(after)), "")
	if runs != 1 {
		t.Errorf("the migration has run %d times", runs)
	}
	expectError(t, loadInto(own, migrated, new(after)), "the state has version 2, and the new module has version 1")
	config.Migrations = nil
	expectError(t, loadInto(config, migrated, new(after)), "")
	expectError(t, loadInto(config, data, new(before)), "write //lockstep:version 1")
}

func TestMigrationFails(t *testing.T) {
	data := save(t, both(1, 2))
	errBad := errors.New("bad row")
	err := loadInto(migrating(func(*fields[int, int], *onlyA[int]) error { return errBad }), data, both(0, 0))
	if !errors.Is(err, errBad) {
		t.Errorf("got the error %v, want that of the migration", err)
	}

	type misspelled struct{ c int }
	expectError(t, loadInto(migrating(func(*fields[int, int], *misspelled) error { return nil }), data, both(0, 0)),
		"the saved state has no field fields.c")
	expectError(t, loadInto(migrating(func(*onlyA[int], *oldA[int]) error { return nil }), data, only(0)),
		"fields.b holds data")
}

func TestMigrationNamesOldTypes(t *testing.T) {
	type itemV1 struct {
		id   int
		name string
	}
	var got any
	config := migrating(func(_ *onlyA[int], old *onlyA[any]) error { got = old.a; return nil })
	config.Types = append(slices.Clip(config.Types), (*itemV1)(nil))
	config.Migrations[0].OldTypes = map[string]any{"item": (*itemV1)(nil)}
	expectError(t, loadInto(config, save(t, only[any]([]*item{{1, "a"}})), only(0)), "")
	if want := []*itemV1{{1, "a"}}; !reflect.DeepEqual(got, want) {
		t.Errorf("the migration got %#v, want %#v", got, want)
	}
}

func TestMigrationOfAWholeState(t *testing.T) {
	s := only("")
	config := migrating(func(s *onlyA[string], old *indexed) error { s.a = fmt.Sprint(old.text, old.length); return nil })
	if expectError(t, loadInto(config, save(t, &indexed{text: "abc"}), s), ""); s.a != "abc3" {
		t.Errorf("the unmarshaler of the old state has made %q", s.a)
	}

	config = migrating(func(s *onlyA[string], old *map[int]string) error { s.a = (*old)[1]; return nil })
	if expectError(t, loadInto(config, save(t, &map[int]string{1: "one"}), s), ""); s.a != "one" {
		t.Errorf("the old map has %q", s.a)
	}
}

type sortedSet struct {
	items []int
	less  func(a, b int) bool
}

func TestOldFunctionsDoNotWork(t *testing.T) {
	type state = onlyA[*sortedSet]
	create := func() *state { return only(&sortedSet{less: ascending}) }
	old := create()
	data := saveAfter(t, own, old, func() { old.a.items = []int{1, 2} })

	s := create()
	expectError(t, loadInto(migrating(func(s *state, old *oldA[*sortedSet]) error {
		s.a.items = append(s.a.items, old.a.items...)
		return nil
	}), data, s), "")
	if len(s.a.items) != 2 || !s.a.less(1, 2) {
		t.Errorf("the new set has %v", s.a.items)
	}

	keep := func(s *state, old *oldA[*sortedSet]) error { s.a = old.a; return nil }
	expectError(t, loadInto(migrating(keep), data, create()),
		"the migration has left a func(int, int) bool of the old state in sortedSet.less")

	defer func() {
		if text, _ := recover().(string); !strings.Contains(text, "a function in the old sortedSet.less") {
			t.Errorf("calling an old function gives the panic %q", text)
		}
	}()
	_ = loadInto(migrating(func(_ *state, old *oldA[*sortedSet]) error { old.a.less(1, 2); return nil }), data, create())
}

// A container with functions is a preset while it is as New made it.
func TestMigrationReadsUntouchedContainers(t *testing.T) {
	type state = onlyA[[]sortedSet]
	create := func(items ...int) *state { return only([]sortedSet{{items: items, less: ascending}}) }
	data := saveAfter(t, own, create(7), func() {})

	for _, c := range []struct {
		name, drop string
		data       []byte
		next       *state
		want, err  string
	}{
		{name: "saved apart", data: data, next: create(8), want: "[7]"},
		{name: "equal to New's", data: asReleased(t, data), next: create(7), want: "[7]"},
		{name: "lost", data: asReleased(t, data), next: create(8), err: "onlyA.a holds a []state.sortedSet that is as New"},
		{name: "dropped", data: asReleased(t, data), next: create(8), drop: "onlyA.a"},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := ""
			expectError(t, loadInto(migrating(func(s *state, old *oldA[[]sortedSet]) error {
				s.a[0].items[0] = 9 // the old one must be another object
				for _, set := range old.a {
					got += fmt.Sprint(set.items)
				}
				return nil
			}, c.drop), c.data, c.next), c.err)
			if got != c.want {
				t.Errorf("the migration got %q, want %q", got, c.want)
			}
		})
	}
}

// The new New's container has the new type of elements, but none of them.
func TestMigrationReadsAnEmptyContainerOfARelease(t *testing.T) {
	type before = []fields[func(a, b int) bool, *box[int64]]
	type after = []fields[func(a, b int) bool, *box[time.Duration]]
	data := asReleased(t, saveAfter(t, own, only(before{{a: ascending}}), func() {}))
	expectError(t, loadInto(migrating(func(_ *onlyA[after], old *oldA[before]) error {
		if len(old.a) != 1 {
			return errors.New("the container is missing")
		}
		return nil
	}), data, only(after{{a: ascending}})), "")
}

func TestMigrationGetsAWorkingLogger(t *testing.T) {
	type state = onlyA[*log.Logger]
	create := func() *state { return only(log.New(os.Stderr, "prefix", 0)) }
	s := create()
	expectError(t, loadInto(migrating(func(s *state, old *oldA[*log.Logger]) error { s.a = old.a; return nil }),
		saveAfter(t, own, create(), func() {}), s), "")
	if s.a.Writer() != os.Stderr {
		t.Errorf("the logger writes to %v", s.a.Writer())
	}
}

func TestMigrationRefusesLostData(t *testing.T) {
	type state = onlyA[error]
	data := save(t, only(errors.New("made by a method")))
	migrate := func(*state, *oldA[error]) error { return nil }
	expectError(t, loadInto(migrating(migrate), data, new(state)), "onlyA.a holds an error, whose data the old version")
	expectError(t, loadInto(migrating(migrate, "onlyA.a"), data, new(state)), "")
}

func TestRefusalHasAllReasons(t *testing.T) {
	type status int8
	type job struct {
		status status
		note   string
		at     time.Time
	}
	type before struct {
		byID    map[int]*job
		any     any
		next    *job
		kept    int
		removed []string
	}
	config := own
	config.Types = []any{(*job)(nil)}
	config.Variables = []Variable{{Name: "p.v", Pointer: new(int)}}
	old := new(before)
	data := saveAfter(t, config, old, func() {
		shared := &job{note: "a"}
		*old = before{byID: map[int]*job{1: shared}, any: shared, removed: []string{"b"}}
		*config.Variables[0].Pointer.(*int) = 1
	})

	{
		type job struct {
			status string
			at     time.Time
		}
		type after struct {
			byID map[int]*job
			any  any
			next *job
			kept int
		}
		config.Types = []any{(*job)(nil)}
		err := loadInto(config, data, new(after))
		expectMatch(t, err, `^the package variable p.v has changed; before.removed holds data[^;]*; job.status had the `+
			`type state.status, and now has the type string; job.note holds data[^;]*\. To keep the data, add this `+
			regexp.QuoteMeta(`code, and convert the old values in it: //lockstep:migrate 1; func (j *job) migrate(old `+
				`*struct { status int8; note string }) error { panic("convert old") }; //lockstep:migrate 1; func (a *after) `+
				`migrate(old *v1) error { panic("convert old") }; type v1 struct { removed []string }. To discard that data `+
				`for good, write this line in the new version: //lockstep:drop p.v before.removed job.status job.note`)+"$")

		var refusal *Refusal
		errors.As(err, &refusal)
		for _, limit := range []int{len(err.Error()) - 1, 560} {
			if text := refusal.Abridged(limit, "(short) "); len(text) > limit || !strings.Contains(text, " more") ||
				!strings.Contains(text, "//lockstep:migrate 1") {
				t.Errorf("within %d bytes, the refusal is %s", limit, text)
			}
		}
	}
}

func TestDurationNeedsAMigration(t *testing.T) {
	type seconds int64
	type timeout time.Duration
	config := own
	config.Durations = []string{"state.timeout"}
	for _, c := range []struct {
		old, new any
		err      string
	}{
		{old: only(int64(1)), new: only(time.Second), err: "had the type int64, and now has the type time.Duration"},
		{old: only([]int32{}), new: only([]time.Duration{}), err: "had the type []int32"},
		{old: only(time.Second), new: only(0), err: "had the type time.Duration"},
		{old: only(seconds(1)), new: only(time.Second), err: "had the type state.seconds"},
		{old: only(int64(1)), new: only(timeout(0)), err: "had the type int64"},
		{old: only(time.Second), new: only(timeout(0))},
		{old: only(timeout(1)), new: only(time.Second)},
		{old: only(int64(1)), new: only(seconds(0))},
		{old: only(seconds(1)), new: only(timeout(0)), err: "had the type state.seconds"},
		{old: only(timeout(1)), new: only(int64(0)), err: "had the type state.timeout"},
		{old: only(timeout(1)), new: only(seconds(0)), err: "had the type state.timeout"},
	} {
		expectError(t, loadInto(config, saveAfter(t, config, c.old, func() {}), c.new), c.err)
	}

	// A type keeps its name, and changes its definition. Only a module of release 0.5.0 cannot show that.
	asInteger := save(t, only(timeout(1)))
	expectError(t, loadInto(config, asInteger, only(timeout(0))), "had the type state.timeout")
	expectError(t, loadInto(config, asReleased(t, asInteger), only(timeout(0))), "")
	expectError(t, loadInto(own, saveAfter(t, config, only(timeout(1)), func() {}), only(timeout(0))), "had the type")
}

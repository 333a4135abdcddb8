package state

import (
	"fmt"
	"log/slog"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

func (s square) LogValue() slog.Value { return slog.IntValue(s.area()) }

// attrsOfAllKinds returns attributes whose strings and groups are on the heap.
func attrsOfAllKinds() []slog.Attr {
	text := strings.Repeat("ab", 20)
	return []slog.Attr{{}, slog.Bool("bool", true), slog.Duration("duration", time.Second), slog.Float64("float", 1.5),
		slog.Int("int", -1), slog.Uint64("uint", 1<<63), slog.String("string", text), slog.String("part", text[1:4]),
		slog.String("empty", ""), slog.Time("zero", time.Time{}), slog.Time("utc", time.Unix(1, 2).UTC()),
		slog.Time("local", time.Unix(1, 2)), slog.Time("zoned", time.Unix(1, 2).In(time.FixedZone("Z", 60))),
		slog.Time("far", time.Date(9999, 1, 2, 3, 4, 5, 6, time.UTC)), slog.Group("none"),
		slog.Group("outer", "a", text, slog.Group("inner", "b", 2, "c", text)), slog.Any("valuer", square(3)),
		slog.Any("any", []item{{1, text}}), slog.Any("kind", slog.KindGroup), slog.Any("level", slog.LevelWarn)}
}

// describeAttrs shows all that the methods of slog.Value do.
func describeAttrs(attrs ...slog.Attr) (text string) {
	for _, a := range attrs {
		text += fmt.Sprintf("%s %v %T %v\n", a.Key, a.Value.Kind(), a.Value.Any(), a.Value.Resolve())
		if a.Value.Kind() == slog.KindGroup {
			text += describeAttrs(a.Value.Group()...)
		}
	}
	return text
}

func TestSlogValuesAreKept(t *testing.T) {
	type state struct {
		list    []slog.Attr
		byKey   map[string]slog.Value
		boxed   any
		initial slog.Attr
	}
	shared := slog.Group("shared", "a", "first", "b", "second")
	config := own
	config.Variables = []Variable{{Name: "p.shared", Pointer: &shared}}
	create := func(text string) *state { return &state{initial: slog.Group("initial", "a", text, "b", 1)} }

	old, next := create("old text"), create("new")
	load := upgrade(t, config, old, func() {
		old.list = append(attrsOfAllKinds(), shared)
		old.byKey = map[string]slog.Value{"all": slog.GroupValue(old.list...)}
		old.boxed = old.list[6]
	})
	if err := load(next); err != nil {
		t.Fatal(err)
	}

	describe := func(s *state) string {
		return describeAttrs(s.list...) + describeAttrs(s.byKey["all"].Group()...) +
			describeAttrs(s.boxed.(slog.Attr), s.initial)
	}
	if got, want := describe(next), describe(old); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestConstantInSlogGroupIsChecked(t *testing.T) {
	state := only(slog.Group("g", "a", 1, "status", status(1)))
	expectOutcome(t, listing("X A B"), saveFilled(t, listing("A B"), state), state, "refused: .*B was 1 and is now 2")
}

// saveCut saves a state as release 0.7.0 does, with only the first element of a string or group.
func saveCut(t *testing.T, old any, run func()) []byte {
	defer func(known reflect.Type) { slogValue.typ = known }(slogValue.typ)
	slogValue.typ = nil
	return saveAfter(t, own, old, run)
}

// Release 0.7.0 relies on New for the other elements.
func TestSlogValueOfEarlierRelease(t *testing.T) {
	for name, c := range map[string]struct {
		added slog.Attr
		want  string
	}{
		"only those of New": {},
		"one element":       {added: slog.Group("g", "a", "x")},
		"string":            {added: slog.String("a", strings.Repeat("x", 2)), want: "has saved only a part"},
		"group":             {added: slog.Group("g", "a", 1, "b", 2), want: "has saved only a part"},
	} {
		t.Run(name, func(t *testing.T) {
			create := func() *onlyA[[2]slog.Attr] {
				return only([2]slog.Attr{slog.Group("g", "a", strings.Repeat("ab", 9), "b", 1)})
			}
			old, next := create(), create()

			data := saveCut(t, old, func() { old.a[1] = c.added })
			err := loadInto(own, data, next)
			expectError(t, err, c.want)
			if err == nil && describeAttrs(next.a[:]...) != describeAttrs(old.a[:]...) {
				t.Errorf("got %v, want %v", next.a, old.a)
			}
		})
	}
}

// The elements that release 0.7.0 has not saved would come from an edited New, or from the memory beyond its value.
func TestCutSlogValueOfEditedNew(t *testing.T) {
	text := func(n int) slog.Value { return slog.StringValue(strings.Repeat("ab", n)) }
	group := func(n int) slog.Value {
		return slog.GroupValue(slices.Repeat([]slog.Attr{slog.Int("a", 1)}, n)...)
	}
	const differs = "initializes it differently"

	for name, c := range map[string]struct {
		old, next slog.Value
		want      string
	}{
		"shorter string":  {old: text(20), next: text(2), want: differs},
		"longer string":   {old: text(2), next: text(20), want: differs},
		"shorter literal": {old: slog.StringValue("v1.10"), next: slog.StringValue("v2"), want: differs},
		"shorter group":   {old: group(3), next: group(2), want: differs},
		"same string":     {old: text(9), next: text(9)},
		"same literal":    {old: slog.StringValue("v1"), next: slog.StringValue("v1")},
	} {
		t.Run(name, func(t *testing.T) {
			data := saveCut(t, only(c.old), func() {})

			edited := own
			edited.Initializer = "edited"
			start := starting(edited, func() any { return only(c.next) })()
			expectError(t, Load(data, func() *Baseline { return start }), c.want)
			if warnings := start.Warnings(); c.want == "" && len(warnings) != 1 {
				t.Errorf("want a warning about the rest, got %q", warnings)
			}
		})
	}
}

// testdata/slog.bin has a string and a group as release 0.8.0 saves them, with slogString and slogGroup.
func TestStoredSlogValuesLoad(t *testing.T) {
	want := []slog.Attr{slog.String("text", "stored"), slog.Group("group", "a", "first", "b", 2)}
	if *writeFixture != "" {
		s := new(onlyA[[]slog.Attr])
		if err := os.WriteFile(*writeFixture, saveAfter(t, own, s, func() { s.a = want }), 0o666); err != nil {
			t.Fatal(err)
		}
	}
	data, err := os.ReadFile("testdata/slog.bin")
	if err != nil {
		t.Fatal(err)
	}

	got := new(onlyA[[]slog.Attr])
	if err := loadInto(own, data, got); err != nil || !slices.EqualFunc(got.a, want, slog.Attr.Equal) {
		t.Errorf("got %v and the error %v, want %v", got.a, err, want)
	}
}

package accept

import (
	"strings"
	"testing"
)

func TestANameHasNoKeys(t *testing.T) {
	for path, want := range map[string]string{
		`.leases["a"].Until`:        "leases.Until",
		`values[*][3]`:              "values",
		`m["]\"["].n[[2]int{1}].At`: "m.n.At",
		"odd\n// name":              "odd / name",
		`cut["short`:                "cut",
	} {
		if got := In(Clock, path).Subject; got != want {
			t.Errorf("the subject of %q is %q, want %q", path, got, want)
		}
	}
}

func TestAPrintedLineAcceptsOnlyItsFinding(t *testing.T) {
	printed := In(MapOrder, "jobs[*].Tags")
	d, err := Parse(strings.TrimPrefix(printed.Line(), "//lockstep:accept"))
	if err != nil {
		t.Fatal(err)
	}
	stale := Directive{Finding: In(Clock, "gone")}
	s := NewSet([]Directive{d, stale})

	for f, want := range map[Finding]bool{
		printed:                         true,
		In(MapOrder, "jobs.Tags.Name"):  true,
		In(MapOrder, "jobs"):            false,
		In(MapOrder, "jobs.TagsByName"): false,
		In(Clock, "jobs.Tags"):          false,
	} {
		if got := s.Accepts(f); got != want {
			t.Errorf("Accepts(%v) = %v, want %v", f, got, want)
		}
	}
	if used, unused := s.Split(); len(used) != 1 || len(unused) != 1 || unused[0] != stale {
		t.Errorf("used %v and not %v, want one of each", used, unused)
	}
}

func TestADirectiveNeedsAllItsParts(t *testing.T) {
	for _, text := range []string{"", "clock", "clock: // why", ": x // why", "clock: x", "clock: x //  ",
		"clok: x // why", `clock: x["a"] // why`} {
		if _, err := Parse(text); err == nil {
			t.Errorf("Parse(%q) has no error", text)
		}
	}
}

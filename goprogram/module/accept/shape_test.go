package accept

import (
	"slices"
	"testing"
)

func TestParseShapes(t *testing.T) {
	for text, want := range map[string]Finding{
		"Restore: lost,kept Gate.scans":       {Check: Restore, Shapes: Lost | Kept, Subject: "Gate.scans"},
		"Restore: kept, lost  Gate.scans":     {Check: Restore, Shapes: Lost | Kept, Subject: "Gate.scans"},
		"clock: changed Gate.c/lru.Cache.age": {Check: Clock, Shapes: Changed, Subject: "Gate.c/lru.Cache.age"},
		"Restore: empty the state":            {Check: Restore, Shapes: Empty, Subject: "the state"},
		"Restore: the state":                  {Check: Restore, Subject: "the state"},
		"Restore: order":                      {Check: Restore, Subject: "order"},
		"outcome: order placed":               {Check: Outcome, Subject: "order placed"},
	} {
		for _, text := range []string{text, want.String()} {
			if d, err := Parse(text + " // harmless"); err != nil || d.Finding != want {
				t.Errorf("Parse(%q) = %#v, %v", text, d.Finding, err)
			}
		}
	}
}

func TestShapesCoverOnlyTheirOwnField(t *testing.T) {
	line := Finding{Check: Restore, Shapes: Lost | Kept, Subject: "Gate.db"}
	for other, want := range map[Finding]bool{
		{Check: Restore, Shapes: Kept, Subject: "Gate.db"}:           true,
		{Check: Restore, Shapes: Empty | Lost, Subject: "Gate.db"}:   true,
		{Check: Restore, Shapes: Changed, Subject: "Gate.db"}:        false,
		{Check: Clock, Shapes: Lost, Subject: "Gate.db"}:             false,
		{Check: Restore, Subject: "Gate.db"}:                         false,
		{Check: Restore, Shapes: Lost, Subject: "Gate.db.rows"}:      false,
		{Check: Restore, Shapes: Lost, Subject: "Gate.db/kv.DB.buf"}: false,
	} {
		if line.Covers(other) != want {
			t.Errorf("%v covers %v: want %v", line, other, want)
		}
	}
}

func TestUnionJoinsShapes(t *testing.T) {
	in := func(s Shapes) Finding { return Finding{Check: Restore, Shapes: s, Subject: "Gate.scans"} }
	list := []Finding{in(0), in(Lost)}
	if got := Union(list, in(Kept), in(0)); !slices.Equal(got, []Finding{in(0), in(Lost | Kept)}) || list[1] != in(Lost) {
		t.Errorf("got %v, and left %v", got, list)
	}
}

func TestAMistypedShapeIsAnError(t *testing.T) {
	for subject, isValid := range map[string]bool{"lsot Gate.scans": false, "lost kept Gate.scans": false,
		"Lost Gate.scans": false, "db.old rows.name": true, "its next snapshot": true} {
		if _, err := Parse("Restore: " + subject + " // harmless"); (err == nil) != isValid {
			t.Errorf("%s: got %v", subject, err)
		}
	}
}

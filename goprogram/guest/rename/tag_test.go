package rename

import (
	"reflect"
	"slices"
	"strings"
	"testing"
)

func TestFormer(t *testing.T) {
	for tag, want := range map[reflect.StructTag][]string{
		``:                              nil,
		`lockstep:"-"`:                  nil,
		`json:"was=A"`:                  nil,
		`json:"n" lockstep:"was=Count"`: {"Count"},
		`lockstep:"was=A,b"`:            {"A", "b"},
		`lockstep:"was=A, was=B"`:       {"A", "B"},
		`lockstep:"was="`:               {""},
	} {
		if got := Former(tag); !slices.Equal(got, want) {
			t.Errorf("Former(%s) = %q, want %q", tag, got, want)
		}
	}
}

func TestFormerReadsTag(t *testing.T) {
	tag := strings.Trim(Tag("A", "B"), "`")
	if got := Former(reflect.StructTag(tag)); !slices.Equal(got, []string{"A", "B"}) {
		t.Errorf("Former(%s) = %q", tag, got)
	}
}
